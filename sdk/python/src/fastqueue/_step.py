"""The options of a step."""

from datetime import timedelta
from typing import Any, TypedDict

from ._operations import QueueCalls

type OnRollback = tuple[QueueCalls[Any, Any] | str, Any]


class StepOptions(TypedDict, total=False):
    """The options of job.step and job.step_async. The function of the step does not get them."""

    attempts: int | None
    """How often the step may run until it raises StepFailed. It can only lower max_attempts of the queue.
    A try counts even if it crashes, which costs one more write before each try.
    Default: max_attempts, or no limit in a queue without it."""
    timeout: float | timedelta | None
    """Seconds for each try, which do not count for the time limit of the worker. A child process
    is killed if the function still runs two seconds later. Default: none."""
    result: object
    """The type of the value. One that does not fit makes the job dead. Default: the types that the value has,
    with the classes of the function's return hint."""
    on_rollback: OnRollback | None
    """A declared job or a queue, and a payload or Message. The cluster saves this compensation before
    the first try, and sends it after a stop or an uncaught failure. The job then needs a commit. Default: none."""
    commit: bool
    """Marks the step that cannot be undone: from its first try, nothing rolls back. Raise GiveUp in it only
    if no try has had an effect. Any other last failure makes the job dead. Default: False."""
