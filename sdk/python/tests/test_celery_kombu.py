"""Programs that take messages with kombu, without a worker of Celery."""

import asyncio
import sys
from unittest.mock import Mock

import pytest
from celery import uuid
from conftest import PATIENCE, eventually
from kombu import Connection
from test_celery import action, node  # noqa: F401

from fastqueue import InvalidError

# ruff: noqa: F811


@pytest.fixture
def simple(node):
    with Connection("fastqueue://") as connection, connection.SimpleQueue(uuid()) as simple:
        yield simple


@pytest.fixture
def stored(node, simple):
    return node.client().queue(simple.queue.name, text=True)


def test_get_nowait_and_each_end_of_a_message(simple, stored):
    with pytest.raises(simple.Empty):
        simple.get_nowait()
    simple.put("first")
    simple.get_nowait().requeue()
    message = simple.get_nowait()
    assert message.payload == "first"
    message.ack()
    stored.send("not from kombu")
    for text in "rejected", "without an ack", "left":
        simple.put(text)
    simple.get_nowait().reject()
    assert simple.queue.get(no_ack=True).payload == "without an ack"
    assert simple.get_nowait().payload == "left"
    simple.channel.close()
    assert [stored.details()[state] for state in ("dead", "ready", "leased")] == [2, 1, 0]


def test_get_nowait_finds_what_get_has_prefetched(simple, stored):
    for number in range(2):
        simple.put(number)
    assert simple.get(timeout=PATIENCE).payload == 0
    message = simple.get_nowait()
    assert message.payload == 1
    message.ack()
    eventually(lambda: stored.details()["message_count"] == 1)


def test_prefetch_count_above_1000(node, simple, stored):
    simple.put("x")
    (message,) = action(node, stored.name, Action="PeekMessage", Filter={"State": "ready"})["Messages"]
    stored.send_many([message["Body"]] * 1000)
    simple.consumer.qos(prefetch_count=1001)
    assert [simple.get(timeout=PATIENCE).payload for _ in range(1001)] == ["x"] * 1001


def test_eventlet_gets_a_warning_and_then_an_error_that_names_gevent(simple, warnings, monkeypatch):
    """Its green threads share one thread, so the event loop of the first consumer is running when a second one starts."""
    monkeypatch.setitem(sys.modules, "eventlet.patcher", Mock())
    simple.put("first")
    assert simple.get(timeout=PATIENCE).payload == "first"
    assert warnings("--pool gevent")

    async def consume():
        simple.channel.basic_consume("second", False, print, "tag")

    with pytest.raises(InvalidError, match="--pool gevent"):
        asyncio.run(consume())
