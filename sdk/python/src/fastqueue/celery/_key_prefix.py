"""Chooses between a queue's names with and without global_keyprefix, which version 0.3 ignored."""

import threading
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from .. import _clock as time
from .._client import Queue
from .._errors import AuthError, FastQueueError, InvalidError, NotFoundError
from . import _access

Warn = Callable[[str], None]


def choose(old: Queue[str, str], new: Queue[str, str], warn: Warn) -> Queue[str, str]:
    """The old queue can belong to another application, so only the API key can speak for it."""
    if _needs_old_name(old, new):
        warn(
            f"global_keyprefix is ignored for the queue {old.name}, because the API key cannot use "
            f"{new.name}. Remove the option from all processes to keep the queue."
        )
        return old
    warn_of_messages(old, new, warn)
    return new


def warn_of_messages(old: Queue[str, str], new: Queue[str, str], warn: Warn) -> None:
    if old.name != new.name and _details(old).get("message_count"):
        warn(
            f"The queue {old.name} has messages, but global_keyprefix makes this process use {new.name}. "
            "Version 0.3 ignored the option. If the messages belong to this application, remove the "
            "option, or run a process without it until they are gone."
        )


def watch_old_queues(sender: Any, **_: object) -> None:
    """Handles the signal worker_ready. Producers of version 0.3 can send to an old queue at any time."""
    connection = sender.app.connection_for_read()
    options = connection.transport_options
    if not options.get("global_keyprefix") or connection.transport.driver_name != "fastqueue":
        return

    def watch() -> None:
        while True:
            time.sleep(options.get("lease_time", 30))
            for name in list(sender.app.amqp.queues.consume_from):
                with suppress(FastQueueError):
                    connection.transport.cluster.check_old_queue(name)

    threading.Thread(target=watch, name="fastqueue-old-queues", daemon=True).start()


def _needs_old_name(old: Queue[str, str], new: Queue[str, str]) -> bool:
    try:
        rights = old._api.run(_access.rights(old._api))
    except FastQueueError as error:
        if error.status not in (403, 404):  # a proxy can hide this route
            raise
        return False
    on_new = _verbs(rights, new.name)
    if "admin" in rights or "manage" in on_new or (on_new and _details(new)):
        return False
    on_old = _verbs([right for right in rights if not right.endswith(" *")], old.name)
    return "manage" in on_old or bool(on_old and _details(old))


def _verbs(rights: _access.Rights, queue: str) -> set[str]:
    """Returns what the rights allow with the messages of a queue."""
    verbs = set()
    for right in rights:
        verb, _, pattern = right.partition(" ")
        if pattern == queue or (pattern.endswith("*") and queue.startswith(pattern[:-1])):
            verbs.add(verb)
    return verbs - {"look"}


def _details(queue: Queue[str, str]) -> dict[str, Any]:
    with suppress(AuthError, InvalidError, NotFoundError):
        return queue.details()
    return {}
