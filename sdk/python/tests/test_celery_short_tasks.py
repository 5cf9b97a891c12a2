"""The delete of a short task carries its result, and the guarantees stay."""

import json
import os

import pytest
from celery import chord, group
from celery_app import make
from conftest import PATIENCE, eventually
from test_celery import action, app, node, worker  # noqa: F401

# ruff: noqa: F811

SLOTS = ("--concurrency", "2")


def runs(path):
    return path.read_text().split() if path.exists() else []


def warm_up(app):
    """A pool process stores its first result itself."""
    group(app.tasks["add"].s(1, 2) for _ in range(20)).delay().get(PATIENCE)


def dead_ids(node, queue):
    dead = action(node, queue.name, Action="PeekMessage", Filter={"State": "dead"}, MaxNumberOfMessages=100)["Messages"]
    return {one["Attributes"]["id"] for one in dead}


def test_each_kill_costs_at_most_one_dead_letter_for_each_slot(node, tmp_path):
    queue, path, dead = node.client().queue("kills.celery"), tmp_path / "runs", set()
    with make("kills") as app:
        results = []
        for _ in range(int(os.environ.get("KILLS", "4"))):
            before, sent = len(runs(path)), len(results)
            results += group(app.tasks["note"].s(str(path), number) for number in range(sent, before + 400)).delay().results
            with worker(node, "kills", *SLOTS):
                eventually(lambda before=before: len(runs(path)) >= before + 60)
            eventually(lambda: queue.details()["leased"] == 0)
            with worker(node, "kills", *SLOTS) as process:  # it finds the marks
                eventually(lambda: queue.details()["message_count"] == queue.details()["dead"])
                process.terminate()
                process.wait(PATIENCE)
            assert len(dead_ids(node, queue) - dead) <= 2
            dead = dead_ids(node, queue)
        assert dead  # a kill has hit a running task
        assert len(runs(path)) == len(set(runs(path)))
        assert all(one.id in dead or one.result == number for number, one in enumerate(results))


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
        leased = {"Action": "PeekMessage", "Filter": {"State": "leased"}}
        for _ in range(3):
            before = action(node, queue.name, **leased)["Messages"][0]["Until"]
            eventually(lambda before=before: action(node, queue.name, **leased)["Messages"][0]["Until"] != before)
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
