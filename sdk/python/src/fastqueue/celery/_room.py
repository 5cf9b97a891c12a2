"""Keeps quotas, max_length and low disks from destroying the tasks that a worker has begun.

A task has done its work when Celery sends its retry, the next task or the result, so it must not run again.
If a limit rejects such a send, the worker repeats it with the option Continues, which has more room.
Beyond that room, the worker waits.

The task waits in its slot, so that its writes, hooks and signals keep their order. If all slots
have waited for STALL_SECONDS, the worker cannot make room. Only then does the send overflow a queue
that the worker serves, because one slow slot is enough to keep that queue short.

Another worker of that queue may be slow or stalled, and the two look the same. So a remedy that
has a price, such as filling a quota or running a task again, waits for SHARED_STALL_SECONDS then.

Beat also repeats a send that a quota has rejected, up to twice that quota, as the cluster's schedules do.
It never waits, because that would delay the planned runs of all other queues.
"""

import math
import sys
import threading
import traceback
from collections.abc import Callable
from contextlib import nullcontext, suppress
from typing import Any

from celery._state import get_current_worker_task
from celery.exceptions import SoftTimeLimitExceeded

from .. import _clock as time
from .._client import Queue
from .._errors import AuthError, FastQueueError, NotFoundError
from .._net._calls import log
from . import _cluster, _requeue, _stall

type Send[T] = Callable[[dict[str, Any]], T]  # gets the fields to add to its messages

STALL_SECONDS = 20
SHARED_STALL_SECONDS = 3600
_FIRST_PAUSE, _LONGEST_PAUSE, _LOG_PAUSE = 0.1, 5, 60  # seconds
_QUEUE_PROPERTY = "fastqueue_queue"
_SERVED_PROPERTY = "fastqueue_served_queues"
_CONTINUING_FUNCTIONS = {
    "celery.app.task": {"retry", "replace", "add_to_chord"},
    "celery.app.trace": {"_dispatch_callbacks_and_chain"},
    "celery.app.builtins": {"unlock_chord"},
    "celery.backends.base": {"mark_as_done", "mark_as_failure", "mark_as_revoked"},
    "celery.worker.request": {"_retry_worker_lost"},
    "fastqueue.celery._chords": {"_unlock"},
    "fastqueue.celery._chord_end": {"_end_or_hand_over"},
}

_latest_queue = ""  # for what the main process stores outside a task, such as the state REVOKED
_overflows_until: dict[str, float] = {}  # by queue, so that only one send of a group has to stall


def lacks_room(error: FastQueueError) -> bool:
    return error.code in ("queue_full", "limit_reached") or error.status == 507


def is_shared_limit(error: FastQueueError) -> bool:
    """Tells a low disk or a quota from the max_length of one queue."""
    return error.status == 507 or 'quota "' in error.detail


def note_queues(request: Any, queue: str, served: list[str]) -> None:
    """Tells the pool process from which queue its task comes. A header would be copied to retries."""
    global _latest_queue
    _latest_queue = queue
    fields = request.request_dict
    fields["properties"] = {**(fields.get("properties") or {}), _QUEUE_PROPERTY: queue}
    fields["properties"][_SERVED_PROPERTY] = served


def _task_properties() -> dict[str, Any]:
    task = get_current_worker_task()
    return (task and task.request.properties) or {}


def _task_queue() -> str:
    return str(_task_properties().get(_QUEUE_PROPERTY, _latest_queue))


def _callers() -> list[tuple[str, str]]:
    """Returns the modules and functions on the stack, from the innermost one."""
    frames = traceback.walk_stack(sys._getframe())
    return [(frame.f_globals.get("__name__", ""), frame.f_code.co_name) for frame, _ in frames]


def is_sent_by_celery(_: object = None) -> bool:
    """Tells a retry, chain link or callback from a task's own `delay`, whose message looks the same.

    The latter is new work, so a limit must be able to stop it.
    """
    inner_module = ""
    for module, function in _callers():
        if function in _CONTINUING_FUNCTIONS.get(module, ()):
            return True
        if module == "celery.app.trace":  # in Celery 5.4, one function calls the task and the next signatures
            return inner_module == "celery.canvas"
        inner_module = module
    return False


def _is_sent_by_beat() -> bool:
    """The stack tells, because beat can also be a thread of a worker."""
    return any(module == "celery.beat" for module, _ in _callers())


def _send_continuing[T](send: Send[T], *queues: str) -> T:
    """Names the first of the queues from which this process may receive."""
    for queue in dict.fromkeys(filter(None, queues)):
        try:
            return send({"Continues": queue})
        except FastQueueError as error:
            if error.code != "forbidden":
                raise
    return send({})


def quota_of(queue: Queue[str, str]) -> dict[str, Any]:
    """Returns the quota that applies to a queue, or an empty dict."""
    quotas = queue._api.run(queue._api.request("GET", "/v1/quotas"))["quotas"]
    matching = [quota for quota in quotas if queue.name.startswith(quota["prefix"])]
    quota: dict[str, Any] = max(matching, key=lambda quota: len(quota["prefix"]), default={})
    return quota


def _allows_overflow(quota: dict[str, Any]) -> bool:
    """An overflow must leave room for results, because the queue cannot drain without them."""
    return not quota.get("max_bytes") or quota["open_bytes"] < 2 * quota["max_bytes"]


def _is_only_worker(queue: Queue[str, str]) -> bool:
    """A worker that stops is no longer listed. Nor are workers without a stream, so an empty list proves nothing else."""
    try:
        listed = queue._api.run(queue._api.request("GET", f"/v1/queues/{queue.name}/workers"))["workers"]
    except FastQueueError:
        return False
    return [worker["name"] for worker in listed] == [_stall.main_name()] or (not listed and _requeue.is_stopping())


class _Wait:
    """Judges whether one wait for room in a queue can end by itself."""

    def __init__(self, queue: Queue[str, str]) -> None:
        self._queue = queue
        self._began = time.monotonic()
        self._alone_since = math.inf

    def has_lasted(self, seconds: float) -> bool:
        return time.monotonic() - self._began > seconds

    def has_stalled(self, seconds: float) -> bool:
        return self.has_lasted(seconds) and (_blocks_dispatch() or _stall.has_lasted(seconds))

    def is_deadlocked(self) -> bool:
        """The worker must stay alone for a while, because another one may only be restarting."""
        if not self.has_stalled(STALL_SECONDS):
            return False
        now = time.monotonic()
        self._alone_since = min(self._alone_since, now) if _is_only_worker(self._queue) else math.inf
        return now - self._alone_since >= STALL_SECONDS or self.has_stalled(SHARED_STALL_SECONDS)


def _should_overflow(queue: Queue[str, str], wait: _Wait) -> bool:
    has_begun = time.monotonic() < _overflows_until.get(queue.name, -math.inf)
    if not (has_begun or wait.has_stalled(STALL_SECONDS)):
        return False
    quota = quota_of(queue)
    return _allows_overflow(quota) and (has_begun or not quota.get("max_bytes") or wait.is_deadlocked())


def _send_or_overflow[T](send: Send[T], target: Queue[str, str], task_queue: str, wait: _Wait) -> T:
    name = target.name
    try:
        return _send_continuing(send, task_queue, name)
    except FastQueueError as error:
        is_served = name in _task_properties().get(_SERVED_PROPERTY, [task_queue])
        if lacks_room(error) and is_served:
            with suppress(AuthError, NotFoundError):  # the task then keeps waiting
                if _should_overflow(target, wait):
                    result = send({"Continues": name, "OverflowOwnQueue": True})
                    _overflows_until[name] = time.monotonic() + _LONGEST_PAUSE
                    return result
        raise


def _should_requeue(target: str, error: FastQueueError, wait: _Wait) -> bool:
    """A waiting task runs again only if it blocks a shutdown, or its retry stalls its queue."""
    callers, queue = _callers(), _task_properties().get(_QUEUE_PROPERTY)
    if _requeue.TRACER not in callers or not queue:
        return False
    if "celery.bus." in queue or get_current_worker_task().request.expires:
        return False  # it might never run again: a Broadcast queue is deleted with its worker
    if _requeue.has_sent():
        return False  # the tasks that it has sent would run twice
    is_retry = ("celery.app.task", "retry") in callers
    waits_for_own_queue = is_retry and target == queue and not is_shared_limit(error)
    return _requeue.is_stopping() or (waits_for_own_queue and wait.is_deadlocked())


def send_now[T](target: Queue[str, str], send: Send[T]) -> T:
    """Uses the room of workers if necessary, but does not wait."""
    try:
        return send({})
    except FastQueueError as error:
        if not lacks_room(error):
            raise
    return _send_continuing(send, target.name)


def send_or_wait[T](
    target: Queue[str, str],
    send: Send[T],
    applies: Callable[[FastQueueError], bool] = lambda _: True,
) -> T:
    """Outside a worker and beat, and unless `applies` agrees, a limit raises its error as for any producer."""
    try:
        return send({})
    except FastQueueError as error:
        if lacks_room(error) and _is_sent_by_beat():
            if not is_shared_limit(error):  # programs use max_length to keep planned runs from piling up
                raise
            with suppress(AuthError, NotFoundError):  # beat then logs the first error
                if _allows_overflow(quota_of(target)):
                    return _send_continuing(send, target.name)
            raise
        is_worker = _cluster.is_worker() or _task_queue()  # a pool process may not be forked
        if not (lacks_room(error) and is_worker and applies(error)):
            raise
    with _stall.waiting() if get_current_worker_task() else nullcontext():
        return _wait_for_room(target, send, _task_queue())


def _blocks_dispatch() -> bool:
    """While the worker's main thread waits outside a task, no slot gets a task."""
    return threading.current_thread() is threading.main_thread() and not get_current_worker_task()


def _wait_for_room[T](target: Queue[str, str], send: Send[T], task_queue: str) -> T:
    pause, logged, wait = _FIRST_PAUSE, -math.inf, _Wait(target)
    while True:
        try:
            try:
                return _send_or_overflow(send, target, task_queue, wait)
            except FastQueueError as error:
                if not lacks_room(error) or _stall.blocks_cold_shutdown():
                    raise
                if time.monotonic() - logged > _LOG_PAUSE:
                    logged = time.monotonic()
                    log.warning("A task waits for room in %s: %s", target.name, error)
                if wait.has_lasted(STALL_SECONDS) and _should_requeue(target.name, error, wait):
                    log.warning("A task returns to its queue, because %s has no room", target.name)
                    raise _requeue.Interrupt from None
            time.sleep(pause)
        except SoftTimeLimitExceeded:  # it is meant for a task that still has work to do
            if ("celery.app.task", "update_state") in _callers():
                raise
        pause = min(2 * pause, _LONGEST_PAUSE)
