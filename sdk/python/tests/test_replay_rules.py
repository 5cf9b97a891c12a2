"""A workflow whose replay would go wrong is right, or is held before it has an effect."""

import asyncio
import itertools
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest
from conftest import PATIENCE
from test_changed_code import is_held, replay, throw
from test_changed_waits import record
from test_held_steps import RecordingWorker

from fastqueue import App, ChildFailed, GiveUp, SignalTimeout, StepFailed, Stopped, testing
from fastqueue._app import _replay
from fastqueue._engine._handler import Handling
from fastqueue._engine._runners import waiting_in
from fastqueue._steps import _change_guard
from fastqueue._values._codec import Codec

CHARGE, APPROVAL = record("step", "charge"), record("signal", "approval", Awaited=True)
TRIED = {"Name": "charge", "Count": 1}
UNDO = {"on_rollback": ("refunds", 1)}


@pytest.fixture(autouse=True)
def impatient(monkeypatch):
    monkeypatch.setattr(_change_guard, "_CATCH_UP_SECONDS", 0.05)


@pytest.mark.parametrize("before", [[], [CHARGE]])
@pytest.mark.parametrize("name", ["approval", "sign-off"])
def test_renamed_wait_is_held_and_checked(before, name):
    def handle(job):
        for one in before:
            job.step(one["Name"], str)
        job.wait_for(name, 60)
        effects.append(name)

    effects = []
    peeked = {"MessageId": "1", "Body": "1", "Sent": "2026-01-01T00:00:00Z", "Steps": [*before, APPROVAL]}
    found = _replay.replay(Handling(handle, (), Codec("payload"), Codec("result")), {"name": "jobs"}, peeked, waiting_in(None))
    assert (bool(found.code_changed), effects) == (name != "approval", [])
    assert is_held(*replay(handle, *before, APPROVAL)) == (name != "approval")


def test_skipped_wait_holds_no_step_or_sleep():
    assert replay(lambda job: job.step("ship", str), APPROVAL)[1] == ["Step ship"]
    assert "Wait" in replay(lambda job: job.wait("nap", 1), APPROVAL)[0]
    assert "Wait" in replay(lambda job: job.wait_for("other", 1), record("signal", "approval"))[0]


@pytest.mark.parametrize(("undo", "commit", "held"), [(True, False, True), (True, True, False), (False, False, False)])
def test_new_step_hides_no_renamed_wait_from_a_job_that_can_roll_back(undo, commit, held):
    def handle(job):
        job.step("charge", str, **(UNDO if undo else {}))
        job.step("screen", str, commit=commit)
        job.wait_for("sign-off", 60)

    compensations = [record("compensation", "charge", Queue="refunds")] if undo else []
    fields, _ = replay(handle, *compensations, CHARGE, APPROVAL)
    assert (fields.get("Error", "").startswith("code_changed"), "Wait" in fields) == (held, not held)


def test_wait_of_another_branch_lets_the_signal_be_read():
    async def handle(job):
        async def wait(name):
            job.wait_for(name, 60)

        await asyncio.gather(wait("payment"), wait("approval"))

    assert replay(handle, APPROVAL)[0]["Wait"]["Name"] == "payment"


@pytest.mark.parametrize(("step", "read"), [(None, 2), ("charge", None), ("new", None)])
def test_wait_reports_the_signal_that_was_read_last(step, read):
    def handle(job):
        job.step("charge", str) if step != "charge" else None
        job.wait_for("approval", 60)
        job.step(step, str) if step else None
        job.wait("nap", 1)

    assert replay(handle, CHARGE, record("signal", "approval"))[0]["Wait"].get("Read") == read


def test_renamed_step_with_a_counted_try_is_held_until_it_is_guarded():
    assert is_held(*replay(lambda job: job.step("pay", str, attempts=2), Tries=[TRIED]))
    guarded = replay(lambda job: job.step("charge" if job.has("charge") else "pay", str, attempts=2), Tries=[TRIED])
    assert guarded == ({}, ["Try 2", "Step charge"])


def test_try_that_unchanged_code_can_skip_holds_nothing():
    def handle(job):
        with suppress(SignalTimeout):
            job.wait_for("approval", 1)
        job.step("ship", str)

    assert replay(handle, APPROVAL, Tries=[TRIED | {"Cancelled": True}])[1] == ["Step ship"]
    assert replay(handle, record("timeout", "approval"), Tries=[TRIED])[1] == ["Step ship"]


def test_cancel_of_a_step_with_earlier_tries_is_marked():
    async def handle(job):
        with suppress(TimeoutError):
            async with asyncio.timeout(0.05):
                await job.step_async("charge", asyncio.sleep, PATIENCE, attempts=3)

    worker = RecordingWorker()
    worker.run(handle, Tries=[TRIED])
    assert worker.events[-1] == {"Try": TRIED | {"Attempts": 3, "Cancelled": True}}


def test_wait_for_a_signal_refuses_unsent_follow_ups():
    def after_send(wait, *records):
        return replay(lambda job: (job.send("mails", 1), wait(job)), *records)[0]

    fields = after_send(lambda job: job.wait_for("approval", 60), record("compensation", "charge"))
    assert "invalid_step: " in fields["Error"] and fields["Dead"] and "RollBack" not in fields
    assert "Send" in after_send(lambda job: job.wait_for("approval", 60), APPROVAL)
    for wait in lambda job: job.wait("nap", 60), lambda job: job.call("ship", "q", 1), lambda job: job.wait_for("approval", 0):
        assert "Wait" in after_send(wait)


FAILURES = {
    "timeout": (lambda job: job.wait_for("x", 0), {}),
    "stop": (lambda job: job.wait("x", 1), {"stop_at": "x"}),
    "step": (lambda job: job.step("é" * 64, throw, GiveUp("no")), {}),
    "child": (lambda job: job.call("x", "q", 1), {"children": {"x": [GiveUp("no")]}}),
}


@pytest.mark.parametrize(("fail", "options"), FAILURES.values(), ids=FAILURES)
@pytest.mark.parametrize(("end", "sent"), [("same", ["refunds"]), ("cause", ["refunds"]), ("other", [])])
def test_clean_up_is_sent_if_its_failure_ends_the_job(fail, options, end, sent):
    def handle(job):
        job.send("receipts", 1)
        try:
            fail(job)
        except (SignalTimeout, Stopped, StepFailed, ChildFailed) as error:
            job.send("refunds", 1)
            if end == "same":
                raise
            raise GiveUp("over") from (error if end == "cause" else None)

    run = testing.run(handle, 1, **options)
    assert run.error and [one.queue for one in run.follow_ups] == sent


@pytest.mark.parametrize("is_async", [False, True])
def test_retry_neither_repeats_the_clean_up_nor_ships(fastqueue_client, queue, is_async):
    def handle(job):
        try:
            job.step("pack", lambda: tries.append(1) or throw(GiveUp("no")))
        except StepFailed:
            job.send(refunds, 1)
            raise

    async def handle_async(job):
        handle(job)

    refunds, job, tries = fastqueue_client.queue("refunds").create(), queue.send(1), []
    for _ in range(2):
        queue.work(handle_async if is_async else handle, until_empty=True)
        assert (job.status().state, refunds.details()["ready"], tries) == ("dead", 1, [1])
        job.retry()


@pytest.mark.parametrize(
    ("first", "later", "is_refused"),
    [
        (["ada", "bob"], ["eve", "tom"], True),
        (["ada", "bob"], ["ada", "tom"], True),
        (["ada", "bob"], ["ada", "bob", "eve"], True),
        (["ada", "bob"], ["ada"], True),
        (["ada"], ["eve"], True),
        ([{"plan": 1, "id": 1}, {"plan": 1, "id": 2}], [{"plan": 1, "id": 3}, {"plan": 1, "id": 4}], True),
        ([{"to": {"id": 1}, "at": 1}, {"to": {"id": 2}, "at": 2}], [{"to": {"id": 1}, "at": 3}, {"to": {"id": 2}, "at": 4}], False),
        ([["a", 1, 1], ["a", 2, 2], ["b", 1, 3]], [["a", 1, 4], ["a", 2, 5], ["b", 1, 6]], True),
        (["ada", "bob"], ["bob", "ada"], False),
        (["ada", "bob"], [], False),
    ],
)
@pytest.mark.parametrize("kind", [list, iter])
def test_changed_items_get_no_results_of_others(first, later, is_refused, kind):
    def run(result):
        lists = itertools.chain([first], itertools.repeat(later))
        return testing.run(lambda job: job.call_many("bills", "q", kind(next(lists))), 1, children={"bills": [result] * len(first)})

    assert ("save the list in a step" in str(run("pdf").error)) == is_refused
    assert run(None).error is None


def test_single_call_may_change():
    numbers = itertools.count()
    assert testing.run(lambda job: job.call("bill", "q", next(numbers)), 1, children={"bill": ["pdf"]}).result == "pdf"


def test_retry_may_correct_a_failed_item(fastqueue_client):
    app, items = App("shop"), ["ada", "typo"]
    bill = app.job(lambda job: throw(GiveUp("no")) if job.data == "typo" else job.data, name="bill")
    handle = app.job(lambda job: job.call_many("bills", bill, items), name="billing").send(1)
    app.work(until_empty=True)
    items[1] = "bob"
    handle.retry()
    app.work(until_empty=True)
    assert handle.result(0) == ["ada", "bob"]


@pytest.mark.parametrize("is_declined", [False, True])
@pytest.mark.parametrize("commit", ["step", "first step", "call"])
def test_commit_waits_for_a_running_charge(commit, is_declined):
    async def charge():
        await asyncio.sleep(0.02)
        effects.append("charge")
        if is_declined:
            raise GiveUp("declined")

    async def handle(job):
        async def ship():
            if commit == "call":
                return job.call("ship", "parcels", 1, commit=True)
            return await job.step_async("ship", effects.append, "ship", commit=True)

        branches = [job.step_async("charge", charge, **UNDO), ship()]
        ends = await asyncio.gather(*branches[:: -1 if commit == "first step" else 1], return_exceptions=True)
        job.wait("replay", 1)
        for end in filter(None, ends):
            raise end

    effects = []
    run = testing.run(handle, 1, children={"ship": [None]})
    assert effects + ["ship"] * len(run.children) == ["charge", "ship"][: 2 - is_declined]
    assert (run.rolled_back, bool(run.error)) == (is_declined, is_declined)


@pytest.mark.parametrize("is_call", [False, True])
def test_commit_waits_for_a_charge_in_a_thread(is_call):
    def charge():
        began.set()
        time.sleep(0.5)
        raise GiveUp("declined")

    def handle(job):
        with ThreadPoolExecutor() as pool:
            pool.submit(job.step, "charge", charge, **UNDO)
            began.wait(PATIENCE)
            job.call("ship", "parcels", 1, commit=True) if is_call else job.step("ship", str, commit=True)

    began = threading.Event()
    fields, events = replay(handle)
    assert (fields["FailedStep"], fields["RollBack"]) == ("charge", True) and "ship" not in str(events)


def test_charge_after_a_commit_call_is_refused_before_the_call():
    async def handle(job):
        async def ship():
            job.call("ship", "parcels", 1, commit=True)

        await asyncio.gather(ship(), job.step_async("charge", str, **UNDO), return_exceptions=True)

    run = testing.run(handle, 1, children={"ship": [None]})
    assert "invalid_step" in str(run.error) and not run.children


def test_commit_follows_a_failure_that_the_handler_has_got_and_runs_beside_other_steps():
    async def handle(job):
        with suppress(StepFailed):
            await job.step_async("charge", throw, GiveUp("declined"), **UNDO)
        is_shipped = asyncio.Event()
        await asyncio.gather(job.step_async("watch", is_shipped.wait), job.step_async("ship", is_shipped.set, commit=True))

    assert replay(handle)[1][-2:] == ["Step ship", "Step watch"]


def test_task_group_lets_a_step_finish_beside_a_wait():
    async def book():
        effects.append("begun")
        await asyncio.sleep(0.02)

    async def handle(job):
        async def pause():
            await asyncio.sleep(0.005)
            job.wait("pause", 1)

        async def branch():
            await job.step_async("book", book)
            await asyncio.sleep(PATIENCE * 9)

        async with asyncio.TaskGroup() as group:
            group.create_task(branch())
            group.create_task(pause())

    effects = []
    fields, events = replay(handle)
    assert ("Wait" in fields, events, effects) == (True, ["Step book"], ["begun"])


def test_job_waits_for_a_returned_task():
    async def handle(job):
        return asyncio.create_task(asyncio.sleep(0.01, "sent"))

    assert testing.run(handle, 1).result == "sent"


def test_job_waits_for_a_branch_that_has_run_a_step(queue):
    async def handle(job):
        async def branch():
            await job.step_async("book", str)
            is_booked.set()
            await asyncio.sleep(0.02)
            await job.step_async("pay", str)

        is_booked, job.data = asyncio.Event(), asyncio.create_task(branch())
        await is_booked.wait()

    assert replay(handle) == ({}, ["Step book", "Step pay"])
    job = queue.send(1)
    queue.work(handle, until_empty=True)
    assert [one.name for one in job.status().steps] == ["book", "pay"]


@pytest.mark.parametrize("is_branch", [False, True])
def test_send_in_another_thread_than_its_step_is_refused(is_branch):
    def handle(job):
        with ThreadPoolExecutor(1) as pool:
            if is_branch:
                pool.submit(job.step, "first", int).result()
            job.step("fan out", lambda: pool.submit(job.send, "mails", 1).exception() and None)

    fields, events = replay(handle)
    assert ("invalid_step" in fields.get("Error", ""), "Step fan out" in events) == (not is_branch, is_branch)
