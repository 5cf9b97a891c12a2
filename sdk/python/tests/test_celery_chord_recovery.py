"""Chords whose last task cannot end them, and chords with a task that succeeds after a failure."""

import contextlib
import json
import time

import pytest
from celery import chord, group, signals
from celery.exceptions import ChordError, SoftTimeLimitExceeded
from celery_app import make
from conftest import eventually
from test_celery import node  # noqa: F401
from test_celery_chords import Chord

from fastqueue.celery._chord_log import HEADER, Tally

# ruff: noqa: F811


class Killed(BaseException):
    pass


@contextlib.contextmanager
def with_broker_key(one, key):
    usual = one.app
    with make(one.prefix, broker_transport_options={"api_key": key}) as one.app:
        yield
    one.app = usual


def run_all_checks(one):
    assert any(one.unlock() is None for _ in range(10))


def test_check_sends_the_callback_that_the_last_task_may_not_send(node, key_with):
    one = Chord(node, 1)
    with with_broker_key(one, key_with("send other")):
        one.end(0)
    assert (one.result.state, one.sent()) == ("PENDING", [])
    events = one.app.backend._log("chord").events()
    assert Tally().count(events).closer == HEADER
    assert (one.unlock(), one.sent(), one.stored()) == (None, [[0]], 0)


def test_check_sends_the_error_callback_that_the_last_task_may_not_send(node, key_with):
    one = Chord(node, 1, callback=lambda app: app.tasks["now"].s().on_error(dict(app.signature("alarm"))))
    with with_broker_key(one, key_with("send other")):
        one.fail(0)
    assert not list(one.take("alarm"))
    assert (one.unlock(), len(list(one.take("alarm"))), one.stored()) == (None, 1, 0)
    assert isinstance(one.result.result, ChordError)


def test_group_that_was_sent_in_part_runs_each_task_once(node, key_with):
    def callback(app):
        return group(app.tasks["total"].s().set(queue="own"), app.tasks["total"].s(), app=app)

    one = Chord(node, 1, callback=callback)
    with with_broker_key(one, key_with(f"manage {one.prefix}.own")):
        one.end(0)
    own = node.client().queue(f"{one.prefix}.own")
    assert own.details()["ready"] == 1
    assert (one.unlock(), one.sent(), own.details()["ready"]) == (None, [[0]], 1)


def test_repeated_send_keeps_the_counts_of_a_callback_that_is_a_chord(node, key_with):
    def callback(app):
        total = app.tasks["total"]
        return chord([total.s()], total.s().set(queue="own"), app=app)

    one = Chord(node, 1, callback=callback)
    one.callback = json.loads(json.dumps(one.callback))  # as a worker gets it
    with with_broker_key(one, key_with(f"manage {one.prefix}.own")):
        one.end(0)
    inner = one.app.backend._log(one.result.parent.id)
    inner.append(HEADER, ["task"], size=1)  # as its chord_unlock does
    assert one.unlock() is None
    assert [task.headers["group"] for task in one.take("total")] == [one.result.parent.id]
    assert len(inner.events()) == 1


@pytest.mark.parametrize("moment", ["before_task_publish", "after_task_publish"])
def test_check_ends_the_chord_of_a_killed_worker(node, moment):
    one, signal = Chord(node, 1), getattr(signals, moment)
    one.app.backend.store_result(one.result.id, None, "QUEUED")  # no sign that the callback was sent

    def kill(**_):
        signal.disconnect(kill)
        raise Killed

    signal.connect(kill)
    with pytest.raises(Killed):
        one.end(0)
    assert one.unlock()  # the worker could still be alive
    run_all_checks(one)
    assert (one.sent(), one.stored()) == ([[0]], 0)


def test_check_does_not_fail_a_chord_that_its_last_task_has_just_ended(node, key_with, monkeypatch):
    one = Chord(node, 1)
    with with_broker_key(one, key_with("send other")):
        one.end(0, "v" * 2000)
    read = one.app.backend._results
    monkeypatch.setattr(one.app.backend, "_results", lambda log, events: log.delete(events) or read(log, events))
    assert (one.unlock(), one.result.state) == (None, "PENDING")


def test_full_queue_of_the_callback_fails_the_chord(node):
    one = Chord(node, 1)
    node.client().queue(f"{one.prefix}.celery").update(max_length=1)  # it has the check, which could send no further one
    one.end(0)
    assert one.result.state == "FAILURE"


def test_check_waits_for_a_slow_error_callback(node, monkeypatch):
    monkeypatch.setattr("fastqueue.celery._chord_end._HEARTBEAT_SECONDS", 0.02)
    one, pauses = Chord(node, 1), []

    def slow(*_):
        for _check in range(6):
            before = one.stored()
            eventually(lambda before=before: one.stored() > before)
            pauses.append(one.unlock())

    monkeypatch.setattr(one.app.backend, "chord_error_from_stack", slow)
    one.fail(0)
    assert len(pauses) == 6 and all(pauses)
    assert (one.unlock(), one.stored()) == (None, 0)


def test_soft_time_limit_during_the_end_does_not_fail_the_chord(node, monkeypatch):
    one = Chord(node, 1)

    def interrupt(*_):
        monkeypatch.undo()
        raise SoftTimeLimitExceeded

    monkeypatch.setattr(one.app.backend, "_results", interrupt)
    one.end(0)
    eventually(lambda: one.stored() == 0)
    assert one.sent() == [[0]]


@pytest.mark.parametrize(("size", "error", "value"), [(2, 1, 2000), (2, 2000, 3000), (36, 2000, 1)])
def test_success_replaces_a_failure(node, size, error, value):
    one = Chord(node, size)
    one.fail(0, "e" * error)
    for index in range(1, size - 1):
        one.end(index)
    one.end(0, "v" * value)
    one.fail(0)
    one.end(0, "the first success stays")
    assert one.sent() == []
    one.end(size - 1)
    assert (one.sent(), one.stored()) == ([["v" * value, *range(1, size)]], 0)


def test_stored_success_replaces_only_an_earlier_failure(node):
    one = Chord(node, 2)
    one.fail(0)
    one.end(0, is_old=True)
    one.end(1)
    assert (one.sent(), one.unlock()) == ([[0, 1]], None)
    one.start(1)
    one.fail(0)
    assert (one.unlock(), one.sent(), one.result.state) == (None, [], "FAILURE")


@pytest.mark.parametrize("missing", ["right", "queue"])
def test_chords_count_as_soon_as_they_can(node, as_admin, missing):
    one = Chord(node, 1, is_taken_over=False)
    key = as_admin("POST", "/v1/auth/api-keys", {"name": "late", "can": ["send *", "receive *"]})
    one.app = make(one.prefix, result_backend_transport_options={"api_key": key["key"]})
    assert one.unlock() == 1
    if missing == "right":
        as_admin("PATCH", f"/v1/auth/api-keys/{key['id']}", {"can": ["manage *"]})
    else:
        node.client().queue(f"{one.prefix}.celery.chords").create(deduplication_window=0)
    time.sleep(1)  # for which a process relies on a refusal
    one.end(0)
    assert (one.unlock(), one.sent()) == (None, [[0]])


def test_chord_without_progress_is_logged(node, warnings, monkeypatch):
    monkeypatch.setattr("fastqueue.celery._chords._STALLED_SECONDS", 12)
    one = Chord(node, 3)
    assert one.unlock() == 10
    one.end(0)
    assert one.unlock() == 20 and not warnings("none has ended")
    one.unlock()
    assert len(warnings("waits for 2 of 3 tasks, and none has ended")) == 1
