"""Keeps the library's work after a task from exceeding the time limits of that task."""

import contextvars
import math
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from celery._state import _task_stack, get_current_task

from .. import _clock as time
from .._net._calls import log

_THREAD_NAME = "fastqueue-after-task"

_worker_limits: tuple[float | None, float | None] = (None, None)  # hard and soft


def note_worker_limits(sender: Any, **_: object) -> None:
    """Handles the signal worker_init, because a task does not know the flags of its worker."""
    global _worker_limits
    _worker_limits = getattr(sender, "time_limit", None), getattr(sender, "soft_time_limit", None)


def note_start(sender: Any, **_: object) -> None:
    """Handles the signal task_prerun."""
    request = getattr(sender, "request", None)
    if request and (request.chord or request.chain):
        request._fastqueue_began = time.monotonic()


def _seconds_left(task: Any) -> float:
    """Returns the time until the next limit of the running task."""
    if task is None or not hasattr(task.request, "_fastqueue_began"):
        return math.inf
    used = time.monotonic() - task.request._fastqueue_began
    of_call = task.request.timelimit or (None, None)
    of_task = task.time_limit, task.soft_time_limit
    kinds = zip(of_call, of_task, _worker_limits, strict=True)
    limits = [float(next(filter(None, kind), math.inf)) for kind in kinds]
    return float(min((limit - used for limit in limits if limit > used), default=math.inf))


@contextmanager
def as_task(task: Any, request: Any) -> Iterator[None]:
    """Celery takes the parent and the root of new tasks from the stacks of a thread."""
    task.app.set_current()
    _task_stack.push(task)
    task.request_stack.push(request)
    try:
        yield
    finally:
        task.request_stack.pop()
        _task_stack.pop()


def run_after_task(work: Callable[[], None], seconds: float) -> None:
    """Does work that can take that long. Near a time limit, a thread does it and can outlast the task."""
    task = get_current_task()
    left = _seconds_left(task)
    if left > seconds:
        work()
        return
    request = task.request

    def run() -> None:
        try:
            with as_task(task, request):
                work()
        except Exception:
            log.exception("Cannot end the chord of the task %s", request.id)

    context = contextvars.copy_context()
    thread = threading.Thread(target=context.run, args=(run,), name=_THREAD_NAME)
    thread.start()
    thread.join(left / 2)


def finish_work(**_: object) -> None:
    """Handles the signal worker_process_shutdown, because a pool process does not wait for threads."""
    for thread in threading.enumerate():
        if thread.name == _THREAD_NAME:
            thread.join()
