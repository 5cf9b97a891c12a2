"""Keeps quotas, max_length and low disks from destroying the tasks that a worker has begun.

Celery has usually deleted a task's message before it sends the retry, the next task or the result.
If a limit rejects such a send, the worker repeats it with the option Continues, which has more room.
Beyond that room, and in a cluster without the option, the worker waits (see _backlog.py).
"""

import math
import sys
import traceback
from collections.abc import Callable
from typing import Any, TypeVar

from celery._state import get_current_worker_task
from celery.exceptions import SoftTimeLimitExceeded

from .. import _clock as time
from .._client import Queue
from .._errors import FastQueueError
from .._net._calls import log
from . import _backlog, _cluster

T = TypeVar("T")
Send = Callable[[dict[str, Any]], T]  # gets the fields to add to its messages

_FIRST_PAUSE, _LONGEST_PAUSE, _LOG_PAUSE = 0.1, 5, 60  # seconds
_QUEUE_PROPERTY = "fastqueue_queue"
_CONTINUING_FUNCTIONS = {
    "celery.app.task": {"retry", "replace", "add_to_chord"},
    "celery.app.trace": {"_dispatch_callbacks_and_chain"},
    "celery.app.builtins": {"unlock_chord"},
    "celery.backends.base": {"mark_as_done", "mark_as_failure", "mark_as_revoked"},
    "celery.worker.request": {"_retry_worker_lost"},
    "fastqueue.celery._backlog": {"_run"},
    "fastqueue.celery._chords": {"_unlock"},
    "fastqueue.celery._chord_end": {"_end_or_hand_over"},
}

_latest_queue = ""  # for what the main process stores outside a task, such as the state REVOKED


def lacks_room(error: FastQueueError) -> bool:
    return error.code in ("queue_full", "limit_reached") or error.status == 507


def note_queue(request: Any, queue: str) -> None:
    """Tells the pool process from which queue its task comes. A header would be copied to retries."""
    global _latest_queue
    _latest_queue = queue
    fields = request.request_dict
    fields["properties"] = {**(fields.get("properties") or {}), _QUEUE_PROPERTY: queue}


def _task_queue() -> str:
    task = get_current_worker_task()
    properties = (task and task.request.properties) or {}
    return str(properties.get(_QUEUE_PROPERTY, _latest_queue))


def _callers() -> list[tuple[str, str]]:
    """Returns the modules and functions on the stack, from the innermost one."""
    frames = traceback.walk_stack(sys._getframe())
    return [(frame.f_globals.get("__name__", ""), frame.f_code.co_name) for frame, _ in frames]


def is_sent_by_celery() -> bool:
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


def _send_continuing(send: Send[T], target: str, task_queue: str = "") -> T:
    """Asks for the most room that the cluster's version and the rights of this process allow."""
    choices: list[dict[str, Any]] = [{"Continues": name} for name in (task_queue, target) if name]
    if task_queue == target:
        choices[0]["OverflowOwnQueue"] = True
    for fields in choices:
        try:
            return send(fields)
        except FastQueueError as error:
            if error.code not in ("forbidden", "upgrade_unfinished"):
                raise
    return send({})


def send_now(target: Queue[str, str], send: Send[T]) -> T:
    """Uses the room of workers if necessary, but does not wait."""
    try:
        return send({})
    except FastQueueError as error:
        if not lacks_room(error):
            raise
    return _send_continuing(send, target.name)


def send_or_wait(
    target: Queue[str, str],
    send: Send[T],
    applies: Callable[[FastQueueError], bool] = lambda _: True,
) -> T:
    """Outside a worker, and unless `applies` agrees, a limit raises its error as for any producer."""
    try:
        return send({})
    except FastQueueError as error:
        is_worker = _cluster.is_worker() or _task_queue()  # a pool process may not be forked
        if not (lacks_room(error) and is_worker and applies(error)):
            raise
    return _wait_for_room(target, send, _task_queue())


def send_task(target: Queue[str, str], send: Send[bool]) -> bool:
    """Returns the result of `send`, or True if the send is deferred."""
    send_or_defer = _backlog.deferrable(send_or_wait, when=is_sent_by_celery)
    return send_or_defer(target, send, lambda _: is_sent_by_celery()) is not False


def send_back(queue: Queue[str, str], entry: dict[str, Any], on_error: Callable[[Exception], None]) -> None:
    """Sends a task to its own queue. A thread waits for room, because the event loop has to make it."""

    def send(more: dict[str, Any]) -> None:
        _cluster.send(queue, entry | more, {})

    def wait() -> None:
        try:
            _wait_for_room(queue, send, queue.name)
        except Exception as error:
            on_error(error)
            log.error("To run that task, send this body to %s: %s", queue.name, entry["MessageBody"])

    try:
        send_now(queue, send)
    except FastQueueError as error:
        if not lacks_room(error):
            raise
        _backlog.of_main_process.add(wait)


def _wait_for_room(target: Queue[str, str], send: Send[T], task_queue: str) -> T:
    pause, logged, began = _FIRST_PAUSE, -math.inf, time.monotonic()
    while True:
        try:
            try:
                return _send_continuing(send, target.name, task_queue)
            except FastQueueError as error:
                if not lacks_room(error):
                    raise
                if time.monotonic() - logged > _LOG_PAUSE:
                    logged = time.monotonic()
                    log.warning("A task waits for room in %s: %s", target.name, error)
                if not _backlog.may_wait(time.monotonic() - began):
                    raise
            time.sleep(pause)
        except SoftTimeLimitExceeded:  # it is meant for a task that still has work to do
            if ("celery.app.task", "update_state") in _callers():
                raise
        pause = min(2 * pause, _LONGEST_PAUSE)
