"""What workers, senders and sync ask of the node's planner, and what they do with its answers."""

import asyncio
import json
import subprocess

import pytest
from conftest import PATIENCE, eventually

from fastqueue import App, AuthError, Client, ConflictError, Dead, FastQueueError, Job, NotFoundError, UpgradeError, testing
from fastqueue._net._calls import Api

pytestmark = pytest.mark.usefixtures("fastqueue_client")


def report(job: Job[Dead]): ...
def nothing(job): ...


def declare(api_key=None, **defaults):
    app = App("a", client=Client(api_key=api_key), **defaults)
    topic = app.topic("ready")
    mail = app.job(nothing, name="mail", on=[topic], on_dead=app.job(report))
    app.job(nothing, name="nightly", cron="0 2 29 2 *")
    return app, topic, mail


@pytest.fixture
def requests(monkeypatch):
    """The mode of each deployment, and the method of each other request, except for sends."""
    made, request = [], Api.request

    def noted(api, method, path, fields=None, **options):
        if not path.startswith("/v1/queue/"):
            made.append(fields["mode"] if path == "/v1/deployments" else method)
        return request(api, method, path, fields, **options)

    monkeypatch.setattr(Api, "request", noted)
    return made


def test_sync_returns_changes_and_a_worker_logs_notes(warnings):
    assert len(declare()[0].sync()) == 5
    app, _, mail = declare(max_attempts=3)
    app.work(until_empty=True)
    assert len(warnings("max_attempts: 20 -> 3")) == 3
    assert "update queue a.mail: max_attempts: 20 -> 3" in app.sync() and app.sync() == []
    assert mail.queue.details()["max_attempts"] == 3


def test_rename_needs_prune(warnings):
    old, _, mail = declare()
    old.sync()
    mail.send(1)
    app = App("a")
    app.job(nothing, name="letter")
    app.remote("absent")
    with pytest.raises(FastQueueError, match=r"a\.letter.*a\.mail") as refused:
        app.sync()
    assert refused.value.code == "confirmation_needed"
    assert "create queue a.letter" in app.sync(prune=True)
    assert warnings("a.mail, which has 1 open") and warnings("no queue a.absent")


def test_each_kind_of_queue_gets_its_defaults(fastqueue_client):
    app = App("a")
    job, remote = app.job(nothing), app.remote("b.other")
    with testing.working(remote, nothing):
        queues = job.queue, remote.queue, fastqueue_client.queue("plain").create()
    temporary = fastqueue_client.queue("temporary").create(delete_when_idle=60)
    found = [(one["max_attempts"], one["keep_finished"]) for one in (queue.details() for queue in (*queues, temporary))]
    assert found == [(20, 86400), (20, 86400), (20, 0), (0, 0)]


def test_worker_of_a_test_subscribes_an_existing_queue():
    old = App("a")
    old.job(nothing, name="mail")
    old.sync()
    app, _, mail = declare()
    with testing.working(app):
        assert mail.queue.details()["topics"] == ["a.ready"]


def test_worker_starts_with_one_request_that_also_serves_its_sends(requests):
    app = App("a")
    jobs = [app.job(nothing, name=f"job{i}") for i in range(200)]
    worker = app.worker(handle_signals=False)
    app._api().run(worker._set_up(app._api(), worker._names))
    jobs[-1].send()
    assert requests == ["work"]


def test_sender_asks_again_only_after_a_change(requests, fastqueue_node):
    app, topic, mail = declare()
    mail.send(1)
    topic.send(2)
    assert requests == ["send"]
    late = app.job(nothing, name="late", on=[topic])
    topic.send(3)
    assert requests == ["send"] * 2 and late.queue.details()["ready"] == 1
    late.queue.delete()
    assert late.send(4).status().state == "ready" and requests.count("send") == 3
    with testing.bound(fastqueue_node):
        topic.send(5)
        assert requests.count("send") == 4 and mail.queue.details()["ready"] == 1


def test_concurrent_first_sends_share_a_request(requests):
    _, _, mail = declare()

    async def send_all():
        await asyncio.gather(*map(mail.send_async, range(100)))

    asyncio.run(send_all())
    assert requests == ["send"] and mail.queue.details()["ready"] == 100


def test_sender_logs_a_note_once(key_with, warnings):
    app, _, mail = declare()
    app.sync()
    for _ in range(2):
        declare(key_with("send a.ready"))[1].send(1)
    assert len(warnings("a.mail")) == 1 and mail.queue.details()["ready"] == 2


def test_worker_waits_for_an_upgrade_that_its_declarations_need(serve, monkeypatch, warnings):
    def respond(connection):
        body = b'{"code": "upgrade_unfinished", "detail": "Upgrade the nodes first.", "outcome": "not_applied"}'
        while connection.recv(1 << 16):
            connection.sendall(b"HTTP/1.1 409 Conflict\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))

    monkeypatch.setattr(App, "_test_binding", None)
    client = Client(serve(respond))
    app = App("a", client=client)
    for request in app.job(nothing).send, app.sync, client.queue("plain").create:
        with pytest.raises(UpgradeError, match="Upgrade the nodes first"):
            request()
    worker = app.worker(handle_signals=False)
    ended = worker._start(None)
    eventually(lambda: warnings("keeps trying") or ended.done())
    assert not ended.done()
    worker.stop()
    ended.result(PATIENCE)


def test_small_api_keys_work_after_export(key_with, warnings):
    app, topic, mail = declare(key_with("send a.*", "receive a.*"))
    for request in mail.send, topic.send, app.work, app.sync:
        with pytest.raises(AuthError, match="export"):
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


def test_worker_creates_only_its_own_schedules(as_admin, monkeypatch):
    def schedules_after(name):
        declare()[0].work(only=[name], until_empty=True)
        return len(as_admin("GET", "/v1/schedules")["schedules"])

    assert schedules_after("nightly") == 0
    with monkeypatch.context() as patch:
        patch.setattr(App, "_test_binding", None)
        assert [schedules_after("mail"), schedules_after("nightly")] == [0, 1]


def test_send_in_doubt_is_not_repeated(lossy, monkeypatch):
    monkeypatch.setattr(App, "_test_binding", None)
    job = App("a", client=Client(lossy(b"queue_not_found")[0])).job(nothing)
    job.send()
    job.queue.delete()
    with pytest.raises(NotFoundError) as raised:
        job.send()
    assert raised.value.outcome == "unknown"


def test_lost_deployment_leaves_no_doubt_about_the_send(lossy, monkeypatch):
    monkeypatch.setattr(App, "_test_binding", None)
    job = App("a", client=Client(lossy(b'"changes"')[0], retry_timeout=0)).job(nothing)
    with pytest.raises(FastQueueError, match="No response") as raised:
        job.send()
    assert raised.value.outcome == "not_applied"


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
    with pytest.raises(AuthError, match=r"a\.mail"):
        mail.send("early")
    Client(api_key=key_with("manage @registered")).queue("a.mail").create()
    with pytest.raises(ConflictError, match="self-registered"):
        mail.send("secret")
