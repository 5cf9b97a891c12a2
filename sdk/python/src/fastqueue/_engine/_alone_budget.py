"""Decides when a job that must run alone may keep the other jobs of a process from beginning."""

import math

# Times are seconds. The Go and TypeScript libraries have the same numbers.
_SHARE = 12  # lone jobs get one part in so many, which leaves time to fill the slots again
_ADVANCE = 6  # a new job counts as having waited this long
_IDLE_TIME = 0.9  # a process that was empty for so long has no jobs to hold up
_LONGEST_DELAY = 15
_RETURN_PAUSE = 0.05  # between the times at which postponed jobs are ready again
_LONGEST_SPREAD = 900
_MAX_REMEMBERED = 100_000


class AloneBudget:
    """A job earns that time while it waits in its queue."""

    def __init__(self) -> None:
        self._seen: dict[str, float] = {}  # when each job first arrived
        self._spent = -math.inf  # the time before it earns nothing
        self._failed = 0.0  # the latest wait, if it was too short
        self._failed_at = -math.inf
        self._ran_at = -math.inf  # when the latest lone job ended
        self._due = -math.inf  # of the latest postponed job

    def note(self, id: str, now: float) -> bool:
        """Records the arrival of a job. Returns True for the first one."""
        if id in self._seen:
            return False
        if len(self._seen) >= _MAX_REMEMBERED:  # nothing removes the jobs that other workers have run
            self._seen.clear()
        self._seen[id] = now
        return True

    def forget(self, id: str) -> None:
        self._seen.pop(id, None)

    def grant(self, id: str, now: float, oldest: float | None, empty_since: float) -> float:
        """Returns how long a job may hold up the others, or 0.

        The running jobs are expected to need about as long as the oldest one has run.
        """
        seen = self._seen[id]
        start, needed = max(self._spent, seen - _ADVANCE), 0.0
        if oldest is not None:
            needed = 1.25 * max(now - oldest, self._failed if seen <= self._failed_at else 0)
        elif now - empty_since >= _IDLE_TIME:
            start = min(start, now - _ADVANCE)
        if (earned := (now - start) / _SHARE) <= needed:
            return 0
        self._spent = start
        return earned

    def spend(self, now: float, took: float, has_run: bool) -> None:
        """Records how long the other jobs were held up after a grant."""
        self._spent += _SHARE * took
        if has_run:
            self._failed, self._ran_at = 0, now
        else:
            self._failed, self._failed_at = took, now

    def delay(self, id: str, now: float) -> int:
        """Returns how long a postponed job stays in its queue."""
        self._due = min(max(self._due, now) + _RETURN_PAUSE, now + _LONGEST_SPREAD)
        waited = now - max(self._seen.get(id, now), self._ran_at)
        return int(max(1, min(waited / 4, _LONGEST_DELAY), self._due - now))

    def comeback_time(self) -> float:
        """Returns how long an empty process waits for a job that another worker may have postponed, or run."""
        return max(2 * _LONGEST_DELAY, self._failed)
