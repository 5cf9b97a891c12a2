"""Collects the jobs of one queue into batches."""

import asyncio
import math
from itertools import chain, islice
from typing import Any, cast

from .. import _clock as time
from .._endings import TIME_LIMIT
from .._outcome import Outcome
from ._batch import Batch, BatchHandling
from ._batch_sizes import BatchSizes
from ._gate import gate
from ._handler import Wait
from ._lease import Lease
from ._slots import _LIMIT_HANG_TIME, _LONGEST_AHEAD, Slots


class BatchSlots(Slots):
    """Each slot holds a batch. Slots still watches every lease, but the runner sees only the first one."""

    def __init__(self, handling: BatchHandling, *arguments: Any) -> None:
        self._handling, self._jobs_per_slot = handling, handling.size
        self._lines: dict[tuple[int, bool, str | None], dict[Lease, None]] = {}  # jobs without a slot, by _kind
        self._by_group = handling.by_group  # as in _lines, while a handler can change that of the handling
        self._sizes = BatchSizes(handling.size)
        self._batches: list[list[Lease]] = []  # all that have a slot
        self._unbegun: list[list[Lease]] = []
        self._others: dict[Lease, list[Lease]] = {}  # by the first lease, from take until run
        super().__init__(*arguments)

    def _kind(self, lease: Lease) -> tuple[int, bool, str | None]:
        """Returns the size of the job's batch, such as 100, 25, 6 and 1, whether it needs a confirmation, and its only group."""
        retries = lease.job.attempt - 1
        size = 1 if retries and lease.is_last else max(self._jobs_per_slot >> 2 * retries, 1)
        return size, lease.is_last, lease.job.group if self._by_group else None

    def _sized_lines(self) -> list[tuple[int, dict[Lease, None]]]:
        return [(self._sizes.adapt(size, is_last), line) for (size, is_last, _), line in self._lines.items()]

    def _own_free(self) -> int:
        self._batches = [one for one in self._batches if not self._running.isdisjoint(one)]
        return self.concurrency - len(self._batches) - math.ceil(len(self._deleting) / self._jobs_per_slot)

    def own_room(self) -> tuple[int, int]:
        """One more batch can fill while all slots are busy, or while retries take a part of the room."""
        batches = 0 if gate.is_closed and gate.running else max(self._own_free() + (len(self._lines) > 1), 1)
        return batches * self._jobs_per_slot - sum(map(len, self._lines.values())), 0

    def resume(self) -> None:
        self.start_next()
        self._stream.wake()

    def start_next(self) -> None:
        if self._waiting and self._handling.wait_seconds < 1:  # a delivery, for which check is too coarse
            asyncio.get_running_loop().call_later(self._handling.wait_seconds, self._end_wait)
        while self._waiting:
            lease = self._waiting.popleft()
            self._lines.setdefault(self._kind(lease), {})[lease] = None
        if self._lines and not self._is_stopped():
            self._fill_slots(time.monotonic())
        if self._next_batch() and not self._starting:
            self._starting += 1
            self.runner.wake(1)

    def _end_wait(self) -> None:
        with gate.lock:
            self.start_next()

    def _fill_slots(self, now: float) -> None:
        while not gate.is_closed and self._own_free() > 0:
            cannot_fill = self._by_group and self.own_room()[0] <= 0  # many groups share the room
            batches = [list(islice(line, size)) for size, line in self._sized_lines() if cannot_fill or self._is_due(line, size, now)]
            if not batches:
                return
            batch = min(batches, key=lambda one: one[0].since)
            self._running.update(batch)
            gate.running += len(batch)
            self._batches.append(batch)
            self._unbegun.append(batch)
            for lease in batch:
                self._leave_line(lease)
                lease.since = time.monotonic()
                if lease.is_last:
                    self._renew(lease)
            self._stream.wake()

    def _is_due(self, line: dict[Lease, None], size: int, now: float) -> bool:
        """A last attempt cannot wait long, because a renewal would count it."""
        first = next(iter(line))
        wait = min(self._handling.wait_seconds, self._visibility / 4 if first.is_last else math.inf)
        return len(line) >= size or now >= first.since + wait

    def _leave_line(self, lease: Lease) -> None:
        del self._lines[kind := self._kind(lease)][lease]
        if not self._lines[kind]:
            del self._lines[kind]

    def _free(self, lease: Lease) -> None:
        if not lease.began and lease in self._lines.get(self._kind(lease), ()):
            self._leave_line(lease)
        super()._free(lease)

    def _without_slot(self) -> list[Lease]:
        return list(chain(*self._lines.values()))

    def _note_confirmed(self, lease: Lease) -> None:
        if lease.is_alone:
            self._unbegun.append([lease])

    def _next_batch(self) -> list[Lease] | None:
        for batch in self._unbegun:
            if all(one.is_over or not one.is_last or one.renew_at < math.inf for one in reversed(batch)):
                return batch
        return None

    def _is_unfit(self, lease: Lease) -> bool:
        return lease.job.cancelled or time.monotonic() > lease.leased + self._visibility / 2

    def take(self, is_woken: bool) -> Lease | None:
        with gate.lock:
            self._starting -= is_woken
            self._return_unbegun_if(self._is_unfit)
            if batch := self._next_batch():
                self._unbegun.remove(batch)
            self.start_next()
            if not (leases := [one for one in batch or () if not one.is_over]):
                return None
            Batch([one.job for one in leases])
            now = time.monotonic()
            for lease in leases:
                lease.began = now
                lease.job._is_abandoned = lease is not leases[0]  # a hung batch costs only one thread
            self._others[leases[0]] = leases[1:]
            return leases[0]

    def run(self, wait: Wait, first: Lease) -> Outcome | None:
        own, *outcomes = self._handling.outcomes(cast(Batch, first.job._batch), wait)
        skipped = first.job._message.get("Skipped", 0) / 1000  # by the clock of a test node
        began, ended = first.began + skipped, time.monotonic() + skipped
        with gate.lock:
            self._sizes.note([own, *outcomes], first.job.attempt > 1, began, ended)
            if self._handling.by_group and not self._by_group:
                waiting, self._lines, self._by_group = self._without_slot(), {}, True
                for lease in waiting:
                    self._lines.setdefault(self._kind(lease), {})[lease] = None
        for lease, outcome in zip(self._others.pop(first), outcomes, strict=True):
            self.finish(lease, outcome, takes_next=True)
        return own

    def check(self, now: float, *also_watched: Lease) -> None:
        with gate.lock:
            self._return_unbegun_if(self._is_unfit)
            surplus = {one for size, line in self._sized_lines() for one in islice(line, size, None)}
            self._return_unbegun_if(lambda one: one in surplus and now > one.since + _LONGEST_AHEAD)
            for lease in self._without_slot():
                if gate.is_closed:  # the job that must run alone needs room to arrive
                    self._return_unbegun(lease)
                elif not lease.is_last and now > lease.renew_at - self._visibility / 4:
                    self._renew(lease)
            for lease in self._running:
                if lease.job._cause == TIME_LIMIT:  # a batch that hangs reports no outcome
                    self._sizes.note_failure()
                if lease.job._cause and lease.job._batch and not lease.job._batch._cause:
                    lease.give_up_at = max(lease.give_up_at, now + _LIMIT_HANG_TIME)  # the batch goes on
            filling = self._without_slot()
        super().check(now, *also_watched, *filling)

    def stop(self) -> int:
        with gate.lock:
            self.wants_jobs = False
            self._fill_slots(math.inf)
            self._return_unbegun_if(lambda lease: lease.is_alone or lease not in self._running)
            self.resume()
            return sum(not lease.is_over for lease in self._running) + len(self._deleting)
