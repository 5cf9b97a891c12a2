"""Obvious programs that must work, or say what is wrong."""

import asyncio
import inspect
import subprocess
import sys
from contextlib import nullcontext, suppress
from dataclasses import dataclass

import pytest
from conftest import PATIENCE

from fastqueue import App, AsyncClient, GiveUp, InvalidError, Job, RetryAfter, WaitTimeoutError, Worker, testing


@dataclass
class Doc:
    name: str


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


def test_second_handler_of_a_queue_is_refused(queue):
    worker = Worker().add(queue, print).add(queue, print)
    with pytest.raises(InvalidError, match="Queue jobs has two handlers"):
        worker.add(AsyncClient().queue("jobs"), repr)


def test_time_limit_of_zero_is_refused(queue):
    with pytest.raises(InvalidError, match="time_limit must be above 0"):
        Worker().add(queue, print, time_limit=0)


def test_queue_without_a_type_takes_that_of_the_hint(queue):
    def handle(job: "Job[list[Doc]]"):
        return job.data[0].name

    job = queue.send([{"name": "a"}])
    queue.work(handle, until_empty=True)
    assert job.result(0) == testing.run(handle, [Doc("a")]).result == "a"


type DocJob = Job[Doc]
type Work[Payload] = Job[Payload]


@pytest.mark.parametrize("alias", [DocJob, Work[Doc]])
def test_alias_of_a_job_gives_the_type_of_the_payload(alias):
    def one(job: alias):
        return job.data.name

    def many(jobs: list[alias]):
        return [job.data.name for job in jobs]

    app = App("shop")
    assert testing.run(one, {"name": "a"}).result == testing.run(app.job(one), Doc("a")).result == "a"
    assert [run.result for run in testing.run_batch(app.batch(size=2, wait=1)(many), [Doc("a")])] == ["a"]


def test_hint_that_needs_no_conversion_checks_nothing():
    def sloppy(job: Job[dict[str, str]]):
        return job.data

    def unknown(job: "Job[OnlyForTheTypeChecker]"):  # noqa: F821
        return job.data

    assert testing.run(sloppy, {"a": 1}).result == testing.run(unknown, {"a": 1}).result == {"a": 1}


def test_progress_that_is_no_text_becomes_json():
    assert testing.run(lambda job: job.progress({"done": True}), 1).progress == ['{"done": true}']


@pytest.mark.parametrize("is_async", [False, True])
def test_running_worker_adds_a_job_type_that_is_declared_late(fastqueue_client, is_async):
    async def double(job):
        return 2 * job.data

    app = App("a")
    early = app.job(lambda job: 1, name="early")
    with testing.working(app):
        assert early.send().result(PATIENCE) == 1
        late = app.job(double if is_async else lambda job: 2 * job.data, name="late")
        assert late.send(2).result(PATIENCE) == 4


def test_worker_with_only_adds_no_job_type(fastqueue_client):
    app = App("a")
    early = app.job(lambda job: 1, name="early")
    worker, late = app.worker(only=["early"], until_empty=True), app.job(lambda job: 2, name="late")
    jobs = early.send(), late.send()
    worker.run()
    assert [job.status().state for job in jobs] == ["done", "ready"]


def test_module_that_runs_again_replaces_its_jobs(warnings):
    app, source = App("a"), "app.job(lambda job: 1, name='mail', max_attempts={})\n"
    for attempts in 1, 2:
        exec(source.format(attempts), {"__name__": "mail", "app": app})
    assert app.export()["queues"][0]["max_attempts"] == 2 and not warnings()
    for module, times in ("other", 1), ("mail", 2):
        with pytest.raises(InvalidError, match="another name"):
            exec(source.format(3) * times, {"__name__": module, "app": app})


@pytest.mark.parametrize("is_async", [False, True])
@pytest.mark.parametrize(
    ("error", "is_last", "fails"),
    [
        (RetryAfter(9, pause="queue"), True, True),
        (RetryAfter(9, "busy", pause="queue"), False, True),
        (RetryAfter(9, "busy", pause="queue"), True, False),
        (GiveUp("obsolete"), False, False),
        (ValueError(), False, False),
    ],
)
def test_middleware_that_swallows_a_retry(is_async, error, is_last, fails):
    def handle(job):
        raise error

    async def handle_async(job):
        raise error

    swallow = [lambda job: suppress(Exception)]
    run = testing.run(handle_async if is_async else handle, 1, middleware=swallow, last_attempt=is_last)
    assert run.pause == ("queue" if isinstance(error, RetryAfter) else None)
    assert str(run.error).startswith("swallowed_retry: ") if fails else run.error is None


def test_forks_that_share_a_temporary_subscriber(fastqueue_client):
    program = """
import os, sys, fastqueue
client = fastqueue.Client()
own = client.queue("own").create(topics=[client.queue("changed").create(topic=True)], delete_when_idle=60)
def consume(name):
    print(name, file=sys.stderr)
    fastqueue.Worker().add(own, lambda job: None)
def in_fork(name):
    if not os.fork():
        consume(name)
        os._exit(0)
    os.wait()
in_fork("first")
consume("replacement")
in_fork("second")
"""
    *names, warning = subprocess.check_output([sys.executable, "-c", program], stderr=subprocess.STDOUT, text=True).splitlines()
    assert names == ["first", "replacement", "second"] and "only one gets each event" in warning
