"""Checks a signal or a stop, and returns its fields for the outbox and for a recording."""

from typing import Any

from ._errors import invalid
from ._values._codec import Codec, utf8_size


def signal_fields(name: str, value: object) -> dict[str, Any]:
    if not isinstance(name, str) or not 0 < utf8_size(name, "name") <= 128:
        raise invalid(f"The name of a signal must be a str of 1 to 128 bytes, but is {name!r:.200}.")
    text = "" if value is None else Codec("value").encode(value)
    utf8_size(text, "value")
    return {"Action": "signal", "Name": name, "MessageBody": text}


def stop_fields(reason: str, before_commit: bool) -> dict[str, Any]:
    if not isinstance(reason, str) or utf8_size(reason, "reason") > 256:
        raise invalid(f"The reason must be a str of at most 256 bytes, but is {reason!r:.300}.")
    fields: dict[str, Any] = {"Action": "stop", "MessageBody": reason}
    if before_commit:
        fields["BeforeCommit"] = True
    return fields


def cancel_fields() -> dict[str, Any]:
    return {"Action": "cancel", "MessageBody": ""}
