"""Interrupts a task with acks_late that waits for room, and returns its message to the queue."""

import mmap
from collections.abc import Callable
from contextvars import ContextVar
from functools import partial
from typing import Any

from billiard.einfo import ExceptionInfo
from celery import current_app
from celery._state import get_current_worker_task
from celery.exceptions import Reject

TRACER = (__name__, "_trace")  # only code below this function may raise Interrupt

_stopping = mmap.mmap(-1, 1)  # the main process sets this byte, and its forked processes read it
_current_run = ContextVar[object]("run", default=None)
_runs_without_sends: set[object] = set()  # It has this process's running, interruptible tasks that have sent nothing yet.


class Interrupt(BaseException):
    """Celery would take an ordinary exception for a failure, and call the error callbacks."""


class NoRoom(Reject):
    """Tells the main process of an Interrupt."""


def _trace(trace: Callable[..., Any], *args: Any, **options: Any) -> Any:
    _runs_without_sends.add(run := object())
    token = _current_run.set(run)
    try:
        return trace(*args, **options)
    except Interrupt:
        from celery.app.trace import TraceInfo, trace_ok_t  # producers do not need this module

        try:
            raise NoRoom("no room", requeue=True) from None
        except NoRoom as error:  # ExceptionInfo reads the current exception
            return trace_ok_t(ExceptionInfo(), TraceInfo("REJECTED", error), None, None)
    finally:
        _current_run.reset(token)
        _runs_without_sends.discard(run)


def note_send() -> None:
    """Notes that a message is stored, so that another run of its task would send it twice."""
    if run := _current_run.get():
        _runs_without_sends.discard(run)
    elif not get_current_worker_task():  # any running task may have started this thread
        _runs_without_sends.clear()


def has_sent() -> bool:
    return _current_run.get() not in _runs_without_sends


def make_interruptible(task: Any) -> None:
    """Wraps Celery's function that runs the task, sends its next tasks and stores its result."""
    if task.acks_late and task.__trace__ and not isinstance(task.__trace__, partial):
        task.__trace__ = partial(_trace, task.__trace__)


def begin_process(**_: object) -> None:
    """Handles the signal worker_process_init."""
    for task in current_app.tasks.values():
        make_interruptible(task)


def begin_worker(sender: Any, **_: object) -> None:
    """Handles the signal worker_init."""
    global _stopping
    _stopping = mmap.mmap(-1, 1)  # one program can fork several workers
    on_close = sender.on_close

    def close() -> None:  # the remote command shutdown causes no signal
        begin_shutdown()
        on_close()

    sender.on_close = close


def begin_shutdown(**_: object) -> None:
    """Handles the signal worker_shutting_down."""
    _stopping[0] = 1


def is_stopping() -> bool:
    return bool(_stopping[0])
