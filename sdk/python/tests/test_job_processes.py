"""Jobs that fork or leave work behind, and workers at the limits of their machine."""

import os
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest
from conftest import PATIENCE, eventually

from fastqueue import InvalidError, Job, Queue, testing

Start = Callable[[str, str], subprocess.Popen[str]]

HEAD = """
import asyncio, contextlib, enum, logging, multiprocessing, os, signal, sys, threading, time
import fastqueue._children._pool
from fastqueue import Client
sys.modules.pop("__mp_main__") if __name__ == "__main__" else None  # as in a program without multiprocessing
"""


@pytest.fixture
def start(queue: Queue[Any, Any], tmp_path: Path) -> Iterator[Start]:
    """Runs a worker for the function handle of some code."""
    with ExitStack() as stack:

        def run(code: str, options: str) -> subprocess.Popen[str]:
            work = f"if __name__ == '__main__': Client().queue('jobs').work(handle, {options})"
            (tmp_path / "main.py").write_text(f"{HEAD}{code}\n{work}")
            worker = stack.enter_context(subprocess.Popen([sys.executable, "main.py"], cwd=tmp_path, text=True, stderr=subprocess.PIPE))
            stack.callback(worker.kill)
            return worker

        yield run


FORKS = """
def fork(how):
    if pid := os.fork():
        return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    signal.alarm(2)  # ends a fork that goes on as a worker
    if how == "raise":
        raise ValueError
    if how != "return":
        sys.exit(how)

@contextlib.contextmanager
def transaction(job):
    pid = os.getpid()
    try:
        yield
    finally:
        if os.getpid() != pid:
            os._exit(99)
"""


@pytest.mark.parametrize("options", ["concurrency=1", "processes=1", "middleware=[transaction]"])
@pytest.mark.parametrize(
    "handler",
    [
        "def handle(job): return fork(job.data)",
        "async def handle(job): return fork(job.data)",
        "def handle(job): return job.step('fork', fork, job.data)",
        "async def handle(job): return await job.step_async('fork', fork, job.data)",
    ],
    ids=["plain", "async", "step", "async step"],
)
def test_fork_ends_with_its_handler(queue: Queue[Any, Any], start: Start, handler: str, options: str) -> None:
    start(FORKS + handler, options)
    for how, code in [(0, 0), (3, 3), (None, 0), ("message", 1), ("raise", 1), ("return", 0)]:
        assert queue.send(how).result(PATIENCE) == code


@pytest.mark.parametrize("call", ["job.send('jobs', 1)", "job.step('one', int)"])
def test_fork_cannot_send_or_save(queue: Queue[Any, Any], start: Start, call: str) -> None:
    code = f"def handle(job):\n (fork := multiprocessing.get_context('fork').Process(target=lambda: {call}, daemon=True)).start()\n"
    queue.send(1)
    worker = start(code + " fork.join(5)", "until_empty=True")
    assert "only in the process of the handler" in worker.communicate(timeout=PATIENCE)[1]


TERMINATES = """
def handle(job):
    if not (pid := os.fork()):
        os._exit(0)
    return [os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]), list(signal.pthread_sigmask(signal.SIG_BLOCK, []))]
"""
# The hook is older than those of the library, so the signal comes before they have run.
EARLY_SIGNAL = "import os, signal\nos.register_at_fork(after_in_child=lambda: os.kill(os.getpid(), signal.SIGTERM))"


@pytest.mark.parametrize("options", ["concurrency=1", "processes=1"])
def test_fork_can_be_terminated_from_its_start(
    queue: Queue[Any, Any], start: Start, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, options: str
) -> None:
    (tmp_path / "sitecustomize.py").write_text(EARLY_SIGNAL)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=os.pathsep)
    start(TERMINATES, options)
    assert queue.send(1).result(PATIENCE) == [-signal.SIGTERM, []]


def test_send_after_the_return_raises() -> None:
    jobs: list[Job[int]] = []
    testing.run(jobs.append, 1)
    with pytest.raises(InvalidError, match="only until the handler returns"):
        jobs[0].send("receipts", 1)


NO_THREADS = """
def start(thread, start=threading.Thread.start):
    if os.path.exists("limit"):
        raise RuntimeError("can't start new thread")
    start(thread)

threading.Thread.start = start

def handle(job):
    if job.data:
        open("limit", "w").close()
    return 7
"""


def test_child_is_replaced_after_a_lack_of_threads(queue: Queue[Any, Any], start: Start, tmp_path: Path) -> None:
    worker = start(NO_THREADS, "processes=1, jobs_per_process=1")
    assert queue.send(True).result(PATIENCE) == 7
    assert worker.stderr and "can't start new thread" in worker.stderr.readline()
    (tmp_path / "limit").unlink()
    assert queue.send(False).result(PATIENCE) == 7


def test_jobs_go_on_in_the_threads_that_a_worker_has(queue: Queue[Any, Any], start: Start) -> None:
    start(NO_THREADS, "concurrency=8")
    assert queue.send(True).result(PATIENCE) == 7
    assert [job.result(PATIENCE) for job in queue.send_many([False] * 8)] == [7] * 8


def test_log_record_can_have_classes_that_the_worker_lacks(queue: Queue[Any, Any], start: Start) -> None:
    text = "class Text(str):\n def __str__(self): return self\n"
    handler = "def handle(job): logging.warning(Text('paid'), extra={Text('order'): Text('17')})"
    queue.send(1)
    assert start(text + handler, "processes=1, until_empty=True").communicate(timeout=PATIENCE)[1] == "paid\n"


def test_signal_handler_of_the_program_ends_no_job_in_a_child(queue: Queue[Any, Any], start: Start) -> None:
    code = "signal.signal(signal.SIGTERM, lambda *_: sys.exit())\n"
    start(code + "def handle(job):\n job.progress(str(os.getpid()))\n time.sleep(2)\n return 7", "processes=1")
    job = queue.send(1)
    eventually(lambda: job.status().progress)
    os.kill(int(job.status().progress or ""), signal.SIGTERM)
    assert (job.result(PATIENCE), job.status().attempts) == (7, 1)


def test_job_cannot_close_the_event_loop_of_its_child(queue: Queue[Any, Any], start: Start) -> None:
    code = "def handle(job):\n if job.data: return asyncio.sleep(0, os.getpid())\n"
    start(code + " with contextlib.suppress(RuntimeError): asyncio.get_event_loop().close()", "processes=1")
    assert len({queue.send(is_async).result(PATIENCE) for is_async in (True, False, True)} - {None}) == 1


def test_worker_reports_threads_that_it_kills_with_a_child(queue: Queue[Any, Any], start: Start) -> None:
    code = "fastqueue._children._pool._EXIT_TIME = 0.2\ndef handle(job): threading.Thread(target=time.sleep, args=[100]).start()"
    queue.send(1)
    assert "was killed, because" in start(code, "processes=1, until_empty=True").communicate(timeout=PATIENCE)[1]
