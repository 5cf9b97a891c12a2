import asyncio
import os
import signal
import subprocess
import sys
import threading

import pytest
from conftest import PATIENCE, eventually

from fastqueue import AsyncClient, Client, GiveUp, InvalidError, JobFailedError, NotFoundError, RetryAfter, Worker
from fastqueue.testing import working


@pytest.fixture(params=["thread", "async"])
def styled(request):
    """Turns an ordinary function into a handler of each kind."""

    def as_async(function):
        async def handler(job):
            await asyncio.sleep(0)
            return function(job)

        return handler

    return (lambda function: function) if request.param == "thread" else as_async


def reason_of(job):
    with pytest.raises(JobFailedError) as failed:
        job.result(PATIENCE)
    assert failed.value.state == "dead"
    return failed.value.reason


class Unprintable(Exception):
    def __str__(self):
        raise RuntimeError


def test_each_kind_of_error_fails_one_job(queue, styled):
    errors = [ValueError("no paper"), SystemExit(3), asyncio.CancelledError(), Unprintable(), ValueError("\ud800é" * 9000)]

    def fail(job):
        raise errors[job.data]

    jobs = queue.send_many(range(len(errors)))
    with working(queue, styled(fail)):
        reasons = [reason_of(job) for job in jobs]
    assert [reason.split("\n")[0][:14] for reason in reasons] == [
        "ValueError: no",
        "SystemExit: 3",
        "CancelledError",
        "Unprintable",
        "ValueError: ?é",
    ]
    assert all("in fail" in reason for reason in reasons)


def test_job_decides_on_its_next_attempt(fastqueue_client, styled):
    queue = fastqueue_client.queue("jobs").create(keep_finished=600)
    errors = [RetryAfter(3600), RetryAfter(3600, "rate_limit: slow down"), GiveUp("no such user")]

    def decide(job):
        raise errors[job.data]

    unused, counted, dead = queue.send_many(range(3))
    with working(queue, styled(decide)):
        assert reason_of(dead) == "no such user"
    assert [(s.state, s.attempts, s.errors) for s in (unused.status(), counted.status())] == [
        ("delayed", 0, []),
        ("delayed", 1, ["rate_limit: slow down"]),
    ]


def test_declared_result_that_is_not_json_is_dead_at_once(fastqueue_client):
    queue = fastqueue_client.queue("jobs", result=object).create()
    plain, kept = queue.send(1), queue.send(2, keep=60)
    with working(queue, lambda job: object()):
        assert reason_of(kept) == "invalid_result: The result cannot be JSON: JSON has no object"
    assert queue.details()["message_count"] == 1
    assert not plain.cancel()


def test_follow_ups_are_sent_only_with_the_delete(queue, fastqueue_client):
    receipts = fastqueue_client.queue("receipts").create()

    def order(job):
        job.send(receipts, job.data, priority=2)
        if job.data == "missing":
            job.send("missing", 1)
        assert job.data != "fails"

    good, fails, missing = queue.send_many(["good", "fails", "missing"])
    with working(queue, order):
        good.result(PATIENCE)
        assert reason_of(fails).startswith("AssertionError")
        assert reason_of(missing).startswith("queue_not_found: a follow-up job was rejected")
    assert receipts.details()["message_count"] == 1


def test_follow_up_is_sent_once_after_a_lost_result(fastqueue_client, lossy):
    url, lost = lossy(b'"Sent":[')
    queue, receipts = fastqueue_client.queue("jobs").create(keep_finished=60), fastqueue_client.queue("receipts").create()
    runs = []
    with working(Client(url).queue("jobs"), lambda job: runs.append(job.send(receipts, 1))):
        for job in queue.send_many(range(3)):  # one slot, which the first job keeps until its repeated delete has a result
            job.result(PATIENCE)
    assert (len(lost), len(runs), receipts.details()["message_count"]) == (1, 3, 3)


def test_worker_takes_several_queues_of_both_kinds(queue, fastqueue_client):
    other, worker, both = fastqueue_client.queue("other").create(), Worker(), threading.Barrier(2)

    async def in_loop(job):
        await asyncio.to_thread(both.wait, PATIENCE)
        worker.stop()
        return threading.current_thread().name

    def in_thread(job):
        both.wait(PATIENCE)
        return threading.current_thread().name

    jobs = queue.send(1), other.send(2, keep=60)
    worker.add(queue, in_loop).add(other, in_thread).run()
    assert [job.result(0) for job in jobs] == ["MainThread", "fastqueue-other"]


def test_concurrency_is_used_and_never_exceeded(queue):
    together, lock, running = threading.Barrier(5), threading.Lock(), set()

    def handle(job):
        with lock:
            running.add(job.id)
            most = len(running)
        together.wait(PATIENCE)
        running.remove(job.id)
        return most

    jobs = queue.send_many(range(50))
    with working(queue, handle, concurrency=5):
        assert max(job.result(PATIENCE) for job in jobs) == 5


def test_wrapped_async_function_is_awaited_and_cancelled(queue):
    with working(queue, lambda job: asyncio.sleep(job.data, "slept")):
        assert queue.send(0).result(PATIENCE) == "slept"
    with working(queue, lambda job: asyncio.sleep(job.data), time_limit=0.1):
        assert "time limit: CancelledError" in reason_of(queue.send(1000))


def test_signal_that_reaches_another_thread_stops_the_worker(queue):
    queue.send(1)
    queue.work(lambda job: signal.pthread_kill(threading.get_ident(), signal.SIGTERM))
    assert queue.details()["finished"] == 1


def test_worker_in_the_background_logs_why_it_ends(fastqueue_client, caplog):
    with pytest.raises(NotFoundError, match="missing"), working(fastqueue_client.queue("missing"), print):
        eventually(lambda: "queue_not_found" in caplog.text)


def test_cancelling_the_task_is_a_graceful_stop(queue):
    async def main():
        jobs, began, release = AsyncClient().queue("jobs"), asyncio.Event(), asyncio.Event()

        async def handle(job):
            began.set()
            await release.wait()
            return "finished"

        first = await jobs.send(1)
        working = asyncio.create_task(jobs.work(handle))
        await began.wait()
        for _ in range(2):  # as anyio does
            working.cancel()
            await asyncio.sleep(0)
        second = await jobs.send(2)
        release.set()
        with pytest.raises(asyncio.CancelledError):
            await working
        assert await first.result(0) == "finished"
        assert (await second.status()).state == "ready"

    asyncio.run(asyncio.wait_for(main(), PATIENCE))


def test_end_of_the_event_loop_uses_no_attempt(queue):
    async def main():
        began = asyncio.Event()

        async def handle(job):
            began.set()
            await asyncio.sleep(1000)

        task = asyncio.create_task(AsyncClient().queue("jobs").work(handle))
        await began.wait()
        return task

    job = queue.send(1)
    asyncio.run(main())
    assert (job.status().state, job.status().attempts) == ("ready", 0)


def test_blocking_work_refuses_an_event_loop(queue):
    async def main():
        queue.work(print)

    with pytest.raises(InvalidError, match="AsyncClient"):
        asyncio.run(main())


def test_signals_reach_the_application_and_the_children_of_a_job(queue):
    program = """
import multiprocessing, os, signal, time
from fastqueue import Client

def child(started):
    started.set()
    for _ in range(10_000):
        time.sleep(0.1)
        # After a fork in a thread, Python 3.15.1 misses a signal that interrupts no system call. This call looks for such signals.
        signal.pthread_sigmask(signal.SIG_BLOCK, [])

def handle(job):
    started = multiprocessing.Event()
    process = multiprocessing.get_context("fork").Process(target=child, args=(started,))
    process.start()
    started.wait()
    process.terminate()
    process.join()
    print("child", process.exitcode, flush=True)
    job.sleep(1000)

def own(*_):
    os.write(1, b"own handler\\n")
    if os.getpid() != parent:
        os._exit(7)

parent = os.getpid()
signal.signal(signal.SIGTERM, own)
Client().queue("jobs").work(handle, drain_time=1000)
assert signal.getsignal(signal.SIGTERM) is own
"""
    job = queue.send(1)
    with subprocess.Popen([sys.executable, "-W", "ignore", "-c", program], env=os.environ, stdout=subprocess.PIPE, text=True) as worker:
        try:
            assert [worker.stdout.readline() for _ in range(2)] == ["own handler\n", "child 7\n"]
            worker.send_signal(signal.SIGTERM)
            assert worker.stdout.readline() == "own handler\n"
            eventually(lambda: job.status().state == "ready" or worker.send_signal(signal.SIGTERM))  # a later one ends the drain time
            assert worker.wait(PATIENCE) in (0, -signal.SIGTERM)
        finally:
            worker.kill()
    assert job.status().attempts == 0


def test_long_progress_is_cut(queue):
    seen = threading.Event()
    with working(queue, lambda job: job.progress("ü" * 1000 + "x") or seen.wait(PATIENCE)):
        job = queue.send(1)
        eventually(lambda: job.status().progress or job.status().has_ended)
        progress = job.status().progress
        seen.set()
    assert progress == "ü" * 511 + "x"


@pytest.mark.parametrize(("by_signal", "state"), [(True, "ready"), (False, "dead")])
def test_error_just_after_a_stop_signal_uses_no_attempt(queue, styled, by_signal, state, monkeypatch):
    monkeypatch.setattr("fastqueue._engine._signals._NEAR", PATIENCE)
    worker, job = Worker(), queue.send(1)

    def fail(job):
        signal.raise_signal(signal.SIGTERM) if by_signal else worker.stop()
        eventually(worker._is_stopped)
        raise RuntimeError("the child has failed")

    worker.add(queue, styled(fail)).run()
    assert job.status().state == state
