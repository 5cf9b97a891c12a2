"""What a Celery worker does after the cluster was away."""

import json
import math
import signal
import time
from contextlib import closing, contextmanager
from unittest.mock import Mock

import pytest
from celery_app import make
from conftest import PATIENCE, eventually
from test_celery import action, node, worker  # noqa: F401

from fastqueue._outcome import DELETE
from fastqueue.celery._prefetch import PrefetchSlots

# ruff: noqa: F811


@contextmanager
def paused(node):
    node._process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        node._process.send_signal(signal.SIGCONT)


@pytest.mark.parametrize(("pool", "how", "runs"), [("prefork", "retry", "01"), ("threads", "fail", "0"), ("solo", "succeed", "0")])
def test_running_task_gets_its_new_lease(node, key_with, tmp_path, pool, how, runs):
    prefix, log = f"outage-{pool}", tmp_path / "log"
    queue = node.client().queue(f"{prefix}.celery").create(retry_delay=0)
    key = key_with(f"send {prefix}.*", f"receive {prefix}.*", f"manage {prefix}.celery.*")  # it cannot delete a task by its ID

    def is_leased_again():
        (message,) = action(node, queue.name, Action="PeekMessage", Filter={"State": "any"})["Messages"]
        return message["State"] == "leased" and message["Attempts"] > 1 and message.get("Renewed", "") > message["Since"]

    with make(prefix) as app, worker(node, prefix, "--pool", pool, "--concurrency", "2", "--logfile", str(log), FASTQUEUE_API_KEY=key):
        app.tasks["until_then"].delay(str(tmp_path / "go"), how)
        eventually((tmp_path / "go.runs").exists)
        with paused(node):
            eventually(lambda: "loses its slot" in log.read_text())
        eventually(is_leased_again)
        (tmp_path / "go").touch()
        eventually(lambda: (details := queue.details())["message_count"] == details["dead"])
    assert ((tmp_path / "go.runs").read_text(), queue.details()["dead"]) == (runs, how == "fail")


class Played:
    """Slots without a node, and the writes that they have made."""

    def __init__(self):
        self.writes = []
        self.slots = PrefetchSlots(Mock(write=self.writes.append), "celery", 4, 3600, math.inf, Mock(), lambda: False)
        self.slots.runner = Mock(starts_at_once=1)

    def deliver(self, receipt):
        """Returns the lease that Celery gets."""
        self.slots.deliver([{"MessageId": "id", "ReceiptHandle": receipt, "Body": ""}], time.monotonic())
        return self.slots.take(is_woken=False)

    def expire(self):
        for lease in self.slots._running:
            lease.leased -= 7200
        self.slots.check(time.monotonic())

    def deleted(self):
        return [json.loads(f"{{{write.fields}}}")["ReceiptHandle"] for write in self.writes if write.action == "DeleteMessage"]


@pytest.fixture
def played():
    played = Played()
    with closing(played.slots):
        yield played


def test_task_outlasts_two_outages_and_is_claimed_again_as_under_a_rate_limit(played):
    lease = played.deliver("first")
    assert played.slots.claim(lease).result()
    for receipt in ("second", "third"):
        played.expire()
        assert played.deliver(receipt) is None
    assert played.slots.claim(lease).result()
    played.slots.finish(lease, DELETE, takes_next=False)
    assert (played.deleted(), played.slots.held, played.slots.room()[0]) == (["third"], 1, 4)


def test_task_that_outlasts_two_outages_frees_its_thread_once(played):
    assert played.slots.claim(played.deliver("first")).result()
    for receipt in ("second", "third"):
        played.expire()
        played.slots.check(time.monotonic() + 60)
        assert played.deliver(receipt) is None
    assert played.slots.runner.abandon.call_count == 1


def test_delivery_that_overtakes_the_acknowledgement_does_not_run(played):
    lease = played.deliver("first")
    assert played.slots.claim(lease).result()
    played.slots.finish(lease, DELETE, takes_next=False)
    assert played.deliver("second") is None
    assert played.deleted() == ["first", "second"]


def test_task_that_has_not_begun_is_replaced_by_its_next_delivery(played):
    lease = played.deliver("first")
    played.expire()
    assert played.slots.claim(played.deliver("second")).result()
    assert not played.slots.claim(lease).result()


@pytest.mark.parametrize("is_noticed", [False, True])
def test_running_task_that_an_operator_retries_runs_again(played, is_noticed):
    lease = played.deliver("first")
    assert played.slots.claim(lease).result()
    if is_noticed:
        played.slots._heard([lease], {"Lost": [0]})
    assert played.deliver("second")


def test_events_resume_with_the_first_task_after_an_outage(node, tmp_path):
    log, seen = tmp_path / "log", []
    flags = ["-E", "--concurrency", "1", "--heartbeat-interval", "1", "--loglevel", "info", "--logfile", str(log)]
    with make("resumed") as app, worker(node, "resumed", *flags), app.connection() as connection:
        events = app.events.Receiver(connection, handlers={"*": seen.append}).consume(timeout=PATIENCE, wakeup=True)

        def await_heartbeat(tasks):
            deadline = time.monotonic() + PATIENCE
            while not any(event.get("processed") == tasks for event in seen):
                assert time.monotonic() < deadline
                next(events)

        app.tasks["now"].delay()
        await_heartbeat(tasks=1)
        with paused(node):
            eventually(lambda: "An event was not sent" in log.read_text())
        result = app.tasks["now"].delay()
        await_heartbeat(tasks=2)
        events.close()
    assert "task-received" in [event["type"] for event in seen if event.get("uuid") == result.id]


def test_warning_about_visibility_timeout_names_lease_time(node, caplog, monkeypatch):
    monkeypatch.setattr("fastqueue.celery._cluster._warned", set())
    with make("visibility", broker_transport_options={"visibility_timeout": 21_600}) as app:
        app.tasks["now"].delay()
    assert '"visibility_timeout" has no effect with FastQueue. ' in caplog.text and "lease_time" in caplog.text
