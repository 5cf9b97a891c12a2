"""Follows the writes of SQLAlchemy. An open transaction alone means nothing, because any read begins one."""

import re
import sys
import traceback
from collections.abc import Iterable
from contextlib import suppress
from contextvars import ContextVar
from typing import Any
from weakref import WeakSet, ref

from .._log_context import current_job, inside

_WRITE = re.compile(r"\s*(INSERT|UPDATE|DELETE|MERGE)\b", re.IGNORECASE)
_MAX_WRITERS = 8  # of one thread or task; a loop can use any number of sessions, one after the other

# A writer is a session, or a connection's transaction that has written. Each entry has the job that used the writer,
# and a weak reference. The tuple never changes, because new tasks and a worker's threads inherit it.
_writers = ContextVar[tuple[tuple[object, ref[Any]], ...]]("fastqueue_writers", default=())
_outer = WeakSet[Any]()  # transactions around a session that has ended its own, as in tests
_had_error = WeakSet[Any]()  # connections
_is_watching = False


def _can_add_listeners() -> bool:
    """A new listener breaks an event that is under way in any thread, as when a hook imports the jobs."""
    stacks = map(traceback.walk_stack, sys._current_frames().values())
    packages = (frame.f_globals.get("__package__") for stack in stacks for frame, _ in stack)
    return {"sqlalchemy.event", "sqlalchemy.engine", "sqlalchemy.orm"}.isdisjoint(packages)


def watch_sessions() -> None:
    """Call it as early as possible, and again later, because the program may not have imported SQLAlchemy yet."""
    global _is_watching
    if _is_watching or not (module := sys.modules.get("sqlalchemy.engine")):
        return
    if hasattr(getattr(module, "Connection", None), "get_transaction") and _can_add_listeners():  # since version 1.4
        from sqlalchemy import engine, event, orm

        _is_watching = True
        event.listen(engine.Engine, "handle_error", _note_error)
        event.listen(engine.Engine, "after_cursor_execute", _note_statement)
        # Any listener for do_orm_execute would break yield_per before SQLAlchemy 2.0.50.
        for name in "after_attach", "loaded_as_persistent":
            event.listen(orm.Session, name, _note_writer)
        for name in "after_commit", "after_transaction_end":
            event.listen(orm.Session, name, _note_end)


def _note_writer(writer: Any, *_: object) -> None:
    if step := inside.get():
        step.writers.add(writer)
    if (entry := (current_job.get(), ref(writer))) not in (known := _writers.get()):
        _writers.set((entry, *(one for one in known if one[1]()))[:_MAX_WRITERS])


def _note_statement(connection: Any, cursor: object, statement: str, parameters: object, context: Any, *_: object) -> None:
    with suppress(Exception):  # a driver can take statements that are no str
        if (getattr(context, "is_crud", False) or _WRITE.match(statement)) and not connection._is_autocommit_isolation():
            _note_writer(transaction := connection.get_transaction())
            _outer.discard(transaction)


def _note_end(session: Any, ended: Any = None) -> None:
    is_inner = ended.parent if ended else session.in_nested_transaction()
    if not is_inner and hasattr(session.bind, "get_transaction") and (outer := session.bind.get_transaction()):
        _outer.add(outer)


def has_writes(writers: Iterable[Any]) -> bool:
    """Reports whether one of the writers has changes that are not committed."""
    for one in writers:
        with suppress(Exception):  # another task may be using the session
            if not hasattr(one, "dirty"):
                if one.is_active and one not in _outer:
                    return True
            elif one.new or one.deleted or any(map(one.is_modified, one.dirty)):
                return True
    return False


def context_has_writes() -> bool:
    """Like has_writes, for what this job, task or thread has used."""
    known = _writers.get()
    return bool(known) and has_writes(filter(None, (writer() for job, writer in known if job is current_job.get())))


def has_outer_transaction(session: Any) -> bool:
    """Reports whether the session is bound to a connection whose transaction goes on after the session's commit."""
    outer = session.bind.get_transaction() if hasattr(session.bind, "get_transaction") else None
    if not outer or getattr(session, "join_transaction_mode", "") == "control_fully":
        return False
    return not any(own is outer and commits for _, own, commits, *_ in _connections(session.get_transaction()))


def running_hooks(session: Any) -> set[str]:
    """Returns the names of the session's events whose listeners have led to this call."""
    frames = (frame for frame, _ in traceback.walk_stack(sys._getframe()))
    calls = (one.f_locals for one in frames if one.f_globals.get("__name__") == "sqlalchemy.event.attr")
    return {getattr(call.get("self"), "name", "") for call in calls if any(one is session for one in call.get("args", ()))}


def _note_error(context: Any) -> None:
    if context.connection is not None:
        _had_error.add(context.connection)


def _connections(transaction: Any) -> set[tuple[Any, ...]]:
    """Returns each connection of a session's transaction, with its own transaction and whether the session commits that.

    SQLAlchemy has no public name for them. A version without this one must not break sends.
    """
    return set(getattr(transaction, "_connections", {}).values())


def raise_if_aborted(transaction: Any) -> None:
    """After an error, PostgreSQL rejects all statements, and silently turns COMMIT into ROLLBACK."""
    for one, *_ in _connections(transaction):
        if one.dialect.name == "postgresql" and (one in _had_error or not _is_watching):
            one.exec_driver_sql("SELECT 1 /* send_on_commit: roll back after an SQL error */").close()
