"""Batch handlers."""

import asyncio
import threading
from array import array
from concurrent.futures import Future
from contextlib import asynccontextmanager, nullcontext
from dataclasses import dataclass

import pytest
from conftest import PATIENCE, eventually

from fastqueue import App, GiveUp, InvalidError, Job, JobFailedError, Message, RetryAfter, testing
from fastqueue.testing import working


@dataclass
class Doc:
    id: int


@pytest.fixture
def app(fastqueue_client):
    return App("shop", retry_delay=0)


def error_of(handle):
    with pytest.raises(JobFailedError) as caught:
        handle.result(PATIENCE)
    return str(caught.value)


@pytest.mark.parametrize("max_attempts", [1, 20])
def test_backlog_runs_in_full_batches(app, max_attempts):
    @app.batch(size=50, wait=60, max_attempts=max_attempts)
    def double(jobs: list[Job[int]]) -> list[Doc | Exception]:
        sizes.append(len(jobs))
        return [Doc(2 * job.data) for job in jobs]

    sizes, sent = [], double.send_many(range(300))
    app.work(until_empty=True)
    assert sizes == [50] * 6 and sent[123].result(PATIENCE) == Doc(246)


def test_only_the_poison_job_dies(app):
    @app.batch(size=100, wait=0.05, max_attempts=4)
    def insert(jobs):
        if any(job.data == 7 for job in jobs):
            sizes.append(len(jobs))
            raise GiveUp("poison")

    sizes, sent = [], insert.send_many(range(300))
    app.work(until_empty=True)
    assert "poison" in error_of(sent[7]) and insert.queue.details()["dead"] == 1
    # Four successful retry batches in a row double the size.
    assert sizes[-1] == 1 and all(size <= most for size, most in zip(sizes, [100, 50, 12, 1], strict=False))


def test_each_job_has_its_own_outcome(fastqueue_client, queue):
    @asynccontextmanager
    async def lifespan(app):
        loops.append(asyncio.get_running_loop())
        yield

    @App("shop", lifespan=lifespan).batch(size=4, wait=60, max_attempts=1)
    async def handle(jobs: list[Job[int]]):
        for job in jobs:
            job.send(queue, job.data)
        return [asyncio.get_running_loop() in loops, GiveUp("no"), RetryAfter(600, pause="group")]

    loops, (good, bad, snoozed) = [], handle.send_many(range(3), group="a")
    unreadable = fastqueue_client.queue(handle.name).send("text")
    with working(handle):
        assert good.result(PATIENCE) is True
    assert "no" in error_of(bad) and "invalid_payload" in error_of(unreadable)
    assert snoozed.status().state == "delayed"
    assert queue.details()["ready"] == handle.queue.details()["paused_groups"] == 1


def test_raised_pause_applies_to_all_groups(app):
    @app.batch(size=3, wait=60)
    def ask(jobs):
        raise RetryAfter(600, pause="group")

    ask.send_many(Message(1, group=group) for group in "abc")
    with working(ask):
        eventually(lambda: ask.queue.details()["delayed"] == 3)
    assert ask.queue.details()["paused_groups"] == 3


def test_shutdown_runs_the_open_batch_without_its_cancelled_job(app, warnings):
    handle = app.batch(name="a", size=9, wait=60)(lambda jobs: [len(jobs)] * len(jobs))
    cancelled, kept = handle.send_many(range(2))
    with working(handle, drain_time=PATIENCE):
        eventually(lambda: handle.queue.details()["leased"] == 2)
        cancelled.cancel()
        eventually(lambda: warnings("was cancelled"))
    assert kept.result(PATIENCE) == 1


def test_cancel_interrupts_only_when_all_jobs_are_gone(app):
    @app.batch(size=2, wait=60)
    def handle(jobs):
        first.cancel()
        eventually(lambda: jobs[0].cancelled)
        jobs[0].check()
        second.cancel()
        try:
            jobs[0].sleep(600)
        finally:
            interrupted.set()

    interrupted, (first, second) = threading.Event(), handle.send_many(range(2))
    with working(handle):
        assert interrupted.wait(PATIENCE)


@pytest.mark.parametrize("hangs", [False, True])
def test_time_limit_frees_the_slot(app, hangs):
    @app.batch(size=2, wait=60, concurrency=1, time_limit=0.1)
    def handle(jobs):
        if jobs[0].attempt == 1:
            return ended.wait() if hangs else asyncio.sleep(600)
        return [job.failures[0].error for job in jobs]

    ended = threading.Event()
    with working(handle):
        assert all("time limit" in one.result(PATIENCE) for one in handle.send_many(range(2)))
    ended.set()


@pytest.mark.parametrize(
    ("function", "text"),
    [
        (lambda jobs: [1], "2 results, one for each job, but has returned 1"),
        (lambda jobs: "ab", "a str"),
        (lambda jobs: {1: 1, 2: 2}, "a dict"),
        (lambda jobs: (1 for _ in jobs), "a generator"),
        (lambda jobs: [1, Future()], "future"),
        (lambda jobs: jobs.reverse(), "changed its list"),
        (lambda jobs: jobs[0].step("a", pytest.fail), "invalid_step: "),
        (lambda jobs: jobs[0].wait("a", 1), "invalid_step: "),
        (lambda jobs: jobs[0].restart(1), "invalid_step: "),
    ],
)
def test_mistake_fails_all_jobs(function, text):
    runs = testing.run_batch(App("a").batch(name="a", size=2)(function), [1, 2])
    assert [text in str(run.error) for run in runs] == [True, True]


def test_without_a_node():
    @App("a", middleware=[nullcontext]).batch(size=2, middleware=[], group=lambda doc: doc.id)
    async def handle(jobs: list[Job[Doc]]) -> list[Doc | Exception]:
        for job in jobs:
            job.progress(job.group)
            job.send("next", 1)
        return [job.data if job.data.id else RetryAfter(1, pause="queue") for job in jobs]

    good, bad = testing.run_batch(handle, [Doc(1), Doc(0)])
    assert (good.result, good.progress, len(good.follow_ups), good.pause) == (Doc(1), ["1"], 1, None)
    assert (type(bad.error), bad.follow_ups, bad.pause) == (RetryAfter, [], "queue")
    assert testing.run(handle, Doc(1)) == good
    assert testing.run(App("a").batch(name="a", size=1)(lambda jobs: array("i", [5])), 1).result == 5


@pytest.mark.parametrize(
    "options",
    [{"size": size} for size in (0, 1001, "2", True)]
    + [{"wait": -1}, {"wait": 61}, {"concurrency": 101}, {"fifo": True}, {"processes": 2}, {"middleware": [nullcontext]}],
)
def test_invalid_option(options):
    (name,) = options
    with pytest.raises(InvalidError, match=name):
        App("a").batch(name="a", **{"size": 1000, **options})(lambda jobs: None)
    with nullcontext() if name == "concurrency" else pytest.raises(InvalidError, match=name):  # an app's counts jobs
        App("a", **options).batch(name="a", size=1000)(lambda jobs: None)


def test_function_must_take_a_list():
    def single(job: Job[int]): ...

    with pytest.raises(InvalidError, match="must take a list"):
        App("a").batch(size=2)(single)


@pytest.mark.parametrize("name", ["max_leased", "max_per_second", "max_attempts"])
def test_low_limit_is_reported(warnings, name):
    App("a").batch(name="a", size=2, **{name: 1})(lambda jobs: None)
    assert name in warnings()[0]


def test_rate_that_fills_a_batch_within_its_wait(warnings):
    App("a").batch(name="a", size=20, wait=4, max_per_second=5)(lambda jobs: None)
    assert not warnings()
    App("a").batch(name="a", size=20, wait=3, max_per_second=5)(lambda jobs: None)
    assert warnings("cannot fill")


def test_columns_of_a_table_are_no_results():
    class Table(list):
        columns = ("score",)

    job = App("a").batch(name="a", size=2)(lambda jobs: Table(Table.columns))
    assert "invalid_result" in str(testing.run(job, 1).error)
