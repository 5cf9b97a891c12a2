"""The pauses that the jobs of one queue have requested, until a node has answered."""

import math
from collections import Counter, defaultdict
from collections.abc import Callable
from typing import Any

from .. import _clock as time
from .._errors import FastQueueError
from .._job import Job
from .._net._calls import log

_LOG_PAUSE = 60  # seconds between two lines about the pauses of a queue


class Pauses:
    """The lock of the gate guards it. A key is None for the queue, a group, or "" for the jobs without one.

    The deletes and returns of affected jobs wait for the answer. During a failover they could
    otherwise overtake the pause, which would then have a stale receipt.
    """

    def __init__(self) -> None:
        self.open: Counter[object] = Counter()
        self.deferred: dict[object, list[Callable[[], None]]] = defaultdict(list)
        self._logged = -math.inf

    def affecting(self, job: Job[Any]) -> list[object]:
        return [key for key in (None, job.group or "") if key in self.open]

    def close(self, key: object) -> None:
        self.open[key] -= 1
        if not self.open[key]:
            del self.open[key]
            for write in self.deferred.pop(key, ()):
                write()

    def log_request(self, job: Job[Any], scope: str, seconds: int) -> None:
        """Call it without the lock."""
        if (now := time.monotonic()) >= self._logged + _LOG_PAUSE:
            self._logged = now
            what = "the queue" if scope == "queue" else f'its group "{job.group or ""}"'
            log.info("Job %s in %s pauses %s for %d s", job.id, job.queue, what, seconds)

    def report(self, job: Job[Any], error: FastQueueError) -> None:
        """Logs a rejection, so call it without the lock."""
        log.warning("The pause of job %s in %s has failed: %s", job.id, job.queue, error)
