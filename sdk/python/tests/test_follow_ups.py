import json
from unittest.mock import Mock

import pytest
from conftest import PATIENCE, eventually
from test_worker import reason_of

from fastqueue import Client, GiveUp, Job, RetryAfter, Worker
from fastqueue._engine._follow_ups import WaitingDelete
from fastqueue._errors import from_fields
from fastqueue._outcome import Outcome
from fastqueue.testing import working


@pytest.fixture(autouse=True)
def short_wait_for_missing_queues(monkeypatch):
    """The contract tests check the real time."""
    monkeypatch.setattr("fastqueue._engine._follow_ups._LATE_TARGET_TIME", 0.3)


@pytest.fixture
def full(fastqueue_client):
    full = fastqueue_client.queue("full").create(max_length=1)
    full.send("first")
    return full


def test_member_of_a_sealed_set_fans_out(queue):
    members = queue.create_set("all")
    queue.send("parent", set="all")
    members.seal()
    queue.work(lambda job: [job.send(queue, i, set=job.set) for i in range(500 if job.data == "parent" else 0)], until_empty=True)
    assert (members.status().total, members.status().done) == (501, 501)


def test_job_waits_for_room_and_runs_once(queue, full, caplog):
    runs = []
    fits, waits, later = queue.send_many(range(3))
    with working(queue, lambda job: runs.append(job.data) or job.send(full, 1), visibility_timeout=2):
        fits.result(PATIENCE)  # in twice the maximum length
        eventually(lambda: "follow-up jobs in full" in (waits.status().progress or ""))
        assert runs == [0, 1]  # no more of them wait than the concurrency
        with working(full, lambda job: None):
            later.result(PATIENCE)
    assert (runs, waits.status().state) == ([0, 1, 2], "done") and "waits for room" in caplog.text


def test_waiting_job_names_the_full_queue_again_and_again(fastqueue_client, queue, full, caplog, monkeypatch):
    monkeypatch.setattr("fastqueue._engine._follow_ups._LOG_PAUSE", 0.1, raising=False)
    second = fastqueue_client.queue("second").create(max_length=1)
    second.send("first")
    job = queue.send(1)
    with working(queue, lambda job: [job.send(to, 1) for to in (queue, full, full, second, second)], drain_time=0.1):
        eventually(lambda: job.status().progress)
        assert "follow-up jobs in full: Its queue would have more than 2 " in job.status().progress
        eventually(lambda: caplog.text.count("follow-up jobs in full: ") > 1)
        full.update(max_length=9)
        eventually(lambda: "follow-up jobs in second: " in job.status().progress)
    assert "Send[" not in caplog.text and "no room in second" in caplog.text


@pytest.mark.parametrize("target", ["missing", "secret"])
def test_reason_names_only_the_queue_that_rejects(queue, full, key_with, caplog, target):
    job = queue.send(1)
    limited = Client(api_key=key_with("receive jobs", "send full", "send missing")).queue("jobs")
    limited.work(lambda job: [job.send(to, 1) for to in ("full", target)], until_empty=True)
    for text in reason_of(job), caplog.text:
        assert f"a follow-up job was rejected by {target}: " in text and "Send[" not in text and "full" not in text


def test_waiting_job_leaves_its_slot_to_the_full_queue(queue, full):
    runs = []
    queue.send_many(range(3))
    worker = Worker(concurrency=1, order="added", until_empty=True)
    worker.add(queue, lambda job: runs.append(job.data) or job.send(full, job.data)).add(full, lambda job: None).run()
    assert (runs, queue.details()["finished"], full.details()["message_count"]) == ([0, 1, 2], 3, 0)


def test_stop_returns_a_waiting_job_without_an_attempt(queue, full, caplog):
    job = queue.send(1)
    with working(queue, lambda job: [job.send(full, i) for i in range(2)], drain_time=0.1):
        eventually(lambda: job.status().progress)
    assert (job.status().state, job.status().attempts) == ("ready", 0) and "will run again" in caplog.text


def test_job_is_dead_after_one_run_if_its_follow_ups_cannot_be_sent(fastqueue_client, full, key_with):
    queue = fastqueue_client.queue("jobs").create(keep_finished=60)
    fastqueue_client.queue("secret").create()
    jobs = queue.send_many([["missing", 1], ["secret", 1], ["full", 3]])
    limited = Client(api_key=key_with("receive jobs", "send full", "send missing")).queue("jobs")
    limited.work(lambda job: [job.send(job.data[0], i) for i in range(job.data[1])], until_empty=True)
    assert [reason_of(job).split(":")[0] for job in jobs] == ["queue_not_found", "forbidden", "invalid"]
    assert [job.status().attempts for job in jobs] == [1, 1, 1] and "missing" in reason_of(jobs[0])


def test_delete_that_waits_for_room_asks_for_overflow():
    send, done = Mock(), Mock()
    waiting = WaitingDelete(Job("jobs", {"MessageId": "1"}), Outcome("DeleteMessage", ',"Send":[]', "full"), 30, send, done)
    waiting.repeat()
    send.call_args.args[2](from_fields(429, {"code": "queue_full"}))
    waiting.check(1e12)
    send.call_args.args[2](None)
    assert [list(json.loads("{" + call.args[1][1:] + "}")) for call in send.call_args_list] == [
        ["Send", "Overflow"],
        ["VisibilityTimeout", "Progress"],
        ["Send", "Overflow"],
    ]
    done.assert_called_once_with(None)


def test_invalid_follow_up_job_does_not_repeat_the_handler(fastqueue_client: Client) -> None:
    queue = fastqueue_client.queue("jobs").create(max_attempts=2, retry_delay=0)
    mistakes = {
        "dealy": lambda job: job.send(queue, 1, dealy=5),
        "JSON": lambda job: job.send(queue, object()),
        "name of a queue": lambda job: job.send("two words", 1),
        "500 follow-up jobs": lambda job: [job.send(queue, i) for i in range(501)],
    }
    jobs = queue.send_many(list(mistakes))
    queue.work(lambda job: mistakes[job.data](job), until_empty=True)
    for reason, job in zip(mistakes, jobs, strict=True):
        status = job.status()
        assert (status.state, status.attempts) == ("dead", 1) and reason in status.reason


def test_returned_verdict_does_not_finish_the_job(fastqueue_client):
    queue = fastqueue_client.queue("jobs").create()
    jobs = queue.send_many([True, False])
    queue.work(lambda job: GiveUp("no") if job.data else RetryAfter(3600), until_empty=True)
    assert [job.status().state for job in jobs] == ["dead", "delayed"]


def test_job_knows_its_history(fastqueue_client):
    refunds = fastqueue_client.queue("refunds").create()
    queue = fastqueue_client.queue("jobs").create(max_attempts=2, retry_delay=0, dead_letter_queue="refunds")
    seen = []

    def handle(job):
        seen.append((job.last_attempt, [one.error.split("\n")[0] for one in job.failures], job.died_in))
        if job.queue == "jobs":
            raise ValueError(job.attempt)

    queue.send(1)
    Worker(until_empty=True).add(queue, handle).add(refunds, handle).run()
    errors = ["ValueError: 1", "ValueError: 2"]
    assert seen == [(False, [], None), (True, errors[:1], None), (False, errors, "jobs")]
