"""Enqueues tasks, and reads their results."""

import json
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from functools import cached_property
from typing import Any

from django.apps import apps
from django.core import checks
from django.db import connections
from django.tasks import Task, TaskResult
from django.tasks.backends.base import BaseTaskBackend
from django.tasks.exceptions import InvalidTask, TaskResultDoesNotExist
from django.tasks.signals import task_enqueued
from django.utils import timezone

from .._client import Queue
from .._databases._backlog import PendingSend
from .._databases._on_commit import after_commits
from .._errors import AuthError, FastQueueError, InvalidError, NotFoundError
from .._message import SendOptions
from .._net._calls import Call
from ._cluster import Cluster
from ._history import fill, update
from ._message import LONGEST_NAME, ResultId, body_of, ready_result, result_of

_MAX_PRIORITY = 9


class Backend(BaseTaskBackend):
    """The BACKEND in TASKS. Its OPTIONS are fastqueue.ClientOptions and these:

    - `url`: one or more addresses of nodes. Default: FASTQUEUE_URL.
    - `prefix`: the start of all queue names. Projects that share a cluster need different ones. Default: none.
    - `keep`: seconds for which a result stays after the end of its task, up to 30 days. Default: 7 days.
    - `max_attempts`: how often a task that raises an exception runs. A queue that exists keeps its own max_attempts,
      which must be 2 higher for tasks whose worker dies. Default: 1.

    aenqueue and aget_result are those of Django. They use the thread of the database connections, and so see its transaction.
    """

    supports_defer = True
    supports_async_task = True
    supports_get_result = True
    supports_priority = True

    @cached_property
    def cluster(self) -> Cluster:
        return Cluster(self.options)

    def enqueue(self, task: Task, args: object, kwargs: object) -> TaskResult:
        """Stores the task, or inside a transaction only checks it, and stores it after the commit."""
        self.validate_task(task)
        queue, id = self.cluster.queue(task.queue_name), ResultId.new(task.queue_name)
        result = ready_result(task, str(id), args, kwargs)
        body = body_of(result, id.token)
        transactions = [database for database in connections.all(initialized_only=True) if database.in_atomic_block]
        options = SendOptions(
            priority=max(-_MAX_PRIORITY, min(int(task.priority), _MAX_PRIORITY)),
            at=timezone.make_aware(task.run_after) if task.run_after and timezone.is_naive(task.run_after) else task.run_after,
            keep=self.cluster.keep,
            key=id.token if transactions else None,
            attributes={"task": task.module_path},
        )

        fields = queue._entry(body, options)  # a task that is too large must fail while the transaction can still roll back

        def send(idempotency_key: str | None = None) -> None:
            now = timezone.now()
            job = self.cluster.creating(queue, lambda: queue._api.run(queue._send_entry(fields, queue._recording, idempotency_key)))
            update(result, id=str(id if transactions else id._replace(message=job.id)), enqueued_at=now)
            task_enqueued.send_robust(type(self), task_result=result)

        if transactions:
            after_commits(transactions, _PendingTask(queue, fields, send))
        else:
            send()
        return result

    def get_result(self, result_id: str) -> TaskResult:
        id = ResultId.parse(result_id)
        peeked = self.peek(id)
        body = None
        with suppress(ValueError):
            body = json.loads(peeked.get("Body", ""))
        if not isinstance(body, dict) or body.get("id") != id.token:
            raise TaskResultDoesNotExist(
                f"There is no result {id}. It is no longer kept, or the transaction that has enqueued its task is not committed."
            )
        try:
            result = result_of(body, id, self.alias)
        except InvalidTask as error:
            raise TaskResultDoesNotExist(f"The result {id} cannot be read: {error}") from error
        fill(result, peeked)
        return result

    def peek(self, id: ResultId) -> Mapping[str, Any]:
        """Returns the fields of a task's message, which are empty if there is none."""
        if self.queues and id.queue not in self.queues:
            return {}
        cluster = self.cluster
        try:
            queue = cluster.queue(id.queue)
        except InvalidError:  # an ID often comes from a URL, and can have any text
            return {}
        try:
            return queue._api.run(queue.job(id.message, key=id.token)._peek())
        except NotFoundError:
            return {}
        except InvalidError as error:
            if (error.status, error.code) != (400, "invalid"):
                raise
            return {}
        except AuthError as error:
            if error.code == "forbidden":
                error.detail += " To read a result, use the API key that has enqueued the task, or one with the right receive."
            raise

    def check(self, **kwargs: object) -> Iterator[checks.CheckMessage]:
        """Makes no request, because Django runs the checks before most commands."""
        where = f"TASKS[{self.alias!r}]"
        try:
            for name in sorted(self.queues or ["default"]):
                self.cluster.queue(name)
                if len(name) > LONGEST_NAME:
                    text = f"The result IDs of the queue {name} can have more than 64 characters."
                    yield checks.Warning(text, hint=f"Use at most {LONGEST_NAME} characters in its name.", obj=where, id="fastqueue.W002")
        except (FastQueueError, TypeError) as error:
            yield checks.Error(str(error), obj=where, id="fastqueue.E001")
        if not apps.is_installed("fastqueue.django"):
            hint = 'Add "fastqueue.django" to INSTALLED_APPS.'
            yield checks.Warning("The command fastqueue_worker is missing.", hint=hint, obj=where, id="fastqueue.W001")


class _PendingTask(PendingSend):
    def __init__(self, queue: Queue[Any, Any], fields: dict[str, Any], send: Callable[[str], None]) -> None:
        super().__init__(queue, fields)
        self._send = send

    def attempt(self) -> Call[None]:
        self._send(self.idempotency_key)
        yield from ()
