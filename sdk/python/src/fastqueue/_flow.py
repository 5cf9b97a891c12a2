"""One run of a job that uses steps, waits or calls: its entries, the rules between them, and how it ends."""

import asyncio
import threading
from collections import defaultdict, deque
from collections.abc import Callable
from contextlib import suppress
from contextvars import ContextVar
from functools import lru_cache
from typing import TYPE_CHECKING, Any, NoReturn

from ._codec import Codec
from ._endings import ChildFailed, GiveUp, JobCancelled, RunEnded, SignalTimeout, StepFailed
from ._errors import InvalidError, too_old
from ._outcome import Outcome, failure
from ._reason import chains, decision_of, describe

if TYPE_CHECKING:
    from ._job import Job

Entry = dict[str, Any]  # as in a delivery
End = Outcome | BaseException  # a return that uses no attempt, or what takes the place of the handler's error

MAX_ENTRIES = 1000
_MAX_NAME_BYTES = 128
_NO_CALL = Codec("payload"), Codec("result")

inside: ContextVar[object] = ContextVar("fastqueue_step", default=None)
"""The step whose function runs."""


def invalid_step(reason: str) -> GiveUp:
    """Makes the job dead, because each run would make the same mistake."""
    return GiveUp(f"invalid_step: {reason}")


@lru_cache(256)
def value_codec(kind: object) -> Codec:
    return Codec("value", kind)


def waker(event: asyncio.Event) -> Callable[[], None]:
    """Returns a function with which any thread can set an event of the running loop."""
    loop = asyncio.get_running_loop()

    def wake() -> None:
        with suppress(RuntimeError):  # the loop is closed
            loop.call_soon_threadsafe(event.set)

    return wake


def _severity(end: End) -> int:
    if isinstance(end, Outcome):
        return 0
    decision = decision_of(end)
    return 2 if decision and decision.delay is None else int(not decision or decision.is_failure)


class Flow:
    """The first step, wait or call of a run creates it. The lock guards it, because steps can run in several threads."""

    def __init__(self, job: "Job[Any]", max_attempts: int | None) -> None:
        self.job = job
        self.max_attempts = max_attempts
        self.lock = threading.RLock()
        self.named: dict[str, Entry] = {}  # the newest step or call, which can be void
        self.waits: dict[tuple[str, str], deque[Entry]] = defaultdict(deque)  # that no wait of this run has taken
        self.children: dict[str, list[Entry]] = defaultdict(list)
        self.names: set[str] = set()  # of the entries that are not void
        self.count = 0  # towards MAX_ENTRIES, with the running steps
        self.running: dict[object, asyncio.Task[Any] | None] = {}  # steps, until their saves have results
        self.has_saved = False
        self.is_spoiled = False  # a step has done what a replay would skip, so it must not be saved
        self.ended: End | None = None
        self.codecs = _NO_CALL  # of the children with which the run has ended, for tests of handlers
        self._used: set[str] = set()  # by the steps and calls of this run
        self._on_idle: list[Callable[[], object]] = []
        self._is_closed = False
        for entry in job._message.get("Steps", ()):
            self._index(entry, entry["Kind"], entry["Name"])

    def _index(self, entry: Entry, kind: str, name: str) -> None:
        self.count += kind != "signal"
        if kind in ("step", "call"):
            self.named[name] = entry
        if "Voided" in entry:
            return
        if kind == "child":
            self.children[name].append(entry)
            return
        self.names.add(name)
        if kind in ("sleep", "signal", "timeout"):
            self.waits["sleep" if kind == "sleep" else "signal", name].append(entry)

    def enter(self, noun: str, name: str) -> Entry | None:
        """Checks the rules for a step, wait or call. Returns the entry of a step or call that need not run again."""
        if inside.get() in self.running:
            self.check_outside(f"{noun} {name!r}")
        if self.ended or self._is_closed:
            self.leave()
        if not (isinstance(name, str) and 0 < len(text := name.encode(errors="ignore")) <= _MAX_NAME_BYTES and text.decode() == name):
            self.reject(f"the name of a {noun} must be a str of 1 to {_MAX_NAME_BYTES} bytes, but is {name!r:.200}")
        if noun != "step" and self.running:
            self.reject(f'{noun} "{name}" begins while a step runs. Let the steps end first')
        if noun == "wait":
            return None
        known = self.named.get(name)
        if name in self._used or (known and known["Kind"] != noun and ("Voided" not in known or noun == "step")):
            self.reject(f'the job already has a step or a call with the name "{name}". Give each one its own name')
        self._used.add(name)
        return known if known and "Voided" not in known else None

    def check_outside(self, what: str) -> None:
        if inside.get() in self.running:
            self.is_spoiled = True
            self.reject(f"{what} is inside a step, where a replay would skip it. Move it out of the step")

    def check_room(self, noun: str, name: str, entries: int) -> None:
        if self.max_attempts is None:
            self.leave(too_old("steps"))
        if (count := self.count + entries) > MAX_ENTRIES:
            advice = "Continue a long loop in a follow-up job"
            self.reject(f'with {noun} "{name}", the job would have {count} entries, and the limit is {MAX_ENTRIES}. {advice}')

    def codec(self, noun: str, name: str, kind: Any) -> Codec:
        try:
            return value_codec(kind)
        except (InvalidError, TypeError) as error:
            self.reject(f'the result of {noun} "{name}" must be a type: {error}')

    def decode(self, entry: Entry, codec: Codec) -> Any:
        try:
            return codec.decode(text) if (text := entry.get("Value")) else codec.missing()
        except InvalidError as error:
            self.reject(f'the value of {entry["Kind"]} "{entry["Name"]}" does not fit: {error}')

    def end(self, end: End) -> None:
        """The first end holds, unless a later one makes the job dead, or uses the attempt that the first one does not."""
        with self.lock:
            if self.ended is not None and _severity(end) <= _severity(self.ended):
                return
            job, self.ended = self.job, end
            if isinstance(end, Outcome):
                job._decided = end
            else:
                job._decided = failure(describe(end.reason), Dead=True) if isinstance(end, GiveUp) else None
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

    def remove(self, step: object) -> None:
        with self.lock:
            del self.running[step]
            while self._on_idle and not self.running:
                self._on_idle.pop()()

    def _notifies(self, when_idle: Callable[[], object]) -> bool:
        """Returns False if no step runs."""
        with self.lock:
            if self.running:
                self._on_idle.append(when_idle)
            return bool(self.running)

    async def join_async(self) -> None:
        """Waits for the steps that the handler has left behind, and cancels them if the job must end."""
        while self.running and self._notifies(waker(idle := asyncio.Event())):
            for task in list(self.running.values()) if self.job.cancelled else ():
                if task and task.get_loop() is asyncio.get_running_loop():
                    task.cancel(self.job._cause)
            with suppress(asyncio.CancelledError):
                await idle.wait()

    def close(self) -> bool:
        """Lets no more steps begin, and waits for the running ones. Returns False if the handler decides the outcome."""
        self._is_closed = True
        with self.lock:  # a step that is about to begin holds it
            idle = threading.Event() if self.running else None
        if idle and self._notifies(idle.set):
            idle.wait()
        return self.ended is not None

    async def close_async(self) -> bool:
        self._is_closed = True
        await self.join_async()
        return self.close()

    def outcome(self) -> Outcome | None:
        """Raises the error with which the run has ended."""
        if isinstance(self.ended, BaseException):
            raise self.ended
        return self.ended

    def uncaught(self, error: BaseException) -> str | None:
        """Returns the name of the entry whose failure is the error of the handler, or its cause."""
        for chain in () if self.ended else chains(error):
            for one in (*chain, *(giving_up.reason for giving_up in chain if isinstance(giving_up, GiveUp))):
                if isinstance(one, StepFailed | SignalTimeout | ChildFailed) and one.name in self.names:
                    return one.name
        return None
