"""A step that fails for good while other steps run."""

import asyncio
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from conftest import PATIENCE, eventually

from fastqueue import GiveUp, StepFailed, Worker, testing
from fastqueue.testing import working


def give_up():
    raise GiveUp("full")


def saved(run):
    return [one.name for one in run.steps]


@pytest.mark.parametrize("has_node", [False, True])
def test_failures_come_after_the_values_of_all_branches(has_node, request):
    ran = []

    async def book(name):
        await asyncio.sleep(0.02)
        ran.append(name)

    async def handle(job):
        async def hotel():
            await job.step_async("room", book, "room")
            await job.step_async("breakfast", book, "breakfast")

        try:
            await asyncio.gather(job.step_async("flight", give_up), job.step_async("car", give_up), hotel())
        except StepFailed:
            job.wait("pause", 0)
            await job.step_async("undo", ran.append, "undo")

    if has_node:
        queue = request.getfixturevalue("queue")
        job = queue.send(1)
        with working(queue, handle):
            job.result(PATIENCE)
        names = saved(job.status())
    else:
        names = saved(testing.run(handle, 1))
    assert ran == ["room", "breakfast", "undo"]
    assert (names[:2], sorted(names[2:4]), names[4:]) == (["room", "breakfast"], ["car", "flight"], ["pause", "undo"])


@pytest.mark.parametrize("turns", range(8))
def test_failure_does_not_slip_between_two_steps_of_a_branch(turns):
    async def book():
        for _ in range(turns):
            await asyncio.sleep(0)

    async def handle(job):
        async def hotel():
            await job.step_async("room", book)
            await job.step_async("breakfast", book)

        await asyncio.gather(job.step_async("flight", give_up), hotel(), return_exceptions=True)

    assert saved(testing.run(handle, 1)) == ["room", "breakfast", "flight"]


def test_failure_is_not_saved_if_a_sibling_fails_the_attempt():
    async def busy():
        await asyncio.sleep(0.02)
        raise OSError("503")

    async def handle(job):
        try:
            await asyncio.gather(job.step_async("hotel", busy), job.step_async("flight", give_up))
        except StepFailed:
            await job.step_async("undo", str)

    run = testing.run(handle, 1)
    assert (repr(run.error), saved(run)) == ("OSError('503')", [])


def test_failure_waits_for_a_step_in_another_thread():
    began = threading.Event()

    def book():
        began.set()
        time.sleep(0.05)

    def handle(job):
        with ThreadPoolExecutor() as pool:
            pool.submit(job.step, "hotel", book)
            began.wait(PATIENCE)
            job.step("flight", give_up)

    run = testing.run(handle, 1)
    assert (type(run.error), saved(run)) == (StepFailed, ["hotel", "flight"])


def test_blocking_step_does_not_wait_for_its_own_event_loop():
    async def handle(job):
        hotel = asyncio.create_task(job.step_async("hotel", asyncio.sleep, 0.02))
        await asyncio.sleep(0)
        try:
            job.step("flight", give_up)
        finally:
            await hotel

    run = testing.run(handle, 1)
    assert "step_async" in str(run.error) and "full" in str(run.error) and saved(run) == ["hotel"]


def test_error_is_not_saved_if_the_worker_stops_before_the_sibling_ends(queue):
    failed, is_stopped = threading.Event(), False

    def killed():
        failed.set()
        raise OSError("a signal has ended the subprocess")

    async def book():
        while not is_stopped:
            await asyncio.sleep(0.01)

    async def handle(job):
        await asyncio.gather(job.step_async("hotel", book), job.step_async("flight", killed))

    job, worker = queue.send(1), Worker().add(queue, handle)
    (thread := threading.Thread(target=worker.run, daemon=True)).start()
    assert failed.wait(PATIENCE)
    worker.stop()
    time.sleep(0.2)
    is_stopped = True
    thread.join(PATIENCE)
    eventually(lambda: job.status().state == "ready")
    assert saved(job.status()) == ["hotel"]
