"""Sends that wait for the commit of a transaction."""

import asyncio
import os
import sys
from functools import partial
from typing import Any
from weakref import WeakKeyDictionary

from .._errors import invalid
from ._backlog import PendingSend, is_behind
from ._django import connections
from ._sessions import has_outer_transaction, raise_if_aborted, running_hooks
from ._transactions import atomic, check_send, is_immediate, on_commit, refuse
lazy from .._operations import QueueCalls

_waiting = WeakKeyDictionary[Any, list[PendingSend]]()  # by SQLAlchemy's transaction or savepoint


def database_of(using: Any) -> Any:
    """Returns a checked alias of Django, or an object of SQLAlchemy."""
    if callable(using) and hasattr(using, "registry"):  # a scoped_session
        return using()
    if hasattr(using, "in_nested_transaction"):
        return using
    alias = "default" if using is None else using
    if "django.db" in sys.modules and alias in list(sys.modules["django.db"].connections):
        return alias
    raise invalid(f"using must be a Session of SQLAlchemy or an alias in Django's DATABASES, but is {using!r:.100}.")


def in_transaction(alias: str) -> Any:
    """Returns Django's connection if its writes wait for a commit, or else None."""
    for one in (*connections(), sys.modules["django.db"].connections[alias]):
        if one.alias == alias and (one.in_atomic_block or (one.connection and not one.autocommit)):
            return one
    return None


class CommitHook:
    """Notes the commit of one database. The hook of the last one sends."""

    def __init__(self, send: PendingSend, waiting: set[str], alias: str) -> None:
        self.send, self._waiting, self._alias = send, waiting, alias

    def __call__(self) -> None:
        self._waiting.discard(self._alias)
        if not self._waiting:
            self.send()


def after_commits(databases: list[Any], send: PendingSend) -> None:
    """Sends when the transactions of all these connections of Django are committed."""
    waiting = {database.alias for database in databases}
    for database in databases:
        on_commit(database, CommitHook(send, waiting, database.alias))
        vars(database).setdefault("run_and_clear_commit_hooks", partial(_run_hooks, database))


def _run_hooks(database: Any) -> None:
    """After a hook has failed, Django skips the others. Ours must still run. They keep their turn, because a job can need a hook."""
    hooks = list(database.run_on_commit)
    try:
        type(database).run_and_clear_commit_hooks(database)
    except BaseException:
        for _, hook, *_ in hooks:
            if isinstance(hook, CommitHook):
                hook()
        raise


def send_on_commit(queue: QueueCalls[Any, Any], fields: dict[str, Any], database: Any, *, awaits_others: bool) -> None:
    send = PendingSend(queue, fields)
    others = atomic() if awaits_others and not is_immediate.get() else []
    if not isinstance(database, str):
        _add_to_session(getattr(database, "sync_session", database), send)
    elif opened := [one for one in (in_transaction(database), *(one for one in others if one.alias != database)) if one]:
        after_commits(opened, send)
    else:
        check_send(queue.name, fields.get("Action"))  # the transaction can be that of another database
        send.api.run(send.send() if is_behind(queue) else send.attempt())


def _add_to_session(session: Any, send: PendingSend) -> None:
    from sqlalchemy import orm

    if not isinstance(session, orm.Session):
        raise invalid("A Connection does not report its commit. Use a Session, or send_to_outbox.")
    is_test = send.recording is not None or "PYTEST_FASTQUEUE" in os.environ  # tests wrap their sessions in a transaction
    if not is_test and not is_immediate.get() and has_outer_transaction(session):
        problem = "send_on_commit would send at the session's commit, but its connection has an outer transaction"
        refuse(send.queue.name, f"{problem}, which can still roll back. Use send_to_outbox")
    transaction = session.get_nested_transaction() or session.get_transaction() or session.begin()
    _waiting.setdefault(transaction, []).append(send)
    running = running_hooks(session)
    for hook, listener in ("before_commit", _before_commit), ("after_commit", _committed):
        if hook in running:  # a new listener would break that event, or miss it
            listener(session)
        else:
            _listen(session, hook, listener)


def _listen(session: Any, hook: str, listener: object) -> None:
    if listener not in getattr(session.dispatch, hook):
        sys.modules["sqlalchemy.event"].listen(session, hook, listener)


def _before_commit(session: Any) -> None:
    _listen(session, "after_commit", _committed)  # a send in that hook of a savepoint could not add it
    if _waiting.get(transaction := session.get_transaction()) and not session.in_nested_transaction():
        raise_if_aborted(transaction)


def _committed(session: Any) -> None:
    transaction = session.get_nested_transaction() or session.get_transaction()
    sends = _waiting.pop(transaction, [])
    if transaction.nested:
        _waiting.setdefault(transaction.parent, []).extend(sends)
        return
    if (extension := sys.modules.get("sqlalchemy.ext.asyncio")) and extension.async_session(session):
        sys.modules["sqlalchemy.util"].await_only(asyncio.shield(_send_all(sends)))
    else:
        for send in sends:
            send()


async def _send_all(sends: list[PendingSend]) -> None:
    for one in sends:
        await one.api.run_async(one.send())
