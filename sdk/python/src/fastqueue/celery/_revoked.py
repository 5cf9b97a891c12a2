"""Keeps the IDs of revoked tasks for workers that start later, or that were paused or disconnected.

Workers read a list of the recent ones. A countdown can be longer than Celery remembers them, so each ID is also a key in a second queue.
"""

import hashlib
import json
import math
from collections.abc import Mapping
from contextlib import suppress
from datetime import UTC, datetime
from typing import Any

from kombu.serialization import loads

from .. import _clock as time
from .._errors import FastQueueError, NotFoundError, UnavailableError
from .._message import entry
from .._net._calls import log
from . import _cluster, _room
from ._bus import Bus
from ._consumer import TaskMessage
from ._envelope import LONGEST_DELAY
from ._listener import Listener

_QUEUE = "_revoked"
_KEYS = "_revoked_ids"
_KEY_SECONDS = 30 * 86400
_IDS_PER_MESSAGE = 1000
_RETRY_SECONDS = 1

_commands: Listener | None = None
_read = _tried = -math.inf


def remember(bus: Bus, command: Mapping[str, Any]) -> None:
    """Stores the IDs if the command revokes tasks in all workers. Their messages are delayed, so they do not count as ready jobs."""
    from celery.worker.state import REVOKE_EXPIRES  # other producers do not need the modules of the worker

    body = loads(command["body"], command["content-type"], command["content-encoding"], force=True)
    if not isinstance(body, dict) or body.get("method") not in ("revoke", "terminate") or body.get("destination") or body.get("pattern"):
        return
    given = body["arguments"].get("task_id") or []
    ids = [str(id) for id in (given if isinstance(given, list | tuple | set) else [given])]
    queue, retention = bus.queue(_QUEUE), min(max(int(REVOKE_EXPIRES), 60), LONGEST_DELAY)

    def store(more: dict[str, str]) -> None:
        delay = (_cluster.details(queue, {"retention": retention})["retention"] or retention) - 1
        for start in range(0, len(ids), _IDS_PER_MESSAGE):
            fields = entry(json.dumps(ids[start : start + _IDS_PER_MESSAGE]), {"delay": delay})
            _cluster.send(queue, fields | more, {"retention": retention})
        _store_keys(bus, ids, more)

    bus.attempt(lambda: _room.send_now(queue, store))


def _key(id: str) -> str:
    return hashlib.sha256(id.encode(errors="surrogatepass")).hexdigest()[:32]


def _store_keys(bus: Bus, ids: list[str], more: dict[str, str]) -> None:
    queue = bus.queue(_KEYS)
    delay = (_cluster.details(queue, {"retention": _KEY_SECONDS, "deduplication_window": 0})["retention"] or LONGEST_DELAY) - 1
    now = datetime.now(UTC).isoformat()
    entries = [entry(json.dumps({"id": id, "time": now}), {"key": _key(id), "if_exists": "replace", "delay": delay}) for id in set(ids)]
    for start in range(0, len(entries), _IDS_PER_MESSAGE):
        for sent in queue._api.run(queue._send_batch([one | more for one in entries[start : start + _IDS_PER_MESSAGE]])):
            if isinstance(sent, FastQueueError):
                raise sent


def recall(bus: Bus, message: TaskMessage) -> None:
    """Reminds the worker in this process of the revoke of a task with a long countdown."""
    if not (_cluster.is_worker() and message.headers.get("eta")):
        return
    from celery.worker.state import REVOKE_EXPIRES, revoked

    id, sent = str(message.headers.get("id")), message.lease.job.sent

    def look() -> None:
        queue = bus.queue(_KEYS)
        with suppress(NotFoundError):
            stored = queue._api.run(queue.job(key=_key(id))._peek(deadline=_cluster.connect_deadline()))
            earlier = sent - datetime.fromisoformat(json.loads(stored["Body"])["time"])
            if earlier.total_seconds() < REVOKE_EXPIRES:  # or else the ID was used again
                revoked.add(id)

    if (datetime.now(UTC) - sent).total_seconds() > REVOKE_EXPIRES / 2:  # half, because the clocks of worker and cluster can differ
        try:
            bus.attempt(look)
        except UnavailableError as error:
            log.warning("The task %s runs, although this worker cannot check whether it is revoked: %s", id, error)


def follow(commands: Listener) -> None:
    """Names the listener that brings new revokes to the worker in this process."""
    global _commands, _tried
    _commands, _tried = commands, -math.inf


def catch_up(bus: Bus) -> None:
    """Gives the stored IDs to the worker in this process, if it is new or may have missed a command."""
    global _read, _tried
    now = time.monotonic()
    if not _cluster.is_worker() or _read >= (_commands.attentive_since() if _commands else 0) or now < _tried + _RETRY_SECONDS:
        return
    from celery.worker.state import revoked

    def read() -> None:
        for ids in bus.read(_QUEUE, _cluster.connect_deadline):
            revoked.update(ids)

    try:
        bus.attempt(read)
        _read = now
    except UnavailableError as error:  # Celery would return the messages of its running tasks
        log.warning("This worker may run revoked tasks, because it cannot read their list: %s", error)
    _tried = time.monotonic()
