"""Lets the delete of a short task carry its result, so that a pool process waits for no commit.

The pool process holds back its writes, and returns them to the main process. That one sends them as follow-up jobs of the delete.
If the cluster refuses the delete, a thread of the main process stores them as the pool process would have, while the lease lasts.
"""

import math
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager
from contextvars import ContextVar
from functools import partial
from itertools import zip_longest
from typing import Any, NamedTuple

from celery import current_app, signals
from celery._state import get_current_task

from .. import _clock as time
from .._errors import AuthError
from .._net._calls import log
from .._operations import Sent
from .._reason import describe
from . import _stall
from ._earlier_results import look_of
from ._time_limit import as_task

_PROPERTY = "fastqueue_carries"
_LONGEST_TASK = 0.1  # seconds. A longer task gains nothing, so its result does not depend on the main process
_LONGEST_BODY = 16_000
_REST_SECONDS = 60  # after a refusal, so that tasks wait for room in their slots


class Held(NamedTuple):
    follow_up: dict[str, Any]
    method: str  # of the backend. It gets the arguments and the follow-up's Sent, or None if it must send that itself
    arguments: tuple[Any, ...]


_held: list[Held] = []  # of the task in this pool process
_began = -math.inf
_is_holding = ContextVar("fastqueue_holding", default=False)
_refused_at = -math.inf
_threads = ThreadPoolExecutor(thread_name_prefix=_stall.WITHOUT_SLOT)


def begin_process(**_: object) -> None:
    """Handles the signal worker_process_init."""
    for task in current_app.tasks.values():
        task.__trace__ = task.__trace__ and partial(_trace, task, task.__trace__)


def _trace(task: Any, trace: Callable[..., Any], *args: Any, **options: Any) -> Any:
    """Adds the held writes to the text of a result, which Celery passes to the main process."""
    global _began
    _began = time.monotonic()
    try:
        ending = trace(*args, **options)
        return ending._replace(retstr=(ending.retstr, _take())) if _held and not ending.info else ending
    finally:
        _complete(task, _take(), ())


def _take() -> list[Held]:
    held, _held[:] = _held[:], []
    return held


@contextmanager
def holding(request: Any, caller: str) -> Iterator[None]:
    """Surrounds mark_as_done. A hook, callback or next task can read the result immediately, so their results are not held."""
    if caller == "celery.app.trace" and (request.properties or {}).get(_PROPERTY) and time.monotonic() - _began < _LONGEST_TASK:
        _is_holding.set(not (request.chain or request.callbacks or request.children or _has_hooks(get_current_task())))
    try:
        yield
    finally:
        _is_holding.set(False)


def note_final_state() -> None:
    """A task that stores a final state by itself does not carry its result, which would replace even a success."""
    global _began
    if not _is_holding.get():
        _began = -math.inf


def _has_hooks(task: Any) -> bool:
    """Celery's own receiver for Django only closes connections."""
    receivers = [*signals.task_success._live_receivers(task), *signals.task_postrun._live_receivers(task)]
    hooks = [task.on_success, task.after_return, *receivers]
    return any(getattr(hook, "__module__", "") not in ("celery.app.task", "celery.fixups.django") for hook in hooks)


def hold(queue: str, entry: dict[str, Any] | None, method: str, *arguments: Any) -> bool:
    """Returns False if the caller must write. Earlier writes are then stored, so that all keep their order."""
    if entry and _is_holding.get() and len(entry["MessageBody"]) <= _LONGEST_BODY:
        _held.append(Held({"Queue": queue, **entry}, method, arguments))
        return True
    if _is_holding.get():
        _is_holding.set(False)
        _complete(get_current_task(), _take(), ())
    return False


def _complete(task: Any, held: list[Held], sent: Sequence[dict[str, Any]]) -> None:
    for one, result in zip_longest(held, sent):
        getattr(task.backend, one.method)(*one.arguments, result and Sent(result["MessageId"], "Duplicate" in result, None, None))


def _applies(request: Any, pool: Any) -> bool:
    """A monitor can read a result after its event, and so can the next task in a pool with only one process."""
    events, backend, lease = request.eventer, request.task.backend, request.message.lease
    return (
        type(backend).__module__ == "fastqueue.celery._backend"  # a subclass can act after it has stored a result
        and backend._cluster.urls == request.message.channel._cluster.urls
        and not (events and events.enabled and (not events.groups or "task" in events.groups))
        and pool.num_processes > 1
        and not request.app.conf.get("worker_soft_shutdown_timeout")  # the main process sleeps through that time
        and not (lease.job.attempt > 1 or "Failures" in lease.job._message or lease.is_last or lease.is_alone)
        and time.monotonic() - _refused_at > _REST_SECONDS
    )


def look_for_result(request: Any, pool: Any) -> None:
    """Runs when a task arrives. Later tasks with its name get their looks with their delivery."""
    message, task, results = request.message.lease.job._message, request.task, request.message.consumer.slots.earlier_results
    if (request.group or not task.ignore_result) and not look_of(message, request.id) and _applies(request, pool) and not _has_hooks(task):
        results.look(message, request.id, task.backend)
        if not task.ignore_result:
            results.backends[task.name] = task.backend


def allow(request: Any, pool: Any) -> None:
    global _refused_at
    look = look_of(request.message.lease.job._message, request.id)
    if look and isinstance(look.error, AuthError):
        _refused_at = time.monotonic()
    if look and not _applies(request, pool):
        request.message.consumer.slots.earlier_results.backends.pop(request.task.name, None)
        look = None
    request.request_dict["properties"][_PROPERTY] = bool(look and look.shows_no_result)


def after_delete(request: Any, held: list[Held], sent: Sequence[dict[str, Any]]) -> Future[None] | None:
    """Ends a task in the thread of the stream. If its message is not deleted, `sent` is empty, and it returns the work that is left."""
    global _refused_at
    message = request.message

    def complete() -> None:
        try:
            request._context.called_directly = False  # or else Celery does not take it for the parent of a callback
            with as_task(request.task, request._context):
                _complete(request.task, held, sent)
        except Exception as error:
            log.exception("Cannot store the result of the task %s, or end its chord", request.id)
            message.reason = f"The task has succeeded, but its result is not stored: {describe(error)}"
        message.lease = message.consumer.slots.latest(message.lease)
        message.consumer.finish(message.lease, None if sent else message.after_ack())
        if not sent:
            message.consumer.end_late(message, has_succeeded=not message.reason)

    if not sent:
        _refused_at = time.monotonic()
        return _threads.submit(complete)
    if held[-1].method != "_store":
        _threads.submit(complete)
    else:
        message.consumer.finish(message.lease, None)
    return None
