"""Runs the task of a message in a thread of a worker."""

from contextlib import suppress
from inspect import iscoroutinefunction
from typing import Any

from asgiref.sync import async_to_sync
from django.db import close_old_connections, reset_queries
from django.tasks import TaskContext, TaskResult, TaskResultStatus
from django.tasks.exceptions import InvalidTask
from django.tasks.signals import task_finished, task_started
from django.utils import timezone
from django.utils.json import normalize_json

from .._awaiting import check_sends
from .._endings import DRAINED, LEASE_LOST, TIME_LIMIT, GiveUp, RetryAfter, fatal
from .._engine._runners import _await
from .._errors import FastQueueError
from .._job import Job
from .._outcome import Failed, after_return
from .._reason import decision_of, user_gives_up
from .._shared_queue import delay_for_other_worker
from .._values._codec import Codec
from .._worker_name import worker_name
from ._backend import Backend
from ._cluster import CRASHES
from ._history import error_of, fill, moment, reason_of, update
from ._message import ResultId, result_of

_NO_TOKEN = "0" * 20  # for a message that Django has not sent, such as that of a schedule


def handle(backend: Backend, queue_name: str, job: Job[Any]) -> object:
    """Treats the database connections of the thread as Django does for a request."""
    reset_queries()
    close_old_connections()
    try:
        return _run(backend, _begin(backend, queue_name, job), job)
    finally:
        close_old_connections()


def _begin(backend: Backend, queue_name: str, job: Job[Any]) -> TaskResult:
    if isinstance(job.data, dict) and job.data.keys() >= {"content-type", "properties"}:
        raise RetryAfter(delay_for_other_worker(job.queue, "Celery"))
    token = str(job.data.get("id", _NO_TOKEN)) if isinstance(job.data, dict) else _NO_TOKEN
    id = ResultId(queue_name, token, "" if job.key == token else job.id)
    try:
        result = result_of(job.data, id, backend.alias)
    except InvalidTask as error:
        raise fatal(reason_of(error)) from None
    if job.attempt > backend.cluster.max_attempts + CRASHES:  # the queue may have no limit
        raise fatal(f"The task was not begun again, because it has not ended in {job.attempt - 1} attempts.")
    if job.attempt > 1:
        with suppress(FastQueueError):  # the task can run without its earlier errors
            if peeked := backend.peek(id._replace(message=job.id)):
                fill(result, peeked)
    workers = [""] * job.attempt + result.worker_ids[:-1] + [worker_name()]
    now = timezone.now()
    update(result, status=TaskResultStatus.RUNNING, worker_ids=workers[-job.attempt :], enqueued_at=moment(job.sent))
    update(result, started_at=result.started_at or now, last_attempted_at=now)
    return result


def _run(backend: Backend, result: TaskResult, job: Job[Any]) -> object:
    job._is_final = job.attempt >= backend.cluster.max_attempts or "Confirm" in job._message
    task_started.send_robust(type(backend), task_result=result)
    try:
        value = _storable(job, _call(result, job))
        if job._is_abandoned and job._cause == TIME_LIMIT:  # after a lost lease, a late success can still count
            job.check()
    except BaseException as error:
        job._request_pauses(error)
        decision = decision_of(error)
        if job._cause in (LEASE_LOST, DRAINED) or job._is_interrupted or (decision and not decision.is_failure):
            raise
        reason = reason_of(_cause(job, error))
        if not job._is_final:
            if not decision:
                raise Failed(reason) from None
            if decision.delay is not None:
                raise RetryAfter(decision.delay, reason) from None
        result.errors.append(error_of(reason))
        _finish(backend, result, TaskResultStatus.FAILED)  # Django's receiver logs the current exception
        raise (GiveUp if user_gives_up(error) else fatal)(reason) from None
    update(result, _return_value=value)
    _finish(backend, result, TaskResultStatus.SUCCESSFUL)
    return value


def _call(result: TaskResult, job: Job[Any]) -> object:
    task = result.task
    args = [TaskContext(task_result=result), *result.args] if task.takes_context else result.args
    if iscoroutinefunction(task.func):
        return async_to_sync(_await)(job, task.acall(*args, **result.kwargs))  # unlike task.call, this can be cancelled
    return task.call(*args, **result.kwargs)


def _storable(job: Job[Any], value: object) -> object:
    """Raises GiveUp for a value that cannot be stored, because another attempt would do the work again for nothing."""
    try:
        value = normalize_json(value)
    except (TypeError, ValueError, RecursionError) as error:
        raise fatal(TypeError(f"The return value cannot be JSON: {error}")) from None
    try:
        check_sends()
        after_return(job, value, Codec("result", object))
    except GiveUp as error:
        raise fatal(ValueError(error.reason)) from None
    return value


def _cause(job: Job[Any], error: BaseException) -> BaseException:
    """Returns the exception that the result shows."""
    if (decision := decision_of(error)) and isinstance(decision.reason, BaseException):
        return decision.reason
    if job._cause == TIME_LIMIT:
        timeout = TimeoutError(TIME_LIMIT)
        timeout.__cause__ = error
        return timeout
    return error


def _finish(backend: Backend, result: TaskResult, status: TaskResultStatus) -> None:
    update(result, status=status, finished_at=timezone.now())
    task_finished.send_robust(type(backend), task_result=result)
