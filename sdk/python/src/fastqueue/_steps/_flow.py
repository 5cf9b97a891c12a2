"""One run of a job that uses steps, waits or calls: its entries, the rules between them, and how it ends."""

import asyncio
import inspect
import json
import threading
from collections import defaultdict, deque
from collections.abc import Callable, Coroutine
from contextlib import suppress
from functools import cached_property
from typing import Any, NoReturn

from .._endings import ChildFailed, GiveUp, JobCancelled, RunEnded, SignalTimeout, StepFailed, Stopped, fatal
from .._errors import InvalidError, invalid
from .._log_context import current_job, inside
from .._net._calls import log
from .._outcome import RESTART, STOPPED, Outcome, failure, technical, with_unread_signals
from .._reason import causes, decision_of, describe, user_gives_up
from .._values._codec import Codec
from .._values._notes import Noted, with_notes
from .._values._step_value import restore_step_value
from .._values._unsaved import unsaved_in
from .._warnings import warn_once
from ._change_guard import ChangeGuard, is_counted, is_valid_in
from ._replay_order import ReplayOrder
from ._rollback import Rollback
from ._step_host import SAVED_BUT_STOPPED, Refusal, Saved
lazy from .._job import Job
lazy from ._step_run import Step

Entry = dict[str, Any]  # as in a delivery
End = Outcome | BaseException  # a return that uses no attempt, or what takes the place of the handler's error

REQUIRED_LEVEL = 7
"""The level that the cluster must have for steps, waits and calls."""

CLEAN_UP = "fastqueue:after:"
"""Begins the name of the step that sends the follow-up jobs of an except block."""

FEWER_CHILDREN = "Put several items into one child, let children make calls in turn, or use a set. A loop can also use job.restart"

_MAX_ENTRIES = 1000
_MAX_DEAD_LETTER_ENTRIES = 1100
MAX_NAME_BYTES = 128
_NO_CALL = Codec("payload"), Codec("result")
_OLD_CLUSTER = "the cluster is too old for steps, waits and calls. Finish the upgrade of the cluster (docs/upgrading.md)."
_AWAIT_UPGRADE = Outcome("ReturnMessage", ',"DelaySeconds":60')  # failures would use up the attempts before the level rises


def invalid_step(reason: str) -> GiveUp:
    """Makes the job dead, because each run would make the same mistake."""
    return fatal(f"invalid_step: {reason}")


def waker(event: asyncio.Event) -> Callable[[], None]:
    """Returns a function with which any thread can set an event of the running loop."""
    loop = asyncio.get_running_loop()

    def wake() -> None:
        with suppress(RuntimeError):  # the loop is closed
            loop.call_soon_threadsafe(event.set)

    return wake


def _severity(end: End) -> int:
    if end is STOPPED:  # the job rolls back, whatever else happens
        return 3
    if isinstance(end, Outcome):
        return -1 if end.wait else 0
    decision = decision_of(end)
    return 2 if decision and decision.delay is None else int(not decision or decision.is_failure)


class Flow:
    """The first step, wait or call of a run creates it. The lock guards it, because steps can run in several threads."""

    def __init__(self, job: Job[Any], max_attempts: int) -> None:
        self.job = job
        self.max_attempts = max_attempts
        self.rollback = Rollback()
        self.tries: dict[str, Entry] = {one["Name"]: one for one in job._message.get("Tries", ())}
        self.lock = threading.RLock()
        self.named: dict[str, Entry] = {}  # the newest step or call, which can be void
        self.waits: dict[tuple[str, str], deque[tuple[int, Entry]]] = defaultdict(deque)
        """For each kind and name of a wait, the ends that this run has not taken, with their positions."""
        self.has_sent_signals = False  # from if_exists="signal"
        self.has_raised_stop = False
        self.stop: tuple[int, Entry] | None = None  # its record, with the position
        self.timeout_names: dict[str, str] = {}  # of the records, by the first names of the waits that took them
        self.children: dict[str, list[Entry]] = defaultdict(list)
        self.names = {name for name, one in self.tries.items() if is_counted(one)}  # and those of the entries that are not void
        self.raised: dict[object, int] = {}  # for each failure or stop of this run, the number of follow-up jobs before it
        self.given_up: set[str] = set()  # the steps and calls with a failure that is not technical
        self.count = 0  # towards max_entries, with the running steps
        self.running: dict[Step, asyncio.Task[Any] | None] = {}  # steps, until their saves have results
        self.resuming: dict[Step, asyncio.AbstractEventLoop] = {}  # async steps, from their saves until their branches go on
        self.failing: set[object] = set()  # the running steps that have failed for good, and have only to save that
        self.cancelled: set[str] = set()  # the steps whose cancellation this run records
        self.coroutines: list[tuple[str, Coroutine[Any, Any, Any]]] = []  # of step_async, with the names
        self.tasks: set[asyncio.Task[Any]] = set()  # those that have run a step
        self.undoable: set[Step] = set()  # the steps with on_rollback whose outcomes the handler has not got yet
        self.has_saved = False
        self.is_parallel = False
        """The latest step, wait or call has met another one. So it is also true at the end of each step that had company."""
        self.is_spoiled = False  # a step has done what a replay would skip, so it must not be saved
        self.ended: End | None = None
        self.codecs = _NO_CALL  # of the children with which the run has ended, for tests of handlers
        self._used: set[str] = set()  # by the steps and calls of this run
        self.order = ReplayOrder()
        self.changes = ChangeGuard(self)
        self._on_step_end: list[Callable[[], object]] = []
        self._misfit: tuple[End, dict[str, Any]] | None = None  # the end for a bad signal, and the fields that name it
        self._turn: object = None  # the failing step that saves now
        self._first_failure: str | None = None  # of those that are being saved in a row
        self._retry_from: dict[str, str] = {}  # for each failure that this run has saved, the first of its row
        self._has_branch_threads = False  # a thread without the job's context has entered a step
        self._is_closed = False
        self._has_returned = False  # the handler, with success
        for position, entry in enumerate(job._message.get("Steps", ()), 1):
            self._index(position, entry, entry["Kind"], entry["Name"])

    def _index(self, position: int, entry: Entry, kind: str, name: str) -> None:
        self.count += kind not in ("signal", "stop")
        if kind == "signal" and entry.get("Sent"):
            self.has_sent_signals = True
        if kind in ("step", "call"):
            self.named[name] = entry
        if "Voided" in entry:
            return
        self.note_failure(entry)
        if kind in ("compensation", "commit"):
            self.rollback.note(name, kind == "compensation", kind == "commit")
            self.names.add(name)  # job.has must see each record that can hold the job
            return
        if kind == "child":
            self.children[name].append(entry)
            return
        self.names.add(name)
        if kind == "step":
            self.order.add(name)
        elif kind in ("sleep", "signal", "timeout"):
            self.waits["sleep" if kind == "sleep" else "signal", name].append((position, entry))
        elif kind == "stop":
            self.stop = position, entry
            self.waits[entry["Ends"], name].append((position, entry))

    def note_failure(self, entry: Entry) -> None:
        if entry.get("Error") and not entry.get("Technical"):
            self.given_up.add(entry["Name"])

    def unread_signals(self) -> list[int]:
        """Returns the positions of the signals that no wait of this run has taken."""
        return sorted(position for position, _ in self._unread("signal"))

    def _unread(self, *kinds: str) -> list[tuple[int, Entry]]:
        with self.lock:
            return [end for left in self.waits.values() for end in left if end[1]["Kind"] in kinds]

    def unreached(self) -> list[tuple[int, Entry]]:
        """Returns the steps, calls, sleeps and timeouts of earlier runs that this one has not asked for."""
        found = self._unread("sleep", "timeout")
        for position, entry in enumerate(self.job._message["Steps"], 1):
            if entry["Kind"] in ("step", "call") and "Voided" not in entry and entry["Name"] not in self._used:
                found.append((position, entry))
        return found

    @cached_property
    def _furthest_records(self) -> list[Entry]:
        """How far the earlier runs have come. Code may skip an older record, and a signal can be older than its wait."""
        own = [one for one in self.job._message["Steps"] if is_valid_in(self.job.queue, one)]
        passed = [one for one in own if one["Kind"] in ("step", "call", "sleep", "timeout", "stop")]
        return passed[-1:] + [one for one in own if one.get("Awaited")]

    def is_replaying(self) -> bool:
        """Reports whether the handler only repeats what an earlier run has done."""
        if self.running or self.has_saved or self.cancelled or self.ended:
            return False
        return any(
            one["Name"] not in self._used if one["Kind"] in ("step", "call") else any(one is end for _, end in self._unread(one["Kind"]))
            for one in self._furthest_records
        )

    def noted[Error: Exception](self, error: Error) -> Error:
        """Returns a failure or stop that the handler is about to get."""
        self.raised[error] = self.job._sends.count if self.job._sends else 0
        return error

    def current_step(self) -> Step | None:
        """Returns the step of this run whose function has called this, or has started its task."""
        step = inside.get()
        return step if step and step._flow is self else None

    def check_send_outside(self) -> None:
        """If the handler runs branches in threads, a send between two of their steps is correct."""
        if self.running and current_job.get() is None and not self._has_branch_threads:
            self.is_spoiled = True
            problem = "job.send is in another thread than the running step, so a replay would lose its job"
            self.reject(f"{problem}. Call it in the step's thread, or run its thread with contextvars.copy_context().run")

    def enter(self, noun: str, name: str) -> Entry | None:
        """Checks the rules for a step, wait or call. Returns the entry of a step or call that need not run again."""
        self.is_parallel = bool(self.ended) or any(not step.is_cancelled for step in self.running)
        if inside.get() in self.running:
            self.check_outside(f"{noun} {name!r}")
        if self.ended or self.job._has_returned or (self._is_closed and not str(name).startswith(CLEAN_UP)):
            self.check_open(noun, name)
        self.check_level()
        if not (isinstance(name, str) and 0 < len(text := name.encode(errors="ignore")) <= MAX_NAME_BYTES and text.decode() == name):
            self.reject(f"the name of a {noun} must be a str of 1 to {MAX_NAME_BYTES} bytes, but is {name!r:.200}")
        self.changes.enter(noun, name)
        if noun == "wait":
            return None
        known = self.named.get(name)
        if name in self._used or (known and known["Kind"] != noun and ("Voided" not in known or noun == "step")):
            self.reject(f'the job already has a step or a call with the name "{name}". Give each one its own name')
        self._used.add(name)
        if current_job.get() is None:
            self._has_branch_threads = True
        if not known or "Voided" in known:
            return None
        if "SavedIn" in known:
            self.check_origin(noun, known)
        if noun == "call":
            self.changes.take(known)
        return known

    def check_open(self, noun: str, name: str) -> None:
        """Leaves the handler if the run has ended."""
        if not self.ended and (self.job._has_returned or (self._is_closed and self._has_returned)):
            problem = f'{noun} "{name}" comes too late, because the handler has returned. Wait for the task or thread that calls it'
            if self.job._has_returned:
                raise invalid(f"The {problem}.")
            self.reject(problem)
        if self.ended or self._is_closed:
            self.leave()

    def check_origin(self, noun: str, entry: Entry) -> None:
        if (queue := entry.get("SavedIn")) and queue != self.job.queue:
            problem = f'{noun} "{entry["Name"]}" is skipped, because it finds a record from the queue {queue}'
            text = f"Job {self.job.id} in {self.job.queue}: {problem}. If it is another {noun}, give it another name."
            warn_once(text, (self.job.queue, noun, entry["Name"]))

    def check_outside(self, what: str) -> None:
        if inside.get() in self.running:
            self.is_spoiled = True
            self.reject(f"{what} is inside a step, where a replay would skip it. Move it out of the step")

    def check_awaited(self) -> None:
        """Ends the run if the handler, which has just returned, has left a step that never began."""
        coroutines, self.coroutines = self.coroutines, []
        for name, coroutine in coroutines:
            if not self.ended and inspect.getcoroutinestate(coroutine) == inspect.CORO_CREATED:
                self.end(invalid_step(f'step "{name}" was not awaited. Use await job.step_async(...) in an async handler'))
        self._has_returned = True

    async def join_branches(self) -> None:
        """Waits for the tasks that the handler has left behind after their first step, because they may have more."""
        own = asyncio.current_task()
        loop = asyncio.get_running_loop()
        while not self.ended:
            left = [task for task in self.tasks.copy() if task.get_loop() is loop and not (task is own or task.done() or task.cancelling())]
            if not left:
                break
            await asyncio.wait(left, return_when=asyncio.FIRST_COMPLETED)

    @property
    def max_entries(self) -> int:
        return _MAX_DEAD_LETTER_ENTRIES if self.job.died_in else _MAX_ENTRIES

    def check_level(self) -> None:
        """Gives the job back if the cluster's rules for steps are not those on which this library relies."""
        if self.job._message.get("Level", 0) < REQUIRED_LEVEL:
            log.warning("Job %s in %s is delayed for a minute, because %s", self.job.id, self.job.queue, _OLD_CLUSTER)
            self.leave(_AWAIT_UPGRADE)

    def check_room(self, noun: str, name: str, entries: int) -> None:
        if (count := self.count + entries) > _MAX_ENTRIES and entries and count > self.max_entries:
            advice = FEWER_CHILDREN if noun == "call" and entries > 2 else "Continue a long loop with job.restart"
            self.reject(f'with {noun} "{name}", the job would have {count} entries, and the limit is {self.max_entries}. {advice}')

    def codec(self, noun: str, name: str, kind: Any) -> Codec:
        try:
            return Codec("value", kind)
        except InvalidError as error:
            self.reject(f'the result of {noun} "{name}" must be a type: {error}')

    def decode(self, entry: Entry, codec: Codec, function: object = None) -> Any:
        text = with_notes(entry.get("Value", ""), entry.get("Meta"))
        if entry["Kind"] == "step" and (unsaved := unsaved_in(entry["Name"], text)) is not None:
            return unsaved
        if entry["Kind"] == "signal" and entry.get("Sent") and self.job._payloads.is_text:
            text = json.dumps(text)
        try:
            if isinstance(text, Noted):
                return restore_step_value(entry["Name"], text, codec, function)
            return codec.decode(text) if text else codec.missing()
        except InvalidError as error:
            remedy = ". A retry keeps this signal, unless a newer one corrects it. To drop it, retry with --redo and its name"
            advice = remedy if entry["Kind"] == "signal" else ""
            end = invalid_step(f'the value of {entry["Kind"]} "{entry["Name"]}" does not fit: {error}{advice}')
            with self.lock:
                if entry["Kind"] == "signal" and not self._misfit and not self._was_further():
                    position = next(i for i, one in enumerate(self.job._message["Steps"], 1) if one is entry)
                    self._misfit = end, {"FailedStep": entry["Name"], "FailedSignal": position}
                self.leave(end)

    def _was_further(self) -> bool:
        """Reports whether an earlier run got past this place. A second wait could then time out and undo finished work."""
        return any(name not in self._used and "Voided" not in entry for name, entry in self.named.items())

    def voided_by_retry(self, end: End) -> dict[str, Any]:
        """Returns the fields with which a retry of the dead job drops the signal that has caused an end."""
        return self._misfit[1] if self._misfit and self._misfit[0] is end else {}

    def end(self, end: End) -> None:
        """The first end holds, unless a later one makes the job dead, or uses the attempt that the first one does not.

        Any other end wins over a wait, which would put off an unsaved step for its whole length.
        """
        with self.lock:
            if self.ended is not None and _severity(end) <= _severity(self.ended):
                return
            self.ended = end
            self._decide()

    def _wait(self) -> str:
        """Names the wait or call that has ended the run, if one has."""
        return self.ended.wait if isinstance(self.ended, Outcome) else ""

    def is_waiting(self) -> bool:
        return bool(self._wait())

    def is_calling_commit(self) -> bool:
        return isinstance(self.ended, Outcome) and self.ended.is_commit

    def is_restarting(self) -> bool:
        return self._wait() == RESTART

    def _decide(self) -> None:
        """Tells the worker what holds after a hang or crash. A wait does not while a step can still fail."""
        job, end = self.job, self.ended
        if isinstance(end, Outcome) and not (end.wait and self.running):
            job._decided = end
        elif isinstance(end, GiveUp):
            death = failure(describe(end.reason), Dead=True, **self.voided_by_retry(end))
            job._decided = with_unread_signals(job, technical(death))
        else:
            job._decided = None
        if job._link:
            job._link("decided", job._decided)

    def leave(self, end: End | None = None) -> NoReturn:
        if end is not None:
            self.end(end)
        if isinstance(self.ended, JobCancelled):
            raise JobCancelled(*self.ended.args) from None
        raise RunEnded("this run of the job has ended") from None

    def reject(self, reason: str) -> NoReturn:
        self.leave(invalid_step(reason))

    def write(self, fields: str, is_unexpected: bool, done: Saved) -> None:
        """Like StepHost.save, but ends the run if the response reports a stop."""

        def saved(refusal: Refusal | None) -> None:
            if refusal and refusal.kind == "job_stopped":
                self.end(STOPPED)
            done(None if refusal == SAVED_BUT_STOPPED else refusal)

        self.job._host.save(self.job, fields, is_unexpected, saved)

    def note_save(self, name: str, is_failure: bool) -> None:
        self.has_saved = True
        self.changes.note_save(self.rollback.commit is not None)
        self.order.add(name)
        self.names.add(name)
        self._first_failure = (self._first_failure or name) if is_failure else None
        self._retry_from[name] = self._first_failure or name

    def remove(self, step: Step) -> None:
        with self.lock:
            del self.running[step]
            self.failing.discard(step)
            if not self.running:
                self._first_failure = None
                if self.ended and self._wait():
                    self._decide()
            while self._on_step_end:
                self._on_step_end.pop(0)()

    def _must_wait(self, wake: Callable[[], object], failing: object = None) -> bool:
        """Returns False if no step runs, or if a failing step now has its turn to save."""
        with self.lock:
            running = self.changes.without_held(self.running)
            if failing:
                self.failing.add(failing)
                if len(self.failing) == len(running) and self._turn not in self.running:
                    self._turn = failing
                    return False
            if running:
                self._on_step_end.append(wake)
            return bool(running)

    def _is_between_steps(self, loop: asyncio.AbstractEventLoop | None) -> bool:
        """Reports whether a branch in this loop has saved a step, and has had no turn to begin its next one."""
        return any(own is loop and step not in self.running for step, own in self.resuming.copy().items())

    def can_save_failure(self, failing: Step, loop: asyncio.AbstractEventLoop | None = None) -> bool:
        """Gives a failing step its turn, unless it would have to wait or the run has ended."""
        with self.lock:
            return not (self.ended or self._is_between_steps(loop) or self._must_wait(lambda: None, failing))

    def wait_for_steps(self, failing: object = None) -> None:
        """Waits until no step runs, or until the turn of a failing one."""
        while self._must_wait((step_end := threading.Event()).set, failing):
            step_end.wait()

    async def wait_for_steps_async(self, failing: object = None) -> None:
        await self.order.let_branches_begin()
        while True:
            wake = waker(step_end := asyncio.Event())
            with self.lock:
                if self._is_between_steps(asyncio.get_running_loop()):
                    wake()
                elif not self._must_wait(wake, failing):
                    return
            await step_end.wait()

    def blocks_a_step(self) -> bool:
        """Reports whether a running step needs the event loop of this thread."""
        loop = asyncio._get_running_loop()
        with self.lock:
            return any(task and task.get_loop() is loop for task in self.running.values())

    async def _catch_up_async(self) -> None:
        with suppress(asyncio.CancelledError):  # the running steps must still be joined
            await self.changes.catch_up_async()

    async def join_async(self) -> None:
        """Waits for the steps that the handler has left behind, and cancels them if the job must end."""
        await self._catch_up_async()
        while self.running and self._must_wait(waker(step_end := asyncio.Event())):
            for task in list(self.running.values()) if self.job.cancelled else ():
                if task and task.get_loop() is asyncio.get_running_loop():
                    task.cancel(self.job._cause)
            with suppress(asyncio.CancelledError):
                await step_end.wait()

    def close(self) -> bool:
        """Lets no more steps begin, and waits for the running ones. Returns False if the handler decides the outcome."""
        self.changes.catch_up()
        self._is_closed = True
        with self.lock:  # a step that is about to begin holds it
            is_busy = bool(self.running)
        if is_busy:
            self.wait_for_steps()
        return self.ended is not None

    async def close_async(self) -> bool:
        await self._catch_up_async()
        self._is_closed = True
        await self.join_async()
        return self.close()

    def outcome(self) -> Outcome | None:
        """Raises the error with which the run has ended."""
        if isinstance(self.ended, BaseException):
            raise self.ended
        if self.ended and self.is_parallel and self.ended.wait.startswith("call "):
            return self.ended._replace(fields=self.ended.fields.replace('"Wait":{', '"Wait":{"Parallel":true,', 1))
        return self.ended

    def uncaught(self, error: BaseException) -> str | None:
        """Returns the name of the entry whose failure is the error of the handler, or its cause.

        Of steps that have failed together, it names the first, because a retry repeats that one and those after it.
        """
        for one in () if self.ended else causes(error):
            if isinstance(one, SignalTimeout) and one.name in self.timeout_names:
                return self.timeout_names[one.name]
            if isinstance(one, StepFailed | SignalTimeout | ChildFailed) and one.name in self.names:
                return self._retry_from.get(one.name, one.name) if isinstance(one, StepFailed) else one.name
        return None

    def is_decision_or_deadline(self, error: BaseException) -> bool:
        """Reports whether an error comes from a timeout, or from a step or child that has given up."""
        return any(
            isinstance(one, SignalTimeout) or (isinstance(one, StepFailed | ChildFailed) and one.name in self.given_up)
            for one in causes(error)
        )

    def asks_for_rollback(self, error: BaseException) -> bool:
        if self.ended or not self.rollback.has_compensation:
            return False
        return bool(self.uncaught(error)) or user_gives_up(error)

    def is_uncaught_stop(self, error: BaseException) -> bool:
        if self.ended or not self.has_raised_stop:
            return False
        return any(isinstance(one, Stopped) for one in causes(error))
