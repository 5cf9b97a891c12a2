"""Slots for the tasks of Celery and Django, which a worker cannot stop when their leases expire."""

import math
from typing import Any

from .. import _clock as time
from .._endings import LEASE_LOST
from .._errors import FastQueueError
from .._job import Job
from .._outcome import DELETE, Outcome
from ._gate import gate
from ._lease import Lease
from ._slots import STEP, Slots

_MAX_ENDED_LATE = 1000


class LastingSlots(Slots):
    """After an outage, the next delivery of a job that still runs here becomes the lease of that run, instead of a second run.

    Runners keep using the lease that they have taken, and must finish each one.
    """

    def __init__(self, *arguments: Any) -> None:
        self._runs: dict[str, Job[Any]] = {}  # those that can get a new lease, by ID
        self._leases: dict[Job[Any], Lease] = {}  # the latest lease of each run
        self._ended_late: dict[str, tuple[Outcome, float]] = {}  # by ID, with the time until which it applies
        super().__init__(*arguments)

    def note_run(self, lease: Lease) -> None:
        """The caller holds the lock."""
        self._runs[lease.job.id], self._leases[lease.job] = lease.job, lease

    def latest(self, lease: Lease) -> Lease:
        return self._leases.get(lease.job, lease)

    def note_late_end(self, lease: Lease, outcome: Outcome) -> None:
        """The next delivery of the job gets this outcome instead of a run. A dead job can be retried after one lease."""
        until = math.inf if outcome.action == DELETE.action else time.monotonic() + self._visibility
        with gate.lock:
            self._ended_late[lease.job.id] = (outcome, until)
            if len(self._ended_late) > _MAX_ENDED_LATE:
                del self._ended_late[next(iter(self._ended_late))]

    def deliver(self, messages: list[dict[str, Any]], leased: float, max_attempts: int = 0) -> bool:
        with gate.lock:
            new = [message for message in messages if not self._joins_earlier_run(message, leased)]
            self.held += len(messages) - len(new)
            self.delivered += len(messages) - len(new)
        return super().deliver(new, leased, max_attempts)

    def _joins_earlier_run(self, message: dict[str, Any], leased: float) -> bool:
        now = time.monotonic()
        if (ended := self._ended_late.pop(message["MessageId"], None)) and now < ended[1]:
            self._settle(Lease(Job(self.queue, message), now, leased, math.inf), ended[0])
            return True
        if not (job := self._runs.get(message["MessageId"])) or job._interrupt:  # an async job is cancelled instead
            return False
        old = self._leases[job]
        if not (job._cause == LEASE_LOST or (job._cause is None and now > old.leased + self._visibility)):
            return False
        if not old.is_over:
            self._settle(old, None)
        job._message["ReceiptHandle"], job._cause = message["ReceiptHandle"], None
        lease = self._leases[job] = Lease(job, now, leased, math.inf)  # late responses about the old receipt must not reach it
        lease.began, lease.is_alone = old.began, False
        self._give_slot(lease)
        gate.running += 1
        self._renew(lease)  # this also confirms a last attempt
        self._note(job, "was delivered again while it still runs here, so it goes on with the new lease")
        return True

    def _lose(self, lease: Lease) -> None:
        if time.monotonic() + STEP < lease.leased + self._visibility:  # no outage: an operator has cancelled or retried the job
            self._end_run(lease.job)
        super()._lose(lease)

    def _end_run(self, job: Job[Any]) -> bool:
        return self._runs.get(job.id) is job and bool(self._runs.pop(job.id))

    def finish(self, lease: Lease, outcome: Outcome | None, *, takes_next: bool) -> bool:
        if outcome and outcome.action == DELETE.action and self._runs.get(lease.job.id) is lease.job:
            self.note_late_end(lease, outcome)  # after an outage, the next delivery can overtake the delete
        with gate.lock:
            self._end_run(lease.job)
            lease = self._leases.pop(lease.job, lease)
        has_slot = not lease.job._is_abandoned  # or else the runner has replaced this thread
        return super().finish(lease, outcome, takes_next=takes_next and has_slot) and has_slot

    def _settled(self, lease: Lease, outcome: Outcome, error: FastQueueError | None) -> None:
        if not error and outcome.action == DELETE.action:
            with gate.lock:
                self._ended_late.pop(lease.job.id, None)
        super()._settled(lease, outcome, error)
