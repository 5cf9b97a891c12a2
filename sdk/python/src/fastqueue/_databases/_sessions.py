"""Follows the sessions of SQLAlchemy for the sends of an App."""

import os
import sys
import traceback
from contextvars import ContextVar
from typing import Any
from weakref import WeakSet, ref

from .._warnings import is_strict, mistake
from ._transactions import warn_of_action

_flushed = ContextVar[Any]("flushed", default=None)  # a weak reference to the latest transaction
_had_error = WeakSet[Any]()  # connections
_is_watching = False


def can_add_listeners() -> bool:
    """A new listener breaks an event that is under way in any thread, as when a hook imports the jobs."""
    stacks = map(traceback.walk_stack, sys._current_frames().values())
    packages = (frame.f_globals.get("__package__") for stack in stacks for frame, _ in stack)
    return {"sqlalchemy.event", "sqlalchemy.engine", "sqlalchemy.orm"}.isdisjoint(packages)


def watch_sessions() -> None:
    global _is_watching
    session = getattr(sys.modules.get("sqlalchemy.orm"), "Session", None)
    if _is_watching or not hasattr(session, "get_transaction"):  # since version 1.4
        return
    if can_add_listeners():
        from sqlalchemy import engine, event

        _is_watching = True
        event.listen(engine.Engine, "handle_error", _note_error)  # for send_on_commit
        if is_strict("send_in_transaction"):
            event.listen(session, "after_flush", lambda one, _: _flushed.set(ref(one.get_transaction())))


def running_hooks(session: Any) -> set[str]:
    """Returns the names of the session's events whose listeners have led to this call."""
    frames = (frame for frame, _ in traceback.walk_stack(sys._getframe()))
    calls = (one.f_locals for one in frames if one.f_globals.get("__name__") == "sqlalchemy.event.attr")
    return {getattr(call.get("self"), "name", "") for call in calls if any(one is session for one in call.get("args", ()))}


def _note_error(context: Any) -> None:
    if context.connection is not None:
        _had_error.add(context.connection)


def _connections(transaction: Any) -> set[Any]:
    """SQLAlchemy has no public name for them. A version without this one must not break sends."""
    return {one[0] for one in list(getattr(transaction, "_connections", {}).values())}


def check_flushed(queue: str, action: str | None) -> None:
    """The fixtures of tests often flush and never commit, so a bound test node turns this off."""
    transaction = (latest := _flushed.get()) and latest()
    if not (transaction and transaction.is_active) or "PYTEST_FASTQUEUE" in os.environ:
        return
    if all(getattr(one, "_is_autocommit_isolation", lambda: True)() for one in _connections(transaction)):
        return
    if action:
        warn_of_action(queue, action, "session")
    else:
        problem = "a job is sent while a session has uncommitted writes, so it can run before the commit, or after a rollback"
        advice = "Use send_on_commit or send_to_outbox with using=session."
        mistake("send_in_transaction", f"Queue {queue}: {problem}. {advice}")


def raise_if_aborted(transaction: Any) -> None:
    """After an error, PostgreSQL rejects all statements, and silently turns COMMIT into ROLLBACK."""
    for one in _connections(transaction):
        if one.dialect.name == "postgresql" and (one in _had_error or not _is_watching):
            one.exec_driver_sql("SELECT 1 /* send_on_commit: roll back after an SQL error */").close()
