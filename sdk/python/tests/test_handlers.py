"""Middleware, and tests without a node."""

import asyncio
from contextlib import asynccontextmanager, contextmanager
from dataclasses import dataclass
from functools import partial

import pytest
from test_worker import reason_of, styled  # noqa: F401

from fastqueue import Client, GiveUp, InvalidError, Worker, testing


@contextmanager
def noting(notes, name, job):
    notes.append(f"{name} {job.data}")
    try:
        yield
    except ZeroDivisionError:
        notes.append(f"{name} failed")
        raise


@asynccontextmanager
async def forgiving(job):
    try:
        yield
    except ZeroDivisionError:
        await asyncio.sleep(0)


def test_middleware_sees_the_job_and_its_error(queue, styled):  # noqa: F811
    notes = []
    good, bad = queue.send_many([1, 0])
    worker = Worker(middleware=[partial(noting, notes, "worker")], until_empty=True)
    worker.add(queue, styled(lambda job: 2 // job.data), middleware=[partial(noting, notes, "queue")]).run()
    assert notes == ["worker 1", "queue 1", "worker 0", "queue 0", "queue failed", "worker failed"]
    assert good.result(0) == 2 and reason_of(bad).startswith("ZeroDivisionError")


def test_async_middleware_needs_an_async_handler():
    async def divide(job):
        return 1 / job.data

    assert testing.run(divide, 0, middleware=[forgiving]) == testing.Run()
    with pytest.raises(InvalidError, match="async def"):
        testing.run(print, 0, middleware=[forgiving])
    with pytest.raises(InvalidError, match="@contextmanager"):
        testing.run(print, 0, middleware=[noting.__wrapped__])


@dataclass
class Order:
    number: int


def test_run_passes_values_through_json(styled, no_node):  # noqa: F811
    orders = Client(no_node).queue("orders", payload=Order)

    def handle(job):
        job.progress("one")
        job.progress("two")
        job.send(orders, Order(job.data.number + 1), delay=5)
        job.send("mails", (1, 2))
        return job.attempt, job.last_attempt, job.failures[0].error, job.key

    assert testing.run(styled(handle), Order(1), queue=orders, errors=["down"], last_attempt=True, key="k") == testing.Run(
        result=[2, True, "down", "k"],
        progress=["one", "two"],
        follow_ups=[testing.FollowUp("orders", Order(2), {"delay": 5}), testing.FollowUp("mails", [1, 2], {})],
    )


def test_run_returns_the_error_and_drops_follow_ups():
    failed = testing.run(lambda job: job.send("mails", 1) or 1 / 0, None)
    assert isinstance(failed.error, ZeroDivisionError) and failed.follow_ups == []
    assert isinstance(testing.run(lambda job: object(), None).error, GiveUp)
    assert "500 follow-up jobs" in str(testing.run(lambda job: [job.send("mails", i) for i in range(501)], None).error)


def test_run_async_uses_the_current_event_loop():
    async def main():
        loop = asyncio.get_running_loop()

        async def handle(job):
            return asyncio.get_running_loop() is loop

        return await testing.run_async(handle, None)

    assert asyncio.run(main()).result is True
