"""Passes SIGTERM and SIGINT to all workers of the process."""

import os
import signal
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from types import FrameType
from typing import Any

from .. import _clock as time

STOPS = (signal.SIGTERM, signal.SIGINT)
ONE_STOP = 0.3  # seconds within which two signals are one, as when a wrapper passes on what its process group got
_NEAR = 1  # seconds around the signal in which the error of a job uses no attempt

Listener = Callable[[bool], None]

_listeners: dict[Listener, bool] = {}  # True for a worker in the event loop of an application
_previous: dict[int, Any] = {}
_first: list[float] = []
_draining: set[Listener] = set()
_postponed: list[Callable[[], object]] = []  # until no worker is draining


def _handle(number: int, frame: FrameType | None) -> None:
    _first[:] = _first or [time.monotonic()]
    _draining.update(_listeners)
    for listener in list(_listeners):
        listener(time.monotonic() - _first[0] > ONE_STOP)
    # A program without a handler for SIGTERM has none of its own for SIGINT either, but only that of Python or asyncio.run.
    previous = _previous.get(number)
    if callable(_previous.get(signal.SIGTERM)) and callable(previous) and previous is not signal.default_int_handler:
        _pass_on(partial(previous, number, frame))


def _pass_on(handler: Callable[[], object]) -> None:
    """Calls the handler of the application, but keeps it from ending the process while jobs run."""
    if any(_listeners.values()):  # a web server would shut down alongside the worker
        _postponed.append(handler)
        return
    try:
        handler()
    except BaseException as error:
        if not _draining:
            raise
        _postponed.append(partial(_raise, error))


def has_postponed_handler() -> bool:
    return bool(_postponed) and any(list(_listeners.values()))


def _raise(error: BaseException) -> None:
    raise error


def is_near_signal(moment: float) -> bool:
    """Reports whether the first stop signal has come within a second of a moment."""
    return any(abs(moment - first) <= _NEAR for first in _first)


def _restore() -> None:
    for number, previous in _previous.items():
        if signal.getsignal(number) is _handle:
            signal.signal(number, signal.SIG_DFL if previous is None else previous)
    _previous.clear()
    _listeners.clear()
    _first.clear()
    _draining.clear()
    _postponed.clear()


@contextmanager
def stop_signals(listener: Listener, *, is_guest: bool) -> Iterator[None]:
    """Calls listener for each signal, with True if it is a second one. Python allows this only in the main thread."""
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    _listeners[listener] = is_guest
    if not _previous:
        for number in STOPS:
            _previous[number] = signal.signal(number, _handle)
    try:
        yield
    finally:
        _listeners.pop(listener, None)
        _draining.discard(listener)
        due = [] if _draining else _postponed.copy()
        del _postponed[: len(due)]
        if not _listeners:
            _restore()
        for handler in due:
            handler()


def remove_in_forks(handler: object, remove: Callable[[], None]) -> None:
    """Calls remove in each fork, so that a job can terminate the processes that it starts.

    The signals of the handler are blocked until then, because it would swallow one that follows the fork immediately.
    """
    forking = threading.local()

    def block() -> None:
        forking.blocked = {number for number in STOPS if signal.getsignal(number) is handler} - signal.pthread_sigmask(signal.SIG_BLOCK, ())
        signal.pthread_sigmask(signal.SIG_BLOCK, forking.blocked)

    def unblock() -> None:
        signal.pthread_sigmask(signal.SIG_UNBLOCK, vars(forking).pop("blocked", ()))

    if hasattr(os, "register_at_fork"):
        os.register_at_fork(after_in_child=remove)
        os.register_at_fork(before=block, after_in_parent=unblock, after_in_child=unblock)


remove_in_forks(_handle, _restore)
