"""The options of a message, and its fields in the API."""

import math
import re
from collections.abc import Mapping
from datetime import UTC, datetime, timedelta, tzinfo
from typing import Any, Literal, Protocol, TypedDict, Unpack, get_args
from zoneinfo import ZoneInfo

from ._errors import invalid
from ._settings import check_names
from ._values._codec import utf8_size
from ._values._notes import META_ATTRIBUTE, Noted
from ._values._zones import check_without_notes

MAX_MESSAGE_BYTES = 1 << 20  # also of all messages of one request
MAX_ATTRIBUTES = 10

IfExists = Literal["ignore", "replace", "update", "once", "signal"]


class Named(Protocol):
    """A set or a queue, of either client."""

    name: str


class SendOptions(TypedDict, total=False):
    """The options of a job. None means the default. Times are whole seconds, and are rounded up."""

    delay: float | timedelta | None
    """Seconds until the job is ready, up to ten years. It must be shorter than the retention of the queue.
    FIFO queues reject it. Default: the delay of the queue."""
    at: datetime | None
    """The time at which the job is ready, instead of delay. It needs a time zone, and one in the past means now.
    FIFO queues, schedules and the job of a set reject it. Default: none."""
    priority: int | None
    """From -9 to 9. Higher ones run first, and the others wait as long as there are any.
    FIFO queues take only 0. Default: 0."""
    group: str | None
    """The customer or order of the job, in up to 128 bytes. Groups share the workers fairly.
    A FIFO queue needs a group, and runs each one in order. Default: none."""
    key: str | None
    """The deduplication key, in up to 128 bytes. While it is taken, a send stores nothing and returns the first job.
    Most queues free it 5 minutes after the send, whether or not the job has ended (deduplication_window). Default: none."""
    if_exists: IfExists | None
    """What happens if a job with this `key` has not ended. The deduplication window then plays no part.
    "ignore" stores nothing. "replace" cancels the older job, and the delay begins again (debounce). "update" cancels it, too,
    but keeps its time (throttle). With both, a running job goes on, and the new one waits for it. FIFO queues reject both.
    "signal" gives the payload to the older job as the signal "message", also if that job is dead.
    "once" is like "ignore", but also counts a dead job, a kept one that is done or stopped, and the window.
    Default: none, so the window decides."""
    attributes: Mapping[str, str] | None
    """Up to 10 strings by name, which count towards the 1 MiB of the payload. Default: none."""
    keep: float | timedelta | None
    """Seconds for which the job stays after its end, up to 30 days. `result()` works only for a kept job.
    Default: keep_finished of the queue, which is 0 unless you set it."""
    set: str | Named | None
    """The set that counts the job, or its name. After its seal, only follow-up jobs and children of its members can join.
    Default: none, also for a follow-up job of a member."""


class Message[In]:
    """A payload with SendOptions of its own, which replace those of send_many."""

    __slots__ = ("data", "options")

    def __init__(self, data: In, **options: Unpack[SendOptions]) -> None:
        self.data = data
        self.options = options


class _DefaultZone(str):
    """Tells a missing time zone from an explicit UTC. A node cannot, so it lets a zone in `cron` replace both."""


DEFAULT_ZONE: str = _DefaultZone("UTC")

# A zone before the fields or after them. Six fields can also end with a weekday.
_ZONE_IN_CRON = re.compile(r"TZ=(\S+)|^\s*(?:@\S+\s+|(?:\S+\s+){5,})([a-z]{2}[^\s)]*)[\s)]*$", re.IGNORECASE)
_FITS_UTC = re.compile(r"(Etc/)?UTC$|sun|mon|tue|wed|thu|fri|sat", re.IGNORECASE)


def zone_name(zone: str | tzinfo, cron: object) -> str:
    """Returns the name of the time zone that a program has given with a cron expression."""
    if zone is DEFAULT_ZONE:
        return "UTC"
    name = zone.key if isinstance(zone, ZoneInfo) else "UTC" if zone == UTC else zone
    if not isinstance(name, str):
        raise invalid(f'time_zone must be a name such as "Europe/Berlin", the ZoneInfo of such a name, or UTC, but is {zone!r}.')
    found = _ZONE_IN_CRON.search(cron) if isinstance(cron, str) and name.upper() == "UTC" else None
    if found and not _FITS_UTC.match(other := found[1] or found[2]):
        raise invalid(f"cron names the zone {other}, but time_zone is UTC. Remove one of them.")
    return name


def timestamp(name: str, value: object) -> str:
    if not isinstance(value, datetime) or value.utcoffset() is None:
        raise invalid(f"{name} must be a datetime with a time zone, such as datetime.now(UTC).")
    return value.isoformat()


def seconds(name: str, value: object) -> float:
    if isinstance(value, timedelta):
        value = value.total_seconds()
    if isinstance(value, bool) or not isinstance(value, int | float) or not 0 <= value < math.inf:
        raise invalid(f"{name} must be a number of seconds from 0, or a timedelta, but is {value!r}.")
    return value


def timeout_seconds(value: object) -> float:
    number = value.total_seconds() if isinstance(value, timedelta) else value
    if isinstance(number, bool) or not isinstance(number, int | float) or not 0 < number < math.inf:
        raise invalid(f"timeout must be a number of seconds above 0, or a timedelta, but is {value!r}.")
    return number


def entry(body: str, options: SendOptions) -> dict[str, Any]:
    """Returns the fields of a message. The node checks their ranges."""
    check_names(options, SendOptions)
    fields: dict[str, Any] = {"MessageBody": body}
    for name, value in options.items():
        if value is not None:
            fields[_FIELDS[name]] = _value(name, value)
    if isinstance(body, Noted):
        if fields.get("IfExists") == "signal":
            check_without_notes(body, "payload")
        if len(attributes := fields.get("MessageAttributes", {})) >= MAX_ATTRIBUTES:
            raise invalid(f"Time zones and unset fields need one of the {MAX_ATTRIBUTES} attributes. Send fewer attributes.")
        fields["MessageAttributes"] = attributes | {META_ATTRIBUTE: body.packed()}
    if fields.get("IfExists", "ignore") not in ("ignore", "once") and "MessageDeduplicationId" not in fields:  # FIFO queues can make keys
        raise invalid("if_exists needs a key, which names the older job.")
    if size(fields) > MAX_MESSAGE_BYTES:
        advice = "Store the data elsewhere, and send its address."
        raise invalid(f"The message has {size(fields)} bytes, and the limit is {MAX_MESSAGE_BYTES}. {advice}", "message_too_long")
    return fields


_FIELDS = {
    "delay": "DelaySeconds",
    "at": "ReadyAt",
    "priority": "Priority",
    "group": "MessageGroupId",
    "key": "MessageDeduplicationId",
    "if_exists": "IfExists",
    "attributes": "MessageAttributes",
    "keep": "KeepSeconds",
    "set": "Set",
}


def _value(name: str, value: object) -> object:
    if name in ("delay", "keep"):
        return math.ceil(seconds(name, value))
    if name == "at":
        return timestamp(name, value)
    if name == "priority":
        if isinstance(value, bool) or not isinstance(value, int):
            raise invalid(f"priority must be a whole number, but is {value!r}.")
        return value
    if name == "attributes":
        if not isinstance(value, Mapping) or not all(isinstance(text, str) for item in value.items() for text in item):
            raise invalid("attributes must be a dict whose names and values are str.")
        return dict(value)
    if name == "if_exists" and value not in get_args(IfExists):
        raise invalid(f'if_exists must be "ignore", "replace" or "update", or else "once" or "signal", but is {value!r}.')
    if name == "set":
        value = getattr(value, "name", value)
    if not isinstance(value, str) or utf8_size(value, name) > 128:
        raise invalid(f"{name} must be a str of at most 128 bytes.")
    return value


def size(fields: Mapping[str, Any]) -> int:
    """Returns the bytes that count for MAX_MESSAGE_BYTES."""
    total = utf8_size(fields["MessageBody"], "payload")
    for name, value in fields.get("MessageAttributes", {}).items():
        total += utf8_size(name + value, "attribute")
    return total
