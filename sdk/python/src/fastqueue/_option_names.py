"""Rewrites the errors of a node, which name fields of the API, with the arguments of this library."""

import re

OPTIONS = {
    "DelaySeconds": "delay",
    "Ended": "ended",
    "IfExists": "if_exists",
    "KeepSeconds": "keep",
    "MessageAttributes": "attributes",
    "MessageBody": "data",
    "MessageDeduplicationId": "key",
    "MessageGroupId": "group",
    "MessageId": "id",
    "Priority": "priority",
    "ReadyAt": "at",
    "Set": "set",
    "VisibilityTimeout": "visibility_timeout",
}

# Quoted text and names are the user's own, and "Set" can begin a sentence.
_FIELD = re.compile(rf'"[^"]*"|(?:queue|schedule|set) \S+|Set (?!must)|\b(?:message\.)?({"|".join(OPTIONS)})\b')


def with_option_names(detail: str) -> str:
    detail = _FIELD.sub(lambda found: OPTIONS.get(found[1], found[0]), detail)
    return re.sub(r"^Send\[(\d+)\]\.(\S+)", lambda found: f"{found[2]} of follow-up job {int(found[1]) + 1}", detail)


def with_position(detail: str, before: int | None) -> str:
    """Counts the entry of a batch after the messages of earlier batches. before is None for a single send."""
    return re.sub(
        r"^Entries\[(\d+)\]\.(\S+)",
        lambda found: found[2] + ("" if before is None else f" of message {before + int(found[1]) + 1}"),
        detail,
    )
