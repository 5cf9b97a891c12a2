"""Stores what a worker stores after the first task of a chord, while the other tasks still run."""

import fastqueue.celery  # noqa: F401
from celery import Celery  # type: ignore[import-untyped]
from celery.app.task import Context  # type: ignore[import-untyped]

app = Celery(broker="fastqueue://", backend="fastqueue://")
request = Context(id="first", group="header", group_index=0, chord=app.signature("callback"))
app.backend.mark_as_done(request.id, 42, request)
