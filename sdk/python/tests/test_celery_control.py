"""Celery's remote control, events, Broadcast queues and rpc://, on topics and temporary queues."""

import contextlib
import gc
import json
import os
import signal
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from celery import uuid
from celery.exceptions import TaskRevokedError
from celery_app import make
from conftest import PATIENCE, eventually
from kombu import Connection, Exchange, Queue
from kombu.common import Broadcast
from test_celery import node, worker  # noqa: F401

from fastqueue.celery import _access
from fastqueue.celery._listener import Listener

# ruff: noqa: F811

SETTINGS = {"has_broadcast": True, "result_backend": "rpc://"}


def temporary_queues(node, prefix):
    api = node.client()._api
    queues = api.run(api.request("GET", f"/v1/queues?temporary=true&details=true&prefix={prefix}."))["queues"]
    return [queue["name"] for queue in queues if queue.get("delete_when_idle")]


@pytest.fixture(scope="module")
def app(node):
    with worker(node, "bus", "--concurrency", "1", "-E", "-n", "one@test", SETTINGS=json.dumps(SETTINGS)), make("bus", **SETTINGS) as app:
        assert app.tasks["add"].delay(1, 2).get(PATIENCE) == 3
        yield app


def test_ping_and_inspect(app, node):
    assert app.control.ping(["one@test"], timeout=PATIENCE) == [{"one@test": {"ok": "pong"}}]
    assert "add" in app.control.inspect(["one@test"], timeout=PATIENCE).registered()["one@test"]
    assert not [name for name in temporary_queues(node, "bus") if "reply" in name]


def test_rpc_results_in_any_order(app):
    first, second, third = (app.tasks["add"].delay(i, i) for i in range(3))
    assert second.get(PATIENCE) == 2
    eventually(lambda: third.state == "SUCCESS")
    assert (first.get(PATIENCE), third.get(PATIENCE)) == (0, 4)


def in_new_thread(call):
    with ThreadPoolExecutor(1) as pool:
        return pool.submit(call).result()


def test_rpc_result_reaches_a_thread_that_has_the_id_of_an_ended_one(app, node, monkeypatch):
    name = uuid()
    monkeypatch.setattr("celery.app.base.oid_from", lambda *_, **__: name)
    queue = node.client().queue(f"bus.celery.bus.{name}")
    earlier = in_new_thread(lambda: app.tasks["add"].delay(1, 1))
    assert earlier.get(PATIENCE) == 2
    eventually(lambda: queue.details()["leased"] == 0)
    later = in_new_thread(lambda: app.tasks["add"].delay(2, 2))
    eventually(lambda: queue.details()["leased"] == 1)
    assert later.get(10) == 4  # before that lease expires


def test_rpc_listener_of_an_ended_thread_stops(app, monkeypatch):
    name = uuid()
    monkeypatch.setattr("celery.app.base.oid_from", lambda *_, **__: name)

    def listeners():
        gc.collect()
        return [one for one in gc.get_objects() if type(one) is Listener and name in one.subscription]

    result = in_new_thread(lambda: app.tasks["add"].delay(1, 1))
    assert result.get(PATIENCE) == 2
    assert len(listeners()) == 1
    del result
    eventually(lambda: not listeners())


def test_events_reach_a_listener_by_their_routing_key(app, node):
    seen = []

    def note(event):
        seen.append(event["type"])
        receiver.should_stop = len(seen) == 2
        app.tasks["now"].delay()

    with app.connection() as connection:
        receiver = app.events.Receiver(connection, handlers={"*": note}, routing_key="worker.#")
        receiver.capture(timeout=PATIENCE)
    assert seen == ["worker-heartbeat"] * 2
    assert not [name for name in temporary_queues(node, "bus") if "celeryev" in name]


def test_worker_that_was_frozen_and_has_lost_its_commands_runs_no_revoked_task(app, node, tmp_path):
    pid = app.control.inspect(["one@test"], timeout=PATIENCE).stats()["one@test"]["pid"]
    (name,) = (name for name in temporary_queues(node, "bus") if "one-test" in name)
    os.kill(pid, signal.SIGSTOP)
    node.client().queue(name).delete()
    results = [app.tasks["mark"].delay(str(tmp_path / "runs")) for _ in range(3)]
    app.control.revoke([result.id for result in results])
    time.sleep(1.5)  # the shortest pause that a worker notices
    os.kill(pid, signal.SIGCONT)
    for result in results:
        with pytest.raises(TaskRevokedError):
            result.get(PATIENCE)
    assert not (tmp_path / "runs").exists()
    eventually(lambda: app.control.ping(["one@test"]))


def test_broadcast_runs_in_each_worker_whose_queues_end_with_it(app, node, tmp_path):
    before = set(temporary_queues(node, "bus"))
    with worker(node, "bus", "--pool", "solo", "-n", "two@test", SETTINGS=json.dumps(SETTINGS)) as process:
        eventually(lambda: app.control.ping(["two@test"]))
        (tmp_path / "runs").touch()
        app.tasks["mark"].apply_async([str(tmp_path / "runs")], queue="all")
        eventually(lambda: (tmp_path / "runs").read_text() == "xx")
        process.send_signal(signal.SIGTERM)
        assert process.wait(PATIENCE) == 0
    assert set(temporary_queues(node, "bus")) == before


def test_revoke_holds_for_a_worker_that_starts_later(node, tmp_path):
    with make("revoke") as app:
        early = app.tasks["mark"].delay(str(tmp_path / "runs"))
        early.revoke()
        with worker(node, "revoke", "--concurrency", "1"):
            with pytest.raises(TaskRevokedError):
                early.get(PATIENCE)
            running = app.tasks["until"].delay(str(tmp_path / "never"))
            eventually(lambda: running.state == "PROGRESS")
            running.revoke(terminate=True)
            with pytest.raises(TaskRevokedError):
                running.get(PATIENCE)
    assert not (tmp_path / "runs").exists()


def test_revoke_holds_for_a_countdown_that_is_longer_than_workers_remember(node, tmp_path):
    with make("remind") as app:
        mark = app.tasks["mark"]
        app.control.revoke(["reused", "twice"])
        time.sleep(0.3)
        app.control.revoke(["other", "other"])
        ids = ("once", "twice", "reused", "never")
        *revoked, reused, never = (mark.apply_async([str(tmp_path / id)], task_id=id, countdown=0.1) for id in ids)
        app.control.revoke(["once", "twice"])
        node.client().queue("remind.celery.bus._revoked").delete()  # as its retention does
        with worker(node, "remind", "--pool", "solo", CELERY_WORKER_REVOKE_EXPIRES="0.1"):
            eventually(lambda: all(result.ready() for result in (*revoked, reused, never)))
        assert [result.state for result in revoked] == ["REVOKED"] * 2
    assert sorted(os.listdir(tmp_path)) == ["never", "reused"]


def test_key_without_manage_runs_tasks_with_one_warning(node, key_with, tmp_path):
    node.client().queue("plain.celery").create()
    key, log = key_with("send plain.celery*", "receive plain.celery*"), tmp_path / "log"
    settings = {"task_ignore_result": True, "broker_url": f"fastqueue://:{key}@/plain"}
    with make("plain", **settings) as app, worker(node, "plain", "-P", "solo", "-E", "-f", str(log), SETTINGS=json.dumps(settings)):
        app.tasks["mark"].delay(str(tmp_path / "runs"))
        eventually((tmp_path / "runs").exists)
        for command in (lambda: app.control.revoke("id"), app.control.ping):
            with pytest.raises(NotImplementedError, match=r"manage plain\.celery\.bus\.\*"):
                command()
    assert log.read_text().count("remote control") == 1


def test_worker_takes_commands_whenever_it_gets_the_right(node, as_admin, tmp_path):
    log, for_tasks = tmp_path / "log", ["manage grant.celery", "manage grant.celery.results"]
    key = as_admin("POST", "/v1/auth/api-keys", {"name": "grant", "can": for_tasks})

    def allow(*rights: str) -> None:
        as_admin("PATCH", f"/v1/auth/api-keys/{key['id']}", {"can": [*for_tasks, *rights]})

    def grant_after_revoke(id: str) -> None:
        assert app.tasks["add"].delay(1, 2).get(PATIENCE) == 3
        app.control.revoke(id)
        allow("manage grant.celery.bus.*")
        eventually(lambda: app.control.ping(["one@test"]))
        with pytest.raises(TaskRevokedError):
            app.tasks["add"].apply_async((1, 2), task_id=id).get(PATIENCE)

    flags = "-c", "1", "-n", "one@test", "-f", str(log)
    with make("grant") as app, worker(node, "grant", *flags, FASTQUEUE_API_KEY=key["key"]):
        grant_after_revoke("before the first grant")
        allow()
        app.control.revoke("any")
        eventually(lambda: "gets no more messages" in log.read_text())
        grant_after_revoke("before the second grant")


def test_same_rights_cause_no_attempt_that_would_fill_the_audit_trail(node):
    settings, changes = node.client()._api.settings, []
    turns = [False, True, True]
    _access.await_change(settings, ["manage *"], turns.pop, changes.append)
    eventually(lambda: changes or not turns)
    assert not changes


def test_worker_takes_commands_when_it_gets_the_right(node, as_admin, tmp_path):
    key, log = (
        as_admin("POST", "/v1/auth/api-keys", {"name": "late", "can": ["manage late.celery", "manage late.celery.results"]}),
        tmp_path / "log",
    )
    with make("late") as app, worker(node, "late", "-c", "1", "-n", "one@test", "-f", str(log), FASTQUEUE_API_KEY=key["key"]):
        assert app.tasks["add"].delay(1, 2).get(PATIENCE) == 3
        assert "manage late.celery.bus" in log.read_text()
        app.control.revoke("missed")
        as_admin("PATCH", f"/v1/auth/api-keys/{key['id']}", {"can": ["manage *"]})
        eventually(lambda: app.control.ping(["one@test"]))
        app.control.revoke("heard", reply=True, limit=1, timeout=PATIENCE)
        for id in "missed", "heard":
            with pytest.raises(TaskRevokedError):
                app.tasks["add"].apply_async((1, 2), task_id=id).get(PATIENCE)


def test_listener_gets_events_when_it_gets_the_right(node, as_admin):
    key, seen = as_admin("POST", "/v1/auth/api-keys", {"name": "early", "can": ["manage early.celery"]}), []
    app = make("early", broker_transport_options={"api_key": key["key"]})
    with app, app.connection() as connection, worker(node, "early", "-P", "solo", "-E"):
        receiver = app.events.Receiver(connection, handlers={"*": seen.append})
        receiver.on_consume_ready = lambda *_, **__: as_admin("PATCH", f"/v1/auth/api-keys/{key['id']}", {"can": ["manage *"]})
        receiver.on_iteration = lambda: setattr(receiver, "should_stop", bool(seen))
        receiver.capture(timeout=PATIENCE)
    assert seen


@pytest.fixture
def late(node, as_admin):
    """Returns a prefix, a connection that cannot use topics yet, and a function that changes that."""
    prefix = uuid()[:8]
    key = as_admin("POST", "/v1/auth/api-keys", {"name": "late", "can": [f"manage {prefix}.own*"]})

    def allow():
        as_admin("PATCH", f"/v1/auth/api-keys/{key['id']}", {"can": ["manage *"]})

    with Connection(node.url.replace("http://", f"fastqueue://:{key['key']}@") + f"/{prefix}") as connection:
        yield prefix, connection, allow


def test_consumer_gets_broadcasts_and_bindings_as_soon_as_it_can(node, late):
    (prefix, connection, allow), received = late, []
    work = Exchange("work", "topic")
    queues = [Queue("own1", work, "a.#"), Queue("own2", Exchange("news", "fanout")), Broadcast("all")]
    unbound = Queue("own3", work, "a.#")

    def drain_until(is_true):
        def drain():
            with contextlib.suppress(TimeoutError):
                connection.drain_events(timeout=0.05)
            return is_true()

        eventually(drain)

    with connection.Consumer([unbound, *queues], on_message=received.append):
        unbound(connection.default_channel).unbind_from(work, "a.#")
        allow()
        drain_until(lambda: temporary_queues(node, prefix))
        assert node.client().queue(f"{prefix}.celery.bus._bindings").details()["delayed"] == 1
        with Connection(f"fastqueue:///{prefix}") as other:
            for queue in queues:
                other.Producer(exchange=queue.exchange).publish(queue.exchange.name, routing_key="a.b")
        drain_until(lambda: len(received) == 3)
    assert sorted(message.payload for message in received) == ["all", "news", "work"]


def test_producer_binds_a_fanout_queue_as_soon_as_it_can(node, late):
    prefix, connection, allow = late
    queue = Queue("own", Exchange("news", "fanout"))
    producer = connection.Producer(exchange=queue.exchange)
    with pytest.raises(NotImplementedError):
        producer.publish("early", declare=[queue])
    allow()
    producer.publish("late", declare=[queue])
    assert node.client().queue(f"{prefix}.own").details()["ready"] == 1
