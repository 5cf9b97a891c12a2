"""The options of sqs:// for groups, and the length of a queue."""

import uuid
from unittest.mock import patch

import pytest
from celery_app import make
from conftest import PATIENCE, eventually
from kombu import Queue
from test_celery import action, node, worker  # noqa: F401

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


@pytest.mark.parametrize(("is_on", "warned"), [(None, 1), (False, 0)])
def test_group_is_ignored_without_the_option(node, warnings, is_on, warned):
    assert not send_with_group(node, "a", is_on)
    assert len(warnings("message_groups")) == warned


def test_fifo_queue_gets_the_group_without_the_option(node):
    assert send_with_group(node, "a", is_on=False, fifo=True) == "a"


@pytest.mark.parametrize("group", ["Acme Inc", "ü" * 64, 0, 17, uuid.UUID(int=1)], ids=ascii)
def test_group_is_passed_on_as_text(node, warnings, group):
    assert send_with_group(node, group) == str(group)
    assert not warnings("MessageGroupId")


@pytest.mark.parametrize("group", ["ü" * 65, "two\nlines", "\ud800"], ids=ascii)
def test_task_is_sent_without_a_group_that_cannot_be_stored(node, warnings, group):
    assert not send_with_group(node, group)
    assert len(warnings("MessageGroupId")) == 1


def test_task_is_sent_without_a_group_that_only_the_cluster_rejects(node, warnings):
    with patch("fastqueue.celery._envelope.group_of", return_value="two\nlines"):
        assert not send_with_group(node, "any")
        for is_on in True, False:
            assert send_with_group(node, "any", is_on, fifo=True) == "default"
    assert len(warnings("MessageGroupId")) == 1


def test_deduplication_id_drops_no_task(node, warnings):
    with make("twice") as app:
        for _ in range(2):
            app.tasks["now"].apply_async(MessageDeduplicationId="same")
    assert node.client().queue("twice.celery").details()["ready"] == 2
    assert len(warnings("MessageDeduplicationId")) == 1


def test_fifo_queue_takes_retries_countdowns_and_dead_letters(node):
    queue = node.client().queue("fifo.celery").create(fifo=True)
    with make("fifo") as app, worker(node, "fifo", "--concurrency", "1"):
        assert app.tasks["third_time"].apply_async(MessageGroupId="a").get(PATIENCE) == 2
        assert app.tasks["group_of_retry"].apply_async(MessageGroupId="a").get(PATIENCE) == "a"
        assert app.tasks["add"].apply_async((1, 2), countdown=1.5, priority=3).get(PATIENCE) == 3
        app.tasks["add"].apply_async((1, "x"), MessageGroupId="a")
        eventually(lambda: queue.details()["dead"] == 1)


def test_fifo_queue_without_acks_late_warns(node, tmp_path):
    node.client().queue("early.celery").create(fifo=True)
    log = tmp_path / "log"
    with make("early") as app, worker(node, "early", "--pool", "threads", "--concurrency", "2", "--logfile", log):
        app.tasks["read_late"].delay(str(log)).get(PATIENCE)
        app.tasks["add"].delay(1, 2)
        eventually(lambda: "fifo_without_acks_late" in log.read_text())
    assert "while add still runs" in log.read_text()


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
