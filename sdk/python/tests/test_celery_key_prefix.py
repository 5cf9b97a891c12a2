"""The option global_keyprefix, with queues and API keys from version 0.3, which ignored it."""

import json

import pytest
from celery import uuid
from celery_app import make
from conftest import eventually
from test_celery import node, worker  # noqa: F401

from fastqueue import AuthError

# ruff: noqa: F811


def with_option(prefix, **more):
    options = {"global_keyprefix": "live:", **more}
    return make(prefix, broker_transport_options=options, result_backend_transport_options=options)


@pytest.fixture
def prefix(node):
    """The URL prefix of an application that has a task and a result in its old queues."""
    with make(prefix := uuid()[:8]) as app:
        app.tasks["now"].delay()
        app.backend.mark_as_done("old", 1)
    return prefix


@pytest.mark.parametrize(
    "rights",
    ["send P.celery*,receive P.celery*", "manage P.celery*,look *", "send P.*,receive P.*"],
)
def test_key_that_cannot_use_the_new_queues_keeps_the_old_ones(node, prefix, key_with, rights, caplog):
    with with_option(prefix, api_key=key_with(*rights.replace("P", prefix).split(","))) as app:
        app.tasks["now"].delay()
        assert app.AsyncResult("old").result == 1
    assert node.client().queue(f"{prefix}.celery").details()["ready"] == 2
    assert caplog.text.count("global_keyprefix") == 2


def test_producer_follows_a_worker_that_creates_the_new_queue(prefix, key_with):
    with with_option(prefix, api_key=key_with(f"send {prefix}.*", f"receive {prefix}.*")) as producer:
        assert producer.AsyncResult("new").state == "PENDING"
        with with_option(prefix) as app:
            app.backend.mark_as_done("new", 2)
        assert producer.AsyncResult("new").get(30) == 2


def test_key_that_manages_only_old_names_creates_them(node, key_with):
    with with_option("fresh", api_key=key_with("manage fresh.celery*")) as app:
        app.tasks["now"].delay()
    assert node.client().queue("fresh.celery").details()["ready"] == 1


def test_name_without_room_for_the_prefix_stays(node):
    with with_option("long") as app:
        app.tasks["now"].apply_async(queue="x" * 75)
    assert node.client().queue("long." + "x" * 75).details()["ready"] == 1


def test_messages_in_the_old_queues_get_a_warning(node, prefix, caplog):
    with with_option(prefix) as app:
        app.tasks["now"].delay()
        assert app.AsyncResult("old").state == "PENDING"
    assert node.client().queue(f"{prefix}.live-celery").details()["ready"] == 1
    assert caplog.text.count("global_keyprefix") == 2


def test_key_for_all_queues_never_takes_an_old_queue(prefix, key_with, caplog):
    with with_option(prefix, api_key=key_with("send *")) as app, pytest.raises(AuthError):
        app.tasks["now"].delay()
    assert "global_keyprefix" in caplog.text


def test_worker_warns_of_tasks_that_reach_the_old_queue_later(node, tmp_path):
    node.client().queue("later.celery").create()
    settings = json.dumps({"broker_transport_options": {"global_keyprefix": "live:", "lease_time": 2}})
    log = tmp_path / "log"
    with worker(node, "later", "-P", "solo", "-f", str(log), SETTINGS=settings):
        with with_option("later") as app:
            app.tasks["mark"].delay(str(tmp_path / "runs"))
        eventually((tmp_path / "runs").exists)
        assert "global_keyprefix" not in log.read_text()
        with make("later") as old:
            old.tasks["now"].delay()
        eventually(lambda: "global_keyprefix" in log.read_text())
