import asyncio
import os
import pickle
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta, timezone
from zoneinfo import ZoneInfo

import pytest
from conftest import PATIENCE, eventually

from fastqueue import (
    AsyncClient,
    AuthError,
    BatchError,
    Client,
    ConflictError,
    InvalidError,
    JobFailedError,
    Message,
    NotFoundError,
    QueueFullError,
    UnavailableError,
    WaitTimeoutError,
)
from fastqueue.testing import working


def test_options_reach_the_worker(connect, queue):
    producer, seen = connect().queue("jobs"), []
    producer.send("low", priority=-1)
    job = producer.send({"größe": [1, None]}, priority=5, group="shop", key="k", attributes={"kind": "x"})
    with working(queue, lambda job: seen.append(job) or job.data):
        assert job.result(PATIENCE) == {"größe": [1, None]}
    first = seen[0]
    assert (first.id, first.queue, first.group, first.key, first.attempt, first.set) == (job.id, "jobs", "shop", "k", 1, None)
    assert first.attributes["kind"] == "x"
    assert abs(first.sent - datetime.now(UTC)) < timedelta(minutes=5)
    assert job.status().state == "done"


def test_delay_and_time(connect, queue):
    producer = connect().queue("jobs")
    jobs = [producer.send(1, delay=timedelta(hours=1)), producer.send(2, at=datetime.now(UTC) + timedelta(hours=1)), producer.send(3)]
    assert [job.status().state for job in jobs] == ["delayed", "delayed", "ready"]


def test_key_names_a_job(connect, queue):
    producer = connect().queue("jobs")
    first, second = producer.send(1, key="k"), producer.send(2, key="k")
    assert (first.duplicate, second.duplicate, second.id) == (False, True, first.id)
    assert producer.job(key="k").status().id == first.id
    assert producer.job(key="k").cancel()
    assert not first.cancel()
    with pytest.raises(JobFailedError) as failed:
        producer.job(first.id).result()
    assert failed.value.state == "cancelled"


def test_right_send_cancels_only_its_own_job_with_a_key(fastqueue_client, key_with):
    fastqueue_client.queue("jobs").create(deduplication_window=0)
    producer = Client(api_key=key_with("send jobs")).queue("jobs")
    old = producer.send(1, key="k", group="g")
    assert old.cancel()
    new = producer.send(2, key="k", group="g")
    assert not old.cancel()
    assert new.status().state == "ready"
    with pytest.raises(AuthError, match="have a key"):
        producer.send(3).cancel()


def test_send_many_splits_and_keeps_the_order(connect, queue):
    items = [*range(1500), Message("urgent", priority=1), *["x" * 400_000] * 3]
    ids = [job.id for job in connect().queue("jobs").send_many(iter(items), group="g")]
    assert ids == sorted(set(ids))
    assert len(ids) == queue.details()["message_count"] == len(items)
    assert connect().queue("jobs").send_many([]) == []


def test_send_many_says_what_is_stored(connect):
    small = connect().queue("small").create(max_length=2)
    with pytest.raises(BatchError, match="2 of 1001") as error:
        small.send_many(range(1001))
    jobs = error.value.jobs
    assert (len(jobs), bool(jobs[1].id), type(jobs[2]), jobs[1000].code) == (1001, True, QueueFullError, "not_sent")
    assert (error.value.outcome, jobs[2].outcome) == ("unknown", "not_applied")
    with pytest.raises(BatchError, match="0 of 2") as error:
        small.send_many(range(2))
    assert error.value.outcome == "not_applied"
    with pytest.raises(QueueFullError) as full:
        small.send(1)
    copy = pickle.loads(pickle.dumps(full.value))
    assert (copy.code, copy.outcome, str(copy)) == ("queue_full", "not_applied", str(full.value))


def test_result_says_why_there_is_none(connect, queue):
    with pytest.raises(WaitTimeoutError):
        connect().queue("jobs").send(1).result(timeout=0.1)
    plain = connect().queue("plain").create()
    job = plain.send(1)
    with pytest.raises(InvalidError, match="keep="):
        job.result(PATIENCE)
    job.cancel()
    with pytest.raises(NotFoundError, match="keep="):
        job.result(PATIENCE)


def test_set_sends_its_job_with_the_counts(connect, queue, fastqueue_client):
    client, ended = connect(), []
    rows = client.queue("report").create().create_set("import", {"file": 7})
    client.queue("jobs").send_many([1, 0, 2], set=rows.name)
    assert rows.seal().open == 3
    with working(queue, lambda job: 1 / job.data), working(fastqueue_client.queue("report"), ended.append):
        status = client.set("import").wait(PATIENCE)
        eventually(lambda: ended)
    assert (status.status, status.done, status.dead) == ("ended", 2, 1)
    assert (ended[0].data, ended[0].set_counts.dead) == ({"file": 7}, 1)
    with pytest.raises(ConflictError):
        client.queue("jobs").send(1, set="import")
    assert (rows.delete(), rows.delete()) == (True, False)


def test_schedule_is_created_and_updated(connect, queue, fastqueue_client):
    producer, api = connect().queue("jobs"), fastqueue_client._api
    producer.schedule("nightly", "0 2 * * *", {"a": 1}, priority=3)
    producer.schedule("nightly", "0 3 * * *", {"a": 2}, time_zone=ZoneInfo("Europe/Berlin"))
    shown = api.run(api.request("GET", "/v1/schedules/nightly"))
    assert (shown["cron"], shown["time_zone"], shown["message"]) == ("0 3 * * *", "Europe/Berlin", {"MessageBody": '{"a":2}'})
    with pytest.raises(InvalidError, match="time_zone must be a name"):
        producer.schedule("nightly", "0 3 * * *", None, time_zone=timezone(timedelta(hours=1)))
    producer.schedule("nightly", "0 3 * * *", None, time_zone=UTC)
    assert api.run(api.request("GET", "/v1/schedules/nightly"))["time_zone"] == "UTC"
    assert (producer.unschedule("nightly"), producer.unschedule("nightly")) == (True, False)


def test_schedule_that_changes_its_queue_is_logged(connect, queue, caplog):
    other = connect().queue("reports").create()
    for one in (queue, queue, other, other):
        one.schedule("nightly", "0 2 * * *", None)
    assert [message for message in caplog.messages if "nightly" in message] == [
        "The schedule nightly sent to the queue jobs, and now sends to reports. All queues share the names of schedules."
    ]


def test_create_leaves_an_existing_queue(connect, queue):
    again = connect().queue("jobs").create(max_attempts=7)
    assert again.details()["max_attempts"] == 1
    assert (again.delete(), again.delete()) == (True, False)


def test_send_is_stored_once_after_lost_responses(connect, queue, lossy, no_node):
    url, lost = lossy(b"Successful", times=2)
    job = connect([no_node, url], retry_timeout=PATIENCE).queue("jobs").send(1)
    assert len(lost) == 2
    assert queue.details()["message_count"] == 1
    assert queue.job(job.id).status().state == "ready"


def test_outcome_stays_unknown_after_a_lost_response(connect, queue, lossy, no_node):
    url, _ = lossy(b"Successful")
    with pytest.raises(UnavailableError) as error:
        connect([url, no_node], retry_timeout=0).queue("jobs").send(1)
    assert error.value.outcome == "unknown"


def test_key_file_is_read_again(connect, queue, fastqueue_node, tmp_path):
    file = tmp_path / "key"
    file.write_text("fqk_wrong")
    producer = connect(api_key_file=file).queue("jobs")
    with pytest.raises(AuthError):
        producer.send(1)
    file.write_bytes(b"\xef\xbb\xbf" + fastqueue_node.api_key.encode() + b"\r\n")
    assert producer.send(1).id


def test_threads_and_tasks_share_a_client(queue):
    with ThreadPoolExecutor(8) as threads:
        ids = {job.id for job in threads.map(queue.send, range(100))}

    async def send_all():
        producer = AsyncClient().queue("jobs")
        return {job.id for job in await asyncio.gather(*map(producer.send, range(100)))}

    assert len(ids | asyncio.run(send_all())) == queue.details()["message_count"] == 200


def test_forked_processes_send_without_a_thread(queue):
    program = """
import os, threading
from fastqueue import Client
queue = Client().queue("jobs")
queue.send(0)
is_child = os.fork() == 0
for i in range(50):
    job = queue.send(i, key=f"{is_child}{i}")
    assert queue.job(key=f"{is_child}{i}").status().id == job.id
assert threading.active_count() == 1
assert is_child or os.wait()[1] == 0
"""
    done = subprocess.run([sys.executable, "-X", "dev", "-c", program], env=os.environ, capture_output=True, text=True, timeout=PATIENCE)
    assert (done.returncode, done.stderr) == (0, "")
    assert queue.details()["message_count"] == 101


def test_contradicting_settings_are_logged(fastqueue_client, caplog):
    assert fastqueue_client.queue("slow").create(retry_delay=3600).details()["max_retry_delay"] == 3600
    assert "retry_delay" not in caplog.text
    fastqueue_client.queue("cut").create(retry_delay=3600, max_retry_delay=60)
    assert "queue cut: max_retry_delay (60 s) cuts" in caplog.text


def test_times_of_a_queue_can_be_timedeltas(connect):
    queue = connect().queue("jobs")
    with pytest.raises(ValueError, match="timedelta"):
        queue.create(max_length=timedelta(seconds=1))
    queue.create(retry_delay=timedelta(seconds=1.5), retention=timedelta(days=1))
    assert (queue.details()["retry_delay"], queue.details()["retention"]) == (2, 86400)


def test_missing_queue_is_named(connect):
    queue = connect().queue("mics")
    for call in (lambda: queue.send(1), queue.details, queue.job("1").cancel):
        with pytest.raises(NotFoundError, match='Queue "mics" not found'):
            call()
