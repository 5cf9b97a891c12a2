"""Finds out whether all slots of a worker wait for room, so that none of them can make it.

Each process counts its own waiting tasks. In a table that all processes of the worker share, it
also notes since when it has not been able to run a task.
"""

import math
import mmap
import threading
from collections.abc import Iterator, MutableSequence
from contextlib import contextmanager
from typing import Any, cast

from billiard.process import current_process

from .. import _clock as time
from .._worker_name import worker_name

WITHOUT_SLOT = "fastqueue-results"  # begins the name of a thread that waits in the main process
_MAX_PROCESSES = 4096

_slots = math.inf  # of this process; a spawned one cannot see the others, so it never stalls
_main_name = ""
_waits: set[object] = set()
_blocked_since: MutableSequence[float] = [0.0] * _MAX_PROCESSES  # by the index in the pool


def _has_slot() -> bool:
    return not threading.current_thread().name.startswith(WITHOUT_SLOT)


def blocks_cold_shutdown() -> bool:
    """Celery kills its pool processes, but Python waits for threads."""
    from celery.worker import state  # producers do not need the modules of the worker

    return not _has_slot() and state.should_terminate is not None


def _note(blocked_since: float) -> None:
    if _has_slot():
        _blocked_since[getattr(current_process(), "index", 0) % _MAX_PROCESSES] = blocked_since


def begin_worker(sender: Any, **_: object) -> None:
    """Handles the signal worker_init."""
    global _slots, _main_name, _blocked_since
    _slots, _main_name = sender.concurrency, worker_name()
    table = memoryview(mmap.mmap(-1, 8 * _MAX_PROCESSES)).cast("d")
    _blocked_since = cast(MutableSequence[float], table)


def begin_process(**_: object) -> None:
    """Handles the signal worker_process_init, which the pool solo sends, too."""
    global _slots
    if _slots < math.inf:
        _slots = 1
    _note(math.inf)  # it takes the index of a killed process


def end_process(**_: object) -> None:
    """Handles the signal worker_process_shutdown. The pool may soon replace this process."""
    _note(time.monotonic())


@contextmanager
def waiting() -> Iterator[None]:
    """Surrounds the wait of a task."""
    _waits.add(wait := object())
    _note(time.monotonic())
    try:
        yield
    finally:
        _waits.remove(wait)
        _note(math.inf)


def main_name() -> str:
    """Returns the name under which the cluster lists this worker."""
    return _main_name


def has_lasted(seconds: float) -> bool:
    return len(_waits) >= _slots and time.monotonic() - max(_blocked_since) > seconds
