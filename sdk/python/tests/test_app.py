"""The jobs of an App with a real node."""

import asyncio
import threading
from dataclasses import dataclass
from typing import Any

import pytest
from conftest import PATIENCE, eventually

from fastqueue import App, Client, Dead, GiveUp, InvalidError, Job, JobFailedError, Message, NotFoundError
from fastqueue.testing import working

pytestmark = pytest.mark.usefixtures("fastqueue_client")


@dataclass
class Doc:
    id: str


docs = App("docs")
ready = docs.topic("ready", Doc, group=lambda doc: doc.id)


@docs.job(on=[ready])
def mail(job: Job["Doc"]) -> str:
    return job.data.id


@docs.job(processes=1)
def in_child(job: Job[Dead[Doc]]) -> str:
    mail.send(job.data.payload)
    return job.data.error


@pytest.mark.parametrize("_", range(2))
def test_each_test_begins_afresh(_):
    ready.queue.create(topic=True)
    ready.send(Doc("a"))
    assert mail.queue.details()["ready"] == 1


def test_child_process_uses_the_node_of_the_test():
    with working(in_child):
        assert in_child.send(Dead(Doc("a"), error="boom")).result(PATIENCE) == "boom"
    assert mail.queue.details()["ready"] == 1


def test_async_senders_race_to_create_queues_in_several_loops():
    async def send():
        await asyncio.gather(mail.send_async(Doc("a")), ready.send_async(Doc("b")), ready.send_many_async([Doc("c")]))

    for _ in range(2):
        asyncio.run(send())
    assert mail.queue.details()["ready"] == 6
    sent = mail.send(Doc("d"))
    asyncio.run(docs.work_async(only=["mail"], until_empty=True))
    assert asyncio.run(mail.job_async(id=sent.id).result(PATIENCE)) == "d"


def test_wrong_payload_fails_the_send_or_one_attempt(fastqueue_client):
    with pytest.raises(InvalidError, match="payload: Input should be an object"):
        ready.send("a")
    with working(mail):
        sent = fastqueue_client.queue("docs.mail").send({})
        eventually(lambda: sent.status().reason)
    assert sent.status().state != "dead" and "invalid_payload: payload.id: Field required" in sent.status().reason


def test_children_get_the_group_but_no_key():
    app = App("a")
    child = app.job(lambda job: [job.key, job.group], name="child", key=str, debounce=600, group=lambda n: n + 1)
    parent = app.job(lambda job: job.call_many("c", child, [1, 1, Message(1, group="own")]), name="parent")
    with working(app):
        assert parent.send().result(PATIENCE) == [[None, "2"], [None, "2"], [None, "own"]]
    child.send_many([1, 2, 1])
    assert child.queue.details()["delayed"] == 2


def test_result_that_was_deleted_early_gets_no_wrong_advice():
    app = App("a")
    order = app.job(lambda job: job.data, name="order", key=str, if_exists="once", max_finished=1)
    with working(app):
        first = order.send(1)
        assert first.result(PATIENCE) == 1 and order.send(2).result(PATIENCE) == 2
    eventually(lambda: order.queue.details()["finished"] == 1)
    repeated = order.send(1)
    assert repeated.duplicate
    for handle in first, repeated:
        with pytest.raises(NotFoundError, match="max_finished") as raised:
            handle.result(PATIENCE)
        assert "keep=" not in str(raised.value) and "deduplication_window" not in str(raised.value)


def test_on_dead():
    app, seen = App("a"), []

    @app.job
    def report(job: Job[Dead[Doc]]):
        seen.append(job.data)

    @app.job(on_dead=report)
    def fail(job: Job[Doc]):
        raise GiveUp("boom")

    with working(app):
        sent = fail.send(Doc("a"))
        eventually(lambda: seen)
    assert seen == [Dead(Doc("a"), sent.id, "a.fail", "boom")]


@pytest.mark.parametrize("notice", [Dead, Dead[Any], Dead[object]])
def test_untyped_notice_takes_text(fastqueue_client, notice):
    app, seen = App("a"), []

    @app.job
    def report(job: Job[notice]):
        seen.append(job.data.payload)

    @app.job(on_dead=report, max_attempts=1)
    def fail(job: Job[Doc]): ...

    with working(app):
        for body in "{oops", "1":
            fastqueue_client.queue("a.fail", text=True).send(body)
        eventually(lambda: len(seen) == 2)
    assert set(seen) == {"{oops", 1}


def test_slots_and_long_runs(monkeypatch, warnings):
    monkeypatch.setattr("fastqueue._app._work._LONG_RUN_SECONDS", 0.2)
    app, running, release = App("a"), [], threading.Event()

    def plain(job):
        running.append(job.data)
        release.wait(PATIENCE)

    @app.job
    async def in_loop(job):
        running.append(job.data)
        while not release.is_set():
            await asyncio.sleep(0.02)

    in_loop.send_many(["async"] * 15)
    app.job(plain, name="own", concurrency=12).send_many(["own"] * 15)
    for name in "bc":
        app.job(plain, name=name).send_many(["shared"] * 15)
    with working(app):
        eventually(lambda: len(running) >= 32 and warnings("a.own has run for more"))
        counts = [running.count(kind) for kind in ("async", "own", "shared")]
        release.set()
    assert counts == [10, 12, 10] and len(warnings("a.own has run for more")) == 1


def test_remote_job_with_an_api_key_that_only_sends(key_with):
    remote = App("web", client=Client(api_key=key_with("send a.*"))).remote("a.ask", int, key=int, if_exists="ignore")
    with pytest.raises(NotFoundError, match="Start its worker"):
        remote.send(1)
    app = App("a")
    app.job(lambda job: job.wait_for("answer", None), name="ask", deduplication_window=0)
    with working(app):
        remote.send_many([1, 2, 3])
        handle = remote.job(1)
        assert not handle.status().has_ended
        handle.signal("answer", 42)
        assert handle.result(PATIENCE) == 42
        assert remote.job(2).cancel() and remote.job(3).stop()
    assert not remote.job(1).cancel() and remote.job(1).result(PATIENCE) == 42


@pytest.mark.parametrize(
    "handler",
    [
        lambda job: job.call("c", "b.late", 1),
        lambda job: job.send("b.late", 1),
        lambda job: job.step("s", job.send, "b.late", 1),
    ],
)
def test_missing_queue_fails_only_the_attempt(handler, monkeypatch):
    monkeypatch.setattr("fastqueue._engine._follow_ups._LATE_TARGET_TIME", 0)
    app = App("a")
    early = app.job(handler, name="early")
    with working(app):
        sent = early.send()
        eventually(lambda: sent.status().reason)
        assert "b.late has no queue yet. Start its worker" in sent.status().reason
        with working(app.remote("b.late"), lambda job: None):
            sent.result(PATIENCE)


def test_fake_of_a_remote_job():
    remote = App("a").remote("report", Dead[Doc], str)
    with working(remote, lambda job: job.data.payload.id + job.data.error):
        assert remote.send(Dead(Doc("a"), error="b")).result(PATIENCE) == "ab"


def test_keys_of_single_sends():
    nightly = App("a").job(lambda job: None, name="nightly", cron="0 2 29 2 *")
    assert [nightly.send(data).duplicate for data in (None, None, 1)] == [False, True, False]
    assert nightly.job("cron").cancel() and not nightly.send().duplicate
    with pytest.raises(InvalidError, match="key needs if_exists"):
        nightly.send(key="k")
    assert not nightly.send(key="k", if_exists="ignore").duplicate


def test_id_in_place_of_a_key():
    handle = mail.job(mail.send(Doc("a")).id)
    for request in handle.status, lambda: handle.signal("s", 1):
        with pytest.raises(NotFoundError, match="id="):
            request()


def test_death_by_a_wrong_payload_is_logged(fastqueue_client, caplog):
    @App("a").job(max_attempts=1)
    def once(job: Job[Doc]): ...

    with working(once), pytest.raises(JobFailedError):
        fastqueue_client.queue("a.once").send({}).result(PATIENCE)
    assert "is dead: invalid_payload" in caplog.text
