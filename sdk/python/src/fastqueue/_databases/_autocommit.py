"""Keeps a job that leaves Django's autocommit off from losing its own writes, and those of later jobs."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from .._endings import Failed
from .._log_context import RunningJob
from . import _django

_ROLLED_BACK = (
    "autocommit_off: the job has left autocommit off and a transaction open, which was rolled back. "
    "Use transaction.atomic, or commit and restore autocommit in a finally block"
)


def _without_autocommit() -> list[Any]:
    connections = (one for one in _django.connections() if one.connection and one.settings_dict["AUTOCOMMIT"])
    return [one for one in connections if not one.autocommit and not one.in_atomic_block]


def _restore(off_before: list[Any]) -> bool:
    """Reports whether it has rolled a transaction back. A job that has committed its writes need not fail."""
    was_open = False
    for connection in (one for one in _without_autocommit() if one not in off_before):
        was_open |= _django._has_manual_transaction(connection)
        try:
            connection.rollback()
            connection.set_autocommit(True)
        except Exception:  # the next job gets a new connection
            connection.close()
    return was_open


@contextmanager
def restoring_autocommit(job: RunningJob) -> Iterator[None]:
    """Surrounds a plain handler, and a plain step, which must not be saved without its writes."""
    off_before = _without_autocommit()
    try:
        yield
    finally:
        is_rolled_back = _restore(off_before)
        if is_rolled_back and job._flow and job._flow.ended:  # a failure wins over a wait
            job._flow.end(Failed(_ROLLED_BACK))
    if is_rolled_back:
        raise Failed(_ROLLED_BACK)
