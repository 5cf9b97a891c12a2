"""Passes SIGTERM and SIGINT to all workers of the process."""

import os
import signal
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import FrameType
from typing import Any

ONE_STOP = 0.3  # seconds within which two signals are one, as when a wrapper passes on what its process group got
_NEAR = 1  # seconds around the signal in which the error of a job uses no attempt

_listeners: list[Callable[[bool], None]] = []
_previous: dict[int, Any] = {}
_first: list[float] = []


def _handle(number: int, frame: FrameType | None) -> None:
    _first[:] = _first or [time.monotonic()]
    for listener in list(_listeners):
        listener(time.monotonic() - _first[0] > ONE_STOP)
    # A program without a handler for SIGTERM has none of its own for SIGINT either, but only that of Python or asyncio.run.
    previous = _previous.get(number)
    if callable(_previous.get(signal.SIGTERM)) and callable(previous) and previous is not signal.default_int_handler:
        previous(number, frame)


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


@contextmanager
def stop_signals(listener: Callable[[bool], None]) -> Iterator[None]:
    """Calls listener for each signal, with True if it is a second one. Python allows this only in the main thread."""
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    _listeners.append(listener)
    if not _previous:
        for number in (signal.SIGTERM, signal.SIGINT):
            _previous[number] = signal.signal(number, _handle)
    try:
        yield
    finally:
        if listener in _listeners:
            _listeners.remove(listener)
        if not _listeners:
            _restore()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_restore)  # the child processes of a job must be able to be terminated
