"""Chords and other ways to wait for results. The tests play the worker, except for those with the fixture app."""

import json
import threading
import uuid
from concurrent.futures import ThreadPoolExecutor

import pytest
from celery import chord, group
from celery.app.task import Context
from celery.exceptions import ChordError, WorkerLostError
from celery.exceptions import TimeoutError as CeleryTimeoutError
from celery_app import make
from conftest import PATIENCE
from test_celery import action, app, node, worker  # noqa: F401

# ruff: noqa: F811


class Chord:
    """A chord whose tasks no worker runs."""

    def __init__(self, node, size, **settings):
        self.node, self.prefix = node, uuid.uuid4().hex
        self.app = make(self.prefix, **settings)
        self.callback = self.app.tasks["total"].s()
        self.result = self.callback.freeze()
        self.start(size)

    def start(self, size):
        self.app.backend.apply_chord(("chord", []), self.callback)
        self.app.backend.set_chord_size("chord", size)

    def request(self, index, id=None):
        return Context(id=id or f"task{index}", group="chord", group_index=index, chord=dict(self.callback))

    def end(self, index, value=None, id=None):
        self.app.backend.mark_as_done(id or f"task{index}", index if value is None else value, self.request(index, id), store_result=False)

    def sent(self):
        """Takes the first arguments of the tasks in the broker."""
        queue = self.node.client().queue(f"{self.prefix}.celery").create()
        messages = action(self.node, queue.name, Action="ReceiveMessage", MaxNumberOfMessages=10, VisibilityTimeout=3600)["Messages"]
        return [json.loads(json.loads(message["Body"])["body"])[0][0] for message in messages]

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


def test_chord_that_polls_ends_once(app, node):
    """Version 0.3 starts its chords in this way."""
    with make("shop", result_backend_transport_options={"poll_chords": True}) as old:
        result = chord([old.tasks["add"].s(i, i) for i in range(3)], old.tasks["total"].s()).delay()
        assert result.get(PATIENCE) == 6


def test_tasks_of_a_chord_that_polls_send_no_callback(node):
    one = Chord(node, 5)
    one.app.backend.apply_chord(("chord", []), one.callback)  # now it has no size
    one.end(0)
    assert one.sent() == []


def test_last_task_sends_the_results_in_order(node):
    one = Chord(node, 3)
    for index in 2, 0, 2:
        one.end(index, str(index) * 2000 * index)
    assert one.sent() == []
    one.end(1)
    one.end(1)
    assert one.sent() == [["", 1, "2" * 4000]]
    one.start(1)
    one.end(1)
    assert (one.sent(), one.stored()) == ([[1]], 0)


def test_added_task_counts(node):
    one = Chord(node, 1)
    one.app.backend.add_to_chord("chord", None)
    one.end(0)
    assert one.sent() == []
    one.end(0, 7, id="added")
    assert one.sent() == [[0, 7]]


def test_tasks_that_end_together_send_one_callback(node):
    one = Chord(node, 100)
    with ThreadPoolExecutor(8) as threads:
        list(threads.map(one.end, range(100)))
    assert one.sent() == [list(range(100))]


def test_task_of_a_long_chord_reads_few_events(node, monkeypatch):
    from fastqueue.celery._chord_log import _Tally

    one, count, counted = Chord(node, 120), _Tally.count, []
    monkeypatch.setattr(_Tally, "count", lambda *args: counted.append(count(*args)))
    for index in range(120):
        one.end(index)
    assert len(counted) < 120 * 17
    assert (one.sent(), one.stored()) == ([list(range(120))], 0)


@pytest.mark.parametrize("sizes", [[1 << 20], [600_000, 600_000]])
def test_results_that_are_too_large_fail_the_chord(node, sizes):
    one = Chord(node, len(sizes))
    for index, size in enumerate(sizes):
        one.end(index, "x" * size)
    with pytest.raises(ChordError, match="limit is 1048576"):
        one.result.get(PATIENCE)


def test_chords_poll_without_the_right_to_create_their_queue(node, key_with, caplog):
    one = Chord(node, 1, result_backend_transport_options={"api_key": key_with("send *", "receive *")})
    one.end(0)
    assert f"fastqueue queue create {one.prefix}.celery.chords" in caplog.text
    assert one.sent() == ["chord"]  # the argument of chord_unlock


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


def test_task_whose_last_lease_expires_fails_with_its_chord(node):
    queue = node.client().queue("lost.celery").create(max_attempts=1)
    with make("lost") as app:
        result = chord([app.tasks["add"].s(1, 2)], app.tasks["total"].s()).delay()
        assert action(node, queue.name, Action="ReceiveMessage", VisibilityTimeout=1)["Messages"]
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
