"""The body of a task's message, and the ID of its result.

A result ID is QUEUE:TOKEN:NUMBER. The token is random, so that nobody can guess an ID, and the number is that of the message. Inside a
transaction there is no message yet. Then the ID is QUEUE:TOKEN, and the token is the deduplication key of the message.
"""

import os
import re
import sys
from datetime import datetime
from importlib import import_module
from typing import Any, NamedTuple

from django.apps import apps
from django.conf import settings
from django.tasks import Task, TaskResult, TaskResultStatus
from django.tasks.exceptions import InvalidTask, TaskResultDoesNotExist

LONGEST_NAME = 28  # of a queue, so that its IDs have fewer than 64 characters, as Django documents


class ResultId(NamedTuple):
    queue: str
    token: str
    message: str = ""

    @staticmethod
    def new(queue: str) -> ResultId:
        return ResultId(queue, os.urandom(10).hex())

    @staticmethod
    def parse(text: object) -> ResultId:
        if not (match := re.fullmatch(r"([A-Za-z0-9_.-]+):([0-9a-f]{20})(?::([1-9a-f][0-9a-f-]{0,16}))?", str(text))):
            raise TaskResultDoesNotExist(f"{text!r} is not a result ID of FastQueue.")
        return ResultId(*match.groups(""))

    def __str__(self) -> str:
        return f"{self.queue}:{self.token}:{self.message.lstrip('0-')}".removesuffix(":")


def find_task(path: str) -> Task:
    """Returns the Task with a dotted path. An import runs code, so a message can cause one only in the project and its apps."""
    module, _, name = path.rpartition(".")
    packages = [app.name for app in apps.get_app_configs()] + [(settings.SETTINGS_MODULE or "").partition(".")[0]]
    is_own = any(package and f"{module}.".startswith(package + ".") for package in packages) and "__main__" not in module
    if not is_own and module not in sys.modules:
        raise InvalidTask(f"{path} is unknown. Move it into an installed app, or import its module in AppConfig.ready().")
    try:
        found = vars(import_module(module)).get(name)
    except Exception as error:
        raise InvalidTask(f"{path} is unknown, because its import has failed: {error}") from error
    if found is None:
        raise InvalidTask(f"{path} is unknown. Check that this process has the current code.")
    if not isinstance(found, Task):
        raise InvalidTask(f"{path} is not a Task. Define it with @task.")
    return found


def body_of(result: TaskResult, token: str) -> dict[str, Any]:
    task = result.task
    if find_task(task.module_path).func is not task.func:
        raise InvalidTask(f"{task.module_path} is another Task, so a worker would run the wrong function.")
    body = {"task": task.module_path, "args": result.args, "kwargs": result.kwargs, "id": token}
    if task.priority:
        body["priority"] = int(task.priority)
    if task.run_after:
        body["run_after"] = task.run_after.isoformat()
    return body


def ready_result(task: Task, id: str, args: object, kwargs: object) -> TaskResult:
    times = dict.fromkeys(("enqueued_at", "started_at", "last_attempted_at", "finished_at"))
    return TaskResult(
        task=task, id=id, status=TaskResultStatus.READY, args=args, kwargs=kwargs, backend=task.backend, errors=[], worker_ids=[], **times
    )


def result_of(body: Any, id: ResultId, backend: str) -> TaskResult:
    """Returns the result of a message as it was when it was sent. Raises InvalidTask."""
    match {"args": [], "kwargs": {}, "priority": 0, "run_after": ""} | (body if isinstance(body, dict) else {}):
        case {"task": str(path), "args": list(args), "kwargs": dict(kwargs), "priority": int(priority), "run_after": str(after)}:
            try:
                run_after = datetime.fromisoformat(after) if after else None
            except ValueError as error:
                raise InvalidTask(f"run_after is not a time: {error}") from None
            task = find_task(path).using(backend=backend, queue_name=id.queue, priority=priority, run_after=run_after)
            return ready_result(task, str(id), args, kwargs)
    raise InvalidTask('The message is not a Django task, such as {"task": "shop.tasks.total", "args": [], "kwargs": {}}.')
