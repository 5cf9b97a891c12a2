"""A message of kombu as the body of a job. The name and arguments of a task come first, for the console."""

import base64
import time
from collections.abc import Mapping
from typing import Any

from celery.utils.time import maybe_iso8601, maybe_make_aware
from kombu.utils import json

from .._message import entry

LONGEST_DELAY = 3650 * 86400
HIGHEST_PRIORITY = 9

_SHOWN = {"task": "task", "argsrepr": "args", "kwargsrepr": "kwargs", "id": "id"}  # headers, and their names in the body


def wrap(message: Mapping[str, Any]) -> dict[str, Any]:
    headers, body = dict(message["headers"]), message["body"]
    envelope = {name: headers.pop(header) for header, name in _SHOWN.items() if header in headers}
    try:
        envelope["body"] = body if isinstance(body, str) else body.decode()
        envelope["body"].encode()
    except UnicodeError:
        envelope.pop("body", None)
        envelope["base64"] = base64.b64encode(body.encode(errors="surrogatepass") if isinstance(body, str) else body).decode()
    kept = ("content-type", "content-encoding", "properties")
    return envelope | {name: message[name] for name in kept} | {"headers": headers}


def unwrap(envelope: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the arguments of kombu.Message."""
    return {
        "body": base64.b64decode(envelope["base64"]) if "base64" in envelope else envelope["body"].encode(),
        "content_type": envelope["content-type"],
        "content_encoding": envelope["content-encoding"],
        "headers": envelope["headers"] | {header: envelope[name] for header, name in _SHOWN.items() if name in envelope},
        "properties": envelope["properties"],
        "delivery_info": dict(envelope["properties"]["delivery_info"]),
    }


def to_entry(envelope: Mapping[str, Any], priority: int, delay: int | None) -> dict[str, Any]:
    """The attributes let operators filter by the name or ID of a task."""
    attributes = {name: str(envelope[name]) for name in ("task", "id") if envelope.get(name)}
    return entry(json.dumps(envelope, separators=(",", ":")), {"priority": priority or None, "delay": delay, "attributes": attributes})


def delay_of(envelope: Mapping[str, Any]) -> int | None:
    """Returns the whole seconds until the ETA. The worker waits for the rest of a second itself."""
    eta = envelope["headers"].get("eta")
    seconds = maybe_make_aware(maybe_iso8601(eta)).timestamp() - time.time() if eta else 0  # as in the worker, no time zone means UTC
    return min(int(seconds), LONGEST_DELAY) if seconds >= 1 else None
