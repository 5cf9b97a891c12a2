"""A group sends its tasks in batches, and fails like single sends."""

import contextvars
import json
from unittest.mock import patch

import pytest
from celery import chord, group, signals
from celery_app import make
from conftest import eventually
from kombu.exceptions import EncodeError, OperationalError
from test_celery import action, node  # noqa: F401

from fastqueue._net._calls import Api

# ruff: noqa: F811


def waiting(node, prefix):
    """Returns the first argument of each task."""
    found = action(node, f"{prefix}.celery", Action="PeekMessage", Filter={"State": "ready"}, MaxNumberOfMessages=1000)["Messages"]
    return [json.loads(json.loads(one["Body"])["body"])[0][0] for one in found]


@pytest.mark.parametrize("fifo", [False, True])
def test_tasks_keep_their_order(node, fifo):
    node.client().queue(f"order{fifo}.celery").create(fifo=fifo)
    with make(f"order{fifo}") as app, patch.object(Api, "request", autospec=True, side_effect=Api.request) as request:
        group(app.tasks["add"].s(number, 0) for number in range(120)).delay()
    assert fifo or request.call_count < 120
    assert waiting(node, f"order{fifo}") == list(range(120))


def test_large_tasks_get_several_batches(node):
    with make("large") as app:
        group(app.tasks["add"].s(number, "x" * 400_000) for number in range(6)).delay()
    assert node.client().queue("large.celery").details()["ready"] == 6


@pytest.mark.parametrize("size", [12, 300])
def test_full_queue_raises_and_keeps_the_first_tasks(node, size):
    node.client().queue(f"full{size}.celery").create(max_length=10)
    with make(f"full{size}") as app, pytest.raises(OperationalError):
        group(app.tasks["add"].s(number, 0) for number in range(size)).delay()
    assert waiting(node, f"full{size}") == list(range(10))


def test_tasks_before_an_invalid_one_are_sent(node):
    with make("invalid") as app, pytest.raises(EncodeError):
        group(app.tasks["add"].s(number, 0) for number in (0, 1, 2, object(), 4)).delay()
    assert waiting(node, "invalid") == [0, 1, 2]


@pytest.mark.parametrize("fifo", [False, True])
def test_generator_can_wait_for_its_tasks_and_send_others(node, fifo):
    def tasks():
        yield from (app.tasks["add"].s(number, 0) for number in range(8))
        eventually(lambda: 4 in waiting(node, prefix))
        app.tasks["add"].delay(100, 0)
        assert 100 in waiting(node, prefix)

    prefix = f"lazy{fifo}"
    node.client().queue(f"{prefix}.celery").create(fifo=fifo)
    with make(prefix) as app:
        group(tasks(), app=app).delay()
    assert sorted(waiting(node, prefix)) == [*range(8), 100]


def test_signal_comes_after_the_commit(node):
    counts = []

    def count(**_):
        counts.append(len(waiting(node, "signal")))

    signals.after_task_publish.connect(count)
    try:
        with make("signal") as app:
            group(app.tasks["add"].s(number, 0) for number in range(4)).delay()
    finally:
        signals.after_task_publish.disconnect(count)
    assert counts == [1, 2, 3, 4]


def test_count_of_a_chord_from_a_generator_begins_before_its_waiting_tasks(node):
    with make("early") as app:
        chord((app.tasks["add"].s(number, 0) for number in range(5)), app.tasks["total"].s(), app=app).delay()
    (first,) = action(node, "early.celery", Action="ReceiveMessage")["Messages"]
    assert json.loads(first["Body"])["task"] == "celery.chord_unlock"


def test_retry_of_chord_unlock_does_not_starve_its_tasks(node):
    with make("starved") as app:
        app.tasks["add"].delay(1, 2)
        app.tasks["celery.chord_unlock"].apply_async(("group", {}), retries=1)  # as with result_chord_retry_interval = 0
    (first,) = action(node, "starved.celery", Action="ReceiveMessage")["Messages"]
    assert json.loads(first["Body"])["task"] == "add"


def test_context_from_a_hook_can_send_after_its_group(node):
    contexts = []

    def copy(**_):
        contexts.append(contextvars.copy_context())  # as asyncio.create_task does

    signals.before_task_publish.connect(copy)
    try:
        with make("copied") as app:
            group(app.tasks["add"].s(number, 0) for number in range(2)).delay()
            contexts[0].run(app.tasks["add"].delay, 2, 0)
    finally:
        signals.before_task_publish.disconnect(copy)
    assert waiting(node, "copied") == [0, 1, 2]
