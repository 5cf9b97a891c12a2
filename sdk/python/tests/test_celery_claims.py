"""A Celery task begins only while its worker has the message, and its success ends the job."""

import fcntl
import os
import signal
import struct
import termios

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


def written(path):
    """A task creates its file before it writes to it."""
    return path.exists() and path.read_text()


def unread_bytes(pipe):
    return struct.unpack("i", fcntl.ioctl(pipe, termios.FIONREAD, bytes(4)))[0]


@pytest.mark.skipif(not os.path.exists("/proc/self/fd"), reason="it looks into the pipe of another process")
def test_task_in_the_pipe_of_a_process_ends_during_a_stop(node, tmp_path):
    queue = node.client().queue("piped.celery")
    with make("piped") as app, worker(node, "piped", "--concurrency", "1") as process:
        child, descriptor = app.tasks["pool_process"].delay().get(PATIENCE)
        # The child stores its result before it reports that it is free, and a busy child gets no task.
        eventually(lambda: list((app.control.inspect(limit=1).active() or {}).values()) == [[]])
        os.kill(child, signal.SIGSTOP)  # so Celery gets no report that the next task has begun
        app.tasks["mark"].delay(str(tmp_path / "runs"))
        with open(f"/proc/{child}/fd/{descriptor}", "rb") as pipe:
            eventually(lambda: unread_bytes(pipe))
            task_bytes = unread_bytes(pipe)
            process.send_signal(signal.SIGTERM)
            eventually(lambda: unread_bytes(pipe) > task_bytes)  # Celery has told the process to end
        os.kill(child, signal.SIGCONT)
        assert process.wait(PATIENCE) == 0
    assert (written(tmp_path / "runs"), queue.details()["message_count"]) == ("x", 0)


@pytest.mark.parametrize(("pool", "stop"), [("prefork", signal.SIGKILL), ("threads", signal.SIGKILL), ("prefork", signal.SIGQUIT)])
def test_task_that_loses_its_worker_is_a_dead_letter_and_prefetched_ones_run(node, tmp_path, pool, stop):
    prefix = f"lost{pool}{stop}"
    queue, flags = node.client().queue(f"{prefix}.celery"), ("--concurrency", "1", "--pool", pool)
    with make(prefix) as app:
        running = app.tasks["until_once"].delay(str(tmp_path / "go"))
        prefetched = [app.tasks["add"].delay(1, b) for b in range(3)]
        with worker(node, prefix, *flags) as process:
            eventually(lambda: written(tmp_path / "go.runs") and queue.details()["leased"] == 4)
            if stop == signal.SIGQUIT:
                process.send_signal(stop)
                process.wait(PATIENCE)
        with worker(node, prefix, *flags):
            assert [one.get(PATIENCE) for one in prefetched] == [1, 2, 3]
            eventually(lambda: queue.details()["dead"] == queue.details()["message_count"] == 1)
            (dead,) = action(node, queue.name, Action="PeekMessage", Filter={"State": "dead"})["Messages"]
            assert dead["Failures"][-1]["Error"].startswith("worker_lost: ") and (tmp_path / "go.runs").read_text() == "x"
            (tmp_path / "go").touch()
            queue.job(dead["MessageId"]).retry()
            running.get(PATIENCE)
    assert (tmp_path / "go.runs").read_text() == "xx"


@pytest.mark.parametrize("pool", ["prefork", "threads", "solo"])
def test_warm_shutdown_finishes_a_running_task(node, tmp_path, pool):
    queue, log = node.client().queue(f"warm{pool}.celery"), tmp_path / "log"
    with make(f"warm{pool}") as app, worker(node, f"warm{pool}", "--concurrency", "1", "--pool", pool, "--logfile", log) as process:
        running = app.tasks["until_once"].delay(str(tmp_path / "go"))
        eventually((tmp_path / "go.runs").exists)
        process.terminate()
        renewed = {"Action": "PeekMessage", "Filter": {"State": "leased"}}
        for _ in range(3):  # the lease lasts during the shutdown
            before = action(node, queue.name, **renewed)["Messages"][0]["Until"]
            eventually(lambda before=before: action(node, queue.name, **renewed)["Messages"][0]["Until"] != before)
        (tmp_path / "go").touch()
        assert process.wait(PATIENCE) == 0
        running.get(PATIENCE)
    assert queue.details()["message_count"] == 0


def test_each_end_of_a_task_without_acks_late_frees_its_message(node, tmp_path):
    queue = node.client().queue("ends.celery")
    with make("ends") as app, worker(node, "ends", "--concurrency", "1"):
        terminated = app.tasks["until_once"].delay(str(tmp_path / "never"))
        eventually(lambda: any((app.control.inspect(limit=1).active() or {}).values()))
        terminated.revoke(terminate=True)
        app.tasks["now"].apply_async(expires=-1)
        app.tasks["until_once"].apply_async([str(tmp_path / "never")], time_limit=1)
        app.tasks["requeues_early"].delay()
        eventually(lambda: queue.details()["dead"] == queue.details()["message_count"] == 2)
    dead = action(node, queue.name, Action="PeekMessage", Filter={"State": "dead"}, MaxNumberOfMessages=10)["Messages"]
    assert sorted(one["Failures"][-1]["Error"].partition(":")[0] for one in dead) == ["Reject", "TimeLimitExceeded"]


@pytest.mark.parametrize(
    ("name", "arguments", "error"), [("unprintable", [], "UnprintableError"), ("read_without_throws", [""], "FileNotFoundError")]
)
def test_unusual_failure_is_a_dead_letter_and_frees_its_slot(node, name, arguments, error):
    with make(name) as app, worker(node, name, "--concurrency", "1"):
        app.tasks[name].delay(*arguments)
        assert app.tasks["add"].delay(1, 2).get(PATIENCE) == 3
    (dead,) = action(node, f"{name}.celery", Action="PeekMessage", Filter={"State": "dead"})["Messages"]
    assert dead["Failures"][-1]["Error"].startswith(error)


def test_task_is_acknowledged_although_its_retry_arrives_before_it_ends(node, tmp_path):
    """Celery keeps one request for each ID, and the pool of threads keeps none."""
    queue = node.client().queue("overtaken.celery").create()
    with make("overtaken") as app, worker(node, "overtaken", "--pool", "threads", "--concurrency", "2"):
        app.tasks["outlasts_retry"].delay(str(tmp_path / "retried"))
        eventually((tmp_path / "retried").exists)
        eventually(lambda: queue.details()["message_count"] == 0)
