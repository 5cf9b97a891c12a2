"""A message of kombu as the body of a job. The name and arguments of a task come first, for the console.

The SQS interface serves the same queues, so jobs also have the fields that a worker with sqs:// needs.
"""

import base64
import re
import time
from collections.abc import Iterator, Mapping
from typing import Any

from celery.utils.time import maybe_iso8601, maybe_make_aware
from kombu.utils import json

from .._errors import InvalidError, invalid
from .._message import MAX_MESSAGE_BYTES, entry, size

LONGEST_DELAY = 3650 * 86400

_LONGEST_COPY = 4096  # of a binary body. A larger copy would nearly double what a backlog takes of its quota
_SHOWN = {"task": "task", "argsrepr": "args", "kwargsrepr": "kwargs", "id": "id"}  # headers, and their names in the body
_BASE64 = re.compile(r"[A-Za-z0-9+/]*={0,2}")
_ESCAPES = re.compile(r"(?:\\u[0-9a-f]{4}|\\\\)+")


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


def read(text: str) -> dict[str, Any]:
    """Returns the envelope in the body of a job, which can also come from sqs://."""
    fields: dict[str, Any] = json.loads(base64.b64decode(text) if text.startswith("eyJ") else text)  # how base64 begins an object
    properties = fields["properties"]
    if fields.keys() & {"base64", *_SHOWN.values()}:  # without the copies for sqs://
        fields["headers"] = {name: value for name, value in fields["headers"].items() if name not in _SHOWN}
        if "base64" in fields:
            fields.pop("body", None)
    elif "delivery_tag" in properties:  # the format of kombu
        is_base64 = properties.get("body_encoding") == "base64" and _BASE64.fullmatch(fields["body"])  # the property can be foreign
        fields = wrap(fields | {"body": base64.b64decode(fields["body"]) if is_base64 else fields["body"]})
    properties.pop("body_encoding", None)
    return fields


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


def to_entry(
    envelope: Mapping[str, Any], priority: int, delay: int | None, group: str | None, transport_options: Mapping[str, Any]
) -> dict[str, Any]:
    """The attributes let operators filter by the name or ID of a task."""
    attributes = {name: str(envelope[name]) for name in ("task", "id") if envelope.get(name)}
    room = MAX_MESSAGE_BYTES - size({"MessageBody": "", "MessageAttributes": attributes})
    body = _text_within(envelope, room, _LONGEST_COPY if transport_options.get("sqs_workers") else 0)
    return entry(body, {"priority": priority or None, "delay": delay, "attributes": attributes, "group": group})


def after_rejection(rejected: dict[str, Any], error: InvalidError) -> dict[str, Any] | None:
    """Returns another entry for the same task, if the cluster and the settings of its queue may accept that one."""
    try:
        envelope = read(rejected["MessageBody"])
    except Exception:  # a result or the like
        return None
    other = dict(rejected)
    if error.code == "message_too_long":
        room = len(rejected["MessageBody"].encode()) - 1
        if len((text := _text_within(envelope, room)).encode()) <= room:
            other["MessageBody"] = text
    elif "FIFO queue" in error.detail:  # like sqs://. The worker waits for an ETA itself
        other = {name: value for name, value in other.items() if name not in ("Priority", "DelaySeconds")}
        other.setdefault("MessageGroupId", group_of(envelope["properties"]) or "default")
    return None if other == rejected else other


def group_of(properties: Mapping[str, Any]) -> str | None:
    """Returns None also for a group that the cluster cannot store."""
    given = properties.get("MessageGroupId")
    group = "" if given is None else str(given)
    return group if group and group.isprintable() and len(group.encode()) <= 128 else None


def check_sqs_options(properties: Mapping[str, Any], has_groups: bool) -> None:
    """Rejects the options of sqs:// that would have no effect."""
    if properties.get("MessageDeduplicationId"):
        raise invalid("MessageDeduplicationId has no effect with fastqueue://, so each task that you send would run. Remove it.")
    if has_groups and (group := properties.get("MessageGroupId")) not in (None, "") and not group_of(properties):
        raise invalid(f"MessageGroupId must be printable text of up to 128 bytes, but is {group!r:.200}. Use a hash of it.")


def _text_within(envelope: Mapping[str, Any], room_bytes: int, longest_copy: int = 0) -> str:
    """Returns the first text that fits, or else the shortest."""
    for text in _texts(dict(envelope), longest_copy):
        if len(text.encode()) <= room_bytes:
            break
    return text


def _texts(envelope: dict[str, Any], longest_copy: int) -> Iterator[str]:
    """Yields ever shorter texts. Our workers read a binary body only from "base64", and those with sqs:// only from "body"."""

    def dumps(more: dict[str, Any], body_encoding: str | None) -> str:
        properties = {name: value for name, value in envelope["properties"].items() if name != "body_encoding"}
        properties |= {"body_encoding": body_encoding} if body_encoding else {}
        return str(json.dumps(envelope | more | {"properties": properties}, separators=(",", ":")))

    if "body" in envelope and envelope["headers"].get("compression"):  # sqs:// decompresses only bytes
        envelope["base64"] = base64.b64encode(envelope.pop("body").encode()).decode()
    encoding, body = ("base64", {"body": envelope["base64"]}) if "base64" in envelope else (None, {})
    copies = body | {"headers": envelope["headers"] | {name: envelope[name] for name in ("task", "id") if name in envelope}}
    if len(envelope.get("base64", "")) <= longest_copy:
        yield dumps(copies, encoding)
        if not encoding and (envelope["content-type"], envelope["content-encoding"]) == ("application/json", "utf-8"):
            envelope["body"] = unescaped(envelope["body"])
        yield unescaped(dumps(copies, encoding))
    # A worker with sqs:// would delete a task without the copies. With an unknown encoding, it fails before that.
    yield unescaped(dumps({"body": envelope.get("body", "-")}, "fastqueue"))
    yield unescaped(dumps({}, None))


def unescaped(text: str) -> str:
    """Returns the same JSON with characters instead of escapes, of which "ж" needs 2 bytes instead of 6. Lone surrogates stay escaped."""
    text = _ESCAPES.sub(lambda escapes: json.dumps(json.loads(f'"{escapes[0]}"'), ensure_ascii=False)[1:-1], text)
    return text.encode(errors="backslashreplace").decode()


def delay_of(envelope: Mapping[str, Any]) -> int | None:
    """Returns the whole seconds until the ETA. The worker waits for the rest of a second itself."""
    eta = envelope["headers"].get("eta")
    seconds = maybe_make_aware(maybe_iso8601(eta)).timestamp() - time.time() if eta else 0  # as in the worker, no time zone means UTC
    return min(int(seconds), LONGEST_DELAY) if seconds >= 1 else None
