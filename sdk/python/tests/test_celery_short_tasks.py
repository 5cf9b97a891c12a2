"""The delete of a short task carries its result, and the guarantees stay."""

import json
import signal
from contextlib import contextmanager
from unittest.mock import patch

import pytest
from celery import chord, group, uuid
from celery_app import make
from conftest import PATIENCE, eventually
from test_celery import action, app, node, worker  # noqa: F401

from fastqueue.celery import Backend

# ruff: noqa: F811

SLOTS = ("--concurrency", "2")


def runs(path):
    return path.read_text().split() if path.exists() else []


def warm_up(app):
    """A pool process stores its first result itself."""
    group(app.tasks["add"].s(1, 2) for _ in range(20)).delay().get(PATIENCE)


def leased(node, queue):
    return action(node, queue.name, Action="PeekMessage", Filter={"State": "leased"}, MaxNumberOfMessages=100)["Messages"]


def dead_ids(node, queue):
    dead = action(node, queue.name, Action="PeekMessage", Filter={"State": "dead"}, MaxNumberOfMessages=100)["Messages"]
    return {one["Attributes"]["id"] for one in dead}


@contextmanager
def both_slots_busy(app, gate):
    group(app.tasks["until_once"].s(str(gate)) for _ in range(2)).delay()
    eventually(lambda: runs(gate.with_suffix(".runs")) == ["xx"])
    yield
    gate.touch()


def wait_for_renewal(node, queue, result):
    """The worker has then had the task for a second."""
    eventually(lambda: any(one["Attributes"]["id"] == result.id and "Renewed" in one for one in leased(node, queue)))


def test_mark_does_not_overtake_the_delete_in_another_queue(node, tmp_path):
    queues, settings = (
        [node.client().queue(f"two.{name}") for name in ("celery", "other")],
        json.dumps({"slow_deletes": True, "broker_transport_options": {"lease_time": 4}}),
    )
    with make("two") as app, worker(node, "two", "--concurrency", "1", "--queues", "celery,other", SETTINGS=settings):
        app.tasks["until_once"].delay(str(tmp_path / "first"))
        eventually((tmp_path / "first.runs").exists)
        app.tasks["until_once"].apply_async([str(tmp_path / "second")], queue="other")
        eventually(lambda: queues[1].details()["leased"])
        (tmp_path / "first").touch()
        eventually((tmp_path / "second.runs").exists)
    eventually(lambda: not any(queue.details()["leased"] for queue in queues))
    assert [queue.details()["message_count"] for queue in queues] == [0, 1]


@pytest.mark.parametrize("acks_late", [False, True])
def test_warm_shutdowns_lose_no_result(node, tmp_path, acks_late):
    prefix, path = f"stops{acks_late}", tmp_path / "runs"
    queue = node.client().queue(f"{prefix}.celery")
    with make(prefix) as app:
        results = []
        for _ in range(3):
            before = len(runs(path))
            results += group(app.tasks["note"].s(str(path), number) for number in range(len(results), before + 400)).delay().results
            with worker(node, prefix, *SLOTS, SETTINGS=json.dumps({"task_acks_late": acks_late})) as process:
                eventually(lambda before=before: len(runs(path)) >= before + 60)
                process.terminate()
                assert process.wait(PATIENCE) == 0
        assert [results[int(number)].result for number in runs(path)] == [int(number) for number in runs(path)]
    assert (queue.details()["dead"], queue.details()["message_count"]) == (0, len(results) - len(runs(path)))


@pytest.mark.parametrize("acks_late", [False, True])
def test_refused_delete_keeps_its_result_and_its_lease(node, tmp_path, acks_late):
    prefix, log = f"refused{acks_late}", tmp_path / "log"
    queue, stored = node.client().queue(f"{prefix}.celery"), node.client().queue(f"{prefix}.celery.results")
    with make(prefix) as app, worker(node, prefix, *SLOTS, "--logfile", log, SETTINGS=json.dumps({"task_acks_late": acks_late})):
        warm_up(app)
        stored.update(max_length=1)
        result = app.tasks["note"].delay(str(tmp_path / "runs"), 7)
        eventually(lambda: "waits for room" in log.read_text())
        for _ in range(3):
            before = leased(node, queue)[0]["Until"]
            eventually(lambda before=before: leased(node, queue)[0]["Until"] != before)
        stored.update(max_length=1000)
        assert result.get(PATIENCE) == 7
        eventually(lambda: queue.details()["message_count"] == 0)
    assert runs(tmp_path / "runs") == ["7"]


def test_success_replaces_a_failure_but_no_success(app, node):
    warm_up(app)
    for other, expected in (("x", "FAILURE"), (2, 3), (5, 3)):
        app.tasks["add"].apply_async((1, other), task_id="reused")
        eventually(lambda: (details := node.client().queue("shop.celery").details())["message_count"] == details["dead"])
        eventually(lambda expected=expected: expected in (app.AsyncResult("reused").state, app.AsyncResult("reused").result))


def test_success_stays_if_its_own_task_has_stored_it(app, node):
    warm_up(app)
    results = group(app.tasks["stores_success"].s() for _ in range(10)).delay().results
    eventually(lambda: (details := node.client().queue("shop.celery").details())["message_count"] == details["dead"])
    assert [one.result for one in results] == ["stored"] * 10


def test_hook_finds_the_result(app, tmp_path):
    warm_up(app)
    group(app.tasks["hooked"].s(str(tmp_path / "runs"), 0) for _ in range(20)).delay()
    eventually(lambda: len(runs(tmp_path / "runs")) == 40)
    assert set(runs(tmp_path / "runs")) == {"0", "SUCCESS"}


def test_callback_finds_the_results_of_its_chord_and_has_a_parent(app):
    warm_up(app)
    for size in (1, 3, 60):
        header = [app.tasks["add"].s(1, number) for number in range(size)]
        ids = [one.freeze().id for one in header]
        assert chord(header, app.tasks["states"].s(ids)).delay().get(PATIENCE) == ["SUCCESS"] * size
    header = [app.tasks["add"].s(1, 2).set(countdown=0.5, task_id="last")]
    assert chord(header, app.tasks["parent"].s()).delay().get(PATIENCE) == "last"


def test_message_without_a_canvas_part(app):
    """Celery's description of its protocol has None there, and producers in other languages follow it."""
    warm_up(app)
    for _ in range(10):
        with app.producer_or_acquire() as producer:
            producer.publish([[1, 2], {}, None], routing_key="celery", headers={"task": "add", "id": (id := uuid())})
        assert app.AsyncResult(id).get(PATIENCE) == 3


def test_callback_of_a_chord_is_published_in_the_context_of_its_last_task(node):
    with make("context") as app, worker(node, "context", *SLOTS, SETTINGS=json.dumps({"passes_context": True})):
        warm_up(app)
        header = [app.tasks["add"].s(1, 2).set(countdown=0.5)]
        assert chord(header, app.tasks["previous_task"].s()).delay().get(PATIENCE) == "add"


def test_soft_shutdown_stores_the_result_while_it_waits(node):
    with make("soft") as app, worker(node, "soft", *SLOTS, SETTINGS=json.dumps({"worker_soft_shutdown_timeout": 10 * PATIENCE})):
        warm_up(app)
        assert app.tasks["signals_worker"].delay(signal.SIGQUIT).get(PATIENCE) == signal.SIGQUIT


def test_cold_shutdown_does_not_wait_for_room(node, tmp_path):
    with make("cold") as app, worker(node, "cold", *SLOTS, "--logfile", log := tmp_path / "log") as process:
        warm_up(app)
        node.client().queue("cold.celery.results").update(max_length=1)
        app.tasks["add"].delay(1, 2)
        eventually(lambda: "waits for room" in log.read_text())
        process.send_signal(signal.SIGQUIT)
        process.wait(PATIENCE)
    assert node.client().queue("cold.celery").details()["message_count"] == 1


def test_refused_result_keeps_its_slot(node, tmp_path):
    queue, path, log = node.client().queue("slot.celery"), tmp_path / "runs", tmp_path / "log"
    with make("slot") as app:
        with worker(node, "slot", *SLOTS, "--logfile", log):
            warm_up(app)
            node.client().queue("slot.celery.results").update(max_length=1)
            results = group(app.tasks["note"].s(str(path), number) for number in range(10)).delay().results
            eventually(lambda: log.read_text().count("waits for room") >= 2)
            for _ in range(2):  # further tasks would have begun by then
                before = max(one["Until"] for one in leased(node, queue))
                eventually(lambda before=before: min(one["Until"] for one in leased(node, queue)) > before)
        assert len(runs(path)) == 2
        node.client().queue("slot.celery.results").update(max_length=1000)
        with worker(node, "slot", *SLOTS):
            eventually(lambda: queue.details()["message_count"] == queue.details()["dead"])
        assert dead_ids(node, queue) == {results[int(number)].id for number in runs(path)[:2]}
    assert sorted(map(int, runs(path))) == list(range(10))


def test_message_outlasts_the_failure_that_its_task_replaces(node):
    with make("again") as app, worker(node, "again", *SLOTS, SETTINGS=json.dumps({"dies_before_replacing": True})) as process:
        warm_up(app)
        app.backend.mark_as_failure(id := uuid(), ValueError())
        app.tasks["add"].apply_async((1, 2), task_id=id)
        process.wait(PATIENCE)
        assert (app.AsyncResult(id).state, node.client().queue("again.celery").details()["message_count"] > 0) == ("FAILURE", True)


def test_delete_replaces_the_failure_of_an_overlapping_task(node, tmp_path):
    """The worker would die in any later attempt to replace it."""
    queue, settings = node.client().queue("overlap.celery"), json.dumps({"all_short": True, "dies_before_replacing": True})
    with make("overlap") as app, worker(node, "overlap", *SLOTS, SETTINGS=settings) as process:
        warm_up(app)
        with both_slots_busy(app, tmp_path / "first"):
            result = app.tasks["until_once"].delay(str(tmp_path / "second"))
            wait_for_renewal(node, queue, result)
        eventually((tmp_path / "second.runs").exists)
        app.backend.mark_as_failure(result.id, ValueError())
        (tmp_path / "second").touch()
        eventually(lambda: queue.details()["message_count"] == 0 or process.poll())
        assert result.state == "SUCCESS"


def test_success_stays_if_it_is_stored_while_a_task_with_its_id_is_prefetched(app, node, tmp_path):
    queue = node.client().queue("shop.celery")
    warm_up(app)
    with both_slots_busy(app, tmp_path / "gate"):
        wait_for_renewal(node, queue, result := app.tasks["add"].delay(1, 2))
        app.backend.mark_as_done(result.id, "first")
    eventually(lambda: (details := queue.details())["message_count"] == details["dead"])
    assert result.result == "first"


@pytest.mark.parametrize("state", ["FAILURE", "RETRY"])
def test_late_state_does_not_replace_a_success_that_it_has_not_seen(node, state):
    def succeed_before_delete(backend, name, *arguments, **fields):
        if name == "DeleteMessage" and not has_succeeded:
            has_succeeded.append(True)
            backend.store_result(id, 3, "SUCCESS")
        return act(backend, name, *arguments, **fields)

    act, id, has_succeeded = Backend._action, uuid(), []
    with make("late") as app:
        app.backend.store_result(id, ValueError(), "FAILURE")
        with patch.object(Backend, "_action", succeed_before_delete):
            app.backend.store_result(id, ValueError(), state)
        assert app.AsyncResult(id).result == 3
