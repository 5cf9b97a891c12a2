"""Finds the open transactions that a send or a step would overtake."""

import re
import sys
import traceback
from collections.abc import Callable
from contextlib import suppress
from contextvars import ContextVar
from functools import cache
from typing import Any

from .._warnings import mistake
from ._django import connections

_WRITE = re.compile(r"\s*(INSERT|UPDATE|DELETE|MERGE)\b", re.IGNORECASE)
_COMMIT_HOOKS = ("run_and_clear_commit_hooks", "captureOnCommitCallbacks")


def atomic(*, of_test: bool = False) -> list[Any]:
    """Returns Django's connections that are in an atomic block of the program, or of a test case."""
    opened = [one for one in connections() if one.in_atomic_block]
    return opened and [one for one in opened if any(block._from_testcase == of_test for block in one.atomic_blocks)]


def warn_of_action(queue: str, action: str, using: str) -> None:
    """The action is "signal", "stop" or "cancel"."""
    problem = f"a {action} inside a transaction takes effect before the commit, and stays after a rollback"
    advice = f"Use via_outbox(using={using}).{action} of a handle with a key."
    mistake("send_in_transaction", f"Queue {queue}: {problem}. {advice}")


def check_send(queue: str, action: str | None = None) -> None:
    """A commit hook is correct, even if the transaction of another database is still open."""
    if "django.db" not in sys.modules or not atomic():
        return
    if any(frame.f_code.co_name in _COMMIT_HOOKS for frame, _ in traceback.walk_stack(sys._getframe())):
        return
    if action:
        warn_of_action(queue, action, f'"{atomic()[0].alias}"')
    else:
        problem = "a job is sent inside a transaction, so it can run before the commit, or after a rollback"
        advice = f'Use send_on_commit or send_to_outbox of a job type, or transaction.on_commit, with using="{atomic()[0].alias}".'
        advice += " If this transaction empties your own outbox, keep the send, and set FASTQUEUE_SILENCE."
        mistake("send_in_transaction", f"Queue {queue}: {problem}. {advice}")


@cache
def watch_sqlalchemy(current_step: ContextVar[Any]) -> None:
    """Fills Step.uncommitted. An open transaction alone means nothing, because any read begins one."""
    from sqlalchemy import engine, event, orm

    def note(owner: object, is_uncommitted: Callable[[], object]) -> None:
        if step := current_step.get():
            step.uncommitted[owner] = is_uncommitted

    def executed(connection: Any, cursor: object, statement: str, *_: object) -> None:
        with suppress(Exception):  # a driver can take statements that are no str
            if current_step.get() and _WRITE.match(statement) and not connection._is_autocommit_isolation():
                transaction = connection.get_transaction()
                note(connection, lambda: transaction and transaction.is_active)

    def used(session: Any, *_: object) -> None:
        note(session, lambda: session.new or session.deleted or any(map(session.is_modified, session.dirty)))

    def committed(session: Any) -> None:
        if not session.in_nested_transaction():  # a test binds its sessions to its own transaction
            note(session.bind, lambda: False)

    if hasattr(engine.Connection, "_is_autocommit_isolation"):  # since version 1.4
        event.listen(engine.Engine, "after_cursor_execute", executed)
        event.listen(orm.Session, "after_attach", used)
        # Any listener for do_orm_execute would break yield_per before SQLAlchemy 2.0.50.
        event.listen(orm.Session, "loaded_as_persistent", used)
        event.listen(orm.Session, "after_commit", committed)
