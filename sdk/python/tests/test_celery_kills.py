"""A kill among short tasks loses no task, runs none twice, and leaves at most one dead letter for each slot.

The environment variable KILLS sets the number of kills for each kind of worker.
"""

import json
import os
import signal
from collections import Counter

import pytest
from celery import group
from celery_app import make
from conftest import PATIENCE, eventually
from test_celery import action, node, worker  # noqa: F401
from test_celery_short_tasks import SLOTS, dead_ids, runs, wait_for_renewal, warm_up

# ruff: noqa: F811


def finish(node, prefix):
    """Runs the remaining tasks, and returns the IDs of the dead letters."""
    queue = node.client().queue(f"{prefix}.celery")

    def remaining():
        details = queue.details()
        return details["message_count"] - details["dead"]

    with worker(node, prefix, *SLOTS) as process:
        while before := remaining():
            eventually(lambda before=before: remaining() < before)
        process.terminate()
        process.wait(PATIENCE)
    return dead_ids(node, queue)


def describe_dead(node, prefix):
    """Returns the dead letters with their failures, which say when and at which worker each has lost its lease."""
    return json.dumps(action(node, f"{prefix}.celery", Action="PeekMessage", Filter={"State": "dead"}, MaxNumberOfMessages=100), indent=1)


@pytest.mark.parametrize(
    ("prefix", "flags"), [("prefork", ()), ("threads", ("--pool", "threads")), ("recycled", ("--max-tasks-per-child", "10"))]
)
def test_each_kill_costs_at_most_one_dead_letter_for_each_slot(node, tmp_path, monkeypatch, prefix, flags):
    # A worker that stalls for longer than its leases also leaves dead letters, and a busy machine can stall it for two seconds.
    monkeypatch.setenv("SETTINGS", json.dumps({"broker_transport_options": {"lease_time": 6}}))
    path, results, dead = tmp_path / "runs", [], set()
    with make(prefix) as app:
        for _ in range(int(os.environ.get("KILLS", "2"))):
            before = len(runs(path))
            results += group(app.tasks["note"].s(str(path), len(results) + i) for i in range(400)).delay().results
            with worker(node, prefix, *SLOTS, *flags):
                eventually(lambda before=before: len(runs(path)) >= before + 60)
            dead, earlier = finish(node, prefix), dead
            assert len(dead - earlier) <= 2, describe_dead(node, prefix)
        assert dead  # a kill has hit a running task
        counts = Counter(map(int, runs(path)))
        assert max(counts.values()) == 1
        assert all(one.id in dead or (counts[number], one.result) == (1, number) for number, one in enumerate(results))


def test_new_pool_processes_add_no_slots(node, tmp_path):
    """Celery frees a slot for each process that exits, although its last task has already freed one."""
    gate = tmp_path / "gate"
    with make("replaced") as app:
        for _ in range(6):
            app.tasks["add"].delay(1, 2)
        for _ in range(8):
            app.tasks["until_once"].delay(str(gate))
        with worker(node, "replaced", *SLOTS, "--max-tasks-per-child", "1"):
            eventually(lambda: runs(tmp_path / "gate.runs") == ["xx"])
        gate.touch()
        assert len(finish(node, "replaced")) == 2
    assert runs(tmp_path / "gate.runs") == ["x" * 8]


@pytest.mark.parametrize("is_killed", [True, False])
def test_reconnect_neither_adds_nor_loses_slots(node, tmp_path, is_killed):
    gate, log, prefix = tmp_path / "gate", tmp_path / "log", f"reconnected{is_killed}"
    flags = (*SLOTS, "--loglevel", "info", "--logfile", log)
    with make(prefix) as app:
        with worker(node, prefix, *flags, SETTINGS=json.dumps({"reconnects": True})) as process:
            group(app.tasks["until_once"].s(str(gate)) for _ in range(2)).delay()
            eventually(lambda: runs(tmp_path / "gate.runs") == ["xx"])
            process.send_signal(signal.SIGUSR2)
            eventually(lambda: log.read_text().count("Connected to") == 2)
            results = group(app.tasks["add"].s(1, 2) for _ in range(2)).delay()
            for result in results.results:
                wait_for_renewal(node, node.client().queue(f"{prefix}.celery"), result)
            if not is_killed:
                gate.touch()
                assert results.get(PATIENCE) == [3, 3]
        if is_killed:
            assert len(finish(node, prefix)) == 2


def test_waiting_tasks_use_a_pool_that_has_grown(node, tmp_path):
    with make("grown") as app:
        for _ in range(4):
            app.tasks["add"].delay(1, 2)
        for _ in range(3):
            app.tasks["until_once"].delay(str(tmp_path / "gate"))
        with worker(node, "grown", *SLOTS, "--max-tasks-per-child", "1"):
            eventually(lambda: runs(tmp_path / "gate.runs") == ["xx"])
            app.control.pool_grow(1)
            eventually(lambda: runs(tmp_path / "gate.runs") == ["xxx"])


def test_task_runs_if_it_was_marked_beside_a_refused_delete(node, tmp_path):
    """The worker dies before it can return the task that has waited for that delete."""
    gate, path, prefix = tmp_path / "gate", tmp_path / "runs", "beside"
    stored = node.client().queue(f"{prefix}.celery.results")
    with make(prefix) as app:
        with worker(node, prefix, *SLOTS, SETTINGS=json.dumps({"all_short": True, "dies_at_return": True})) as process:
            warm_up(app)
            app.tasks["until_once"].delay(str(gate))  # it fills one slot
            eventually((tmp_path / "gate.runs").exists)
            stored.update(max_length=1)
            queue = node.client().queue(f"{prefix}.celery")
            queue.update(paused=True)
            results = [app.tasks["note"].delay(str(path), number) for number in range(4)]
            queue.update(paused=False)
            process.wait(PATIENCE)
        stored.update(max_length=1000)
        assert len(finish(node, prefix)) == 2
        assert [one.result for one in results] == [None, 1, 2, 3]
    assert sorted(runs(path)) == ["0", "1", "2", "3"]
