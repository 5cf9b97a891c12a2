"""Async steps return one after the other, and a blocking step cannot wait for the other tasks."""

import asyncio

import pytest
from test_changed_code import CHARGE, is_held, replay
from test_changed_waits import record

from fastqueue._app import _replay
from fastqueue._engine._handler import Handling
from fastqueue._engine._runners import waiting_in
from fastqueue._values._codec import Codec


def steps(*names):
    return [record("step", name) for name in names]


def check(handler, *records):
    peeked = {"MessageId": "1", "Body": "1", "Sent": "2026-01-01T00:00:00Z", "Steps": list(records)}
    return _replay.replay(Handling(handler, (), Codec("payload"), Codec("result")), {"name": "jobs"}, peeked, waiting_in(None))


@pytest.mark.parametrize("wrap", [lambda step: step, lambda step: asyncio.wait_for(step, 60)], ids=["plain", "wait_for"])
@pytest.mark.parametrize(("saved", "winner"), [("ab", "a"), ("ba", "b"), ("", "a")], ids=["ab", "ba", "saved together"])
def test_race_has_one_winner(wrap, saved, winner):
    async def handle(job):
        tasks = {asyncio.create_task(wrap(job.step_async(name, str))): name for name in "ab"}
        done, pending = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        winners.extend(tasks[task] for task in done)
        await asyncio.gather(*pending)

    winners = []
    assert (replay(handle, *steps(*saved))[0], winners) == ({}, [winner])


@pytest.mark.parametrize("is_nested", [False, True])
def test_background_task_reaches_its_record_before_a_blocking_step(is_nested):
    async def handle(job):
        async def send():
            await job.step_async("email", str)

        await job.step_async("quote", str)
        email = asyncio.create_task(send() if is_nested else job.step_async("email", str))
        await job.step_async("charge", str)
        job.wait("nap", 2)
        job.step("ship", str)
        await email

    records = *steps("quote", "charge", "email"), record("sleep", "nap")
    assert replay(handle, *records) == ({}, ["Step ship"])
    assert not check(handle, *records).code_changed


def test_renamed_blocking_step_in_another_task_is_held():
    async def handle(job):
        async def pay():
            job.step("pay", effects.append, "pay")

        await asyncio.create_task(pay())

    effects = []
    fields, events = replay(handle, CHARGE)
    assert is_held(fields, events) and not effects
    assert check(handle, CHARGE).code_changed == fields["Error"]


def test_blocking_step_before_a_slow_branch_is_held_until_it_is_async():
    async def handle(job):
        async def ship():
            if is_async:
                await job.step_async("ship", str)
            else:
                job.step("ship", str)

        async def charge():
            await asyncio.sleep(0.01)
            await job.step_async("charge", str)

        await asyncio.gather(ship(), charge(), return_exceptions=True)

    is_async = False
    fields, events = replay(handle, CHARGE)
    assert is_held(fields, events) and "job.step_async" in fields["Error"]
    assert check(handle, CHARGE).code_changed == fields["Error"]
    is_async = True
    assert replay(handle, CHARGE) == ({}, ["Step ship"])
    assert not check(handle, CHARGE).code_changed


def test_sequence_needs_one_turn_of_the_loop_for_each_saved_step():
    async def handle(job):
        async def count():
            while True:
                turns.append(None)
                await asyncio.sleep(0)

        counter = asyncio.create_task(count())
        for name in names:
            await job.step_async(name, str)
        counter.cancel()

    turns, names = [], [f"page {number}" for number in range(1000)]
    assert replay(handle, *steps(*names)) == ({}, []) and len(turns) <= len(names)


@pytest.mark.parametrize("is_saved", [True, False])
def test_timeout_does_not_replace_the_value_of_a_saved_step(is_saved):
    async def handle(job):
        async def pay(name):
            async with asyncio.timeout(None) as timeouts[name]:
                await job.step_async(name, str)
            paid.append(name)
            await asyncio.sleep(0.01)  # no cancel is left over

        async def pay_first():
            await job.step_async("a", str)
            timeouts["b"].reschedule(0)  # b waits for its turn

        await asyncio.gather(pay_first(), pay("b"))

    timeouts, paid = {}, []
    assert (replay(handle, *(steps("a", "b") if is_saved else ()))[0], paid) == ({}, ["b"])


def test_cancelled_branch_ends_after_its_saved_step():
    async def handle(job):
        async def lose():
            await job.step_async("b", str)
            await asyncio.sleep(60)

        loser = asyncio.create_task(lose())
        await job.step_async("a", str)
        loser.cancel()
        await asyncio.wait([loser], timeout=5)
        cancelled.append(loser.cancelled())

    cancelled = []
    assert (replay(handle, *steps("a", "b"))[0], cancelled) == ({}, [True])
