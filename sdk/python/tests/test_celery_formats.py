"""Messages that FastQueue's transport shares with sqs://, with Django's tasks and with older workers."""

import base64
import json
import os
import time

import pytest
from celery import chain, uuid
from celery_app import make
from conftest import PATIENCE, eventually
from kombu import Connection
from kombu.utils import json as kombu_json
from test_celery import action, node, worker  # noqa: F401

from fastqueue import InvalidError

# ruff: noqa: F811

FORMATS = [{}, {"serializer": "pickle"}, {"compression": "gzip"}, {"serializer": "pickle", "compression": "bzip2"}]
FOR_SQS = {"sqs_workers": True}


@pytest.fixture(scope="module")
def app(node):
    with worker(node, "mixed", "--concurrency", "2"), make("mixed") as app:
        assert app.tasks["add"].delay(1, 2).get(PATIENCE) == 3
        yield app


def stored_body(node, queue):
    (message,) = action(node, queue, Action="PeekMessage", Filter={"State": "any"})["Messages"]
    return message["Body"]


def as_sqs_worker_reads(body):
    """sqs:// adds the receipt to the JSON, and gives it to the class that all virtual transports share."""
    payload = kombu_json.loads(body)
    payload["properties"]["delivery_tag"] = "receipt"
    with Connection("memory://") as connection:
        message = connection.default_channel.message_to_python(payload)
    message.accept = {"application/json", "application/x-python-serialize"}
    return message


def as_worker_of_0_5_reads(body):
    envelope = json.loads(body)
    return envelope["task"], base64.b64decode(envelope["base64"]) if "base64" in envelope else envelope["body"].encode()


def send_like_sqs(node, signature, queue="mixed.celery", is_base64=True, protocol=2, **options):
    with make("mixed", broker_url="memory://", task_protocol=protocol) as old, old.connection_for_write() as connection:
        result = old.signature(dict(signature), app=old).apply_async(connection=connection, **options)
        text = kombu_json.dumps(connection.default_channel._get("celery"))
    node.client().queue(queue, text=True).send(base64.b64encode(text.encode()).decode() if is_base64 else text)
    return result.id


@pytest.mark.parametrize("options", FORMATS)
def test_sqs_worker_can_read_a_task(node, options):
    prefix = uuid()
    with make(prefix, broker_transport_options=FOR_SQS if options else {}) as app:
        result = app.tasks["add"].apply_async(("ü", "ж"), countdown=600, **options)
    body = stored_body(node, f"{prefix}.celery")
    message = as_sqs_worker_reads(body)
    assert (message.headers["task"], message.headers["id"], list(message.decode()[0])) == ("add", result.id, ["ü", "ж"])
    assert message.headers["eta"]
    assert as_worker_of_0_5_reads(body)[0] == "add"
    if "compression" not in options:
        assert as_worker_of_0_5_reads(body)[1] == message.body


@pytest.mark.parametrize("options", [*FORMATS, {"is_base64": False}, {"protocol": 1}, {"protocol": 1, "serializer": "pickle"}])
def test_task_of_an_sqs_producer_runs(app, node, options):
    assert app.AsyncResult(send_like_sqs(node, app.tasks["add"].s("ü", "ж"), **options)).get(PATIENCE) == "üж"


def test_countdown_retry_chain_and_failure_of_an_sqs_producer(app, node):
    add, sent = app.tasks["add"], time.time()
    assert app.AsyncResult(send_like_sqs(node, app.tasks["now"].s(), countdown=1)).get(PATIENCE) >= sent + 1
    assert app.AsyncResult(send_like_sqs(node, app.tasks["third_time"].s())).get(PATIENCE) == 2
    assert app.AsyncResult(send_like_sqs(node, chain(add.s(1, 2), add.s(3)))).get(PATIENCE) == 6
    send_like_sqs(node, add.s(1, "x"), serializer="pickle")
    failed = {"State": "dead", "Error": "TypeError"}
    eventually(lambda: action(node, "mixed.celery", Action="PeekMessage", Filter=failed)["Messages"])


def test_get_reads_a_task_of_an_sqs_producer(app, node):
    node.client().queue("mixed.fetched").create()
    id = send_like_sqs(node, app.tasks["add"].s(1, 2), "mixed.fetched")
    with app.connection() as connection:
        assert connection.default_channel.basic_get("fetched", no_ack=True).headers["id"] == id


@pytest.mark.parametrize(("size", "limit", "options"), [(700_000, 1 << 20, FOR_SQS), (2000, 4096, FOR_SQS), (10, 4096, {})])
def test_binary_task_without_its_copy_is_sent_and_no_sqs_worker_takes_it(node, size, limit, options):
    prefix, data = uuid(), os.urandom(size)
    node.client().queue(f"{prefix}.celery").create(max_message_bytes=limit)
    with make(prefix, broker_transport_options=options) as app:
        app.tasks["add"].apply_async((data, b""), serializer="pickle", argsrepr="()")
    body = stored_body(node, f"{prefix}.celery")
    assert data in as_worker_of_0_5_reads(body)[1]
    with pytest.raises(AttributeError):  # before Celery could acknowledge it
        as_sqs_worker_reads(body)


def test_message_of_0_5_with_properties_from_another_broker_is_read(app, node):
    properties = {"delivery_tag": "1", "body_encoding": "base64", "delivery_info": {}}
    envelope = {"body": '{"a": 1}', "content-type": "application/json", "content-encoding": "utf-8", "headers": {}}
    node.client().queue("mixed.forwarded").create().send(envelope | {"properties": properties})
    with app.connection() as connection:
        assert connection.default_channel.basic_get("forwarded", no_ack=True).payload == {"a": 1}


@pytest.mark.parametrize(("size", "options"), [(2500, {}), (30_000, FOR_SQS)])
def test_binary_task_is_stored_once(node, size, options):
    prefix, data = uuid(), os.urandom(size)
    with make(prefix, broker_transport_options=options) as app:
        app.tasks["add"].apply_async((data, b""), serializer="pickle", argsrepr="()")
    assert len(stored_body(node, f"{prefix}.celery")) < len(base64.b64encode(data)) + 3000


def test_text_beyond_ascii_counts_with_its_bytes_in_utf_8(app, node):
    text = "ж" * 480_000 + '😀 \\u0436 \\ж " \n \ud800'
    assert app.tasks["add"].delay(text, "!").get(PATIENCE) == text + "!"
    with make("cyrillic") as other:
        other.tasks["add"].delay(text, "!")
        with pytest.raises(InvalidError, match="Store the data elsewhere"):
            other.tasks["add"].delay(text, text)
    body = stored_body(node, "cyrillic.celery")
    assert json.loads(as_worker_of_0_5_reads(body)[1])[0] == as_sqs_worker_reads(body).decode()[0] == [text, "!"]


def test_django_task_stays_for_its_own_worker(app, node):
    body = {"task": "shop.tasks.welcome", "args": [1], "kwargs": {}, "id": os.urandom(10).hex()}
    with app.connection() as connection:
        for name in ("celery", "django"):
            job = node.client().queue(f"mixed.{name}").create().send(body)
            if name == "django":
                assert connection.default_channel.basic_get(name) is None
            eventually(lambda job=job: job.status().state in ("delayed", "dead"))
            assert job.status().state != "dead" and not job.status().errors
