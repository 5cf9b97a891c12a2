"""Jobs that are stopped, and jobs that begin again."""

import asyncio
import json
import logging
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest
from conftest import PATIENCE, eventually

from fastqueue import ChildFailed, InvalidError, StepFailed, Stopped, testing
from fastqueue._steps._flow import Flow
from fastqueue.testing import working


@pytest.mark.parametrize(
    "wait",
    [
        lambda job: job.wait("here", 3600),
        lambda job: job.wait_for("here", None),
        lambda job: job.wait_any(["here", "there"], None),
        lambda job: job.call("here", "children", 1),
    ],
)
def test_handler_catches_a_stop(queue, fastqueue_client, wait):
    def handle(job):
        try:
            wait(job)
        except Stopped as stop:
            job.wait("here", 0)
            return job.step("refund", list, stop.args)

    assert testing.run(handle, 1, stop_at="here", stop_reason="17").result == ["here", "17"]
    fastqueue_client.queue("children").create()
    job = queue.send(1)
    with working(queue, handle):
        eventually(lambda: job.status().waiting)
        assert job.stop("17")
        assert job.result(PATIENCE) == ["here", "17"]
    assert [one.value for one in job.status().steps if one.kind == "stop"] == ["17"]


def test_uncaught_stop_cancels_after_a_wait_that_is_not_stoppable(connect, queue, key_with, caplog):
    def handle(job):
        job.wait_for("first", None, stoppable=False)
        try:
            job.wait("second", 3600)
        except Stopped as stop:
            raise RuntimeError("no order") from stop

    assert testing.run(handle, 1, stop_at="first", signals={"first": 1}).error.__cause__.name == "second"
    sender = connect(api_key=key_with("send jobs")).queue("jobs").send(1, key="order")
    job = queue.job(sender.id)
    with working(queue, handle):
        eventually(lambda: job.status().waiting)
        assert sender.stop("customer")
        assert (job.status().stop.reason, job.status().stop.is_recorded) == ("customer", False)
        job.signal("first")
        eventually(lambda: job.status().has_ended)
    assert (job.status().state, queue.details()["message_count"]) == ("cancelled", 0)
    assert [one.stop() for one in (job, sender, queue.job(key="order", ended=True))] == [False] * 3
    assert [record for record in caplog.records if record.levelno >= logging.ERROR] == []
    with pytest.raises(InvalidError, match="256 bytes"):
        sender.stop("я" * 129)


def test_stop_waits_for_the_steps_of_other_threads(monkeypatch):
    began, release, seen = threading.Event(), threading.Event(), []
    wait_for_steps = Flow.wait_for_steps
    monkeypatch.setattr(Flow, "wait_for_steps", lambda flow: release.set() or wait_for_steps(flow))

    def handle(job):
        with ThreadPoolExecutor() as pool:
            if job.has("nap"):
                job._steps().changes.note_save(False)  # or else the step would be held until the wait has found its stop
                pool.submit(job.step, "charge", lambda: began.set() or release.wait(PATIENCE))
                began.wait(PATIENCE)
            try:
                job.wait("nap", 1)
            except Stopped:
                seen.append(job.has("charge"))
                release.set()

    testing.run(handle, 1, stop_at="nap")
    assert seen == [True, True]


def collect(job):
    items = job.step("add", list, [*job.data, job.wait_for("item", None)])
    if len(items) < 3:
        job.progress("counting")  # A child process holds back a text that follows so soon.
        job.progress(f"{len(items)} items")
        job.send("mails", items)
        job.restart(items)
    return items


async def collect_async(job):
    return collect(job)


@pytest.mark.parametrize(("handler", "options"), [(collect, {}), (collect_async, {}), (collect, {"processes": 1})])
def test_restart_keeps_unread_signals_and_progress(queue, fastqueue_client, handler, options):
    run = testing.run(handler, [], signals=[("item", i) for i in range(3)])
    assert run.result == [0, 1, 2] and run.restarts == [one.data for one in run.follow_ups] == [[0], [0, 1]]
    mails, job = fastqueue_client.queue("mails").create(), queue.send([])
    for i in range(2):
        job.signal("item", i)
    with working(queue, handler, **options):
        eventually(lambda: job.status().waiting)
        assert (job.status().restarts, job.status().progress, job.status().steps) == (2, "2 items", [])
        job.signal("item", 2)
        assert job.result(PATIENCE) == [0, 1, 2]
    assert mails.details()["message_count"] == 2


def test_restart_waits_for_room(queue, fastqueue_client):
    def handle(job):
        runs.append(job.data)
        if job.data:
            job.send(mails, 1)
            job.send(mails, 2)
            job.restart(0)
        return queue.job(job.id).status().progress

    mails, runs = fastqueue_client.queue("mails").create(max_length=1), []
    first, job = mails.send(0), queue.send(1)
    with working(queue, handle):
        eventually(lambda: "waits for room for its follow-up jobs in mails" in (job.status().progress or ""))
        first.cancel()
        assert job.result(PATIENCE) is None
    assert (runs, mails.details()["message_count"]) == ([1, 0], 2)


@pytest.mark.parametrize(("restarts_again", "state"), [(False, "done"), (True, "dead")])
def test_restart_does_not_hide_a_failed_step(queue, restarts_again, state):
    async def handle(job):
        async def charge():
            charges.append(1)
            await asyncio.sleep(0)
            raise OSError("declined")

        async def restart():
            if restarts_again or not job.failures:
                job.restart(1)

        charging = job.step_async("charge", charge, attempts=1)
        error, _ = await asyncio.gather(charging, restart(), return_exceptions=True)
        assert isinstance(error, StepFailed)

    job, charges = queue.update(max_attempts=5, retry_delay=0).send(0), []
    queue.work(handle, until_empty=True)
    status = job.status()
    assert (status.state, status.restarts, status.attempts, charges) == (state, 0, 1 + restarts_again, [1])
    assert not restarts_again or "declined" in status.reason


def test_restart_reports_that_no_sent_signal_is_unread(queue):
    def handle(job):
        if job.data == 1:
            try:
                job.restart(job.wait_for("message", None))
            finally:
                requests.append(json.loads("{" + job._flow.ended.fields[1:] + "}"))

    requests = []
    queue.send_many([1, 2], key="cart", if_exists="signal")
    queue.work(handle, until_empty=True)
    assert requests == [{"Restart": {"MessageBody": "2", "UnreadSignals": []}}]


def test_endless_loop_can_be_stopped(queue):
    def handle(job):
        job.restart(job.data + 1)

    run = testing.run(handle, 0, max_restarts=3)
    assert run.restarts == [1, 2, 3] and "max_restarts" in str(run.error)
    assert isinstance(testing.run(handle, 0, stop_at="restart").error, Stopped)
    job = queue.send(0)
    with working(queue, handle):
        eventually(lambda: job.status().restarts)
        job.stop()
        eventually(lambda: job.status().has_ended)
    assert job.status().state == "cancelled"


@pytest.mark.parametrize(
    ("handler", "reason"),
    [
        (lambda job: job.step("a", job.restart, 1), "inside a step"),
        (lambda job: job.restart(object()), "cannot be JSON"),
        (lambda job: job.restart(1), "dead letter"),
    ],
)
def test_bad_restart_makes_the_job_dead(handler, reason):
    error = testing.run(handler, 1, died_in="orders").error
    assert error.reason.startswith("invalid_step: ") and reason in error.reason


def test_stop_spares_the_calls_of_a_clean_up():
    def handle(job):
        for page in range(3):
            try:
                job.call(f"page {page}", "pages", page)
            except ChildFailed:
                job.call("refund", "refunds", page)
                job.call("release", "seats", page)

    run = testing.run(handle, 1, stop_at="refund", children={"page 0": [OSError("down")], "refund": [1], "release": [1]})
    assert ([one.queue for one in run.children], run.error.name) == (["pages", "refunds", "seats"], "page 1")


def test_loop_that_swallows_its_stop_is_dead():
    def handle(job):
        for _ in range(3):
            with suppress(Stopped):
                job.wait("remind", 60)

    assert "stop_swallowed" in str(testing.run(handle, 1, stop_at="remind").error)
