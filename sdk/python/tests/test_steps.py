"""What systemtest/contract does not check: types, producers, middleware, asyncio and tests without a node."""

import asyncio
import gc
import logging
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

import pytest
from conftest import PATIENCE, eventually

from fastqueue import ChildFailed, Client, GiveUp, InvalidError, Message, NotFoundError, Parent, SignalTimeout, StepFailed, testing
from fastqueue.testing import working


@dataclass
class Payment:
    id: int


def decline():
    raise ValueError("declined")


def entries(run):
    return [f"{one.kind}:{one.name}" for one in run.steps]


def test_run_replays_after_each_step_and_skips_waits():
    printing, ran = Client().queue("printing", payload=Payment, result=Payment), []

    def fulfil(job):
        ran.append("outside")
        payment = job.step("charge", lambda id: ran.append("charge") or Payment(id), job.data, result=Payment)
        job.wait("delivery", datetime.now(UTC) + timedelta(days=7))
        votes = [job.wait_for("vote", None), job.wait_for("vote", 1, result=Payment).id]
        job.send("mails", "paid")
        good, bad = job.call_many("labels", printing, [payment, Message(Payment(8), priority=1)], return_errors=True)
        return [*votes, good.id, bad.index, bad.reason, job.step("last", Payment, 9)]

    signals, children = [("vote", "yes"), ("vote", Payment(2))], {"labels": [Payment(3), ValueError("jam")]}
    run = testing.run(fulfil, 7, signals=signals, children=children)
    assert (run.result, run.error) == (["yes", 2, 3, 1, "dead: jam", {"id": 9}], None)
    assert (ran.count("charge"), ran.count("outside")) == (1, 6)
    assert entries(run) == ["step:charge", "sleep:delivery", *["signal:vote"] * 2, "call:labels", *["child:labels"] * 2, "step:last"]
    assert [one.data for one in run.children + run.follow_ups] == [Payment(7), Payment(8), "paid"]


def test_run_returns_failures():
    def charge(job):
        return job.step("charge", decline, attempts=job.data)

    assert repr(testing.run(charge, None).error) == "ValueError('declined')"
    for run in testing.run(charge, None, last_attempt=True), testing.run(charge, 2, attempt=2):
        assert isinstance(run.error, StepFailed) and run.error.reason.startswith("ValueError: declined")
    assert isinstance(testing.run(lambda job: job.wait_for("approval", None), 1).error, SignalTimeout)
    assert isinstance(testing.run(lambda job: job.call("one", "q", 1), 1, children={"one": [OSError()]}).error, ChildFailed)
    assert 'children={"one"' in str(testing.run(lambda job: job.call("one", "q", 1), 1).error)


@pytest.mark.parametrize("error", ["lease_expired", "time_limit: killed", "the job has reached its time limit: JobCancelled"])
def test_step_that_was_cut_off_keeps_to_its_attempts(error):
    def ship(job):
        return job.step("ship", str, "shipped", attempts=2)

    async def ship_async(job):
        return await job.step_async("ship", str, "shipped", attempts=2)

    for handler in ship, ship_async:
        assert testing.run(handler, 1, failures=["OSError", error]).error.reason == error
        assert testing.run(handler, 1, failures=[error]).result == "shipped"
        assert testing.run(handler, 1, failures=[error, "OSError"]).result == "shipped"


@pytest.mark.parametrize(
    ("handler", "reason"),
    [
        (lambda job: job.step("a", asyncio.sleep, 0), "step_async"),
        (lambda job: job.step("a", str, result=Payment), "should be an object"),
        (lambda job: job.step("a", str, result=[]), "must be a type"),
        (lambda job: job.step("a", str, attempts="3"), "attempts"),
        (lambda job: job.step("a", dict, amount=5), 'no option "amount"'),
        (lambda job: job.step_async("a", dict, amount=5), 'no option "amount"'),
        (lambda job: job.step("a", "its value"), "needs a function"),
        (lambda job: job.step(str, "a"), "must be a str"),
        (lambda job: job.wait("a", datetime(2000, 1, 1)), "time zone"),
        (lambda job: job.wait("a", None), "number of seconds"),
        (lambda job: job.wait_for("go", 1, result=int), "valid integer"),
        (lambda job: job.call("a", "q", 1, key="k"), "key"),
        (lambda job: job.call_many("a", "q", "text"), "list of payloads"),
    ],
)
def test_mistake_makes_the_job_dead(handler, reason):
    error = testing.run(handler, 1, signals={"go": "yes"}).error
    assert isinstance(error, GiveUp) and error.reason.startswith("invalid_step: ") and reason in error.reason


@pytest.mark.filterwarnings("ignore:coroutine .* was never awaited")
def test_step_without_await_makes_the_job_dead(queue):
    def forget(job):
        job.step_async("charge", str)

    async def forget_async(job):
        forget(job)

    reason = 'invalid_step: step "charge" was not awaited'
    for handler in forget, forget_async:
        assert testing.run(handler, 1).error.reason.startswith(reason)
        job = queue.send(1)
        queue.work(handler, until_empty=True)
        assert job.status().state == "dead" and job.status().reason.startswith(reason)
    gc.collect()


def test_bare_except_around_a_wait_runs_a_step_only_after_the_timeout():
    def handle(job):
        try:
            job.wait_for("approval", 60)
        except BaseException:
            job.step("refund", str)

    assert entries(testing.run(handle, 1, signals={"approval": True})) == ["signal:approval"]
    assert entries(testing.run(handle, 1)) == ["timeout:approval", "step:refund"]


@pytest.mark.parametrize("is_async", [False, True])
def test_middleware_sees_no_wait_but_the_error_of_a_step(is_async):
    seen = []

    @contextmanager
    def report(job):
        try:
            yield
        except BaseException as error:
            seen.append(repr(error))
            raise

    def handle(job):
        job.wait("nap", 1)
        job.step("charge", decline)

    async def handle_async(job):
        handle(job)

    testing.run(handle_async if is_async else handle, 1, middleware=[report])
    assert seen == ["ValueError('declined')"]


def test_task_group_can_be_compensated(queue):
    async def handle(job):
        try:
            async with asyncio.TaskGroup() as group:
                group.create_task(job.step_async("hotel", asyncio.sleep, 0.05))
                group.create_task(job.step_async("flight", decline))
        except* StepFailed:
            job.wait("pause", 0)
        return await asyncio.gather(*(job.step_async(name, asyncio.sleep, 0, name) for name in "ab"))

    job = queue.send(1)
    with working(queue, handle):
        assert job.result(PATIENCE) == ["a", "b"]
    assert entries(job.status()) == ["step:hotel", "step:flight", "sleep:pause", "step:a", "step:b"]


def test_producer_signals_and_sees_the_run(connect, queue, fastqueue_client, key_with, caplog):
    children = fastqueue_client.queue("children").create()
    own, other = (connect(api_key=key_with("send jobs")).queue("jobs").send(1, key="order") for _ in range(2))
    job = queue.job(own.id)
    with working(queue, lambda job: job.call("label", children, job.wait_for("approval", 3600))):
        eventually(lambda: own.status().waiting)
        assert timedelta(minutes=50) < own.status().waiting.until - datetime.now(UTC) < timedelta(minutes=61)
        other.signal("approval", {"by": "ada"})  # it knows the ID, but may use only the key
        eventually(lambda: (waiting := job.status().waiting) and waiting.open == 1)
        signal, call = job.status().steps
        assert (signal.value, own.status().steps[0].value) == ({"by": "ada"}, None)
        assert children.job(call.children[0]).status().parent == Parent("jobs", job.id, 0)
        children.work(lambda job: job.data["by"], until_empty=True)
        assert job.result(PATIENCE) == "ada"
    assert [record for record in caplog.records if record.levelno >= logging.ERROR] == []
    with pytest.raises(NotFoundError, match="has not finished"):
        connect().queue("jobs").job(key="order").signal("approval")
    with pytest.raises(InvalidError, match="128 bytes"):
        other.signal("")


def test_signal_with_a_lost_response_is_stored_once(queue, lossy):
    job = queue.send(1)
    url, lost = lossy(b"MessageId")
    Client(url).queue("jobs").job(job.id).signal("go")
    assert (len(lost), entries(job.status())) == (1, ["signal:go"])


def test_cause_of_an_error_makes_the_job_dead(fastqueue_client):
    def handle(job):
        try:
            job.wait_for("approval", 0)
        except SignalTimeout as error:
            raise RuntimeError("no order") from error

    queue = fastqueue_client.queue("jobs").create()
    job = queue.send(1)
    with working(queue, handle):
        eventually(lambda: job.status().state == "dead")
    assert 'no signal "approval"' in job.status().reason


@pytest.mark.parametrize("was_further", [False, True])
def test_retry_drops_a_signal_that_does_not_fit(queue, was_further):
    def old(job):
        job.step("charge", str)
        job.wait_for("approval", None)
        job.step("ship", str)
        raise GiveUp("old code")

    def new(job):
        job.step("charge", str)
        return job.wait_for("approval", None, result=bool)

    job = queue.send(1)
    job.signal("approval", "yes")
    job.signal("approval", True)
    for handler in [old] * was_further + [new]:
        queue.work(handler, until_empty=True)
        assert job.status().state == "dead"
        fields = {"Action": "ReturnMessage", "MessageId": job.id}
        queue._api.run(queue._api.request("POST", "/v1/queue/jobs", fields))
    queue.work(new, until_empty=True)
    if was_further:
        assert "does not fit" in job.status().reason
    else:
        assert job.result(PATIENCE) is True


def test_items_without_an_order_make_the_job_dead():
    run = testing.run(lambda job: job.call_many("mails", "mails", set(job.data)), ["ada", "bob"], children={"mails": [1, 2]})
    assert "sorted(items)" in str(run.error)


def test_signal_with_an_idempotency_key_is_stored_once(queue):
    job = queue.send(1)
    for key in "vote/ада", "vote/ада", "vote/bob":
        job.signal("vote", "yes", idempotency_key=key)
    for key in "", " a", "a\r\nb: c", "я" * 65, "\ud800", 17:
        with pytest.raises(InvalidError, match="idempotency_key"):
            job.signal("vote", "yes", idempotency_key=key)
    assert entries(job.status()) == ["signal:vote"] * 2
