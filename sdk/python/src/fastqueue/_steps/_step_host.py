"""What a step needs from the program that runs its job."""

from collections.abc import Callable
from typing import Any, NamedTuple, Protocol

lazy from .._job import Job


class Refusal(NamedTuple):
    """Why a step was not saved. The kind is "lost", "stopped", "invalid", "rejected" (a send) or "failed".

    "stopped" means the worker. With "job_stopped", a rollback waits for the end of the run.
    """

    kind: str
    detail: str = ""


SAVED_BUT_STOPPED = Refusal("job_stopped", "saved")
"""The only one whose write has succeeded."""

Saved = Callable[[Refusal | None], None]


class StepHost(Protocol):
    """What runs a job: a worker, its child process, or a test."""

    max_attempts: int
    """Of the queue, with 0 for no limit."""
    until_empty: bool
    """The worker does not wait for delayed jobs, so the node must not postpone its calls."""

    def is_stopping(self, job: Job[Any]) -> bool: ...

    def pause(self, job: Job[Any], scope: str, seconds: int, /) -> None: ...

    def watch_step(self, job: Job[Any], name: str, timeout: float | None) -> None:
        """Learns that the function of a step with a timeout begins, or with None, that it has ended."""

    def save(self, job: Job[Any], step: str, is_unexpected: bool, done: Saved) -> None:
        """Writes the JSON member "Try", or "Step" with its "Send", and calls done in any thread.

        is_unexpected is as in Outcome.
        """
