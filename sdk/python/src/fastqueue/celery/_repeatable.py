"""Gives tasks deduplication keys, so that another worker can repeat sends that were interrupted."""

import hashlib
import math
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import Any

from .._errors import AuthError


@dataclass
class Sends:
    name: str
    since: int  # the number of a message from before the first attempt
    counts: Counter[str] = field(default_factory=Counter)  # by task name; IDs can differ in a repeat
    refusal: AuthError | None = None  # Celery does not pass on the errors of error callbacks


_current = ContextVar[Sends | None]("fastqueue_sends", default=None)


@contextmanager
def repeatable(name: str, since: int) -> Iterator[Sends]:
    """The broker ignores the tasks that a block with the same arguments has already sent."""
    sends = Sends(name, since)
    token = _current.set(sends)
    try:
        yield sends
    finally:
        _current.reset(token)


def add_key(entry: dict[str, Any], task_name: str | None) -> None:
    if task_name and (sends := _current.get()):
        sends.counts[task_name] += 1
        text = ascii((sends.name, sends.since, task_name, sends.counts[task_name]))
        entry["MessageDeduplicationId"] = "chord:" + hashlib.sha256(text.encode()).hexdigest()[:32]


def begin_chord(group_id: str) -> float:
    """Returns the message number from which the chord's events can belong to an earlier attempt.

    Those events must stay, because their tasks are not sent again. A chord that gets another ID
    in each attempt also gets other keys, so that all its tasks are sent.
    """
    if not (sends := _current.get()):
        return math.inf
    sends.name += f" {group_id}"
    return sends.since


def note_refusal(error: AuthError) -> None:
    if sends := _current.get():
        sends.refusal = error
