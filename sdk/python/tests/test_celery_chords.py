"""Chords and other ways to wait for results. The tests play the worker, except for those with the fixture app."""

import json
import os
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor

import pytest
from celery import chord, group
from celery.app.task import Context
from celery.exceptions import ChordError, Retry, WorkerLostError
from celery.exceptions import TimeoutError as CeleryTimeoutError
from celery_app import make
from conftest import PATIENCE, eventually
from kombu import Message
from kombu.exceptions import OperationalError
from test_celery import action, app, dead_letters, node, worker  # noqa: F401

from fastqueue.celery import _cluster, _envelope
from fastqueue.celery._chord_log import Tally

# ruff: noqa: F811


class Chord:
    """A chord whose tasks no worker runs. An old worker stands for any that stores results without counting."""

    def __init__(self, node, size, is_taken_over=True, callback=None, **settings):
        self.node, self.prefix = node, uuid.uuid4().hex
        self.app = make(self.prefix, **settings)
        self.callback = callback(self.app) if callback else self.app.tasks["total"].s()
        self.result = self.callback.freeze()
        self.start(size)
        if is_taken_over:
            self.unlock()

    def start(self, size):
        self.app.backend.apply_chord(("chord", [self.app.AsyncResult(f"task{i}") for i in range(size)]), self.callback)

    def end(self, index, value=None, is_old=False):
        request = Context(id=f"task{index}", group="chord", group_index=index, chord=None if is_old else dict(self.callback))
        self.app.backend.mark_as_done(request.id, index if value is None else value, request, store_result=is_old)

    def fail(self, index, text="broken"):
        request = Context(id=f"task{index}", group="chord", chord=dict(self.callback))
        self.app.backend.mark_as_failure(request.id, ValueError(text), request=request)

    def take(self, task, deletes=True):
        """Removes the messages of a task from the broker, also delayed ones."""
        queue, selected = f"{self.prefix}.celery", {"Attributes": {"task": task}}
        for found in action(self.node, queue, Action="PeekMessage", Filter=selected, MaxNumberOfMessages=10)["Messages"]:
            if deletes:
                action(self.node, queue, Action="DeleteMessage", MessageId=found["MessageId"])
            yield Message(**_envelope.unwrap(json.loads(found["Body"])))

    def unlock(self, is_old=False):
        """Runs chord_unlock without waiting for its time. Returns the seconds until its next run, if it has one."""
        (message,), task = self.take("celery.chord_unlock"), self.app.tasks["celery.chord_unlock"]
        args, kwargs, _ = message.decode()
        task.push_request(message.headers, args=args, kwargs=kwargs, delivery_info=message.delivery_info, called_directly=False)
        try:
            type(task).run(task, *args, **kwargs) if is_old else task.run(*args, **kwargs)
        except Retry as retry:
            return retry.when
        finally:
            task.pop_request()
        return next((check.decode()[1]["pause"] for check in self.take("celery.chord_unlock", deletes=False)), None)

    def sent(self):
        return [message.decode()[0][0] for message in self.take("total")]

    def stored(self):
        return self.node.client().queue(f"{self.prefix}.celery.chords").details()["message_count"]


def test_chord_needs_no_stored_results(app):
    add, total = app.tasks["add"], app.tasks["total"]
    assert chord([add.s(i, i).set(ignore_result=True) for i in range(3)], total.s()).delay().get(PATIENCE) == 6


def test_failed_chord_raises_the_exception_of_its_task(app):
    add = app.tasks["add"]
    result = chord([add.s(1, 2), add.s(1, "x")], app.tasks["total"].s()).delay()
    with pytest.raises(TypeError):
        result.get(PATIENCE)
    assert isinstance(app.AsyncResult(result.id).get(PATIENCE, propagate=False), ChordError)


def test_nested_chords(app):
    add, total = app.tasks["add"], app.tasks["total"]
    inner = chord([add.s(1, 2), add.s(3, 4)], total.s())
    assert chord([inner, add.s(1, 1) | add.s(3)], total.s()).delay().get(PATIENCE) == 15


def test_generator_sends_its_first_tasks_before_it_ends(app, tmp_path):
    def header():
        yield app.tasks["mark"].s(str(tmp_path / "first"))
        yield from (app.tasks["add"].s(i, i) | app.tasks["add"].s(1) for i in range(4))
        eventually((tmp_path / "first").exists)

    assert chord(header(), app.tasks["add"].s([])).delay().get(PATIENCE) == [None, 1, 3, 5, 7]


def test_nested_group_needs_no_stored_results(app):
    quiet = app.tasks["add"].s().set(ignore_result=True)
    header = [quiet.clone((1, 1)), quiet.clone((1, 2)) | group(quiet.clone((1,)), quiet.clone((2,)))]
    assert chord(header, app.tasks["add"].s([6])).delay().get(PATIENCE) == [2, [4, 5], 6]


def test_end_of_a_chord_is_outside_the_time_limit_of_its_last_task(app, node, tmp_path):
    gates = [tmp_path / "soft_time_limit", tmp_path / "time_limit"]
    results = []
    for gate in gates:
        last = app.tasks["add"].s(1, 2).set(countdown=1, **{gate.name: 2})
        results.append(chord([last], app.tasks["total"].s(gate=str(gate))).delay())
    eventually(lambda: all(gate.with_suffix(".reached").exists() for gate in gates))
    time.sleep(2.2)
    for gate in gates:
        gate.touch()
    assert [result.get(PATIENCE) for result in results] == [3, 3]
    assert not dead_letters(node, "TimeLimitExceeded")


def test_last_task_sends_the_results_in_order(node):
    one = Chord(node, 3)
    for index in 2, 0, 2:
        one.end(index, str(index) * 2000 * index)
    assert one.sent() == []
    one.end(1)
    one.end(1)
    assert one.sent() == [["", 1, "2" * 4000]]
    assert (one.unlock(), one.sent()) == (None, [])
    one.start(2)
    one.end(0)
    assert one.unlock()
    one.end(1, 7)
    assert (one.sent(), one.stored()) == ([[0, 7]], 0)


def test_chord_whose_tasks_have_ended_before_it_is_taken_over(node):
    one = Chord(node, 1, is_taken_over=False)
    one.end(0)
    assert one.sent() == []
    assert (one.unlock(), one.sent(), one.stored()) == (None, [[0]], 0)


def test_old_worker_ends_a_chord_that_nobody_has_taken_over(node):
    one = Chord(node, 1, is_taken_over=False)
    assert one.unlock(is_old=True) == 1
    one.end(0, is_old=True)
    one.end(0)
    assert (one.unlock(is_old=True), one.sent()) == (None, [[0]])


def test_check_ends_a_chord_whose_tasks_have_not_all_counted(node):
    one = Chord(node, 3)
    one.end(0)
    one.end(2, is_old=True)
    assert [one.unlock() for _ in range(5)] == [10, 20, 40, 60.03, 60.03]
    one.end(1, is_old=True)
    assert (one.unlock(is_old=True), one.sent()) == (1, [])
    assert (one.unlock(), one.sent(), one.stored()) == (None, [[0, 1, 2]], 0)


@pytest.mark.parametrize("step", ["_has_stored_the_rest", "_results"])
def test_check_and_last_task_send_one_callback(node, monkeypatch, step):
    """The task has stored its result, and counts after a step of the check."""
    one = Chord(node, 1)
    one.end(0, is_old=True)
    original = getattr(one.app.backend, step)

    def interrupted(*args):
        monkeypatch.undo()
        result = original(*args)
        one.end(0)
        return result

    monkeypatch.setattr(type(one.app.backend), step, staticmethod(interrupted))
    assert (one.unlock(), one.sent()) == (None, [[0]])


def test_check_waits_for_an_added_task(node):
    one = Chord(node, 1)
    one.app.backend.add_to_chord("chord", one.app.AsyncResult("task7"))
    one.end(0, is_old=True)
    assert one.unlock()
    one.end(0)
    assert one.sent() == []
    one.end(7)
    assert one.sent() == [[0, 7]]


def test_tasks_that_end_together_send_one_callback(node):
    one = Chord(node, 100)
    with ThreadPoolExecutor(8) as threads:
        list(threads.map(one.end, range(100)))
    assert one.sent() == [list(range(100))]


def test_task_of_a_long_chord_reads_few_events(node, monkeypatch):
    one, count, counted = Chord(node, 120), Tally.count, []
    monkeypatch.setattr(Tally, "count", lambda tally, events: counted.extend(events) or count(tally, events))
    for index in range(120):
        one.end(index)
    assert len(counted) < 120 * 4
    assert (one.sent(), one.stored()) == ([list(range(120))], 0)


def test_chord_fails_like_other_sends_in_an_outage(node, no_node):
    app = make("down", result_backend=no_node.replace("http", "fastqueue"), result_backend_transport_options={"retry_timeout": 0})
    with app, pytest.raises(OperationalError, match="No response"):
        chord([app.tasks["add"].s(1, 2)], app.tasks["total"].s()).delay()


def test_header_that_fits_into_no_message(node):
    one = Chord(node, 0)
    assert one.sent() == [[]]
    one.app.backend.apply_chord(("chord", [one.app.AsyncResult("task" + "1" * 4000)] * 300), one.callback)
    assert one.unlock() == 10
    one.end(int("1" * 4000), 1)
    assert (one.sent(), one.stored()) == ([[1] * 300], 0)


def test_large_results_are_compressed(node):
    one = Chord(node, 2)
    for index in range(2):
        one.end(index, "ü" * 600_000)
    assert one.sent() == [["ü" * 600_000] * 2]


def test_results_that_are_too_large_fail_the_chord(node):
    one = Chord(node, 2)
    for index in range(2):
        one.end(index, os.urandom(500_000).hex())
    with pytest.raises(ChordError, match="limit is 1048576"):
        one.result.get(PATIENCE)


@pytest.mark.parametrize("has_queue", [False, True])
def test_chords_poll_without_the_rights_on_their_queue(node, key_with, caplog, has_queue):
    one = Chord(node, 1, is_taken_over=False)
    if has_queue:
        node.client().queue(f"{one.prefix}.celery.chords").create(deduplication_window=0)
    key = key_with("send *", f"manage {one.prefix}.celery.results")
    one.app = make(one.prefix, result_backend_transport_options={"api_key": key})
    assert one.unlock() == 1
    one.end(0, is_old=True)
    one.end(0)
    assert (one.unlock(), one.sent()) == (None, [[0]])
    assert caplog.text.count("Chords poll instead of counting") == 1


def test_get_reports_states(node):
    with make("states") as app:
        seen = []

        def show(meta):
            seen.append(meta["status"])
            app.backend.mark_as_done("id", 1)

        app.backend.store_result("id", {"step": 1}, "PROGRESS")
        assert app.AsyncResult("id").get(PATIENCE, on_message=show) == 1
        assert seen == ["PROGRESS", "SUCCESS"]


def test_native_join_yields_results_as_they_come(node):
    with make("native") as app:
        results = group(app.tasks["add"].s(i, i) for i in range(2)).delay()
        app.backend.mark_as_done(results[1].id, 2)
        with pytest.raises(CeleryTimeoutError):
            results.join_native(0)
        assert next(results.iter_native(PATIENCE))[0] == results[1].id
        threading.Timer(0.05, app.backend.mark_as_done, (results[0].id, 0)).start()
        assert results.join_native(PATIENCE) == [0, 2]


def test_short_expiry_of_one_process_keeps_the_results_of_others(node):
    for expires, retention in (3600, 3600), (60, 3600), (7200, 7200), (None, 0), (60, 0):
        with make("expiry", result_expires=expires) as app:
            app.backend.mark_as_done(uuid.uuid4().hex, 1)
        assert node.client().queue("expiry.celery.results").details()["retention"] == retention


def test_process_keeps_a_longer_expiry_that_another_sets_meanwhile(node, monkeypatch):
    results, update = node.client().queue("raced.celery.results"), _cluster.update

    def overtaken(*arguments):
        results.update(retention=9000)
        return update(*arguments)

    with make("raced", result_expires=60) as app:
        app.backend.mark_as_done(uuid.uuid4().hex, 1)
    monkeypatch.setattr(_cluster, "update", overtaken)
    with make("raced", result_expires=3600) as app:
        app.backend.mark_as_done(uuid.uuid4().hex, 1)
    assert results.details()["retention"] == 9000


def test_task_whose_last_lease_expires_fails_with_its_chord(node):
    queue = node.client().queue("lost.celery").create(max_attempts=1)
    with make("lost") as app:
        result = chord([app.tasks["add"].s(1, 2)], app.tasks["total"].s()).delay()
        unlock, _ = action(node, queue.name, Action="ReceiveMessage", VisibilityTimeout=1, MaxNumberOfMessages=2)["Messages"]
        action(node, queue.name, Action="ReturnMessage", MessageId=unlock["MessageId"])
        with worker(node, "lost", "--pool", "solo"):
            with pytest.raises(WorkerLostError):
                result.get(PATIENCE)
            assert isinstance(app.AsyncResult(result.id).get(PATIENCE, propagate=False), ChordError)


def test_get_outlasts_an_outage_of_several_looks(node, lossy):
    url, lost = lossy(b"SUCCESS", times=8)
    with make("outage") as app, make("outage", result_backend=url.replace("http", "fastqueue") + "/outage") as reader:
        app.backend.mark_as_done("id", 1)
        assert reader.AsyncResult("id").get(PATIENCE) == 1
    assert len(lost) == 8
