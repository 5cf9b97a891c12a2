"""Handlers whose branches wait, race, or are left behind."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from conftest import PATIENCE

from fastqueue import GiveUp, InvalidError, RetryAfter, StepFailed, testing
from fastqueue.testing import working


@pytest.mark.parametrize(
    ("error", "end", "saved"),
    [
        (None, type(None), ["book", "pause"]),
        (OSError(), OSError, []),
        (RetryAfter(1), RetryAfter, []),
        (GiveUp("full"), StepFailed, ["pause", "book"]),
    ],
)
def test_wait_while_a_step_runs(error, end, saved):
    ran = []

    async def book():
        await asyncio.sleep(0)
        ran.append("book")
        if error:
            raise error

    async def handle(job):
        async def pause():
            job.wait("pause", 1)

        await asyncio.gather(job.step_async("book", book), pause())

    run = testing.run(handle, 1)
    assert (type(run.error), [one.name for one in run.steps], ran) == (end, saved, ["book"])


def test_wait_while_a_step_runs_in_a_thread(queue):
    began, has_waited = threading.Event(), threading.Event()

    def handle(job):
        with ThreadPoolExecutor() as pool:
            booking = pool.submit(job.step, "book", lambda: began.set() or has_waited.wait(PATIENCE))
            began.wait(PATIENCE)
            try:
                job.wait("pause", 0)
            finally:
                has_waited.set()
        return booking.result()

    job = queue.send(1)
    with working(queue, handle):
        assert job.result(PATIENCE) is True
    assert [one.name for one in job.status().steps] == ["book", "pause"]


def test_saved_steps_return_in_the_order_of_their_records(warnings):
    async def handle(job):
        order = []

        async def finish(name):
            while len(order) < "cab".index(name):
                await asyncio.sleep(0)

        async def branch(name):
            await job.step_async(name, finish, name)
            order.append(name)

        await asyncio.gather(*map(branch, "abc"))
        job.wait("pause", 1)
        return order

    assert testing.run(handle, 1).result == list("cab")
    assert warnings() == []


@pytest.mark.parametrize("has_steps", [False, True])
def test_step_after_the_return_is_an_error(has_steps):
    jobs = []
    testing.run(lambda job: jobs.append(job) or (has_steps and job.step("book", str)), 1)
    with pytest.raises(InvalidError, match='step "pay" comes too late'):
        jobs[-1].step("pay", str)


def test_surplus_await_is_refused_before_the_wait():
    async def handle(job):
        if job.data == "wait_for":
            await job.wait_for("approval", None)
        if job.data == "call":
            await job.call("child", "q", "correct")
        await asyncio.sleep(job.wait_for("delay", None))

    for method in "wait_for", "call":
        run = testing.run(handle, method)
        assert f"job.{method} takes no await" in str(run.error) and not run.steps
    assert testing.run(handle, "correct", signals={"delay": 0}).error is None
