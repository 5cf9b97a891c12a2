"""Finds out whether the IDs of tasks have no results yet. A carried result replaces any other, but an earlier success must stay."""

from dataclasses import dataclass
from typing import Any

from .. import _clock as time
from .._errors import FastQueueError, NotFoundError
from .._net._stream import Stream, Write
from .._outcome import as_fields

_VALID_SECONDS = 0.5
_LOOK = "Look"  # is added to a message


@dataclass
class Look:
    id: str
    asked: float
    error: FastQueueError | None = None

    def note(self, error: FastQueueError | None) -> None:
        self.error = error

    @property
    def shows_no_result(self) -> bool:
        return isinstance(self.error, NotFoundError) and time.monotonic() - self.asked < _VALID_SECONDS


def look_of(message: dict[str, Any], id: str) -> Look | None:
    """An operator can have edited the ID in the body of the message."""
    look: Look | None = message.get(_LOOK)
    return look if look and look.id == id else None


class EarlierResults:
    def __init__(self, stream: Stream) -> None:
        self._stream = stream
        self.backends: dict[str, Any] = {}
        """By the names of the tasks whose results are carried at present."""

    def look_ahead(self, messages: list[dict[str, Any]]) -> None:
        """Asks for a whole delivery in one frame, which costs less than a frame for each task that Celery takes."""
        for message in messages:
            attributes = message.get("Attributes", {})
            if (backend := self.backends.get(attributes.get("task"))) and attributes.get("id"):
                self.look(message, attributes["id"], backend)

    def look(self, message: dict[str, Any], id: str, backend: Any) -> None:
        queue, key = backend._place_of(id)
        look = message[_LOOK] = Look(id, time.monotonic())
        fields = as_fields({"QueueName": queue, "MessageDeduplicationId": key})[1:]
        self._stream.write(Write("PeekMessage", fields, look.asked + _VALID_SECONDS, look.note))
