"""The option attempts counts the tries of its own step."""

import asyncio
import json
import os
from contextlib import suppress
from pathlib import Path

import pytest
from conftest import PATIENCE, eventually

from fastqueue import GiveUp, Job, RetryAfter, StepFailed, testing
from fastqueue._engine._handler import Handling
from fastqueue._engine._runners import waiting_in
from fastqueue._steps._step_host import Refusal
from fastqueue._values._codec import Codec
from fastqueue.testing import working


class FakeWorker:
    """Runs one delivery, and records the writes of its steps."""

    max_attempts, until_empty = 0, False

    def __init__(self, confirm=lambda done: done(None)):
        self.events, self.confirm = [], confirm

    def is_stopping(self, job):
        return False

    def save(self, job, step, is_unexpected, done):
        ((kind, fields),) = json.loads("{" + step + "}").items()
        self.events.append(f"{kind} {fields.get('Count', fields['Name'])}" + " failed" * ("Error" in fields))
        self.confirm(done)

    def run(self, handler, attempt=1, **fields):
        system = {"ApproximateReceiveCount": str(attempt)}
        job = Job("jobs", {"MessageId": "1", "Body": "1", "SystemAttributes": system, "Level": 7, **fields})
        job._host = self
        outcome = Handling(handler, (), Codec("payload"), Codec("result")).run(job, waiting_in(None))
        return json.loads("{" + outcome.fields[1:] + "}")


TIME = "2026-01-01T00:00:00Z"
AFTER_CRASH = {"attempt": 3, "Failures": [{"Error": "lease_expired", "Received": TIME, "Failed": TIME, "Worker": "w"}]}


def tried(count, **more):
    return {"Tries": [{"Name": "pay", "Count": count, **more}]}


@pytest.mark.parametrize("method", ["step", "step_async"])
@pytest.mark.parametrize(
    ("attempts", "delivery", "error", "events"),
    [
        (None, {}, None, ["run", "Step pay"]),
        (2, {}, None, ["Try 1", "run", "Step pay"]),
        (2, {"attempt": 5}, OSError(), ["Try 1", "run"]),
        (2, {"attempt": 5, "Uncounted": True}, OSError(), ["Try 1", "run", "Step pay failed"]),
        (2, tried(1), OSError(), ["Try 2", "run", "Step pay failed"]),
        (2, tried(1), RetryAfter(1), ["Try 2", "run", "Try 1"]),
        (2, tried(1) | AFTER_CRASH, None, ["Try 2", "run", "Step pay"]),
        (2, tried(1) | AFTER_CRASH | {"Confirm": True}, None, ["Step pay failed"]),
        (2, tried(2), None, ["Step pay failed"]),
        (None, tried(0, Error="declined"), None, ["Step pay failed"]),
    ],
)
def test_writes_of_a_step(method, attempts, delivery, error, events):
    def pay():
        worker.events.append("run")
        if error:
            raise error

    worker = FakeWorker()
    worker.run(lambda job: getattr(job, method)("pay", pay, attempts=attempts), **delivery)
    assert worker.events == events


@pytest.mark.parametrize("method", ["step", "step_async"])
def test_step_does_not_run_without_its_counter(method):
    worker = FakeWorker(lambda done: done(Refusal("failed", "no leader")))
    end = worker.run(lambda job: getattr(job, method)("pay", worker.events.append, "run", attempts=1))
    assert worker.events == ["Try 1", "Try 0"] and "no leader" in end["Error"]


def test_try_that_is_cancelled_before_it_begins_is_taken_back():
    async def handle(job):
        step = asyncio.create_task(job.step_async("pay", worker.events.append, "run", attempts=1))
        await asyncio.sleep(0)
        step.cancel()
        await asyncio.wait([step], timeout=PATIENCE)
        worker.events.append("confirmed")
        while unconfirmed:
            unconfirmed.pop()(None)

    unconfirmed = []
    worker = FakeWorker(unconfirmed.append)
    worker.run(handle)
    assert worker.events == ["Try 1", "confirmed", "Try 0"]


def test_fields_of_a_call_and_of_unread_signals():
    def call(job):
        job.progress("calling")
        job.call("label", "labels", 1)

    assert FakeWorker().run(call)["Wait"].keys() - {"Kind", "Name", "Queue", "Children"} == {"Progress", "Postpone", "Stoppable"}
    signals = [{"Kind": "signal", "Name": "late"}]
    assert FakeWorker().run(str, Steps=signals) == {"UnreadSignals": [1]}


def test_dead_letter_has_more_room():
    def refund(job):
        job.step("refund", str)

    full = {"Steps": [{"Kind": "sleep", "Name": "nap"}] * 1000, "SystemAttributes": {"DeadLetterQueueSource": "orders"}}
    assert "the limit is 1000" in FakeWorker().run(refund, Steps=full["Steps"])["Error"]
    assert FakeWorker().run(refund, **full) == {}


@pytest.mark.parametrize("waits", [False, True])
def test_try_that_the_handler_cancels_does_not_count(waits):
    async def handle(job):
        with suppress(TimeoutError):
            await asyncio.wait_for(job.step_async("slow", asyncio.sleep, PATIENCE, attempts=1), 0.2)
        await job.step_async("other", str)
        if waits:
            job.wait("pause", 1)

    assert testing.run(handle, 1).error is None


@pytest.mark.parametrize(("error", "attempts"), [(OSError("declined"), 1), (GiveUp("declined"), None)])
def test_last_failure_outlasts_the_retry_of_another_step(queue, error, attempts):
    ran = []

    async def handle(job):
        def pay():
            ran.append("pay")
            raise error

        async def mail():
            while not ran:
                await asyncio.sleep(0.01)
            if job.attempt < 3:
                raise RetryAfter(0, "busy")

        await asyncio.gather(job.step_async("mail", mail), job.step_async("pay", pay, attempts=attempts))

    job = queue.update(max_attempts=5).send(1)
    with working(queue, handle):
        eventually(lambda: job.status().state == "dead")
    assert ran == ["pay"] and "declined" in job.status().steps[-1].error


def crash(path):
    with Path(path).open("a") as file:
        file.write("x")
    os._exit(3)


async def crash_beside_a_wait(job):
    async def convert():
        await has_waited.wait()
        crash(job.data)

    async def approve():
        has_waited.set()
        if job.attempt < 3:
            job.wait_for("approval", None)

    has_waited = asyncio.Event()
    await job.step_async("load", str, attempts=9)
    try:
        await asyncio.gather(job.step_async("convert", convert, attempts=2), approve())
    except StepFailed as error:
        return error.reason


def test_crash_counts_and_wins_over_a_wait(queue, tmp_path):
    job = queue.update(max_attempts=5, max_retry_delay=1).send(str(tmp_path / "runs"))
    with working(queue, crash_beside_a_wait, processes=1):
        assert job.result(PATIENCE).startswith("process_died: ")
    assert (tmp_path / "runs").read_text() == "xx"
