"""Checks, converts and compares the settings of a queue. A node would ignore a misspelt name."""

import json
import math
from collections.abc import Iterable, Mapping
from datetime import timedelta
from typing import Any, get_args

from ._errors import ConflictError, invalid
from ._message import seconds
from ._queue_settings import QueueSettings
from ._retired_options import RETIRED_OPTIONS, check_retired
from ._settings import check_names


def api_fields(settings: QueueSettings, known: type = QueueSettings) -> dict[str, object]:
    """Returns the settings as the API takes them. The node checks their ranges."""
    check_names(settings, known)
    check_retired(settings)
    fields = {name: value for name, value in settings.items() if name not in RETIRED_OPTIONS}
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


def check_topics(queue: str, given: Mapping[str, Any], actual: Mapping[str, Any]) -> None:
    """Raises an error if the queue is a stranger's or of another kind, or if jobs would not reach their subscribers and so be lost."""
    has = actual.get("topics", [])
    if actual.get("refusal"):
        detail = actual["refusal"]
    elif given.get("topic") and not actual.get("topic"):
        detail = f"The queue {queue} exists, and cannot become a topic. Delete it, or choose another name."
    elif given.get("limiter") and not actual.get("limiter"):
        detail = f"The queue {queue} exists, and cannot become a limiter. Delete it, or choose another name."
    elif missing := [name for name in given.get("topics") or () if name not in has]:
        detail = f"The queue {queue} exists, and does not subscribe to {', '.join(missing)}. "
        detail += f"Subscribe with queue.update(topics={json.dumps(has + missing)})."
    else:
        return
    raise ConflictError(detail, code="queue_exists", status=409)


def differences(given: Mapping[str, Any], actual: Mapping[str, Any]) -> list[str]:
    """Describes the given settings that a queue does not have. It can have more tags than the given ones."""
    found = []
    for name, value in given.items():
        has = actual.get(name)
        if isinstance(value, dict) and isinstance(has, dict):
            has = {tag: has.get(tag, "") for tag in value}
        if value is not None and name in actual and has != value:
            found.append(f"{name} is {has!r}, not {value!r}")
    return found
