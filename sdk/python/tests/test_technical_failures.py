"""Only a decision or a deadline rolls a job back. A test run must agree with a node."""

import asyncio
import json
from contextlib import suppress

import pytest
from test_step_tries import FakeWorker

from fastqueue import App, GiveUp, RetryAfter, StepFailed, Stopped, testing


def throw(error):
    raise error


def fail(job, error):
    job.step("hotel", throw, error, attempts=1)


def give_up_after_a_bug(job):
    try:
        fail(job, KeyError("token"))
    except StepFailed as failed:
        raise GiveUp("no hotel") from failed


def swallow_a_decision(job):
    with suppress(StepFailed):
        job.step("upgrade", throw, GiveUp("sold out"))
    fail(job, KeyError("token"))


CHILDREN = {"bug": KeyError("token"), "refusal": GiveUp("sold out")}

# What the job does after its charge, and whether it rolls back.
FAILURES = {
    "used_up": (lambda job: fail(job, KeyError("token")), False),
    "step_timeout": (lambda job: job.step("hotel", job.sleep, 60, attempts=1, timeout=0.01), False),
    "earlier_decision": (swallow_a_decision, False),
    "child_bug": (lambda job: job.call_many("book", "shop.book", ["bug"]), False),
    "step_gives_up": (lambda job: fail(job, GiveUp("sold out")), True),
    "handler_gives_up": (give_up_after_a_bug, True),
    "wait_timeout": (lambda job: job.wait_for("approval", 0), True),
    "one_child_gives_up": (lambda job: job.call_many("book", "shop.book", ["bug", "refusal"]), True),
}


def trip(job):
    job.step("charge", str, on_rollback=("shop.refund", job.data))
    FAILURES[job.data][0](job)
    job.step("confirm", str, commit=True)


ROLLED_BACK = {name for name, (_, is_decision) in FAILURES.items() if is_decision}


def test_with_a_node(fastqueue_client, fastqueue_node):
    app, refunded = App("shop"), set()
    app.job(lambda job: refunded.add(job.data), name="refund")
    app.job(lambda job: throw(CHILDREN[job.data]), name="book", max_attempts=1)
    handles = app.job(trip).send_many(list(FAILURES))
    with testing.working(app):
        fastqueue_node.advance(5)
    assert refunded == ROLLED_BACK
    assert [one.status().state for one in handles] == ["cancelled" if name in refunded else "dead" for name in FAILURES]


def test_without_a_node():
    job_type = App("shop").job(trip)
    for name in FAILURES:
        children = list(CHILDREN.values())[: 1 if name == "child_bug" else 2]
        run = testing.run(job_type, name, children={"book": children})
        assert run.error and run.rolled_back == (name in ROLLED_BACK) and len(run.compensations) == 1, name


def test_death_without_a_decision_gets_the_mark():
    for handler, delivery in [(lambda job: job.step("", str), {}), (str, {"Body": "{"}), (lambda job: fail(job, OSError()), {})]:
        assert FakeWorker().run(handler, **delivery)["Technical"]


class RecordingWorker(FakeWorker):
    def save(self, job, step, is_unexpected, done):
        self.events.append(json.loads("{" + step + "}"))
        done(None)


@pytest.mark.parametrize("attempts", [1, None])
@pytest.mark.parametrize("error", CHILDREN.values())
def test_failure_that_waits_for_the_next_run_keeps_its_kind(error, attempts):
    async def handle(job):
        async def car():
            await asyncio.sleep(0.01)
            raise RetryAfter(1)

        await asyncio.gather(job.step_async("car", car if is_first else str), job.step_async("hotel", throw, error, attempts=attempts))

    is_first, first = True, RecordingWorker()
    assert first.run(handle, Confirm=True) == {"DelaySeconds": 1}
    is_first, held = False, [one["Try"] for one in first.events if "Error" in one.get("Try", ())]
    fields = FakeWorker().run(handle, Tries=held)
    assert fields["FailedStep"] == "hotel" and ("Technical" in fields) != isinstance(error, GiveUp)


def test_stop_after_a_declined_commit_reaches_a_job_without_compensations():
    def subscription(job):
        with suppress(StepFailed):
            job.step("charge", throw, GiveUp("declined"), commit=True)
        try:
            job.wait("dunning", 60)
        except Stopped:
            return "revoked"

    assert testing.run(subscription, 1, stop_at="dunning").result == "revoked"
