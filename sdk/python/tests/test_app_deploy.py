"""What workers, senders and sync create and change."""

import json
import subprocess

import pytest

from fastqueue import App, AuthError, Client, ConflictError, Dead, InvalidError, Job, NotFoundError

pytestmark = pytest.mark.usefixtures("fastqueue_client")


def report(job: Job[Dead]): ...
def nothing(job): ...


def declare(api_key=None, **defaults):
    app = App("a", client=Client(api_key=api_key), **defaults)
    topic = app.topic("ready")
    mail = app.job(nothing, name="mail", on=[topic], on_dead=app.job(report))
    app.job(nothing, name="nightly", cron="0 2 29 2 *")
    return app, topic, mail


def test_only_sync_changes_settings(warnings):
    assert len(declare()[0].sync()) == 5
    app, _, mail = declare(max_attempts=3)
    mail.queue.update(paused=True, max_per_second=7)
    app.work(until_empty=True)
    assert len(warnings("max_attempts: 20 -> 3")) == 3
    assert "update queue a.mail: max_attempts: 20 -> 3" in app.sync() and app.sync() == []
    assert mail.queue.details().items() >= {"paused": True, "max_per_second": 7, "max_attempts": 3}.items()


def test_sync_ends_what_is_no_longer_declared(warnings):
    declare()[0].sync()
    app = App("a")
    for name in "report", "mail", "nightly":
        app.job(nothing, name=name)
    assert app.sync() == [
        'update queue a.mail: on_dead: "a.report" -> ""',
        'update queue a.mail: topics: ["a.ready"] -> []',
        "update schedule a.nightly: paused: false -> true",
    ]
    old, topic, mail = declare()
    old.work(until_empty=True)
    topic.send(1)
    assert mail.queue.details()["topics"] == [] and warnings('topics: [] -> ["a.ready"]')
    assert mail.queue.details()["tags"]["fastqueue.ended.a.ready"] == "sync"
    assert warnings("paused: true -> false")
    assert sorted(old.sync()) == [
        'update queue a.mail: on_dead: "" -> "a.report"',
        'update queue a.mail: topics: [] -> ["a.ready"]',
        "update schedule a.nightly: paused: true -> false",
    ]
    for name in "a.mail", "a.nightly":
        assert Client().queue(name).details()["tags"] == {"fastqueue.app": "a/python"}


def test_rename_and_prune(fastqueue_client, warnings):
    old, topic, mail = declare()
    old.sync()
    topic.send(1)
    fastqueue_client.queue("a.other").create(topics=[topic], tags={"fastqueue.app": "a/go"})
    app = App("a")
    app.job(report)
    app.remote("absent")
    app.work(until_empty=True)
    assert 'name="mail"' in warnings("a.mail, which has 1 open")[0] and warnings("a.absent has no queue")
    assert app.sync() == []
    assert [line.split()[2] for line in app.sync(prune=True)] == ["a.mail:", "a.nightly:"]
    first, second, pruned = warnings("a.mail, which has 1 open")
    assert "newer version" in first and "newer version" not in second and "import" in first
    assert "still run" in second and "still run" not in pruned
    declare()[1].send(2)
    assert app.sync(prune=True) == [] and mail.queue.details()["ready"] == 1


def test_only_sync_keeps_a_subscription_ended(key_with):
    old, _, mail = declare()
    old.sync()
    new = App("a")
    new.job(nothing, name="mail")
    new.sync()
    old.work(until_empty=True)
    assert mail.queue.details()["topics"] == []
    subprocess.run(["fastqueue", "apply", "-f", "-"], input=json.dumps(new.export()), text=True, check=True)
    with pytest.raises(AuthError, match=r"a\.mail"):
        declare(key_with("send a.*", "receive a.*"))[1].send(1)
    old.work(until_empty=True)
    assert mail.queue.details()["topics"] == ["a.ready"]


def test_small_api_keys_work_after_export(key_with, warnings):
    app, topic, mail = declare(key_with("send a.*", "receive a.*"))
    for request in mail.send, topic.send, app.work, app.sync:
        with pytest.raises(AuthError, match="fastqueue export"):
            request()
    subprocess.run(["fastqueue", "apply", "-f", "-"], input=json.dumps(app.export()), text=True, check=True)
    before = warnings()
    assert declare()[0].sync() == []
    app.work(until_empty=True)
    topic.send(1)
    narrow = declare(key_with("receive a.mail"))[0]
    narrow.work(only=["mail"], until_empty=True)
    assert mail.queue.details()["finished"] == 1 and warnings() == before
    with pytest.raises(AuthError, match=r"a\.ready|a\.report"):
        narrow.work()


def test_conflicts_are_explained(fastqueue_client):
    fastqueue_client.queue("other").create().schedule("a.nightly", "0 2 29 2 *", None)
    with pytest.raises(ConflictError, match=r"a\.nightly: A schedule of another queue"):
        declare()[0].sync()
    for options, text in ({"name": "mail", "fifo": True}, "never change"), ({"name": "ready"}, "topic"), ({"cron": "x"}, "cron"):
        app = App("a")
        app.job(nothing, **options)
        with pytest.raises((ConflictError, InvalidError), match=text):
            app.sync()


def test_pause_of_an_operator_stays(as_admin, warnings):
    declare()[0].sync()
    as_admin("PATCH", "/v1/schedules/a.nightly", {"paused": True})
    App("a").sync(prune=True)
    declare()[0].sync()
    assert as_admin("GET", "/v1/schedules/a.nightly")["paused"] and warnings("a.nightly is paused")


def test_change_of_topics_is_reported_once(warnings):
    def subscribed(*names):
        app = App("a")
        app.job(nothing, on=[app.topic(name) for name in names])
        return app

    subscribed("x").sync()
    assert subscribed("y").sync()[1:] == ['update queue a.nothing: topics: ["a.x"] -> ["a.y"]']
    subscribed("y", "z").work(until_empty=True)
    assert not warnings("differs")


def test_subscribers_are_needed(key_with, warnings):
    app, topic, mail = declare()
    topic.send(1)
    late = app.job(nothing, name="late", on=[topic])
    topic.send(2)
    assert late.queue.details()["ready"] == 1
    for _ in range(2):
        declare(key_with("send a.ready"))[1].send(1)
    assert len(warnings("may not read a.mail")) == 1 and mail.queue.details()["ready"] == 4
    mail.queue.update(topics=[])
    small, topic, _ = declare(key_with("send a.*", "receive a.*"))
    for request in topic.send, lambda: small.work(only=["report"], until_empty=True):
        with pytest.raises(AuthError, match=r"a\.mail"):
            request()


def test_worker_creates_only_its_own_schedules(as_admin, monkeypatch):
    def schedules_after(name):
        declare()[0].work(only=[name], until_empty=True)
        return len(as_admin("GET", "/v1/schedules")["schedules"])

    assert schedules_after("nightly") == 0
    with monkeypatch.context() as patch:
        patch.setattr(App, "_test_binding", None)
        assert [schedules_after("mail"), schedules_after("nightly")] == [0, 1]


def test_fifo_cannot_be_dropped(fastqueue_client):
    fastqueue_client.queue("a.report").create(fifo=True)
    with pytest.raises(ConflictError, match="fifo=True"):
        declare()[0].sync()


def test_send_in_doubt_is_not_repeated(lossy):
    url, _ = lossy(b"queue_not_found")
    with pytest.MonkeyPatch.context() as patch, pytest.raises(NotFoundError) as raised:
        patch.setattr(App, "_test_binding", None)
        job = App("a", client=Client(url)).job(nothing)
        job._is_checked = True  # so that the lost response is that of the send
        job.send()
    assert raised.value.outcome == "unknown"


def test_worker_does_not_ask_for_a_second_prune(fastqueue_client, warnings):
    declare()[0].sync()
    app = App("a")
    app.job(report)
    app.sync(prune=True)
    app.work(until_empty=True)
    assert warnings("No function handles a.nightly") and not warnings("still run")


def test_nothing_adopts_the_queue_of_a_self_registered_user(key_with, fastqueue_client):
    Client(api_key=key_with("manage @registered")).queue("a.mail").create()
    app = App("a")
    mail = app.job(nothing, name="mail")
    for adopt in lambda: mail.send("secret"), lambda: app.work(until_empty=True), fastqueue_client.queue("a.mail").create:
        with pytest.raises(ConflictError, match="self-registered"):
            adopt()
    assert mail.queue.details()["message_count"] == 0


def test_a_sender_checks_a_queue_that_appears_after_its_first_send(key_with):
    mail = App("a", client=Client(api_key=key_with("send a.*"))).job(nothing, name="mail")
    with pytest.raises(AuthError, match="Cannot set up"):
        mail.send("early")
    Client(api_key=key_with("manage @registered")).queue("a.mail").create()
    with pytest.raises(ConflictError, match="self-registered"):
        mail.send("secret")
