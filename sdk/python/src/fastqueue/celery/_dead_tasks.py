"""Fails the tasks whose last lease has expired. The server makes them dead, so no worker would store their failure."""

import threading
import time
from datetime import UTC, datetime
from typing import Any

from celery import states
from celery.app.task import Context
from celery.exceptions import WorkerLostError
from kombu import Message
from kombu.serialization import prepare_accept_content

from .._client import Queue
from .._errors import FastQueueError, NotFoundError
from .._net._calls import log
from . import _envelope
from ._backend import Backend
from ._transport import Transport


def watch_dead_tasks(sender: Any, **_: object) -> None:
    """Handles the signal worker_ready, whose sender is Celery's consumer."""
    app, connection = sender.app, sender.app.connection_for_read()
    if not isinstance(app.backend, Backend) or not isinstance(connection.transport, Transport):
        return

    def watch() -> None:
        seen: dict[str, set[str]] = {}
        while True:
            time.sleep(connection.transport_options.get("lease_time", 30))
            for name in list(app.amqp.queues.consume_from):
                try:
                    seen[name] = fail_dead_tasks(app, connection.transport.cluster.queue(name), seen.get(name, set()))
                except NotFoundError:
                    pass  # a Broadcast queue has another name in the cluster, and keeps no dead letters
                except FastQueueError as error:
                    log.info("Cannot look for dead tasks in %s: %s", name, error)

    threading.Thread(target=watch, name="fastqueue-dead-tasks", daemon=True).start()


def fail_dead_tasks(app: Any, queue: Queue[str, str], seen: set[str]) -> set[str]:
    """Examines the dead letters from the newest to the first that was seen. Returns those that are seen now."""
    details, found = queue.details(), set[str]()
    if not details["dead"] or not details["max_attempts"]:
        return found
    fields = {"Action": "PeekMessage", "Filter": {"State": "dead", "Error": "lease_expired"}, "MaxNumberOfMessages": 20}
    while True:
        page = queue._api.run(queue._api.request("POST", f"/v1/queue/{queue.name}", fields, effect="none"))
        for message in page["Messages"]:
            death = f"{message['MessageId']} {message['Since']}"
            found.add(death)
            age = (datetime.now(UTC) - datetime.fromisoformat(message["Since"])).total_seconds()
            if death in seen or age > (app.backend.expires or age):  # the claim of an older one may have expired
                return found
            try:
                _fail(app, message, death)
            except FastQueueError:
                raise
            except Exception as error:
                log.warning("Cannot store the failure of message %s in %s: %r", message["MessageId"], queue.name, error)
        if not page.get("Next"):
            return found
        fields["After"] = page["Next"]


def _fail(app: Any, dead: dict[str, Any], death: str) -> None:
    message = Message(accept=prepare_accept_content(app.conf.accept_content), **_envelope.unwrap(_envelope.read(dead["Body"])))
    request = Context(message.headers | message.decode()[2], delivery_info=message.delivery_info)
    if app.backend.get_state(request.id) not in states.READY_STATES and app.backend._claim(f"dead {death}"):
        error = WorkerLostError(f"The task is a dead letter, because its lease has expired in attempt {dead['Attempts']}.")
        app.backend.mark_as_failure(request.id, error, request=request)
