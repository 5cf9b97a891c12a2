import asyncio
import subprocess
import sys
import threading

from conftest import PATIENCE

from fastqueue._engine import _event_loop
from fastqueue.testing import working

HANGS = """
import asyncio, contextlib, threading, time
import fastqueue
from fastqueue._engine import _event_loop
from fastqueue import _worker

_event_loop._CLEANUP_TIME = _worker._DRAINED_HANG_TIME = 0.01
worker, client = fastqueue.Worker(), fastqueue.Client()
begun = threading.Barrier(3, worker.stop)

async def handle(job):
    with contextlib.suppress(asyncio.CancelledError if job.data == "deaf" else ()):
        await asyncio.to_thread(lambda: (begun.wait(), time.sleep(600)))
    while True:
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.sleep(600)

worker.add(client.queue("jobs"), handle, concurrency=3, drain_time=0).run()
worker = fastqueue.Worker()
begun = threading.Barrier(1, worker.stop)
worker.add(client.queue("jobs"), lambda job: handle(job), drain_time=0).run()
"""


def test_worker_and_process_end_while_threads_and_tasks_hang(queue):
    jobs = queue.send_many(["thread", "thread", "deaf"])
    ended = subprocess.run([sys.executable, "-c", HANGS], timeout=PATIENCE, capture_output=True, text=True)
    assert ended.returncode == 0, ended.stderr
    assert "4 tasks or threads of its jobs have not returned" in ended.stderr
    assert "has not returned, and loses its slot" in ended.stderr
    assert [job.status().state for job in jobs] == ["ready"] * 3


def test_only_threads_of_cancelled_calls_exceed_the_limit(queue, monkeypatch):
    monkeypatch.setattr(_event_loop, "_MAX_THREADS", 1)
    begun, release = threading.Event(), threading.Event()

    async def handle(job):
        hung = asyncio.create_task(asyncio.to_thread(lambda: (begun.set(), release.wait())))
        await asyncio.sleep(0)
        begun.wait(PATIENCE)
        others = asyncio.gather(*(asyncio.to_thread(threading.get_ident) for _ in range(20)))
        hung.cancel()
        threads = set(await others)
        release.set()
        return len(threads)

    with working(queue, handle):
        assert queue.send(1).result(PATIENCE) == 1
