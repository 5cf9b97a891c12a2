"""Obvious programs that must work, or say what is wrong."""

import asyncio
import inspect
from contextlib import nullcontext
from dataclasses import dataclass

import pytest

from fastqueue import AsyncClient, Job, Message, WaitTimeoutError, Worker, testing


@dataclass
class Doc:
    name: str


def test_second_handler_of_a_queue_gets_a_warning(queue, caplog):
    worker = Worker().add(queue, print).add(queue, print)
    assert not caplog.records
    worker.add(AsyncClient().queue("jobs"), repr)
    assert "Queue jobs has two handlers" in caplog.text


def test_annotation_without_a_type_of_the_queue_gets_a_warning(queue, fastqueue_client, caplog):
    def handle(job: "Job[list[Doc]]"):
        pass

    Worker().add(fastqueue_client.queue("jobs", payload=list[Doc]), handle)
    assert not caplog.records
    Worker().add(queue, handle)
    assert "expects a Doc" in caplog.text


@pytest.mark.parametrize("middleware", [[], [nullcontext]])
def test_returned_coroutine_is_awaited(queue, middleware):
    async def deliver():
        return asyncio.gather(asyncio.sleep(0, "sent"))

    async def handle(job):
        return deliver()

    job = queue.send(1)
    queue.work(handle, middleware=middleware, until_empty=True)
    assert job.result(0) == testing.run(handle, 1, middleware=middleware).result == ["sent"]


def test_surplus_await_is_explained(queue):
    async def sends(job):
        await job.send(queue, 1)

    async def waits(job):
        await job.wait("pause", 1)

    job = queue.send(1)
    queue.work(sends, until_empty=True)
    assert "job.send takes no await" in job.status().reason.splitlines()[0]
    assert "job.wait takes no await" in str(testing.run(waits, 1).error)


@pytest.mark.filterwarnings("ignore:coroutine .* was never awaited", "ignore::pytest.PytestUnraisableExceptionWarning")
def test_plain_handler_cannot_drop_an_async_send(queue):
    mails = AsyncClient().queue("jobs")

    def drops(job):
        mails.send(1)

    def awaits(job):
        asyncio.run(mails.send(1))
        return inspect.iscoroutinefunction(mails.send)

    assert "nothing was sent to the async queue jobs" in str(testing.run(drops, 1).error)
    in_step = testing.run(lambda job: [job.step("ask", drops, job), job.wait("pause", 1)], 1)
    assert "send_not_awaited" in str(in_step.error) and not in_step.steps
    assert testing.run(awaits, 1).result is True and queue.details()["ready"] == 1


def test_short_wait_says_that_the_job_is_not_kept(queue):
    for keep, advice in (0, "not kept"), (60, "Check that a worker runs"):
        with pytest.raises(WaitTimeoutError, match=advice):
            queue.send(1, keep=keep).result(0.05)


def test_one_key_for_many_jobs_gets_a_warning(fastqueue_client, caplog):
    queue = fastqueue_client.queue("one-key").create()
    queue.send_many([1, Message(2, key="own")], key="a")
    assert not caplog.records
    queue.send_many([1, 2], key="b")
    assert "gives its key to all jobs" in caplog.text


def test_progress_that_is_no_text_gets_a_warning(caplog):
    testing.run(lambda job: job.progress({"done": 1}), 1)
    assert "Use json.dumps" in caplog.text
