"""Checks and converts the settings of queues, and sends them to the planner of a node."""

import math
from collections.abc import Iterable
from datetime import timedelta
from typing import Any, get_args

from ._errors import invalid
from ._message import seconds
from ._net._calls import Api, Call
from ._queue_settings import QueueSettings
from ._settings import check_names


def api_fields(settings: QueueSettings, known: type = QueueSettings) -> dict[str, object]:
    """Returns the settings as the API takes them. The node checks their ranges, but would ignore a misspelt name."""
    check_names(settings, known)
    fields = dict(settings)
    for name, value in settings.items():
        if isinstance(value, timedelta) and timedelta in get_args(known.__annotations__[name]):
            fields[name] = math.ceil(seconds(name, value))
        elif name in ("dead_letter_queue", "on_dead", "limited_by"):
            fields[name] = getattr(value, "name", value)
        elif name in ("topics", "remove_subscribers", "nonblocking_topics") and value is not None:
            fields[name] = _names(name, value)
    return fields


def _names(setting: str, queues: object) -> list[str]:
    """Returns the names as the cluster stores them."""
    if isinstance(queues, Iterable) and not isinstance(queues, str):
        names: list[Any] = [getattr(one, "name", one) for one in queues]
        if all(isinstance(name, str) for name in names):
            return sorted(set(names))
    raise invalid(f'{setting} must be a list of queues or their names, such as ["orders.paid"], but is {queues!r}.')


def deploy(api: Api, mode: str, **fields: object) -> Call[dict[str, Any]]:
    """Returns the changes, notes, ready queues and undeclared queues for the declarations in `fields`."""
    effect = "none" if mode == "plan" else "repeatable"
    response: dict[str, Any] = yield from api.request("POST", "/v1/deployments", {"mode": mode, **fields}, effect=effect, expect="changes")
    return response
