"""Sends that wait for the commit of a transaction."""

import asyncio
import os
import sys
from contextvars import ContextVar
from typing import Any
from weakref import WeakKeyDictionary

from .. import _clock
from .._errors import UnavailableError, invalid, is_temporary
from .._net._calls import Call, log
from .._operations import QueueCalls
from .._warnings import mistake
from ._django import connections
from ._sessions import raise_if_aborted, running_hooks
from ._transactions import check_send

_waiting = WeakKeyDictionary[Any, list["PendingSend"]]()  # by SQLAlchemy's transaction or savepoint
_outage = ContextVar[tuple[object, float] | None]("outage", default=None)  # the latest: its client and time


class PendingSend:
    """It logs its error, because an exception would skip the other hooks of the commit."""

    def __init__(self, queue: QueueCalls[Any, Any], fields: dict[str, Any]) -> None:
        self.api, self.recording = queue._api, queue._recording
        self._queue, self._fields = queue, fields
        self._has_run = False
        self._earlier_outage = _outage.get()

    def __call__(self) -> None:
        if not self._has_run:  # both a recording and its test can run the hooks
            self._has_run = True
            self.api.run(self.send())

    def send(self) -> Call[None]:
        outage = _outage.get()
        try:
            # If each send of a commit waited in turn, the web server would kill the request.
            if outage and outage is not self._earlier_outage and outage[0] is self.api and _clock.monotonic() < outage[1] + 1:
                raise UnavailableError("The cluster was unavailable for the previous job.", code="no_response")
            yield from self._queue._send_entry(self._fields, self.recording)
        except Exception as error:
            if isinstance(error, UnavailableError) and is_temporary(error):
                _outage.set((self.api, _clock.monotonic()))
            problem = "The transaction is committed, but its job for %s with the payload %.200s was not sent: %s"
            advice = "Nothing retries it. With send_to_outbox, such a job cannot be lost."
            log.exception(f"{problem} {advice}", self._queue.name, self._fields["MessageBody"], error)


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


def send_on_commit(queue: QueueCalls[Any, Any], fields: dict[str, Any], database: Any) -> None:
    if not isinstance(database, str):
        _add_to_session(getattr(database, "sync_session", database), PendingSend(queue, fields))
        return
    for one in (*connections(), sys.modules["django.db"].connections[database]):
        if one.alias == database and (one.in_atomic_block or (one.connection and not one.autocommit)):
            one.on_commit(PendingSend(queue, fields))
            return
    check_send(queue.name, fields.get("Action"))
    queue._api.run(queue._send_entry(fields, queue._recording))


def _add_to_session(session: Any, send: PendingSend) -> None:
    from sqlalchemy import orm

    if not isinstance(session, orm.Session):
        raise invalid("A Connection does not report its commit. Use a Session, or send_to_outbox.")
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
    if any(send.recording is None for send in sends):
        _warn_of_outer_transaction(session.bind)
    if (extension := sys.modules.get("sqlalchemy.ext.asyncio")) and extension.async_session(session):
        sys.modules["sqlalchemy.util"].await_only(asyncio.shield(_send_all(sends)))
    else:
        for send in sends:
            send()


def _warn_of_outer_transaction(bind: Any) -> None:
    """Tests often wrap their sessions in a transaction, so a bound test node turns this off."""
    if hasattr(bind, "in_transaction") and bind.in_transaction() and "PYTEST_FASTQUEUE" not in os.environ:
        problem = "send_on_commit sends at the session's commit, but its connection has an outer transaction"
        mistake("send_in_transaction", f"{problem}, which can still roll back. Use send_to_outbox.", can_raise=False)


async def _send_all(sends: list[PendingSend]) -> None:
    for one in sends:
        await one.api.run_async(one.send())
