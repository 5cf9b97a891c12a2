"""Adapts the sizes of the batches of one queue to their outcomes."""

import json
import math
from collections.abc import Iterable

from .._outcome import DELETE, Outcome

_SUCCESSES_TO_DOUBLE = 4
_SNOOZES_TO_HALVE = 5


def _snooze_seconds(outcomes: Iterable[Outcome]) -> list[int]:
    snoozes = [one for one in outcomes if one.fields.startswith(',"DelaySeconds":')]
    return [json.loads("{" + one.fields[1:] + "}")["DelaySeconds"] for one in snoozes]


class BatchSizes:
    """The lock of the gate guards it.

    Each retry joins a smaller batch, which finds a poison job. But after an outage, all jobs are retries. So with
    a full size of 100, four successful batches of 1 are followed by batches of 2, and 28 by full ones.

    An API that limits tokens can refuse a full batch forever. So after five snoozes in a row, batches have 50 jobs.
    But an API that limits requests refuses a whole backlog in each window, and smaller batches would only need more
    requests. So a snooze counts only if its batch began after the delay of the last counted one.
    """

    def __init__(self, full: int) -> None:
        self._full = full
        self._limit = full  # of all batches
        self._retry_factor = 1
        self._successes = 0  # since the limit has changed
        self._retry_successes = 0
        self._snoozes = 0
        self._snoozed_until = -math.inf

    def adapt(self, size: int, is_last: bool) -> int:
        """Returns the present size for jobs whose attempt gives them a size. A last attempt stays alone."""
        return min(size if is_last else size * self._retry_factor, self._limit)

    def note(self, outcomes: Iterable[Outcome | None], is_retry: bool, began: float, ended: float) -> None:
        """A batch has succeeded if one of its jobs has. The other outcomes come from a shutdown or a lost lease."""
        ends = [one for one in outcomes if one]
        if any(one.action == DELETE.action for one in ends):
            self._note_success(is_retry)
        elif any(one.fields.startswith(',"Error":') for one in ends):
            self.note_failure()
        elif began >= self._snoozed_until and (delays := _snooze_seconds(ends)):
            self._snoozed_until = ended + max(delays)
            self._note_snooze()

    def note_failure(self) -> None:
        self._retry_factor, self._retry_successes, self._snoozes = 1, 0, 0

    def _note_success(self, is_retry: bool) -> None:
        self._snoozes, self._snoozed_until = 0, -math.inf
        self._successes += 1
        self._retry_successes += is_retry
        if self._successes == _SUCCESSES_TO_DOUBLE:
            self._limit, self._successes = min(2 * self._limit, self._full), 0
        if self._retry_successes == _SUCCESSES_TO_DOUBLE:
            self._retry_factor, self._retry_successes = min(2 * self._retry_factor, self._full), 0

    def _note_snooze(self) -> None:
        self._snoozes += 1
        if self._snoozes == _SNOOZES_TO_HALVE:
            self._limit, self._successes, self._snoozes = max(self._limit // 2, 1), 0, 0
