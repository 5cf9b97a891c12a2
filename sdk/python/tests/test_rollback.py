"""on_rollback and commit. Each program must end in the same way with and without a node."""

import asyncio
import os
import threading
from contextlib import suppress
from functools import partial

import pytest
from conftest import PATIENCE, eventually

from fastqueue import App, AsyncClient, Client, ConflictError, GiveUp, Job, JobFailedError, Message, StepFailed, testing
from fastqueue._endings import DRAINED, LEASE_LOST, TIME_LIMIT
from fastqueue._warnings import log_node_warnings
from fastqueue.testing import FollowUp, working


def throw(error):
    raise error


def charge(job):
    job.step("charge", str, on_rollback=("refunds", job.turn_id))


def ship(job, function=str, **options):
    job.step("ship", function, commit=True, **options)


def careless(job, error):
    with suppress(BaseException):
        ship(job, partial(throw, error), attempts=1)


def give_up_when_interrupted(job):
    with suppress(BaseException):
        job.sleep(60)
    raise GiveUp("no answer")


def second_carrier(job):
    with suppress(StepFailed):
        job.step("express", throw, GiveUp("no"), commit=True)
    ship(job)


async def refusal_beside_a_wait(job):
    async def wait():
        job.wait("nap", 0)

    await asyncio.gather(job.step_async("ship", throw, GiveUp("no"), commit=True), wait())


# What follows the charge, with the final state of the refund, and a part of the error.
PROGRAMS = {
    "commit": (ship, "dropped", ""),
    "async commit": (lambda job: job.step_async("ship", asyncio.sleep, 0, commit=True), "dropped", ""),
    "call commits": (lambda job: job.call("good", "parts", 1, commit=True), "dropped", ""),
    "empty call commits": (lambda job: (job.call_many("none", "parts", [], commit=True), job.wait("nap", 0)), "dropped", ""),
    "second carrier": (second_carrier, "dropped", ""),
    "failure after the commit": (lambda job: (ship(job), throw(GiveUp("late"))), "dropped", "late"),
    "second commit": (lambda job: (ship(job), job.step("again", str, commit=True)), "dropped", "invalid_step"),
    "step gives up": (lambda job: job.step("pack", throw, GiveUp("no box")), "sent", "no box"),
    "failed step": (lambda job: job.step("pack", throw, OSError("no box")), "held", "no box"),
    "failed child": (lambda job: job.call("bad", "parts", 0), "held", "zero"),
    "timeout": (lambda job: job.wait_for("approval", 0), "sent", "approval"),
    "give up": (lambda job: throw(GiveUp("fraud")), "sent", "fraud"),
    "commit gives up": (lambda job: ship(job, partial(throw, GiveUp("no street"))), "sent", "no street"),
    "commit gives up beside a wait": (refusal_beside_a_wait, "sent", "ship"),
    "bug": (lambda job: 1 / 0, "held", "zero"),
    "return": (lambda job: None, "held", "not_committed"),
    "restart": (lambda job: job.restart(1), "held", "not_committed"),
    "caught refusal": (lambda job: careless(job, GiveUp("no")), "held", "not_committed"),
    "bad result": (lambda job: (one for one in "ab"), "held", "invalid_result"),
    "bad send": (lambda job: job.send("parts", 1, priority="high"), "held", "priority"),
    "bad step": (lambda job: job.step("", str), "held", "invalid_step"),
    "commit fails": (lambda job: careless(job, OSError()), "held", "commit_unknown"),
    "commit partly gives up": (lambda job: careless(job, ExceptionGroup("", [GiveUp("no"), OSError()])), "held", "commit_unknown"),
    "commit gives up in a group": (lambda job: careless(job, ExceptionGroup("", [GiveUp("no")])), "held", "commit_unknown"),
    "commit gives up late": (lambda job: ship(job, partial(give_up_when_interrupted, job), timeout=0.01), "held", "commit_unknown"),
    "commit gives up in time": (lambda job: ship(job, partial(throw, GiveUp("no street")), timeout=60), "sent", "no street"),
    "commit times out": (lambda job: ship(job, partial(job.sleep, 60), timeout=0.01), "held", "commit_unknown"),
    "commit has a bad send": (lambda job: ship(job, lambda: job.send("parts", object())), "held", "commit_unknown"),
    "child of a commit fails": (lambda job: job.call("bad", "parts", 0, commit=True), "held", "commit_unknown"),
}


def order(job):
    charge(job)
    return PROGRAMS[job.data][0](job)


@pytest.mark.parametrize("name", PROGRAMS)
def test_ends_without_a_node(name):
    _, refund, error = PROGRAMS[name]
    run = testing.run(order, name, last_attempt=True, children={"good": [1], "bad": [OSError("zero")]})
    assert (run.rolled_back, len(run.compensations)) == (refund == "sent", refund != "dropped")
    assert error in str(run.error) if error else run.error is None


@pytest.mark.parametrize(
    ("stop", "effects", "refunds"),
    [
        ({"stop_before": "charge"}, [], 0),
        ({"stop_at": "approval"}, ["charge"], 1),
        ({"stop_before": "pack"}, ["charge"], 1),
        ({"stop_before": "ship"}, ["charge", "pack"], 1),
        ({"stop_before": "mail"}, ["charge", "pack", "ship", "mail"], 0),
    ],
)
def test_stop_without_a_node(stop, effects, refunds):
    def checkout(job):
        with suppress(BaseException):
            job.step("charge", done.append, "charge", on_rollback=("refunds", 7))
            job.wait("approval", 60)
        for name in "pack", "ship", "mail":
            job.step(name, done.append, name, commit=name == "ship")

    done = []
    run = testing.run(checkout, 1, **stop)
    assert (done, run.compensations) == (effects, [FollowUp("refunds", 7, {})] * refunds)
    assert run.rolled_back == bool(refunds) and (run.error is None) == ("ship" in done)


@pytest.mark.parametrize(
    ("on_rollback", "error"),
    [
        ("refunds", "and a payload"),
        ((print, 1), "declared job or a queue"),
        ((App("a").remote("refund", int), "text"), "valid integer"),
        (("refunds", "x" * 300_000), "limit"),
        (("refunds", Message(1, key="k")), "no key"),
    ],
)
def test_bad_compensation_without_a_node(on_rollback, error):
    done = []
    run = testing.run(lambda job: job.step("charge", done.append, 1, on_rollback=on_rollback), 1)
    assert str(run.error).startswith("invalid_step: ") and error in str(run.error) and not done


@pytest.mark.parametrize("cause", [TIME_LIMIT, DRAINED, LEASE_LOST])
def test_interrupted_commit_cannot_give_up(cause):
    def checkout(job):
        charge(job)
        ship(job, lambda: (job._tell(cause), give_up_when_interrupted(job)))

    run = testing.run(checkout, 1)
    assert "commit_unknown" in str(run.error) and not run.rolled_back


@pytest.mark.parametrize("has_thread", [True, False])
def test_cancelled_charge_ends_before_the_rollback(has_thread):
    async def checkout(job):
        async def pay():
            begun.set()
            await (asyncio.to_thread(answer.wait, PATIENCE) if has_thread else asyncio.Event().wait())
            events.append("charged")

        begun = asyncio.Event()
        step = asyncio.create_task(job.step_async("charge", pay, on_rollback=("refunds", 1)))
        await begun.wait()
        for _ in range(10):
            step.cancel()
            await asyncio.sleep(0)
        answer.set()
        await asyncio.wait([step])
        events.append("cancelled" if step.cancelled() else "went on")
        raise GiveUp("fraud")

    answer, events = threading.Event(), []
    assert testing.run(checkout, 1).rolled_back
    assert events == ["charged"] * has_thread + ["cancelled"]


def test_run_can_have_its_own_id():
    assert testing.run(charge, 1, id="order-2").compensations[0].data == "order-2"


@pytest.mark.parametrize("code", ["stop_after_commit", "failure_stays"])
def test_warning_is_logged_for_each_job(code, warnings):
    for id in "12":
        log_node_warnings({"Warnings": [{"Code": code, "Detail": ""}]}, "orders", id)
    assert len(warnings(code)) == 2


@pytest.fixture
def orders(fastqueue_client):
    return fastqueue_client.queue("orders").create(keep_finished=600, max_attempts=1)


@pytest.fixture
def refunded(fastqueue_client):
    """Runs the refunds that were sent, and returns their payloads."""
    queue, keys = fastqueue_client.queue("refunds").create(), []
    return lambda: queue.work(lambda job: keys.append(job.data), until_empty=True) or keys


def ended(handle):
    with suppress(JobFailedError):
        handle.result(PATIENCE)
    return handle.status()


@pytest.mark.parametrize("options", [{"concurrency": 4}, {"processes": 1}])
def test_ends(fastqueue_client, orders, refunded, options, caplog):
    parts = fastqueue_client.queue("parts").create(max_attempts=1)
    with working(orders, order, **options), working(parts, lambda job: 1 / job.data):
        ends = [ended(handle) for handle in orders.send_many(list(PROGRAMS))]
    keys = refunded()
    for (name, (_, refund, error)), status in zip(PROGRAMS.items(), ends, strict=True):
        assert keys.count(status.id) == status.rolled_back == (refund == "sent"), name
        assert (status.rollback == "committed") == (refund == "dropped"), name
        if status.rolled_back:
            assert error in status.stop.reason and f"{status.id} in orders is dead" not in caplog.text, name
        else:
            assert status.state == ("dead" if error else "done") and error in (status.reason or ""), name


def stopped_in_a_step(job):
    charge(job)
    with suppress(BaseException):
        job.step("pack", Client().queue("orders").job(job.id).stop, "customer")
    job.step("label", str)
    ship(job)


async def stopped_before_the_commit(job):
    await job.step_async("charge", str, on_rollback=("refunds", job.turn_id))
    await job.step_async("pack", str)
    async with AsyncClient() as client:
        await client.queue("orders").job(job.id).stop("customer")
    with suppress(BaseException):
        await job.step_async("ship", str, commit=True, attempts=1)


@pytest.mark.parametrize(
    ("handler", "options"), [(stopped_in_a_step, {}), (stopped_in_a_step, {"processes": 1}), (stopped_before_the_commit, {})]
)
def test_stop_ends_the_run(orders, refunded, handler, options, warnings):
    handle = orders.send(1)
    with working(orders, handler, **options), pytest.raises(JobFailedError, match="rolled back: customer") as failed:
        handle.result(PATIENCE)
    assert [one.name for one in handle.status().steps if one.kind == "step"] == ["charge", "pack"]
    assert failed.value.rolled_back and refunded() == [handle.id] and not warnings()


def crashes_in_the_commit(job):
    charge(job)
    with suppress(StepFailed):
        ship(job, partial(os._exit, 1), attempts=1)


def test_operator_settles_an_unknown_commit(orders, refunded):
    orders.update(max_attempts=3, retry_delay=0)
    retried, forced, dropped = handles = orders.send_many([1, 2, 3])
    with working(orders, crashes_in_the_commit, processes=1):
        assert all(ended(one).reason.startswith("commit_unknown: ") for one in handles)
    with pytest.raises(ConflictError):
        dropped.cancel()
    assert dropped.cancel(force=True) and forced.stop("not shipped", force=True)
    retried.retry()
    with working(orders, lambda job: ship(job, attempts=1)):
        assert ended(retried).state == "done"
    assert refunded() == [forced.id]


def test_declared_compensation_of_a_call(fastqueue_client):
    app, seen = App("shop"), []
    pay = app.job(lambda job: job.wait_for("settled", None), name="pay")

    @app.job(key=str, if_exists="ignore", group=lambda amount: "bank")
    def refund(job: Job[int]):
        seen.append((job.data, job.key, job.group, job.id))

    checkout = app.job(lambda job: job.call("pay", pay, 1, on_rollback=(refund, 7)), name="checkout")
    with working(app):
        handle = checkout.send(1)
        eventually(lambda: handle.status().waiting)
        handle.stop()
        eventually(lambda: seen)
    assert seen == [(7, None, "bank", one.job_id) for one in handle.status().steps if one.kind == "compensation"]


def test_rejected_step_does_not_run(orders, refunded, monkeypatch):
    monkeypatch.setattr("fastqueue._engine._follow_ups._LATE_TARGET_TIME", 0)
    done = []
    with working(orders, lambda job: job.step("charge", done.append, 1, on_rollback=("missing", 1))):
        assert "queue_not_found: the comp" in ended(orders.send(1)).reason and not done


def test_turn_id_changes_only_at_a_restart(orders):
    def loop(job):
        seen.append(job.turn_id.removeprefix(job.id))
        job.wait("nap", 0)
        if job.data:
            job.restart(job.data - 1)

    seen = []
    testing.run(loop, 2)
    with working(orders, loop):
        orders.send(2).result(PATIENCE)
    assert seen == ["", "", "-1", "-1", "-2", "-2"] * 2
