"""Moves writes that wait for room to a thread, because other tasks may have to make that room.

The write and all later ones of its task form a backlog, and the task frees its slot. The main process
keeps the task's message until the backlog is empty. It follows the backlog through a cell in shared
memory, which holds the ID of the writing process, _FAILED, or 0 if nothing is left to write.
"""

import itertools
import math
import mmap
import os
import threading
import weakref
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from contextvars import ContextVar
from functools import partial, wraps
from typing import Any, ParamSpec, TypeVar

from .. import _clock as time
from .._net._calls import log
from ._time_limit import THREAD_NAME, bind_to_task, join_threads

P = ParamSpec("P")
T = TypeVar("T")

CELL_PROPERTY = "fastqueue_cell"
_WRITER_NAME = THREAD_NAME + "-backlog"
_FIRST_HOLD, _LONGEST_HOLD, _GRACE = 5, 600, 15  # seconds
_DEADLINE_CELL, _FAILED = 0, -1

_cells: Any = [math.inf]  # only a worker and its forked processes have further cells
_new_cells, _free_cells = itertools.count(1), list[int]()
_exit_deadline = math.inf
_main_room = threading.Semaphore(1000)  # for the writes in the backlog of the main process
_current = ContextVar["Backlog | None"]("fastqueue_backlog", default=None)
_can_defer = ContextVar("fastqueue_can_defer", default=False)


def _this_thread() -> tuple[int, int]:
    return os.getpid(), threading.get_ident()  # a fork keeps the ID of the thread


class _SlotNeeded(BaseException):
    """Interrupts a wait. The code in between must not take it for a failed write."""


class Backlog:
    """Writes in order. After a failure, a task's backlog skips the rest, such as the state SUCCESS."""

    def __init__(self, cell: int | None = None) -> None:
        self.cell = cell  # None in the backlog of the main process
        self.owner = _this_thread() if cell else None  # the thread that can defer writes
        self._writer: ThreadPoolExecutor | None = None  # Python waits for it before it exits
        self._last: Future[None] | None = None
        self._has_failed = False

    @property
    def is_busy(self) -> bool:
        return self._has_failed or not (self._last is None or self._last.done())

    def add(self, write: Callable[[], object]) -> None:
        if self.cell:
            _cells[self.cell] = os.getpid()
        else:
            _main_room.acquire()
        self._writer = self._writer or ThreadPoolExecutor(1, _WRITER_NAME)
        self._last = self._writer.submit(bind_to_task(partial(self._run, write)))

    def _run(self, write: Callable[[], object]) -> None:
        _can_defer.set(False)
        try:
            if not self._has_failed:
                write()
        except Exception:
            log.exception("The worker gives up a write that has waited for room")
            self._has_failed = self.cell is not None
        if not self.cell:
            _main_room.release()

    def close(self) -> None:
        def report() -> None:
            _cells[self.cell] = _FAILED if self._has_failed else 0

        if self._writer:
            self._writer.submit(report)
            self._writer.shutdown(wait=False)


of_main_process = Backlog()


def deferrable(write: Callable[P, T], when: Callable[[], bool] = lambda: True) -> Callable[P, T | None]:
    """Wraps a write that can begin again after an interrupted wait. A deferred call returns None."""

    @wraps(write)
    def call(*args: P.args, **options: P.kwargs) -> T | None:
        backlog = _current.get() or of_main_process
        if backlog.owner != _this_thread():
            return write(*args, **options)
        if not (backlog.is_busy and when()):
            token = _can_defer.set(True)
            try:
                with suppress(_SlotNeeded):
                    return write(*args, **options)
            finally:
                _can_defer.reset(token)
        backlog.add(partial(write, *args, **options))
        return None

    return call


def may_wait(waited_seconds: float) -> bool:
    """Reports whether a write may keep waiting, or interrupts it to defer it.

    A killed worker loses the backlogs of tasks without acks_late. So each backlog makes the next
    task hold its slot for longer: 5, 6, 9 and 14 seconds, which gives about 20 backlogs in an hour.
    """
    if _can_defer.get():
        backlogs = sum(thread.name.startswith(_WRITER_NAME) for thread in threading.enumerate())
        hold = min(_FIRST_HOLD + backlogs**2, _LONGEST_HOLD)
        if waited_seconds > hold or is_stopping() or not _current.get():
            raise _SlotNeeded
    holds_slot = not threading.current_thread().name.startswith(THREAD_NAME)
    if holds_slot and waited_seconds > _LONGEST_HOLD:
        return False
    return bool(time.monotonic() < min(_cells[_DEADLINE_CELL], _exit_deadline))


def reserve_cell(message: object) -> int:
    if len(_cells) == 1:  # the library was imported after worker_init
        return 0
    cell = _free_cells.pop() if _free_cells else next(_new_cells)
    _cells[cell] = 0
    weakref.finalize(message, _free_cells.append, cell)
    return cell


def has_writes(cell: int) -> bool:
    return bool(cell and _cells[cell])


def await_writes(cell: int) -> bool:
    """Returns False if a write has failed, or if its process has exited."""
    with suppress(OSError):
        while (pid := int(_cells[cell])) > 0:
            if pid != os.getpid():
                os.kill(pid, 0)
            time.sleep(0.2)
    return not has_writes(cell)


def begin_task(sender: Any, **_: object) -> None:
    """Handles the signal task_prerun."""
    request = getattr(sender, "request", None)
    if request and len(_cells) > 1 and (cell := (request.properties or {}).get(CELL_PROPERTY)):
        _current.set(Backlog(cell))


def end_task(sender: Any, **_: object) -> None:
    """Handles the signal task_postrun, which also follows an eager task inside another task."""
    if (backlog := _current.get()) and not sender.request.is_eager:
        backlog.close()
        _current.set(None)


def end_process(**_: object) -> None:
    """Handles the signal worker_process_shutdown. The process holds its slot until it exits."""
    global _exit_deadline
    _exit_deadline = time.monotonic() + _LONGEST_HOLD
    join_threads(THREAD_NAME)  # a pool process does not wait for threads


def begin_worker(sender: Any, **_: object) -> None:
    """Handles the signal worker_init."""
    global _cells
    if len(_cells) == 1:
        _cells = memoryview(mmap.mmap(-1, 2**26)).cast("d")  # only used pages take memory
    _cells[_DEADLINE_CELL] = math.inf
    of_main_process.owner = _this_thread()
    on_close = sender.on_close

    def close() -> None:  # the remote command shutdown causes no signal
        begin_shutdown()
        on_close()

    sender.on_close = close


def begin_shutdown(**_: object) -> None:
    """Handles the signal worker_shutting_down."""
    _cells[_DEADLINE_CELL] = min(_cells[_DEADLINE_CELL], time.monotonic() + _GRACE)


def is_stopping() -> bool:
    return math.isfinite(_cells[_DEADLINE_CELL])
