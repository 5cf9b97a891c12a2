"""Keeps the IDs of revoked tasks for workers that start later. On Redis, they ask the running workers, if there are any."""

import json
from collections.abc import Mapping
from typing import Any

from kombu.serialization import loads

from .._message import entry
from . import _cluster
from ._bus import Bus
from ._envelope import LONGEST_DELAY

_QUEUE = "_revoked"
_IDS_PER_MESSAGE = 1000


def remember(bus: Bus, command: Mapping[str, Any]) -> None:
    """Stores the IDs if the command revokes tasks in all workers. Their messages are delayed, so they do not count as ready jobs."""
    from celery.worker.state import REVOKE_EXPIRES  # other producers do not need the modules of the worker

    body = loads(command["body"], command["content-type"], command["content-encoding"], force=True)
    if not isinstance(body, dict) or body.get("method") not in ("revoke", "terminate") or body.get("destination") or body.get("pattern"):
        return
    given = body["arguments"].get("task_id") or []
    ids = [str(id) for id in (given if isinstance(given, list | tuple | set) else [given])]
    queue, retention = bus.queue(_QUEUE), min(max(int(REVOKE_EXPIRES), 60), LONGEST_DELAY)

    def store() -> None:
        delay = (_cluster.details(queue, {"retention": retention})["retention"] or retention) - 1
        for start in range(0, len(ids), _IDS_PER_MESSAGE):
            _cluster.send(queue, entry(json.dumps(ids[start : start + _IDS_PER_MESSAGE]), {"delay": delay}), {"retention": retention})

    bus.attempt(store)


def recall(bus: Bus) -> None:
    """Gives the stored IDs to the worker in this process."""
    from celery.worker.state import revoked

    def read() -> None:
        for ids in bus.read(_QUEUE, _cluster.connect_deadline):
            revoked.update(ids)

    bus.attempt(read)
