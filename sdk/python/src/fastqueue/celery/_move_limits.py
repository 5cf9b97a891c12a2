"""Compares what a move from Redis would add with the quotas and lengths of its queues.

A move that fits runs to its end. One that does not fit can still succeed, because workers make room
meanwhile. So it begins too, but stops before it takes the last tenth of a quota from the producers.
"""

import math
from bisect import bisect_right
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import accumulate
from typing import Any

from .._client import Queue
from .._errors import FastQueueError, NotFoundError, QueueFullError
from . import _room
from ._move_report import Report

JOB_BYTES = 100  # what a quota counts for a job besides its content
_USABLE_SHARE = 0.9


@dataclass
class _Limit:
    name: str
    unit: str
    most: float
    used: int
    needed: int = 0
    lasting: int = 0  # the part of `needed` that workers will not remove soon

    @property
    def fits(self) -> bool:
        return not self.needed or self.used + self.needed <= self.most

    @property
    def is_tight(self) -> bool:
        return self.used + self.needed > _USABLE_SHARE * self.most


class Limits:
    def __init__(self, report: Report) -> None:
        self._report = report
        self._by_name: dict[str, _Limit] = {}  # queues can share a quota
        self._lengths: dict[str, _Limit] = {}  # by queue
        self._quotas: dict[str, _Limit] = {}  # by queue

    def read(self, queue: Queue[str, str]) -> dict[str, Any]:
        """Reads the limits of a queue. Returns its details, which are empty if it is missing."""
        details: dict[str, Any] = {}
        quota = _Limit("no quota", "bytes", math.inf, 0)
        try:
            quota = _read_quota(queue)
            details = queue.details()
        except NotFoundError:
            pass  # the move creates the queue with the largest max_length
        except FastQueueError as error:
            self._report.note(f"The limits of the queue {queue.name} are not checked. {error}")
        length = _Limit(f"the max_length of {queue.name}", "jobs", details.get("max_length", math.inf), details.get("message_count", 0))
        self._lengths[queue.name] = self._by_name.setdefault(length.name, length)
        self._quotas[queue.name] = self._by_name.setdefault(quota.name, quota)
        return details

    def may_apply(self, queue: Queue[str, str], jobs: int) -> bool:
        """Reports whether it is worth reading the jobs to measure them."""
        length = self._lengths[queue.name]
        return self._quotas[queue.name].most < math.inf or length.used + jobs > _USABLE_SHARE * length.most

    def plan(self, queue: Queue[str, str], jobs: int, size_bytes: int, is_lasting: bool) -> None:
        for limit, amount in ((self._lengths[queue.name], jobs), (self._quotas[queue.name], size_bytes)):
            limit.needed += amount
            limit.lasting += amount if is_lasting else 0

    def warn(self) -> None:
        """A dry run fails only if no worker could make the move succeed."""
        for limit in self._by_name.values():
            if not limit.needed or not limit.is_tight:
                continue
            verdict = "leave little room in" if limit.fits else "do not fit into"
            sizes = f"they add {limit.needed:,} {limit.unit} to {limit.used:,} of {limit.most:,}"
            is_hopeless = limit.lasting > 0 and limit.used + limit.lasting > limit.most
            say = self._report.problem if is_hopeless and self._report.is_dry_run else self._report.note
            say(f"The {self._report.noun} {verdict} {limit.name}: {sizes}. Producers fail at that limit, so raise it first.")

    def portions[T](self, queue: Queue[str, str], items: list[T], size_of: Callable[[T], int]) -> Iterator[list[T]]:
        """Yields the items in order, while their quota has room. The caller stores each portion before it asks for the next."""
        if self._quotas[queue.name].fits:
            yield items
            return
        while items:
            quota = _read_quota(queue)
            count = bisect_right(list(accumulate(map(size_of, items))), _USABLE_SHARE * quota.most - quota.used)
            if not count:
                detail = f"The move stops to leave room for producers in {quota.name}, which has {quota.used:,} of {quota.most:,} bytes."
                raise QueueFullError(detail, code="queue_full", status=429)
            yield items[:count]
            items = items[count:]


def _read_quota(queue: Queue[str, str]) -> _Limit:
    quota = _room.quota_of(queue)
    return _Limit(f'the quota "{quota.get("prefix", "")}"', "bytes", quota.get("max_bytes") or math.inf, quota.get("open_bytes", 0))
