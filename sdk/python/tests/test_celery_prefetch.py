"""A busy Celery worker saves writes to the log: it fetches tasks in batches, and defers acknowledgements."""

import math
import time
from collections.abc import Iterator
from contextlib import closing
from unittest.mock import Mock

import pytest
from celery import Celery
from conftest import eventually

from fastqueue._outcome import DELETE
from fastqueue.celery._prefetch import PrefetchSlots

PREFETCH = 8


@pytest.fixture
def slots() -> Iterator[PrefetchSlots]:
    with closing(PrefetchSlots(Mock(), "celery", PREFETCH, 3600, math.inf, Mock(), lambda: False)) as slots:
        slots.runner = Mock(starts_at_once=1)
        yield slots


def run_tasks(slots: PrefetchSlots, steps: int, tasks_per_step: int) -> list[int]:
    """Plays a node with a full queue, and Celery with a full buffer. Returns the size of each receive."""
    receives, buffer = [], []
    for _ in range(steps):
        for _ in range(tasks_per_step):
            if (wanted := sum(slots.room())) > 0:
                receives.append(wanted)
                messages = [{"MessageId": "id", "ReceiptHandle": "receipt", "Body": ""} for _ in range(wanted)]
                slots.deliver(messages, time.monotonic())
            while lease := slots.take(is_woken=False):
                buffer.append(lease)
            assert len(buffer) == PREFETCH
            slots.finish(buffer.pop(0), DELETE, takes_next=False)
        slots.check(0)  # ends the step, at a time when nothing is due
    return receives


def test_fast_tasks_share_receives(slots: PrefetchSlots) -> None:
    receives = run_tasks(slots, steps=10, tasks_per_step=40)
    assert len(receives) < 50
    assert sum(receives) <= 400 + 40


def test_slow_tasks_are_replaced_at_once_and_not_fetched_ahead(slots: PrefetchSlots) -> None:
    assert run_tasks(slots, steps=10, tasks_per_step=1) == [PREFETCH] + [1] * 9


def test_acknowledgements_are_deferred(slots: PrefetchSlots) -> None:
    assert '"Patient":true' in slots.subscription


@pytest.mark.parametrize(("own_setting", "is_patient"), [(True, True), (False, False)])
def test_acknowledgements_are_urgent_if_a_mark_could_overtake_them(fastqueue_node, monkeypatch, own_setting, is_patient):
    for name, value in fastqueue_node.env.items():
        monkeypatch.setenv(name, value)
    monkeypatch.setattr("fastqueue.celery._cluster._is_worker", True)
    with Celery(broker=f"fastqueue:///urgent{own_setting}", set_as_current=False) as app, app.connection_for_read() as connection:
        app.conf.task_acks_late = True

        @app.task(shared=False, acks_late=own_setting)
        def own(): ...

        app.finalize()
        with app.amqp.TaskConsumer(connection):
            ((consumer, _, _),) = connection.default_channel._subscribed.values()
            eventually(lambda: consumer._slots)
            assert ('"Patient":true' in consumer.slots.subscription) == is_patient
