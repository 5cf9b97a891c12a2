"""The running job, and its fields for log records."""

import logging
from collections.abc import Callable, MutableMapping
from contextvars import ContextVar
from typing import Any, Protocol


class RunningJob(Protocol):
    """What logs and warnings need of a Job, whose module imports them."""

    queue: str
    _flow: Any
    _manual_transactions: dict[Any, int] | None
    _handler: object
    _is_test: bool
    _link: Callable[[str, Any], Any] | None

    @property
    def id(self) -> str: ...
    @property
    def attempt(self) -> int: ...
    @property
    def group(self) -> str | None: ...


_NO_JOB = dict.fromkeys(("job_id", "job_queue", "job_attempt", "job_group"), "-")

current_job: ContextVar[RunningJob | None] = ContextVar("fastqueue_job", default=None)
inside = ContextVar[Any]("fastqueue_step", default=None)
"""The step whose function runs."""
is_in_logs = False


def add_job_fields(logger: object, method: str, event: MutableMapping[str, Any]) -> MutableMapping[str, Any]:
    """A processor for structlog. In a job, it adds job_id, job_queue, job_attempt and any job_group."""
    if job := current_job.get():
        for name, value in zip(_NO_JOB, (job.id, job.queue, job.attempt, job.group), strict=True):
            if value is not None:
                event.setdefault(name, value)
    return event


def add_job_to_logs() -> None:
    """Gives all records of `logging` job_id, job_queue, job_attempt and job_group, or "-" for each."""
    global is_in_logs
    make_record = logging.Logger.makeRecord

    # With a record factory, a call with extra={"job_id": ...} would raise KeyError.
    def with_job(*args: Any, **options: Any) -> logging.LogRecord:
        record = make_record(*args, **options)
        record.__dict__ = {**_NO_JOB, **add_job_fields(None, "", vars(record))}
        return record

    if not is_in_logs:
        logging.Logger.makeRecord = with_job  # type: ignore[method-assign]
        is_in_logs = True
