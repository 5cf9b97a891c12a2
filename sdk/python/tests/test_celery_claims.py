"""A Celery task begins only while its worker has the message, and its success ends the job."""

import os
import signal

import pytest
from celery_app import make
from conftest import PATIENCE, eventually
from test_celery import action, node, worker  # noqa: F401

# ruff: noqa: F811


@pytest.mark.parametrize("pool", ["prefork", "threads"])
def test_prefetched_task_that_is_deleted_does_not_begin(node, pool, tmp_path):
    with make(pool) as app, worker(node, pool, "--concurrency", "1", "--pool", pool):
        busy = app.tasks["until"].delay(str(tmp_path / "go"))
        eventually(lambda: busy.state == "PROGRESS")
        unwanted = app.tasks["mark"].delay(str(tmp_path / "runs"))
        held = {"Action": "PeekMessage", "Filter": {"Text": unwanted.id}}
        eventually(lambda: action(node, f"{pool}.celery", **held)["Messages"][0].get("Renewed"))
        action(node, f"{pool}.celery", Action="DeleteMessage", MessageId=action(node, f"{pool}.celery", **held)["Messages"][0]["MessageId"])
        (tmp_path / "go").touch()
        assert app.tasks["add"].delay(1, 2).get(PATIENCE) == 3
    assert not (tmp_path / "runs").exists()


def test_prefetched_last_attempt_outlives_its_worker(node, tmp_path):
    queue = node.client().queue("last.celery").create(max_attempts=1)
    with make("last") as app, worker(node, "last", "--concurrency", "1") as process:
        busy = app.tasks["until"].delay(str(tmp_path / "go"))
        eventually(lambda: busy.state == "PROGRESS")
        app.tasks["now"].delay()
        eventually(lambda: queue.details()["leased"] == 2)
        os.killpg(process.pid, signal.SIGKILL)
        eventually(lambda: queue.details()["leased"] == 0)
    assert (queue.details()["dead"], queue.details()["message_count"]) == (1, 2)


def test_task_that_keeps_the_gil_beyond_its_lease_runs_once(node, tmp_path):
    with make("gil") as app, worker(node, "gil", "--pool", "solo"):
        for name in ("mark", "mark_late"):
            app.tasks[name].delay(str(tmp_path / name), 3).get(PATIENCE)
            eventually(lambda: node.client().queue("gil.celery").details()["message_count"] == 0)
            assert (tmp_path / name).read_text() == "x"
