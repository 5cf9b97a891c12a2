"""Lets any number of jobs run together in this process, or one alone. A job that crashes the process ends those of all workers."""

import math
import os
import threading
from collections.abc import Callable
from typing import Protocol

from .. import _clock as time
from ._alone_budget import AloneBudget
from ._lease import Lease


class Member(Protocol):
    def resume(self) -> None:
        """Learns that the gate has changed."""

    def oldest(self) -> float:
        """Returns when the oldest job with a slot has arrived, or inf."""


class Gate:
    """Its lock also guards the slots of all workers, and callers hold it.

    It closes for a lone job, as long as its budget allows. That job returns to its queue after half of
    its lease, so the gate can be closed without one.
    """

    def __init__(self) -> None:
        self.reset()

    def reset(self) -> None:
        self.lock = threading.Lock()
        self.running = 0
        self.is_closed = False
        self.members: list[Member] = []
        self.budget = AloneBudget()
        self._line: dict[Lease, Callable[[int], None]] = {}
        self._alone: Lease | None = None  # the job that runs
        self._has_run = False  # a lone job has entered since the gate closed
        self._empty_since = self._closed_at = self._until = -math.inf

    def close_for(self, lease: Lease, now: float) -> float:
        """Closes the gate if it is open and the job has earned that. Returns for how long, or 0."""
        self.check(now)
        if self.is_closed:
            return 0
        oldest = min(member.oldest() for member in self.members) if self.running else None
        if granted := self.budget.grant(lease.job.id, now, oldest, self._empty_since):
            self.is_closed, self._has_run, self._closed_at, self._until = True, False, now, now + granted
            self._resume()
        return granted

    def enter_alone(self, lease: Lease, now: float, decided: Callable[[int], None]) -> None:
        """Calls decided with 0 when no other job runs, or with the delay for a return to the queue."""
        if self.is_closed:
            self._line[lease] = decided
            self.check(now)
        else:
            decided(self.budget.delay(lease.job.id, now))

    def leave(self, lease: Lease) -> None:
        """Ends the run or the wait of a job."""
        if lease.is_alone:
            if lease is not self._alone:
                self._line.pop(lease, None)
                return
            self._alone = None
        self.running -= 1
        if not self.running:
            self._empty_since = time.monotonic()
            if self.is_closed:
                self.check(self._empty_since)
                self._resume()  # an empty process must fetch its lone job again

    def check(self, now: float) -> None:
        """Does what is due."""
        if not self.is_closed:
            return
        if now >= self._until:
            line, self._line = self._line, {}
            for lease, decided in line.items():
                decided(self.budget.delay(lease.job.id, now))
            if not self._has_run:
                self._open(self._until)
                return
        if self.running:
            return
        if self._line:
            self._alone, self._has_run, self.running = next(iter(self._line)), True, 1
            self.budget.forget(self._alone.job.id)
            self._line.pop(self._alone)(0)
        elif self._has_run:
            self._open(now)
        else:
            self._until = min(self._until, now + self.budget.comeback_time())

    def _open(self, at: float) -> None:
        self.budget.spend(at, at - self._closed_at, self._has_run)
        self.is_closed, self._empty_since = False, at
        self._resume()

    def _resume(self) -> None:
        for member in self.members:
            member.resume()


gate = Gate()

if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=gate.reset)
