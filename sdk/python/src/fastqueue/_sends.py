"""The jobs of job.send, until a delete, a restart or the save of a step sends them."""

from functools import partial
from typing import Any

from ._databases._transactions import atomic
from ._errors import invalid
from ._message import MAX_MESSAGE_BYTES, size
from ._warnings import is_strict, mistake

_MAX_SENDS = 500


class Sends:
    """The jobs of one write. The sender is "job" or "step"."""

    __slots__ = ("_bytes", "_sender", "_uncommitted", "jobs")

    def __init__(self, sender: str) -> None:
        self.jobs: list[dict[str, Any]] = []
        self._sender = sender
        self._bytes = 0
        self._uncommitted: list[Any] = []  # a connection of Django for each job, until its commit

    def add(self, fields: dict[str, Any]) -> None:
        total = self._bytes + size(fields)
        if len(self.jobs) == _MAX_SENDS or total > MAX_MESSAGE_BYTES:
            limit = f"A {self._sender} can have {_MAX_SENDS} follow-up jobs with 1 MiB together."
            raise invalid(f"{limit} Send more with queue.send_many.")
        self.jobs.append(fields)
        self._bytes = total
        for connection in atomic():
            if is_strict("send_in_transaction") and connection not in atomic(of_test=True):
                self._uncommitted.append(connection)
                connection.on_commit(partial(self._uncommitted.remove, connection))

    def check_committed(self, queue: str) -> None:
        if self._uncommitted and not atomic():
            problem = "the transaction around job.send was rolled back, but its job is still sent"
            mistake("send_in_transaction", f"Queue {queue}: {problem}. Call job.send after the atomic block.")


def queues_of(fields: dict[str, Any]) -> str:
    """Returns Outcome.follow_ups for the fields of a write."""
    return " ".join(one["Queue"] for one in fields.get("Send", ()))


def targets_of(fields: dict[str, Any]) -> str:
    """Returns Outcome.follow_ups for a Wait or a Try: the queues of its children and its compensation."""
    return " ".join(one["Queue"] for one in (fields, fields.get("OnRollback", {})) if "Queue" in one)
