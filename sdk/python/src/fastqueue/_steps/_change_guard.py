"""Holds a job whose code has changed: nothing new begins until the replay has reached the newest record.

A handler that saved "charge" and now asks for "pay" would charge twice. But another branch may simply not have
reached the record yet, so a new step waits while the replay advances. A wait cannot block, so it leaves its branch, and ends the
run only when the record is reached.

The newest record says nothing about other branches, so a missing record with the mark Parallel holds a new step, too. But unchanged
code can skip such a record. A renamed step takes the place of its record, so that record holds only what the handler asks for
before it has got a newer one.

A step with a counted try and no record has begun, too, so it counts as a parallel record that is newer than all others. The signal
that a wait has got last holds only a new wait for a signal, because unchanged code may skip a wait once its cause is gone.

Unchanged code can be slow, so each record has ReplayMs: how long its run had lasted when the handler asked for it. If a branch
slept 3 seconds and then saved the newest record, a replay has 2 + 2 * 3 = 8 seconds to get there.
"""

import asyncio
import math
import sys
import threading
from collections.abc import Iterable, Iterator
from datetime import datetime
from typing import Any, NoReturn, Protocol

from .. import _clock as time
from .._endings import TIME_LIMIT, Failed, JobCancelled, RunEnded

Entry = dict[str, Any]  # a step record, as in a delivery

_OPTIONS = ("compensation", "commit")  # saved before their step begins, so its effect may have happened
_WORK = ("step", "call", *_OPTIONS)
_CATCH_UP_SECONDS = 2
_MAX_SECONDS_PER_RECORD = 60
_MIN_REPLAY_MS = 1000  # _CATCH_UP_SECONDS covers a shorter time
_SIBLING_SECONDS = 0.1  # in all, for threads that began together and are a moment late
_MIN_POLL_SECONDS, _MAX_POLL_SECONDS = 0.005, 0.25
_REMEDIES = (
    "A renamed step or wait must keep its old name where job.has finds that name. Leave a stub only for a step that you have removed. "
    "Guard a new step so that older jobs skip it. In a loop, sort the items, or save them and the condition in a step. "
    "Take a lock inside a step, and not around it"
)


class GuardedRun(Protocol):
    """What the guard needs of a Flow, whose module imports it."""

    job: Any
    lock: Any
    tries: dict[str, Entry]
    ended: Any

    def end(self, end: Any) -> None: ...
    def leave(self) -> NoReturn: ...


def _moment(entry: Entry, field: str) -> float:
    return datetime.fromisoformat(entry[field]).timestamp() if field in entry else 0


def is_valid_in(queue: str, record: Entry) -> bool:
    return "Voided" not in record and (record.get("SavedIn") or queue) == queue


def _newest(records: Iterable[Entry], queue: str) -> Entry | None:
    """Ranks a record by how many the job had once it was written, because a repeated call keeps its position."""
    newest, highest = None, 0
    for count, one in enumerate(records, 1):
        rank = one.get("RepeatedAfter", count)
        if one["Kind"] in (*_WORK, "timeout", "stop") and is_valid_in(queue, one) and rank > highest:
            newest, highest = one, rank
    return newest


def is_counted(counter: Entry) -> bool:
    """Reports whether a step has begun a try that the handler has not cancelled."""
    return bool(counter.get("Count")) and not counter.get("Cancelled")


def _tried_steps(tries: Iterable[Entry], newest: Entry) -> list[Entry]:
    """After a failure, timeout or stop, unchanged code can leave out the branch of such a step."""
    has_turned = newest.get("Error") or newest.get("Kind") in ("timeout", "stop")
    return [{"Kind": "step", "Name": one["Name"]} for one in tries if is_counted(one) and not has_turned]


def _is_foreign(thread: threading.Thread) -> bool:
    return thread is not threading.main_thread() and not thread.name.startswith("fastqueue-")


def _current_task() -> asyncio.Task[Any] | None:
    return asyncio.current_task() if asyncio._get_running_loop() else None


def _current_branch() -> object:
    """The thread of a pool can run several branches in turn, so it stands for none."""
    thread = threading.current_thread()
    return _current_task() or (None if _is_foreign(thread) else thread)


def _may_have_branches() -> bool:
    if asyncio._get_running_loop() and len(asyncio.all_tasks()) > 1:
        return True
    return "gevent" in sys.modules or any(map(_is_foreign, threading.enumerate()))


class ChangeGuard:
    """The lock of the flow guards it."""

    def __init__(self, flow: GuardedRun) -> None:
        job = flow.job
        records = () if job.died_in else job._message.get("Steps", ())
        self._newest = _newest(records, job.queue)  # until the replay has reached it
        tried = [] if job.died_in else _tried_steps(flow.tries.values(), self._newest or {})
        self._ranks = {id(one): one.get("RepeatedAfter", count) for count, one in enumerate([*records, *tried], 1)}
        self._parallel = [one for one in records if one.get("Parallel") and is_valid_in(job.queue, one)] + tried
        self.signal = next((one for one in records if one.get("Awaited") and is_valid_in(job.queue, one)), None)
        """The signal that an earlier run has got last, until the replay has got it."""
        self._is_signal_due = False
        self._has_compensation = any(one["Kind"] == "compensation" for one in records)
        self.read: int | None = None
        """The position of the signal that this run has got last, unless a step or call has followed."""
        self._passed = 0  # the highest rank of a record that the handler has got
        self._passed_before: dict[tuple[str, str], int] = {}  # that rank for each early thing, by noun and name
        self._pause_left = _SIBLING_SECONDS
        self.record = self._next_record()
        """The newest record, then a parallel one, and then the signal, until the replay has reached them all."""
        self.held: set[object] = set()
        """The new steps that wait for that. They count as running, so that a wait does not put them off."""
        saved = _moment(self._newest or self.signal or {}, "Time")
        # After an operator's redo, a job may rightly take another path than that to its newest record.
        self._redone = {one["Name"] for one in records if "Voided" in one and _moment(one, "Voided") >= saved}
        self._known = {one["Name"] for one in records if one["Kind"] in _WORK}
        self._flow = flow
        self._reached = threading.Condition(flow.lock)
        self._last_passed = -math.inf  # when the replay has last asked for a record
        self._first_new = ""
        self._blocked: str | None = None  # the problem of an early step that blocks its event loop
        self._deferred: object = None  # the outcome of the first early wait
        self._deferred_in: object = None  # the branch

    def replay_fields(self) -> dict[str, int]:
        """Returns what to add to the step, try, wait or call for which the handler asks now."""
        elapsed_ms = round((time.monotonic() - self._flow.job._began) * 1000)
        return {"ReplayMs": elapsed_ms} if elapsed_ms >= _MIN_REPLAY_MS else {}

    def enter(self, noun: str, name: str) -> None:
        """Learns that the handler asks for a step, wait or call."""
        if not (self.record or self.signal):
            return
        if self._deferred_in and self._deferred_in is _current_branch():  # it has caught RunEnded
            self._flow.leave()
        if name in self._known:
            self._last_passed = time.monotonic()
        if self._newest and not self._parallel and name != self._newest["Name"] and name not in self._redone:
            return  # as for nearly all records of a long replay
        if noun in _WORK:
            self._parallel = [one for one in self._parallel if one["Name"] != name]
        if name in self._redone:
            self._newest, self._parallel, self.signal = None, [], None
        elif noun in _WORK and self._newest and self._newest["Kind"] in (noun, *_OPTIONS) and self._newest["Name"] == name:
            self._newest = None
        self._find_record()

    def is_ahead(self, entry: Entry) -> bool:
        """Reports whether a record would excuse a parallel one that the replay has not reached."""
        return any(self._passed < self._ranks[id(one)] <= self._ranks.get(id(entry), 0) for one in self._parallel)

    def take(self, entry: Entry) -> None:
        """Learns that the handler gets a record. This may release the lock for a moment."""
        if entry["Kind"] in ("signal", "step", "call"):
            self.read = self._ranks.get(id(entry)) if entry["Kind"] == "signal" else None
        if not (self.record or self.signal):
            return
        self._last_passed = time.monotonic()
        if self._newest and not self._parallel and entry is not self._newest and entry is not self.signal:
            return  # the rank matters only beside parallel records
        with self._flow.lock:
            if entry is self.signal:
                self.signal = None
            if entry is self._newest:
                self._newest = None
            if self.is_ahead(entry) and not _current_task() and _may_have_branches():
                deadline = self._last_passed + self._pause_left
                self._reached.wait_for(lambda: not self.is_ahead(entry), self._pause_left)
                self._pause_left = min(self._pause_left, deadline - time.monotonic())
            self._passed = max(self._passed, self._ranks[id(entry)])
            self._find_record()

    def note_save(self, has_committed: bool) -> None:
        """The new record is newer than all others. But the signal stays while a timeout could undo the steps before it."""
        self._newest, self.read, self._passed = None, None, len(self._ranks)
        if has_committed or not self._has_compensation:
            self.signal = None
        if self.record:
            self._find_record()

    def expect_signal(self) -> None:
        """Learns that a new wait for a signal is about to begin."""
        self._is_signal_due = True
        self.record = self._next_record()

    def _next_record(self) -> Entry | None:
        return self._newest or next(iter(self._parallel), self.signal if self._is_signal_due else None)

    def note_cancel(self, name: str) -> None:
        """A held step that the handler has cancelled needs no record any more."""
        with self._flow.lock:
            if self._passed_before.pop(("step", name), None) is not None and self._parallel:
                self._find_record()

    def _find_record(self) -> None:
        excused = min(self._passed_before.values(), default=self._passed)
        self._parallel = [one for one in self._parallel if self._ranks[id(one)] > excused]
        self.record = self._next_record()
        with self._reached:
            self._reached.notify_all()
        if not self.record:
            self.release()

    def release(self) -> None:
        deferred, self._deferred = self._deferred, None
        if deferred:
            self._flow.end(deferred)

    def is_early(self, noun: str, name: str) -> bool:
        """Reports whether something that is about to begin is new, and comes before the newest record."""
        if not self.record or (noun in ("step", "call") and (name in self._known or name in self._flow.tries)):
            return False
        self._passed_before.setdefault((noun, name), self._passed)
        self._first_new = self._first_new or ("job.restart is new" if noun == "restart" else f'{noun} "{name}" is new')
        return True

    def must_hold(self, name: str, is_async: bool, has_attempts: bool) -> bool:
        """Reports whether a step without a record must wait for the replay.

        A step without attempts has a counter if the handler has cancelled it. Such a step is not new, but it waits, too: the
        handler will probably cancel it again, and go on to a saved fallback. If not, the step begins when the time is over.
        """
        counter = self._flow.tries.get(name)
        if self.record and is_async and not has_attempts and counter and "Error" not in counter:
            return True
        is_early = self.is_early("step", name)
        if is_early and not is_async:
            self._note_blocking(name)
        return is_early

    def _note_blocking(self, name: str) -> None:
        """While a step blocks the event loop, the other tasks cannot show that the code is unchanged."""
        if _current_task() and not self._blocked:
            advice = f'If the code is unchanged, use await job.step_async(...) for step "{name}", so that other tasks can catch up'
            self._blocked = f"{self.problem()}. {advice}"

    def problem(self) -> str | None:
        if self._blocked or not (self.record and self._first_new):
            return self._blocked
        which = "a record of a parallel branch" if self.record.get("Parallel") and not self._newest else "the job's newest record"
        record = f'{self.record["Kind"]} "{self.record["Name"]}"'
        return f"code_changed: {self._first_new}, but the replay has not reached {which}, the {record}. {_REMEDIES}"

    def check_return(self) -> None:
        """A handler may return early, unless the job would then ignore its stop."""
        if self.record and self.record["Kind"] == "stop":
            self._first_new = self._first_new or "the handler has returned"
            self.judge()

    def defer(self, end: object) -> NoReturn:
        """Leaves the branch of an early wait, call or restart."""
        if not self._deferred:
            self._deferred, self._deferred_in = end, _current_branch()
        if not _may_have_branches():
            self.judge()
        raise RunEnded("this run of the job has ended") from None

    def judge(self) -> None:
        """Ends the run if anything was early, and the replay has still not reached the record."""
        flow, cause = self._flow, self._flow.job._cause
        with flow.lock:
            if not flow.ended and (problem := self.problem()):
                flow.end(Failed(problem) if cause in (None, TIME_LIMIT) else JobCancelled(cause))

    def _deadline(self, waiting_since: float) -> float:
        """Each attempt has more time, for a record without ReplayMs, and for code that has become slower."""
        job = self._flow.job
        to_newest_record = _CATCH_UP_SECONDS + 2 * int((self.record or {}).get("ReplayMs", 0)) / 1000
        to_next_record = min(_CATCH_UP_SECONDS * int(job.attempt), _MAX_SECONDS_PER_RECORD)
        return max(float(job._began) + to_newest_record, max(waiting_since, self._last_passed) + to_next_record)

    def pauses(self) -> Iterator[float]:
        """Yields pauses, which grow, until the replay's time is over."""
        since = time.monotonic()
        while (now := time.monotonic()) < self._deadline(since):
            yield min(_MIN_POLL_SECONDS + (now - since) / 100, _MAX_POLL_SECONDS)

    def _polls(self, can_be_cancelled: bool = False) -> Iterator[float]:
        """Yields pauses while the handler may still reach the record, and then ends the run unless it has."""
        flow = self._flow
        for pause in self.pauses():
            if not self.record or flow.ended or flow.job._cause or not (can_be_cancelled or _may_have_branches()):
                break
            yield pause
        self.judge()

    def catch_up(self) -> None:
        """If anything was early, this gives the other branches time."""
        if not self.problem():
            return
        if _current_task():
            self.judge()
        else:
            for pause in self._polls():
                time.sleep(pause)

    async def catch_up_async(self) -> None:
        for pause in self._polls() if self.problem() else ():
            await asyncio.sleep(pause)

    async def hold_async(self) -> None:
        """Holds an async step. Even without another branch, the handler can cancel the step, and then reach the record."""
        for pause in self._polls(can_be_cancelled=True):
            await asyncio.sleep(pause)

    def without_held[T](self, steps: Iterable[T]) -> list[T]:
        """A branch on its way to the record must not wait for the steps that wait for it."""
        is_catching_up = self.record and not self._flow.ended
        return [step for step in steps if not (is_catching_up and step in self.held)]
