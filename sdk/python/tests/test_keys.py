"""Keys, if_exists, the search, and the settings of existing queues."""

import asyncio
import threading
import time
from datetime import timedelta
from uuid import uuid4

import pytest
from conftest import PATIENCE, eventually

from fastqueue import AsyncClient, AuthError, InvalidError, JobFailedError, Message, NotFoundError
from fastqueue.testing import working


def test_if_exists_decides_what_happens_to_a_waiting_job(connect, queue):
    producer = connect().queue("jobs")
    first = producer.send(1, key="k", if_exists="ignore")
    ignored = producer.send(2, key="k", if_exists="ignore")
    assert (ignored.duplicate, ignored.id) == (True, first.id)
    updated = producer.send(3, key="k", if_exists="update", delay=3600)
    assert (updated.duplicate, updated.status().state) == (False, "ready")
    (replaced,) = producer.send_many([Message(4, key="k", if_exists="replace")], delay=3600)
    assert replaced.status().state == "delayed"
    assert (first.status().state, first.status().replaced_by) == ("cancelled", updated.id)
    with pytest.raises(JobFailedError, match=f"replaced by the newer job {replaced.id}") as failed:
        updated.result(PATIENCE)
    assert (failed.value.state, failed.value.replaced_by) == ("cancelled", replaced.id)


def test_a_new_job_waits_for_the_running_one(connect, queue):
    producer, may_end = connect().queue("jobs"), threading.Event()
    running = producer.send(1, key="k")
    with working(queue, lambda job: may_end.wait(PATIENCE) and job.data):
        eventually(lambda: running.status().state == "leased")
        newer = producer.send(2, key="k", if_exists="replace")
        assert (newer.status().waits_for, running.status().replaced_by) == (running.id, newer.id)
        may_end.set()
        assert (running.result(PATIENCE), newer.result(PATIENCE)) == (1, 2)


def test_follow_up_jobs_and_schedules_have_if_exists(queue, fastqueue_client):
    index, api = fastqueue_client.queue("index").create(), fastqueue_client._api
    with working(queue, lambda job: job.send(index, job.data, key="product", if_exists="replace")):
        for version in range(3):
            queue.send(version).result(PATIENCE)
    assert [job.data for job in fastqueue_client.find("product")] == [2]
    index.schedule("nightly", "0 2 * * *", 1, key="k", if_exists="ignore")
    assert api.run(api.request("GET", "/v1/schedules/nightly"))["message"]["IfExists"] == "ignore"


def test_wrong_if_exists_stores_nothing(connect, queue):
    producer = connect().queue("jobs")
    for call, wanted in [
        (lambda: producer.send(1, key="k", if_exists="skip"), '"ignore", "replace" or "update"'),
        (lambda: producer.send_many([Message(1, key="k"), 2], if_exists="replace"), "needs a key"),
        (lambda: producer.send(1, if_exists="ignore"), "if_exists.*key"),
        (lambda: producer.create_set("s", 1, if_exists="ignore"), "exist_ok"),
        (lambda: connect().queue("fifo").create(fifo=True).send(1, group="g", key="k", if_exists="update"), "FIFO"),
    ]:
        with pytest.raises(InvalidError, match=wanted):
            call()
    assert queue.details()["message_count"] == 0


def test_a_key_finds_its_job_after_the_window_and_after_its_end(connect):
    producer = connect().queue("jobs").create(deduplication_window=1, keep_finished=600)
    sent = producer.send(1, key="k")
    time.sleep(1.2)
    assert producer.job(key="k").cancel()
    with pytest.raises(NotFoundError):
        producer.job(key="k").status()
    ended = producer.job(key="k", ended=True)
    assert (ended.status().id, ended.status().state) == (sent.id, "cancelled")
    assert (ended.cancel(), ended.cancel()) == (True, False)
    with pytest.raises(NotFoundError):
        sent.status()


def test_find_takes_a_key_or_an_id(connect, queue, key_with):
    client, key = connect(), str(uuid4())
    done = queue.send({"n": 1}, key=key, group="shop")
    with working(queue, lambda job: "sent"):
        done.result(PATIENCE)
    client.queue("mails", text=True).create().send("hello", key=key)
    found = [(job.queue, job.state, job.key, job.group, job.data, job.result) for job in client.find(key)]
    assert found == [("jobs", "done", key, "shop", {"n": 1}, "sent"), ("mails", "ready", key, None, "hello", None)]
    assert [job.id for job in client.find(done.id)] == [done.id]
    assert client.find("a&b=c ü") == []
    assert [job.queue for job in connect(api_key=key_with("receive mails")).find(key)] == ["mails"]


@pytest.mark.parametrize("right", ["look", "send", "receive", "manage"])
def test_create_needs_any_right_on_an_existing_queue(connect, queue, key_with, caplog, right):
    queue.update(tags={"team": "a", "tier": "1"})
    same = connect(api_key=key_with(f"{right} jobs")).queue("jobs")
    same.create().create(max_attempts=1, keep_finished=timedelta(minutes=10), tags={"team": "a"})
    assert caplog.text == ""
    same.create(max_attempts=7, keep_finished=600)
    assert "max_attempts: 1 -> 7" in caplog.text


def test_reminder_that_is_sent_again_after_the_window_is_cancelled(fastqueue_client):
    reminders = fastqueue_client.queue("reminders").create(deduplication_window=1)
    reminders.send("pay", key="order-9", if_exists="replace", delay=600)
    time.sleep(1.2)
    reminders.send("pay", key="order-9", if_exists="replace", delay=600)
    assert reminders.job(key="order-9").cancel() and reminders.details()["message_count"] == 0


def test_missing_dead_letter_queue_gets_a_warning(connect, queue, key_with, caplog):
    orders = connect().queue("orders")
    orders.create(dead_letter_queue=queue)
    orders.create(dead_letter_queue=queue)
    connect(api_key=key_with("send orders")).queue("orders").create(dead_letter_queue="jobs")
    assert (orders.details()["dead_letter_queue"], caplog.text) == ("jobs", "")
    orders.update(dead_letter_queue="refnds")
    orders.create(dead_letter_queue="refnds")
    connect().queue("parcels").create(dead_letter_queue="refnds")
    assert caplog.text.count("There is no queue refnds yet") == 3


def test_create_without_the_right_fails_for_other_queues(connect, queue, key_with):
    client = connect(api_key=key_with("send missing"))
    for name in "missing", "jobs":
        with pytest.raises(AuthError, match="manage"):
            client.queue(name).create()


def test_update_changes_only_the_given_settings(connect):
    queue = connect().queue("jobs").create(max_attempts=3, max_per_period=100, rate_period=timedelta(hours=1))
    queue.update(max_per_period_per_group=10, fresh_attempts=True, retry_delay=timedelta(seconds=5))
    wanted = {"max_attempts": 3, "max_per_period": 100, "rate_period": 3600}
    wanted |= {"max_per_period_per_group": 10, "fresh_attempts": True, "retry_delay": 5}
    for settings, error in [({"rate_period": 0}, "rate_period must"), ({"max_atempts": 1}, "no option"), ({"fifo": True}, "cannot change")]:
        with pytest.raises(InvalidError, match=error):
            queue.update(max_attempts=9, **settings)
    assert wanted.items() <= queue.details().items()
    with pytest.raises(NotFoundError, match='"missing"'):
        connect().queue("missing").update(paused=True)


@pytest.mark.parametrize("if_exists", ["replace", "update"])
def test_newest_of_overlapping_replacements_wins(queue, monkeypatch, if_exists):
    sender = AsyncClient().queue(queue.name)
    run, delays, ran = type(sender._api).run_async, [0, 0.05, 0.1], []

    async def slowly(api, call):
        await asyncio.sleep(delays.pop())
        return await run(api, call)

    async def send_all():
        await asyncio.gather(*(sender.send(version, key="k", if_exists=if_exists) for version in range(3)))

    with monkeypatch.context() as patch:
        patch.setattr(type(sender._api), "run_async", slowly)
        asyncio.run(send_all())
    queue.work(lambda job: ran.append(job.data), until_empty=True)
    assert ran == [2]
