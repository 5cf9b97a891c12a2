"""Where Celery's tasks go, in which order they come, and what the transport's options do."""

import pytest
from celery_app import make
from conftest import PATIENCE
from kombu import Connection, Exchange, Queue
from kombu.exceptions import OperationalError
from test_celery import action, node  # noqa: F401

from fastqueue import InvalidError
from fastqueue.celery import _bus

# ruff: noqa: F811


def ready(node, name):
    return node.client().queue(name).details()["ready"]


def test_exchange_routes_by_all_bindings_in_task_queues(node):
    work = Exchange("work", "topic")
    with make("topic", task_queues=[Queue("celery"), Queue("orders", work, "order.#"), Queue("new", work, "*.new")]) as app:
        for key in ("order.new", "order.paid"):
            app.tasks["now"].apply_async(exchange="work", routing_key=key)
    assert (ready(node, "topic.orders"), ready(node, "topic.new")) == (2, 1)


def consume_once(prefix, *queues):
    with Connection(f"fastqueue:///{prefix}") as connection, connection.Consumer(queues):
        pass


def test_producer_needs_only_exchange_and_routing_key(node):
    work = Exchange("work", "topic")
    orders, new = Queue("orders", work, "order.#"), Queue("new", work, "*.new")
    with make("stored") as app:

        def send(key):
            app.send_task("now", exchange="work", routing_key=key)

        with pytest.raises(InvalidError, match="routing key"):
            send("order.new")
        for _ in range(2):
            consume_once("stored", orders, new)
        send("order.new")
        send("order.paid")
        assert (ready(node, "stored.orders"), ready(node, "stored.new")) == (2, 1)
        assert node.client().queue("stored.celery.bus._bindings").details()["delayed"] == 2

        with app.connection() as connection:
            orders(connection.default_channel).unbind_from(work, "order.#")
        assert node.client().queue("stored.celery.bus._bindings").details()["delayed"] == 1
        node.client().queue("stored.new").delete()
        with pytest.raises(InvalidError, match="routing key"):
            send("user.new")


def test_producer_that_cannot_read_bindings_says_so(node, key_with, caplog, monkeypatch):
    monkeypatch.setattr(_bus, "_has_warned", False)
    orders = Queue("orders", Exchange("work", "topic"), "order.#")
    consume_once("blind", orders)
    with make("blind", task_queues=[orders]) as app:
        app.conf.broker_url = f"fastqueue://:{key_with('send blind.*')}@/blind"
        for _ in range(2):
            app.tasks["now"].apply_async(queue="orders", routing_key="order.new")
    assert ready(node, "blind.orders") == 2
    assert caplog.text.count("receive blind.celery.bus._bindings") == 1


def test_named_queues_of_a_fanout_exchange_are_permanent_subscribers(node):
    queues = [Queue(name, Exchange("news", "fanout"), auto_delete=True) for name in ("a", "b")]
    with make("fan", task_queues=queues) as app, app.connection() as connection:
        app.amqp.TaskConsumer(connection)
        app.tasks["now"].apply_async(queue="a")
    assert (ready(node, "fan.a"), ready(node, "fan.b")) == (1, 1)


def test_global_keyprefix_and_options_without_an_effect(node, caplog):
    with make("keys", broker_transport_options={"global_keyprefix": "live:", "fanout_prefix": True}) as app:
        app.tasks["now"].delay()
    assert ready(node, "keys.live-celery") == 1
    assert [record.args for record in caplog.records if "no effect" in record.msg] == [("fanout_prefix",)]


def test_names_beyond_ascii_stay_apart_unless_their_queue_exists(node):
    node.client().queue("names.gr-n").create()
    with make("names") as app:
        for name in ("邮件", "报表", "grün"):
            app.tasks["now"].apply_async(queue=name)
    assert [ready(node, f"names.{name}") for name in ("-90ae-4ef6", "-62a5-8868", "gr-n")] == [1, 1, 1]


def test_sorted_queues(node):
    options = {"queue_order_strategy": "sorted"}
    with make("order", task_queues=[Queue(name, routing_key=name) for name in "ba"], broker_transport_options=options) as app:
        for name in "bbbaaa":
            app.tasks["now"].apply_async(queue=name)
        received = []
        with app.connection() as connection, app.amqp.TaskConsumer(connection, on_message=received.append, prefetch_count=10):
            while len(received) < 6:
                connection.drain_events(timeout=PATIENCE)
    assert "".join(message.delivery_info["routing_key"] for message in received) == "aaabbb"


def test_purge_leaves_dead_letters(node):
    with make("purge") as app:
        for countdown in (None, None, 3600):
            app.tasks["now"].apply_async(countdown=countdown)
        (message,) = action(node, "purge.celery", Action="ReceiveMessage")["Messages"]
        action(node, "purge.celery", Action="ReturnMessage", ReceiptHandle=message["ReceiptHandle"], Error="broken", Dead=True)
        assert app.control.purge() == 2
    details = node.client().queue("purge.celery").details()
    assert (details["dead"], details["message_count"]) == (1, 1)


def test_second_delivery_is_redelivered(node):
    with make("again") as app, app.connection() as connection:
        app.tasks["now"].delay()
        received = []
        with app.amqp.TaskConsumer(connection, on_message=received.append):
            for _ in range(2):
                connection.drain_events(timeout=PATIENCE)
                received[-1].requeue()
    assert [message.delivery_info["redelivered"] for message in received] == [False, True]


def test_ensure_connection_asks_a_node(node, no_node):
    with Connection("fastqueue://") as connection:
        connection.ensure_connection(max_retries=0)
    lost = Connection(no_node.replace("http", "fastqueue"), transport_options={"retry_timeout": 0})
    with lost, pytest.raises(OperationalError, match="No response"):
        lost.ensure_connection(max_retries=0)
