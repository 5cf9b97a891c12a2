"""Counts the tries of a step in the cluster, so that crashes count and other steps do not."""

import json
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any

from .._endings import TIME_LIMIT
from ._flow import Flow
from ._step_host import Refusal

# These begin the errors of attempts in which no failure can be saved.
_CUT_OFF = ("lease_expired", "time_limit:", TIME_LIMIT, "process_died")

Done = Callable[[], object]


class TryCounter:
    """The counter of one step in one run.

    Writes can overtake each other, so each one must be done before the next one begins.
    """

    def __init__(self, flow: Flow, name: str, attempts: int | None, options: dict[str, Any]) -> None:
        stored = flow.tries.get(name, {})
        self._flow = flow
        self._job = flow.job
        self._options = options  # OnRollback and Commit with their ReplayMs, which are written before each try
        self._name = name
        self._attempts = attempts
        self._uses_job_attempt = flow.job._message.get("Uncounted", False)
        self._count: int = stored.get("Count", 0)
        self._is_raised = False
        self._write: Future[Refusal | None] | None = None
        self.error: str | None = stored.get("Error")
        """The last failure of the step, if the counter holds it."""
        self.refusal: Refusal | None = None
        """Why the latest write has failed."""

    def earlier_failure(self) -> str | None:
        """Returns the last failure of a step that must not run again."""
        if self.error or not self._attempts:
            return self.error
        is_used_up = self._count >= self._attempts
        # Another cut-off in the job's last attempt would leave no run for a compensation.
        is_last_chance = self._count > 0 and self._job.last_attempt
        if is_used_up or ((self._uses_job_attempt or is_last_chance) and self._job.attempt > self._attempts):
            for newest in self._job.failures[-1:]:
                if newest.error.startswith(_CUT_OFF):
                    return newest.error
        if is_used_up:
            used = f'step "{self._name}" has used {self._count} of {self._attempts} attempts'
            return f"attempts_used: {used}, and the last one has ended without a result"
        return None

    def must_count(self) -> bool:
        return bool(self._attempts or self._options or self._job.died_in)  # a try keeps the retry of a dead letter in its queue

    def is_last(self) -> bool:
        """Reports whether the try that has just failed was the last of the step's attempts."""
        if not self._attempts:
            return False
        return max(self._count, self._job.attempt if self._uses_job_attempt else 0) >= self._attempts

    def count(self, done: Done) -> None:
        if self._attempts:
            self._count += 1
            self._is_raised = True
        self._store(done, **self._options)

    def take_back(self, done: Done, is_cancelled: bool = False) -> None:
        """Undoes count, unless the try has left a last failure."""
        if not self._is_raised or self.error:
            done()
            return
        self._count -= 1
        self._is_raised = False
        self._store(done, is_cancelled=is_cancelled and self._count > 0)

    def record_cancel(self, done: Done) -> None:
        """Stores a try that the handler has cancelled, so that a later run does not take the step for a new one."""
        self._count = 1
        self._store(done, is_cancelled=True)

    def hold(self, error: str, is_unexpected: bool, is_technical: bool, done: Done) -> None:
        """Keeps a last failure that cannot be saved yet, so that no later run repeats the step.

        A counter has no field for the kind of its failure. Its count no longer matters, so 0 stands for a decision.
        """
        if not self.error:
            self._count = max(self._count, 1) if is_technical else 0
            self._store(done, error, is_unexpected)
        else:
            done()

    def holds_decision(self) -> bool:
        return bool(self.error) and not self._count

    def after_write(self, done: Done) -> None:
        """Calls done as soon as no write is under way."""
        if self._write:
            self._write.add_done_callback(lambda _: done())
        else:
            done()

    def _store(self, done: Done, error: str | None = None, is_unexpected: bool = False, is_cancelled: bool = False, **options: Any) -> None:
        write = self._write = Future()

        def written(refusal: Refusal | None) -> None:
            self.refusal = refusal
            if not refusal:
                self.error = error
                self._flow.rollback.note(self._name, "OnRollback" in options, "Commit" in options)
            write.set_result(refusal)
            done()

        fields = {"Name": self._name, "Count": self._count, **({"Error": error} if error else {})}
        if self._attempts:
            fields["Attempts"] = self._attempts
        if is_cancelled:
            fields["Cancelled"] = True
        if options and not self._attempts:
            del fields["Count"]
        self._flow.write(f'"Try":{json.dumps(fields | options)}', is_unexpected, written)
