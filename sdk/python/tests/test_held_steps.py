"""How long a new step is held, so that unchanged code with a slow branch or a cancelled step goes on."""

import asyncio
import json
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from types import SimpleNamespace

import pytest
from conftest import PATIENCE
from test_changed_code import is_held, replay
from test_changed_waits import record
from test_step_tries import FakeWorker

from fastqueue import App, testing
from fastqueue._app import _check, _replay
from fastqueue._endings import TIME_LIMIT
from fastqueue._engine import _handler
from fastqueue._engine._runners import waiting_in
from fastqueue._steps import _change_guard
from fastqueue._values._codec import Codec

CANCELLED = {"Name": "live", "Count": 1, "Cancelled": True}


@pytest.fixture
def clock(monkeypatch):
    """Only the guard's own pauses and the test move this clock."""

    def sleep(seconds):
        fake.now += seconds

    async def sleep_async(seconds):
        sleep(seconds)
        await asyncio.sleep(0)

    fake = SimpleNamespace(now=0.0, monotonic=lambda: fake.now, sleep=sleep)
    for module in _change_guard, _handler:
        monkeypatch.setattr(module, "time", fake)
    monkeypatch.setattr(_change_guard, "asyncio", SimpleNamespace(**vars(asyncio) | {"sleep": sleep_async}))
    return fake


@pytest.fixture
def scaled(monkeypatch):
    """Makes the guard twenty times as fast."""
    monkeypatch.setattr(_change_guard, "_CATCH_UP_SECONDS", 0.1)
    monkeypatch.setattr(_change_guard, "_MIN_REPLAY_MS", 50)


class RecordingWorker(FakeWorker):
    def save(self, job, step, is_unexpected, done):
        self.events.append(json.loads("{" + step + "}"))
        done(None)


@pytest.mark.parametrize(("seconds", "expected"), [(0.999, None), (1, 1000), (3.5, 3500)])
def test_records_say_when_the_handler_has_asked_for_them(clock, seconds, expected):
    def run(action):
        return worker.run(lambda job: (clock.sleep(seconds), action(job)))

    worker = RecordingWorker()
    run(lambda job: job.step("charge", clock.sleep, 60, commit=True))
    begun, saved = worker.events
    wait, call = run(lambda job: job.wait("nap", 1)), run(lambda job: job.call("ship", "parcels", 1))
    assert [one.get("ReplayMs") for one in (begun["Try"], saved["Step"], wait["Wait"], call["Wait"])] == [expected] * 4


@pytest.mark.parametrize(
    ("replay_ms", "attempt", "seconds"), [(0, 1, 2), (3000, 1, 8), (3000, 3, 8), (3000, 5, 10), (0, 99, 60), (100_000, 99, 202)]
)
def test_time_until_a_renamed_step_fails(clock, replay_ms, attempt, seconds):
    records = record("step", "quote", ReplayMs=500_000), record("step", "charge", ReplayMs=replay_ms)
    system = {"ApproximateReceiveCount": str(attempt)}
    assert is_held(*replay(lambda job: job.step_async("pay", str), *records, SystemAttributes=system))
    assert seconds <= clock.now < seconds + 0.3


def test_time_begins_again_at_each_passed_record(clock):
    async def handle(job):
        held = asyncio.create_task(job.step_async("pay", str))
        while clock.now < 1.5:
            await asyncio.sleep(0)
        job.step("quote", str)
        await held

    assert is_held(*replay(handle, record("step", "quote"), record("step", "charge")))
    assert 3.5 <= clock.now < 3.8


def test_time_limit_ends_the_hold_and_names_the_changed_code():
    async def handle(job):
        def reach_time_limit():
            job._cause = TIME_LIMIT
            job._task.cancel()

        asyncio.get_running_loop().call_later(0.01, reach_time_limit)
        await job.step_async("pay", str)

    assert is_held(*replay(handle, record("step", "charge", ReplayMs=86_400_000)))


def test_loop_in_another_order_is_told_to_sort(clock):
    fields, events = replay(lambda job: [job.step(name, str) for name in "cab"], record("step", "a"), record("step", "b"))
    assert is_held(fields, events) and "sort the items" in fields["Error"]


def with_fallback(effects, **options):
    async def live():
        effects.append("live")
        await asyncio.sleep(PATIENCE)

    async def quote(job):
        with suppress(TimeoutError):
            async with asyncio.timeout(0.5):
                await job.step_async("live", live, **options)
        await job.step_async("fallback", effects.append, "fallback")
        job.wait("night", 60)
        await job.step_async("end", effects.append, "end")

    return quote


def with_slow_branch(effects):
    """In the replay, the step "late" has no record, and comes long before the newest one."""

    async def order(job):
        async def slow():
            await asyncio.sleep(0.5)
            await job.step_async("slow", effects.append, "slow")
            job.wait("night", 60)

        async def late():
            if job.has("slow"):
                await job.step_async("late", effects.append, "late")

        for end in await asyncio.gather(late(), slow(), return_exceptions=True):
            if end:
                raise end

    return order


UNCHANGED = {
    "cancelled": (with_fallback, ["live", "fallback", "end"]),
    "cancelled with attempts": (lambda effects: with_fallback(effects, attempts=1), ["live", "fallback", "end"]),
    "slow branch": (with_slow_branch, ["slow", "late"]),
}


@pytest.mark.parametrize(("make", "expected"), UNCHANGED.values(), ids=UNCHANGED)
def test_unchanged_code_goes_on_without_a_node(scaled, make, expected):
    effects = []
    assert (testing.run(make(effects), 1).error, effects) == (None, expected)


@pytest.mark.parametrize(("make", "expected"), UNCHANGED.values(), ids=UNCHANGED)
def test_unchanged_code_passes_the_check_and_goes_on(fastqueue_client, fastqueue_node, scaled, make, expected):
    app, effects = App("shop"), []
    handle = app.job(make(effects), name="order").send(1)
    app.work(until_empty=True)
    before = list(effects)
    assert _check._check_jobs(app, 10, waiting_in(None)) and effects == before
    fastqueue_node.advance(61)
    app.work(until_empty=True)
    status = handle.status()
    assert (status.state, status.errors, effects) == ("done", [], expected)


def test_cancelled_step_is_recorded_once():
    async def handle(job):
        with suppress(TimeoutError):
            async with asyncio.timeout(0.01):
                await job.step_async("live", asyncio.sleep, PATIENCE)

    worker = RecordingWorker()
    assert worker.run(handle) == worker.run(handle, Tries=[CANCELLED]) == {}
    assert worker.events == [{"Try": CANCELLED}]


def test_pending_record_of_a_cancel_is_no_step_that_was_left_behind():
    async def handle(job):
        worker.confirm = lambda done: asyncio.get_running_loop().call_later(0.01, done, None)
        with suppress(TimeoutError):
            async with asyncio.timeout(0.01):
                await job.step_async("live", asyncio.sleep, PATIENCE)

    worker = FakeWorker()
    assert (worker.run(handle), worker.events) == ({}, ["Try 1"])


def test_held_step_is_cancelled_without_a_write_or_a_warning(warnings):
    effects = []
    fields, events = replay(with_fallback(effects), record("step", "fallback"))
    assert "Wait" in fields and not (effects or events or warnings())


def test_recorded_step_begins_if_the_handler_does_not_cancel_it_again(clock):
    fields, events = replay(lambda job: job.step_async("live", str), record("step", "fallback"), Tries=[CANCELLED])
    assert "Error" not in fields and events == ["Step live"] and clock.now >= 2


def test_test_run_keeps_the_record_of_a_cancel(scaled):
    async def handle(job):
        with suppress(TimeoutError):
            async with asyncio.timeout(None if job.has("fallback") else 0.01):
                return await job.step_async("live", asyncio.sleep, 0 if job.has("fallback") else PATIENCE, "live")
        await job.step_async("fallback", str)
        return await job.step_async("end", str, "end")

    run = testing.run(handle, 1)
    assert (run.error, run.result) == (None, "live")


def test_slow_thread_gets_the_time_of_its_record(scaled):
    def handle(job):
        with ThreadPoolExecutor() as pool:
            slow = pool.submit(lambda: (time.sleep(0.5), job.step("charge", str)))
            job.step("pay", str)
            slow.result()

    assert replay(handle, record("step", "charge", ReplayMs=5000))[1] == ["Step pay"]


def test_check_holds_a_renamed_step_for_a_minute_at_most(clock):
    effects, sent = [], "2026-01-01T00:00:00Z"
    peeked = {"MessageId": "1", "Body": "1", "Sent": sent, "Steps": [record("step", "charge", ReplayMs=86_400_000)]}
    handling = _handler.Handling(lambda job: job.step_async("pay", effects.append, 1), (), Codec("payload"), Codec("result"))
    found = _replay.replay(handling, {"name": "jobs"}, peeked, waiting_in(None))
    assert found.code_changed.startswith('code_changed: step "pay"') and not effects
    assert 60 <= clock.now < 60.3 < _check._time_limit(peeked)


PARALLEL = record("step", "charge", Parallel=True), record("step", "pack", Parallel=True)


def test_only_steps_that_meet_another_one_are_marked_parallel():
    async def handle(job):
        await job.step_async("first", str)
        await asyncio.gather(job.step_async("charge", asyncio.sleep, 0), job.step_async("pack", asyncio.sleep, 0))
        await job.step_async("last", str)

    worker = RecordingWorker()
    worker.run(handle)
    assert sorted(one["Step"]["Name"] for one in worker.events if one["Step"].get("Parallel")) == ["charge", "pack"]
    assert len(worker.events) == 4


def together(job, *names):
    return asyncio.gather(*(job.step_async(name, str) for name in names))


async def hedged_race(job):
    async def backup():
        await asyncio.sleep(PATIENCE)
        await job.step_async("charge", str)
        await job.step_async("loser", str)

    tasks = [asyncio.create_task(job.step_async("pack", str)), asyncio.create_task(backup())]
    await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    tasks[1].cancel()


async def progress_steps(job):
    async def report():
        for name in ("begun", "charge"):
            await job.step_async(name, str)
            await asyncio.sleep(PATIENCE)

    task = asyncio.create_task(report())
    await job.step_async("pack", str)
    task.cancel()


async def skipped_section(job):
    if not job.has("pack"):
        await together(job, "begun", "charge")
    await job.step_async("pack", str)


async def first_attempt_only(job):
    await together(job, "pack", *(["charge"] if job.attempt == 1 else []))


async def cancelled_new_step(job):
    task = asyncio.create_task(job.step_async("late", str))
    await job.step_async("pack", str)
    task.cancel()


@pytest.mark.parametrize("is_half_done", [False, True])
@pytest.mark.parametrize("section", [hedged_race, progress_steps, skipped_section, first_attempt_only, cancelled_new_step])
def test_unchanged_code_may_skip_a_parallel_record(section, is_half_done):
    async def handle(job):
        await section(job)
        await together(job, "ship", *(["label"] if is_half_done else []))

    records = [record("step", name, Parallel=True) for name in ("begun", "charge", "pack", "label")[: 3 + is_half_done]]
    fields, events = replay(handle, *records, Tries=[{"Name": "loser"}], SystemAttributes={"ApproximateReceiveCount": "2"})
    assert "Error" not in fields and events == ["Step ship"]


def test_saved_step_does_not_let_a_renamed_parallel_step_begin(monkeypatch):
    async def mail(job):
        job.step("mail", str)

    async def handle(job):
        await asyncio.gather(together(job, "pack", "pay"), mail(job))

    monkeypatch.setattr(_change_guard, "_CATCH_UP_SECONDS", 0.05)
    fields, events = replay(handle, *PARALLEL, Tries=[{"Name": "mail"}])
    assert events == ["Step mail"] and 'a parallel branch, the step "charge"' in fields["Error"]


@pytest.mark.parametrize(("names", "is_changed"), [("pack charge", False), ("pack", False), ("pack pay", True), ("pay pack", True)])
def test_check_finds_a_renamed_parallel_step(monkeypatch, names, is_changed):
    async def handle(job):
        await together(job, *names.split())
        await job.step_async("ship", str)

    monkeypatch.setattr(_change_guard, "_CATCH_UP_SECONDS", 0.05)
    peeked = {"MessageId": "1", "Body": "1", "Sent": "2026-01-01T00:00:00Z", "Steps": list(PARALLEL)}
    handling = _handler.Handling(handle, (), Codec("payload"), Codec("result"))
    assert bool(_replay.replay(handling, {"name": "jobs"}, peeked, waiting_in(None)).code_changed) == is_changed
