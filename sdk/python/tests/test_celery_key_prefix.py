"""The option global_keyprefix."""

import pytest
from celery import uuid
from celery_app import make
from test_celery import node  # noqa: F401

from fastqueue import AuthError

# ruff: noqa: F811


def with_option(prefix, **more):
    options = {"global_keyprefix": "live:", **more}
    return make(prefix, broker_transport_options=options, result_backend_transport_options=options)


@pytest.fixture
def prefix(node):
    """The URL prefix of an application that has a task and a result in queues without global_keyprefix."""
    with make(prefix := uuid()[:8]) as app:
        app.tasks["now"].delay()
        app.backend.mark_as_done("old", 1)
    return prefix


def test_name_without_room_for_the_prefix_stays(node):
    with with_option("long") as app:
        app.tasks["now"].apply_async(queue="x" * 75)
    assert node.client().queue("long." + "x" * 75).details()["ready"] == 1


def test_option_keeps_applications_apart(node, prefix):
    with with_option(prefix) as app:
        app.tasks["now"].delay()
        assert app.AsyncResult("old").state == "PENDING"
    assert node.client().queue(f"{prefix}.live-celery").details()["ready"] == 1


def test_key_for_only_the_queues_without_the_prefix_is_rejected(prefix, key_with):
    with with_option(prefix, api_key=key_with(f"manage {prefix}.celery*")) as app, pytest.raises(AuthError):
        app.tasks["now"].delay()
