"""Finds the open transactions that a send or a step would overtake."""

import sys
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import partial
from typing import Any, NoReturn

from .._endings import fatal
from .._errors import InTransactionError
from .._log_context import current_job
from ._django import connections, has_manual_transaction, without_autocommit
from ._sessions import context_has_writes, watch_sessions

_COMMIT_HOOKS = ("run_and_clear_commit_hooks", "captureOnCommitCallbacks")
is_immediate = ContextVar("fastqueue_immediately", default=False)


@contextmanager
def immediately() -> Iterator[None]:
    """Allows sends, signals, stops and cancels inside a database transaction, during a `with` block.

    They do not wait for the commit, and a rollback does not undo them. A rollback also keeps a job.send of this block.
    """
    token = is_immediate.set(True)
    try:
        yield
    finally:
        is_immediate.reset(token)


def atomic(*, of_test: bool = False) -> list[Any]:
    """Returns Django's connections that are in an atomic block of the program, or of a test case."""
    opened = [one for one in connections() if one.in_atomic_block]
    return opened and [one for one in opened if any(block._from_testcase == of_test for block in one.atomic_blocks)]


def django_transactions() -> list[Any]:
    """Returns the connections in a transaction that the program has begun, with atomic or by turning autocommit off."""
    if "django.db" not in sys.modules:
        return []
    return [*atomic(), *filter(has_manual_transaction, without_autocommit())]


def check_send(queue: str, action: str | None = None) -> None:
    """The action is the method, if it is no send. A commit hook is correct, even if another database has yet to commit."""
    watch_sessions()
    if is_immediate.get():
        return
    frames = (frame for frame, _ in traceback.walk_stack(sys._getframe()))
    if (opened := django_transactions()) and not any(frame.f_code.co_name in _COMMIT_HOOKS for frame in frames):
        using = f'"{opened[0].alias}"'
    elif context_has_writes():
        using = "session"
    else:
        return
    advice = f"Use send_on_commit or send_to_outbox, with using={using}"
    if action in ("schedule_for", "unschedule_for", "erase"):
        action, advice = f"call of {action}", "Call it after the commit, as with Django's transaction.on_commit"
    elif action:
        advice = f"Call it after the commit, as send_on_commit does for a job, or use via_outbox(using={using}).{action}"
    refuse(queue, f"a {action or 'send'} inside a transaction would take effect before the commit, and stay after a rollback. {advice}")


def refuse(queue: str, problem: str) -> NoReturn:
    """In a job, this makes the job dead, and holds its compensations. Another attempt would make the same mistake."""
    text = f'send_in_transaction: Queue {queue}: {problem}. If it must not wait, put it inside "with fastqueue.immediately():".'
    job = current_job.get()
    if job and (flow := job._flow):  # a saved failure of a step could make the handler undo the job
        flow.is_spoiled |= flow.current_step() is not None
        flow.end(fatal(text))
    elif job:
        raise InTransactionError(text) from fatal(text)
    raise InTransactionError(text)


class _EarlierSavepoints(set[str]):
    """Django drops a hook with the savepoints of its atomic blocks. This adds those of transaction.savepoint, whose names have a count."""

    count = 0

    def __contains__(self, name: object) -> bool:
        number = str(name).rpartition("_x")[2]
        return super().__contains__(name) or (number.isdigit() and int(number) <= self.count)


def on_commit(connection: Any, hook: Callable[[], object]) -> None:
    """Like the method of Django's connection, but a savepoint_rollback also drops the hook."""
    connection.on_commit(hook)
    if connection.in_atomic_block:
        blocks, *rest = connection.run_on_commit.pop()
        savepoints = _EarlierSavepoints(blocks)
        savepoints.count = connection.savepoint_state
        connection.run_on_commit.append((savepoints, *rest))


def watch_rollback() -> Callable[[], bool] | None:
    """Inside Django's atomic blocks, returns a function that reports whether one of them has been rolled back."""
    if is_immediate.get() or not (opened := atomic()):
        return None
    hooks: dict[Any, Callable[[], object]] = {}  # by connection, until its commit
    for connection in opened:
        hooks[connection] = partial(hooks.pop, connection, None)
        on_commit(connection, hooks[connection])
        if connection not in atomic(of_test=True):  # first, because a hook that fails skips the later ones
            connection.run_on_commit.insert(0, connection.run_on_commit.pop())
    return lambda: any(all(entry[1] is not hook for entry in one.run_on_commit) for one, hook in list(hooks.items()))
