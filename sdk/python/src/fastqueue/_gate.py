"""Lets any number of jobs run together in this process, or one alone. A job that crashes the process ends those of all workers."""

import os
import threading
from collections.abc import Callable


class Gate:
    """Its lock also guards the slots of all workers, and callers hold it."""

    def __init__(self) -> None:
        self.reset()

    def reset(self) -> None:
        self.lock = threading.Lock()
        self.running = 0
        self.alone = 0
        """The jobs that run alone or wait for it. No other job may enter meanwhile."""
        self.on_open: list[Callable[[], None]] = []
        self._line: dict[object, Callable[[], None]] = {}

    def enter_alone(self, job: object, entered: Callable[[], None]) -> None:
        """Calls entered when no other job runs."""
        self.alone += 1
        self._line[job] = entered
        self._admit()

    def leave(self, job: object, is_alone: bool) -> None:
        """Ends the run or the wait of a job."""
        if not self._line.pop(job, None):
            self.running -= 1
        if self.alone:
            self.alone -= is_alone
            self._admit()

    def _admit(self) -> None:
        if self._line and not self.running:
            self.running += 1
            self._line.pop(next(iter(self._line)))()
        elif not self.alone:
            for opened in self.on_open:
                opened()


gate = Gate()

if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=gate.reset)
