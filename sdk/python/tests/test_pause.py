"""RetryAfter with pause."""

import asyncio
import pickle
import time
from datetime import UTC, datetime
from email.utils import formatdate

import pytest
from conftest import PATIENCE, eventually
from test_slots import GONE, process  # noqa: F401

from fastqueue import GiveUp, InvalidError, Message, RetryAfter, testing
from fastqueue._errors import from_fields
from fastqueue._outcome import after_error
from fastqueue.testing import working


def limited(job):
    raise RetryAfter(600, "429", pause="queue")


async def joined(job):
    raise ExceptionGroup("two", [GiveUp("no"), RetryAfter(600, pause="queue")])


def as_cause(job):
    raise ValueError from pickle.loads(pickle.dumps(RetryAfter(600, pause="queue")))


def returned(job):
    return RetryAfter(600, pause="queue")


def in_step(job):
    job.step("ask", limited, job)


def after_step_timeout(job):
    job.step("ask", lambda: time.sleep(0.02) or limited(job), timeout=0.01)


def after_time_limit(job):
    eventually(lambda: job.cancelled)
    limited(job)


async def beside_running_step(job):
    async def ask():
        limited(job)

    await asyncio.gather(job.step_async("slow", asyncio.sleep, 600), ask())


PLAIN = [limited, joined, as_cause, returned, in_step, after_step_timeout]
SPECIAL = [(in_step, {"processes": 1}), (after_time_limit, {"time_limit": 0.01}), (beside_running_step, {"drain_time": 0})]


@pytest.mark.parametrize(("handler", "options"), [(one, {}) for one in PLAIN] + SPECIAL)
def test_last_attempt_pauses_its_queue(queue, handler, options):
    first, *_ = queue.send_many(range(3))
    with working(queue, handler, **options):
        eventually(lambda: "pause" in queue.details())
    details = queue.details()
    assert details["pause"]["job"] == first.id and details["ready"] >= 2


@pytest.mark.parametrize("handler", PLAIN)
def test_run_shows_the_pause(handler):
    assert testing.run(handler, 1, last_attempt=True).pause == "queue"


def test_other_groups_go_on(fastqueue_client):
    def ask(job):
        if job.group == "a":
            calls.append(job.id)
            raise RetryAfter(600, pause="group")

    queue, calls = fastqueue_client.queue("jobs").create(keep_finished=600), []
    jobs = queue.send_many(Message(i, group="ab"[i % 2]) for i in range(10))
    with working(queue, ask):
        for job in jobs[1::2]:
            job.result(PATIENCE)
    assert len(calls) == queue.details()["paused_groups"] == 1


@pytest.mark.parametrize("scope", ["group", "queue"])
def test_pause_of_a_year_for_a_job_without_a_group(queue, warnings, scope):
    job = queue.send(1)
    with working(queue, lambda job: RetryAfter(365 * 86_400, pause=scope)):
        eventually(lambda: job.status().state == "delayed")
    assert warnings("pause_shortened") and ("pause" in queue.details()) == (scope == "queue")
    assert queue.details().get("paused_groups", 0) == (scope == "group")


@pytest.mark.parametrize("scope", [True, "", "all", ["queue"]])
def test_invalid_scope(scope):
    with pytest.raises(InvalidError, match='"queue" or "group"'):
        RetryAfter(1, pause=scope)


@pytest.mark.parametrize("code", [None, "invalid", GONE.code])
def test_affected_jobs_return_after_the_answer(process, caplog, code):  # noqa: F811
    def deliver(*ids):
        messages = [{"MessageId": id, "ReceiptHandle": id, "SystemAttributes": {"MessageGroupId": id[0]}} for id in ids]
        slots.deliver(messages, process.now, 0)

    slots = process.slots()
    deliver("a1", "a2", "a3", "b1")
    for lease in [slots.take(False), slots.take(False)]:
        slots.finish(lease, after_error(lease.job, RetryAfter(9.5, pause="group")), takes_next=True)
    deliver("a4")
    assert slots.take(False).job.id == "b1" and not slots.take(False)
    assert [one.fields["Pause"] for one in process.writes] == [{"Scope": "group", "Seconds": 10}] * 2

    for write in process.writes[:2]:
        write.done(code and from_fields(400, {"code": code, "detail": "No.", "outcome": "not_applied"}))
    returns = {one.fields["ReceiptHandle"]: one.fields.get("DelaySeconds") or one.fields["NotBegun"] for one in process.writes[2:]}
    assert returns == {"a1": 10, "a2": 10, "a3": True, "a4": True}
    assert caplog.text.count("The pause of job") == (2 if code else 0)
    deliver("a5")
    assert slots.take(False).job.id == "a5"


def test_pause_takes_the_header_as_it_is():
    headers = ["7", " 2.5 ", "0", "Sun, 06 Nov 1994 08:49:37 GMT", None, "", "soon", "nan"]
    assert [RetryAfter(one, pause="queue").delay for one in headers] == [7, 2.5, 1, 1, 30, 30, 30, 30]
    assert 3000 < RetryAfter(formatdate(time.time() + 3600, usegmt=True), pause="group").delay <= 3600


def test_header_can_be_a_unix_time_an_iso_time_or_doubled():
    soon = time.time() + 3600
    date, iso = formatdate(soon, usegmt=True), datetime.fromtimestamp(soon, UTC).isoformat()
    for header in (str(int(soon)), str(int(soon * 1000)), iso, iso.replace("+00:00", "Z"), f"{date}, {date}", "3600, 5"):
        assert 3000 < RetryAfter(header, pause="queue").delay <= 3600, header
