"""The options of sqs:// for groups, and the length of a queue."""

import uuid
from unittest.mock import patch

import pytest
from celery_app import make
from conftest import PATIENCE, eventually
from kombu import Queue
from test_celery import action, node, worker  # noqa: F401

from fastqueue import InvalidError
from fastqueue._net._calls import Api

# ruff: noqa: F811


def send_with_group(node, group, is_on=True, fifo=False):
    """Returns the group that the task has in the queue."""
    prefix = uuid.uuid4().hex
    node.client().queue(f"{prefix}.celery").create(fifo=fifo)
    options = {} if is_on is None else {"message_groups": is_on}
    with make(prefix, broker_transport_options=options) as app:
        app.tasks["now"].apply_async(MessageGroupId=group)
    (message,) = action(node, f"{prefix}.celery", Action="PeekMessage", Filter={"State": "ready"})["Messages"]
    return message.get("MessageGroupId")


@pytest.mark.parametrize(("is_on", "group"), [(None, "a"), (False, None)])
def test_group_counts_unless_the_option_is_off(node, is_on, group):
    assert (send_with_group(node, "a", is_on) or None) == group


def test_fifo_queue_gets_the_group_without_the_option(node):
    assert send_with_group(node, "a", is_on=False, fifo=True) == "a"


@pytest.mark.parametrize("group", ["Acme Inc", "ü" * 64, 0, 17, uuid.UUID(int=1)], ids=ascii)
def test_group_is_passed_on_as_text(node, group):
    assert send_with_group(node, group) == str(group)


@pytest.mark.parametrize("group", ["ü" * 65, "two\nlines", "\ud800"], ids=ascii)
def test_group_that_cannot_be_stored_is_rejected(node, group):
    with pytest.raises(InvalidError, match="MessageGroupId must be printable"):
        send_with_group(node, group)
    assert not send_with_group(node, group, is_on=False)


def test_deduplication_id_is_rejected_but_breaks_no_chain(node):
    with make("twice") as app, worker(node, "twice", "--pool", "solo"):
        with pytest.raises(InvalidError, match="MessageDeduplicationId has no effect"):
            app.tasks["now"].apply_async(MessageDeduplicationId="same")
        add = app.tasks["add"]
        assert (add.s(1, 2) | add.s(3).set(MessageDeduplicationId="same")).delay().get(PATIENCE) == 6


def test_fifo_queue_takes_retries_countdowns_and_dead_letters(node):
    queue = node.client().queue("fifo.celery").create(fifo=True)
    with make("fifo") as app, worker(node, "fifo", "--concurrency", "1"):
        assert app.tasks["third_time"].apply_async(MessageGroupId="a").get(PATIENCE) == 2
        assert app.tasks["group_of_retry"].apply_async(MessageGroupId="a").get(PATIENCE) == "a"
        assert app.tasks["add"].apply_async((1, 2), countdown=1.5, priority=3).get(PATIENCE) == 3
        app.tasks["add"].apply_async((1, "x"), MessageGroupId="a")
        eventually(lambda: queue.details()["dead"] == 1)


def test_fifo_queue_keeps_its_order_without_acks_late(node, tmp_path):
    queue = node.client().queue("early.celery").create(fifo=True)
    with make("early") as app, worker(node, "early", "--pool", "threads", "--concurrency", "3"):
        app.tasks["until_once"].apply_async([str(tmp_path / "go")], MessageGroupId="a")
        eventually((tmp_path / "go.runs").exists)
        second = app.tasks["now"].apply_async(MessageGroupId="a")
        app.tasks["now"].apply_async(MessageGroupId="b").get(PATIENCE)
        assert second.state == "PENDING" and queue.details()["ready"] == 1
        (tmp_path / "go").touch()
        second.get(PATIENCE)


def test_declaration_reports_the_length_of_a_queue(node, key_with):
    with make("length") as app, app.connection() as connection:
        channel, reported = connection.default_channel, []
        assert channel.queue_declare("celery").message_count == 0
        for countdown in (None, None, 600):
            app.tasks["now"].apply_async(countdown=countdown)
        assert tuple(channel.queue_declare("celery", durable=True, auto_delete=False)) == ("celery", 3, 0)
        assert Queue("celery", channel=channel).queue_declare().message_count == 3
        Queue("celery", channel=channel, on_declared=lambda _, count, __: reported.append(count)).declare()
        assert reported == [3]
    with make("length", broker_transport_options={"api_key": key_with("send other")}) as app, app.connection() as connection:
        assert connection.default_channel.queue_declare("celery").message_count == 0


def test_mailbox_of_a_worker_gets_no_warning_about_its_length(node, key_with, warnings):
    with make("mailbox", broker_transport_options={"api_key": key_with("send other")}) as app, app.connection() as connection:
        Queue("host.celery.pidbox", channel=connection.default_channel, auto_delete=True, on_declared=lambda *_: None).declare()
    assert not warnings("length")


def test_send_does_not_ask_for_the_length(node):
    node.client().queue("lean.celery").create()
    uncached = [Queue("celery", auto_delete=True)]  # kombu declares such a queue before each send
    with make("lean", task_queues=uncached) as app, patch.object(Api, "request", autospec=True, side_effect=Api.request) as request:
        for _ in range(3):
            app.tasks["now"].delay()
    assert [call.args[1:3] for call in request.call_args_list] == [("POST", "/v1/queue/lean.celery")] * 3
