"""The jobs of job.send, until a delete, a restart or the save of a step sends them."""

from collections.abc import Callable
from typing import Any

from ._databases._transactions import watch_rollback
from ._errors import invalid
from ._message import MAX_MESSAGE_BYTES, size

_MAX_SENDS = 500


class Sends:
    """The jobs of one write. The sender is "job" or "step"."""

    __slots__ = ("_bytes", "_jobs", "_sender")

    def __init__(self, sender: str) -> None:
        self._jobs: list[tuple[dict[str, Any], Callable[[], bool] | None]] = []
        self._sender = sender
        self._bytes = 0

    @property
    def jobs(self) -> list[dict[str, Any]]:
        return self.since(0)

    @property
    def count(self) -> int:
        return len(self._jobs)

    def since(self, count: int) -> list[dict[str, Any]]:
        """A rollback of the transaction around job.send drops its job."""
        return [fields for fields, is_dropped in self._jobs[count:] if not (is_dropped and is_dropped())]

    def add(self, fields: dict[str, Any]) -> None:
        total = self._bytes + size(fields)
        if len(self._jobs) == _MAX_SENDS or total > MAX_MESSAGE_BYTES:
            limit = f"A {self._sender} can have {_MAX_SENDS} follow-up jobs with 1 MiB together."
            raise invalid(f"{limit} Send more with queue.send_many.")
        self._jobs.append((fields, watch_rollback()))
        self._bytes = total


def queues_of(fields: dict[str, Any]) -> str:
    """Returns Outcome.follow_ups for the fields of a write."""
    return " ".join(one["Queue"] for one in fields.get("Send", ()))


def targets_of(fields: dict[str, Any]) -> str:
    """Returns Outcome.follow_ups for a Wait or a Try: the queues of its children and its compensation."""
    return " ".join(one["Queue"] for one in (fields, fields.get("OnRollback", {})) if "Queue" in one)
