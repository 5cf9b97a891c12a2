"""job.send inside a step."""

import asyncio
from typing import Any

import pytest
from conftest import PATIENCE, eventually

from fastqueue import Client, StepFailed, Worker, testing
from fastqueue.testing import working


@pytest.fixture
def mails(fastqueue_client):
    return fastqueue_client.queue("mails").create(max_length=1)


def take_all(queue):
    payloads = []
    queue.work(lambda job: payloads.append(job.data), until_empty=True)
    return payloads


def test_only_saved_steps_send_even_if_the_job_dies(queue, mails):
    async def handle(job):
        async def ask(name):
            job.send(mails, name)
            await asyncio.sleep(0)
            assert name == "good"

        job.send(mails, "outside")
        await asyncio.gather(*(job.step_async(name, ask, name) for name in ("bad", "good")))

    run = testing.run(handle, 1, last_attempt=True)
    assert isinstance(run.error, StepFailed) and [one.data for one in run.follow_ups] == ["good"]
    job = queue.send(1)
    queue.work(handle, until_empty=True)
    assert (job.status().state, take_all(mails)) == ("dead", ["good"])
    for steps in run.steps, job.status().steps:
        assert {one.name: one.sent for one in steps} == {"good": 1, "bad": 0}


@pytest.mark.parametrize("in_step", [False, True])
def test_job_that_is_sent_before_a_sleep_is_sent_once(in_step):
    def handle(job):
        job.step("ask", job.send, "mails", 1) if in_step else job.send("mails", 1)
        job.wait("nap", 1)

    assert len(testing.run(handle, 1).follow_ups) == 1


def test_lost_result_of_a_save_sends_once(queue, mails, lossy):
    url, lost = lossy(b"Results")
    job = queue.update(max_attempts=5).send(1)
    with working(Client(url).queue("jobs"), lambda job: job.step("ask", job.send, mails, "hello")):
        job.result(PATIENCE)
    assert lost and take_all(mails) == ["hello"]


def test_save_waits_for_room_and_restores_the_progress(queue, mails):
    def handle(job):
        job.step("ask", lambda: runs.append([job.send(mails, i) for i in (1, 2)]))
        job.wait_for("approval", None)

    first, job, runs = mails.send(0), queue.send(1), []
    with working(queue, handle):
        eventually(lambda: "waits for room" in (job.status().progress or ""))
        first.cancel()
        eventually(lambda: job.status().waiting)
    assert (len(runs), job.status().progress, take_all(mails)) == (1, None, [1, 2])


def test_waiting_save_lends_its_slot_and_takes_it_back(queue, mails):
    def order(job):
        job.step("fill", lambda: [job.send(mails, i) for i in (1, 2)])
        job.step("ask", job.send, mails, 3)
        return len(mailing)

    def mail(job):
        mailing.append(job)
        if job.data == 2:
            eventually(lambda: len(sent.status().steps) == 2)
        mailing.pop()

    sent, mailing = queue.send(1), []
    worker = Worker(concurrency=1, until_empty=True).add(queue, order, drain_time=1).add(mails, mail)
    asyncio.run(asyncio.wait_for(worker.run_async(), PATIENCE))
    assert sent.result(PATIENCE) == 0


def test_shutdown_returns_a_job_whose_save_waits(queue, mails):
    mails.send(0)
    job = queue.send(1)
    with working(queue, lambda job: job.step("ask", lambda: [job.send(mails, i) for i in (1, 2)]), drain_time=0.1):
        eventually(lambda: job.status().progress)
    assert (job.status().state, job.status().attempts, job.status().steps) == ("ready", 0, [])


@pytest.mark.parametrize("restarts", [False, True])
def test_missing_target_makes_the_job_dead(queue, restarts, monkeypatch):
    def handle(job):
        if restarts:
            job.send("missing", 1)
            job.restart(2)
        job.step("ask", job.send, "missing", 1)

    monkeypatch.setattr("fastqueue._engine._follow_ups._LATE_TARGET_TIME", 0.3)
    job = queue.update(max_attempts=5).send(1)
    queue.work(handle, until_empty=True)
    assert (job.status().state, job.status().attempts, job.status().steps) == ("dead", 1, [])
    what = "a follow-up job" if restarts else 'a job that step "ask" sends'
    assert job.status().reason.startswith(f"queue_not_found: {what} was rejected by missing")


@pytest.mark.parametrize("kind", [None, dict[str, Any], dict[str, list[str]]])
def test_handle_is_saved_as_its_id(kind):
    def handle(job):
        return job.step("ask", lambda: {"jobs": [Client().queue("mails").job(**job.data)]}, result=kind)

    assert testing.run(handle, {"id": "17"}).result == {"jobs": ["17"]}
    run = testing.run(handle, {"key": "k"})
    assert "has no ID" in run.error.reason if kind == dict[str, list[str]] else "its value was not saved" in repr(run.result)
