"""Middleware, and tests without a node."""

import asyncio
import subprocess
import sys
import threading
from contextlib import asynccontextmanager, contextmanager, nullcontext
from dataclasses import dataclass
from functools import partial

import pytest
from conftest import eventually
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


def only_before(job):
    if job.data:
        print(job.data)


@pytest.mark.parametrize(
    "wrong",
    [lambda job, next: next(), only_before, contextmanager(only_before), noting, noting([], "called", None), ValueError],
)
def test_middleware_of_the_wrong_shape_is_rejected_at_the_start(wrong):
    with pytest.raises(InvalidError, match="@contextmanager"):
        Worker(middleware=[wrong])


@pytest.mark.parametrize("right", [nullcontext, lambda job: nullcontext() if job.data else None])
def test_middleware_can_return_any_context_manager(right):
    assert testing.run(lambda job: 7, 1, middleware=[right]).result == 7


def test_handler_must_take_a_job():
    with pytest.raises(InvalidError, match="takes a job"):
        testing.run(lambda: None, 1)


def test_failures_that_middleware_misses_are_logged_as_errors(queue, caplog):
    release = threading.Event()
    jobs = queue.send_many(["result", "hang"])
    with testing.working(queue, lambda job: release.wait() if job.data == "hang" else (one for one in "ab"), time_limit=0.1):
        eventually(lambda: "has not returned" in caplog.text)
        release.set()
    errors = "\n".join(one.getMessage() for one in caplog.records if one.levelname == "ERROR")
    assert "invalid_result" in errors and all(job.id in errors for job in jobs)


def test_run_takes_the_history_of_a_job():
    def handle(job):
        return [job.attempt, job.died_in, *(one.error for one in job.failures)]

    assert testing.run(handle, 1, failures=["a", "b"]).result == [3, None, "a", "b"]
    assert testing.run(handle, 1, failures=["a"], attempt=1, died_in="ship").result == [1, "ship", "a"]
    for wrong in {"failures": "down"}, {"attempt": 0}:
        with pytest.raises(InvalidError, match=next(iter(wrong))):
            testing.run(handle, 1, **wrong)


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

    assert testing.run(styled(handle), Order(1), queue=orders, failures=["down"], last_attempt=True, key="k") == testing.Run(
        result=[2, True, "down", "k"],
        progress=["one", "two"],
        follow_ups=[testing.FollowUp("orders", Order(2), {"delay": 5}), testing.FollowUp("mails", [1, 2], {})],
    )


def test_run_returns_the_error_and_drops_follow_ups():
    failed = testing.run(lambda job: job.send("mails", 1) or 1 / 0, None)
    assert isinstance(failed.error, ZeroDivisionError) and failed.follow_ups == []
    assert isinstance(testing.run(lambda job: (one for one in "ab"), None).error, GiveUp)
    assert "500 follow-up jobs" in str(testing.run(lambda job: [job.send("mails", i) for i in range(501)], None).error)


def test_run_async_uses_the_current_event_loop():
    async def main():
        loop = asyncio.get_running_loop()

        async def handle(job):
            return asyncio.get_running_loop() is loop

        return await testing.run_async(handle, None)

    assert asyncio.run(main()).result is True


LATE_HINTS = """
from contextlib import contextmanager
from fastqueue import App, Job, testing

@contextmanager
def timed(job) -> Iterator[None]:
    yield

def plain(job) -> Decimal | None:
    return job.step("load", load)

def load() -> Unknown:
    return HTTPStatus.OK

@App("shop").job
def declared(job: Job[int], rate: Decimal | None = None) -> int:
    return job.data

from http import HTTPStatus
print(testing.run(plain, 1, middleware=[timed]).result, testing.run(declared, 1).result)
"""


@pytest.mark.parametrize("future", ["", "from __future__ import annotations"])
def test_hints_can_name_what_only_the_type_checker_imports(future):
    assert subprocess.check_output([sys.executable, "-c", future + LATE_HINTS], text=True).split() == ["200", "1"]
