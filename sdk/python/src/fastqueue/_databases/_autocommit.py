"""Keeps a job that leaves Django's autocommit off from losing its own writes, and those of later jobs."""

from collections.abc import Awaitable, Iterator
from contextlib import contextmanager
from importlib import import_module
from typing import Any

from .._endings import Failed
from .._log_context import RunningJob
from . import _django

_ROLLED_BACK = (
    "autocommit_off: the job has left autocommit off and a transaction open, which was rolled back. "
    "Use transaction.atomic, or commit and restore autocommit in a finally block"
)


def _restore(off_before: list[Any]) -> bool:
    """Reports whether it has rolled a transaction back. A job that has committed its writes need not fail."""
    was_open = False
    for connection in (one for one in _django.without_autocommit() if one not in off_before):
        was_open |= _django.note_rollback(connection)
        try:
            connection.rollback()
            connection.set_autocommit(True)
        except Exception:  # the next job gets a new connection
            connection.close()
    return was_open


@contextmanager
def restoring_autocommit(job: RunningJob) -> Iterator[None]:
    """Surrounds a plain handler, and a plain step, which must not be saved without its writes."""
    off_before = _django.without_autocommit()
    try:
        yield
    finally:
        is_rolled_back = _restore(off_before)
        if is_rolled_back:
            _fail_wait(job)
    if is_rolled_back:
        raise Failed(_ROLLED_BACK)


async def restoring_autocommit_async[T](job: RunningJob, work: Awaitable[T]) -> T:
    """Awaits an async handler or step. Async jobs share a connection, so a rollback fails each job that has used the transaction."""
    is_rolled_back = False
    try:
        value = await work
    finally:
        if used := dict(job._manual_transactions or {}):
            await import_module("asgiref.sync").sync_to_async(_restore)([])
            if is_rolled_back := any(_django.rollbacks.get(one, 0) > before for one, before in used.items()):
                job._manual_transactions = None
                _fail_wait(job)
    if is_rolled_back:
        raise Failed(_ROLLED_BACK)
    return value


def _fail_wait(job: RunningJob) -> None:
    if job._flow and job._flow.ended:  # a failure wins over a wait
        job._flow.end(Failed(_ROLLED_BACK))
