"""Fills a TaskResult from the state of its message. An error is stored as the reason of a failed attempt."""

import json
import re
from collections.abc import Mapping
from datetime import datetime
from traceback import format_exception
from typing import Any

from django.conf import settings
from django.tasks import TaskResult, TaskResultStatus
from django.tasks.base import TaskError
from django.utils import timezone

from .._reason import MAX_REASON_BYTES, headline

_NO_EXCEPTION = "fastqueue.JobFailedError"  # the class for failures such as a dead worker
_STATUS = {"ready": "READY", "delayed": "READY", "leased": "RUNNING", "done": "SUCCESSFUL"}


def update(result: TaskResult, **fields: object) -> None:
    """A TaskResult is frozen, and Django's own backends change it in this way."""
    for name, value in fields.items():
        object.__setattr__(result, name, value)


def moment(time: str | datetime | None) -> datetime | None:
    """Returns a time in the form of timezone.now()."""
    time = datetime.fromisoformat(time) if isinstance(time, str) else time
    local: datetime | None = timezone.make_naive(time, timezone.get_default_timezone()) if time and not settings.USE_TZ else time
    return local


def reason_of(error: BaseException) -> str:
    """The class comes first, because the console sums up failures by their start, and the cluster shortens older ones."""
    kind = type(error)
    head = f"{kind.__module__}.{kind.__qualname__}" + headline(error).partition("\n")[0].removeprefix(kind.__name__)
    trace = "".join(format_exception(error)).encode(errors="replace")
    room = MAX_REASON_BYTES - len(head.encode()) - 1
    if len(trace) > room:  # the text of the error can be long, and would displace the stack
        trace = b"".join(part.encode(errors="replace")[:1000] for part in format_exception(error))[-room:]
    return f"{head}\n{trace.decode(errors='ignore')}"


def error_of(reason: str) -> TaskError:
    if match := re.match(r"(\w+(?:\.[\w<>]+)+)(?:: .*)?\n", reason):
        return TaskError(exception_class_path=match[1], traceback=reason[match.end() :])
    if match := re.match(r"(\w+(?:\.[\w<>]+)+): ", reason):  # the cluster has shortened it within its first line
        return TaskError(exception_class_path=match[1], traceback=reason)
    return TaskError(exception_class_path=_NO_EXCEPTION, traceback=reason)


def fill(result: TaskResult, peeked: Mapping[str, Any]) -> None:
    state, failures = peeked["State"], peeked["Failures"]
    status = TaskResultStatus(_STATUS.get(state, "FAILED"))
    attempts = [(failure["Received"], failure["Worker"]) for failure in failures]
    latest = (peeked["Since"] if state == "leased" else peeked.get("Received"), peeked.get("Worker", ""))
    # Times are whole seconds, so two attempts can look alike. One whose lease has expired can go on, but one that has raised cannot.
    is_new = state in ("leased", "done") and failures and failures[-1]["Error"] != "lease_expired"
    if all(latest) and (is_new or latest not in attempts):
        attempts.append(latest)
    errors = [error_of(failure["Error"]) for failure in failures]
    if status == TaskResultStatus.FAILED and not (state == "dead" and errors):
        errors.append(error_of(f"The task is {state}."))
    update(
        result,
        status=status,
        errors=errors,
        worker_ids=[""] * (peeked["Attempts"] - len(attempts)) + [worker for _, worker in attempts],  # the cluster keeps ten failures
        enqueued_at=moment(peeked.get("Sent")),
        started_at=moment(attempts[0][0]) if attempts else None,
        last_attempted_at=moment(attempts[-1][0]) if attempts else None,
        finished_at=moment(peeked["Since"]) if status in (TaskResultStatus.SUCCESSFUL, TaskResultStatus.FAILED) else None,
        _return_value=json.loads(peeked.get("Result") or "null"),
    )
