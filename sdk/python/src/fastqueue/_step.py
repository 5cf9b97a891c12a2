"""A step of a job: it finds its saved value, or runs its function and has the worker save the outcome."""

import asyncio
import inspect
import json
import threading
from collections.abc import Callable, Coroutine
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol, TypedDict

from . import _tracing
from ._endings import LEASE_LOST, TIME_LIMIT, GiveUp, JobCancelled, StepFailed
from ._engine._awaiting import check_sends
from ._errors import InvalidError
from ._flow import End, Entry, Flow, inside, invalid_step, waker
from ._forks import EndsForks
from ._net._calls import log
from ._outcome import UNUSED, Failed, shortened
from ._reason import decision_of, describe
from ._values._codec import utf8_size

if TYPE_CHECKING:
    from ._job import Job

_MAX_VALUE_BYTES = 256 << 10
_CUT_OFF = ("lease_expired", "time_limit:", TIME_LIMIT)  # begin the errors of attempts in which no failure can be saved


class StepOptions(TypedDict, total=False):
    """The options of job.step and job.step_async. The function of the step does not get them."""

    attempts: int | None
    """How often the step may fail until it raises StepFailed. It can only lower max_attempts of the queue.
    Default: max_attempts, or no limit in a queue without it."""
    result: object
    """The type of the value. One that does not fit makes the job dead. Default: any JSON, so a dataclass returns as a dict."""


class Refusal(NamedTuple):
    """Why a step was not saved. The kind is "lost", "stopped", "invalid" or "failed"."""

    kind: str
    detail: str = ""


Saved = Callable[[Refusal | None], None]


class StepHost(Protocol):
    """What runs a job: a worker, its child process, or a test."""

    max_attempts: int | None
    """Of the queue, with 0 for no limit. None: the cluster has no steps."""

    def is_stopping(self, job: "Job[Any]") -> bool: ...

    def save(self, job: "Job[Any]", step: str, is_unexpected: bool, done: Saved) -> None:
        """Saves the JSON of a step, and calls done in any thread. is_unexpected is as in Outcome."""


class Step:
    """It counts as running from its creation until its end, unless the job has its entry.

    Its last failure is saved and raised only when no other step runs, so that nothing overtakes a compensation.
    """

    __slots__ = ("_attempts", "_codec", "_entry", "_flow", "_function", "_is_saved", "_name")

    def __init__(self, flow: Flow, name: str, function: Callable[..., Any], options: StepOptions, task: asyncio.Task[Any] | None) -> None:
        self._flow, self._name, self._function = flow, name, function
        self._attempts = attempts = options.get("attempts")
        with flow.lock:
            entry = flow.enter("step", name)
            for option in options:
                if option not in StepOptions.__annotations__:
                    advice = f"Give it to the function with functools.partial(function, {option}=...)"
                    flow.reject(f'step "{name}" has no option "{option}", only attempts and result. {advice}')
            self._codec = flow.codec("step", name, options.get("result"))
            self._is_saved = entry is not None
            self._entry: Entry = entry or {"Name": name}
            if entry:
                return
            if attempts is not None and (type(attempts) is not int or attempts < 0):
                flow.reject(f'attempts of step "{name}" must be a whole number from 1, but is {attempts!r}')
            if not callable(function):
                flow.reject(f'step "{name}" needs a function, but got {type(function).__name__}. Pass the function without calling it')
            flow.check_room("step", name, 1)
            flow.running[self] = task
            flow.count += 1
        job = flow.job
        if job._cause or job._host.is_stopping(job):  # a child process waits for the response, so this is outside the lock
            self._end(JobCancelled(job._cause) if job._cause else UNUSED)
            flow.leave()

    def run(self, arguments: tuple[Any, ...]) -> Any:
        flow = self._flow
        if not self._is_saved:
            value, failure, token = None, None, inside.set(self)
            try:
                self._check_attempts()
                with _tracing.step(flow.job.queue, flow.job.id, self._name), EndsForks():
                    value = self._function(*arguments)
            except BaseException as error:
                failure = error
            inside.reset(token)
            end = self._note_value(value) if failure is None else self._note_failure(failure)
            if end is None and failure is not None:
                end = self._in_the_way() if flow.blocks_a_step() else self._after_turn(failure, flow.wait_for_steps(self))
            (saved := threading.Lock()).acquire()
            self._finish(end, failure, saved.release)
            saved.acquire()
        if self._has_failed() and not flow.blocks_a_step():
            flow.wait_for_steps()
        return self._value()

    async def run_async(self, arguments: tuple[Any, ...]) -> Any:
        flow = self._flow
        if not self._is_saved:
            try:
                value, failure = await self._call_async(arguments)
                end = self._note_value(value) if failure is None else self._note_failure(failure)
                if end is None and failure is not None:
                    end = self._after_turn(failure, await flow.wait_for_steps_async(self))
            except asyncio.CancelledError as error:
                if flow.job.cancelled:
                    flow.end(error)
                flow.remove(self)  # otherwise the handler has cancelled it, as a TaskGroup does, and decides how to go on
                raise
            except GeneratorExit:  # its event loop is gone
                flow.remove(self)
                raise
            self._finish(end, failure, waker(saved := asyncio.Event()))
            try:
                await saved.wait()
            except asyncio.CancelledError:
                if not flow.job.cancelled:  # the handler goes on, and its next wait must find no running step
                    await saved.wait()
                raise
        if self._has_failed():
            await flow.wait_for_steps_async()
        return self._value()

    async def _call_async(self, arguments: tuple[Any, ...]) -> tuple[Any, BaseException | None]:
        value, failure, token = None, None, inside.set(self)
        try:
            self._check_attempts()
            with _tracing.step(self._flow.job.queue, self._flow.job.id, self._name), EndsForks():
                if inspect.isawaitable(value := self._function(*arguments)):
                    value = await value
        except asyncio.CancelledError:
            inside.reset(token)
            raise
        except GeneratorExit:
            raise
        except BaseException as error:
            failure = error
        inside.reset(token)
        return value, failure

    def _check_attempts(self) -> None:
        """Fails a step whose last attempt was cut off, because it could otherwise run forever."""
        job = self._flow.job
        if self._attempts and job.attempt > self._attempts:
            for last in job.failures[-1:]:
                if last.error.startswith(_CUT_OFF):
                    raise GiveUp(last.error)

    def _after_turn(self, failure: BaseException, had_to_wait: bool) -> End | None:
        """Returns why a last failure is not saved. After a wait, the worker cannot tell whether its stop caused the error."""
        job = self._flow.job
        if had_to_wait and not decision_of(failure) and job._host.is_stopping(job):
            return UNUSED
        return self._flow.ended

    def _in_the_way(self) -> End:
        problem = f'step "{self._name}" has failed, and cannot wait for the other steps of its event loop'
        return Failed(f"{problem}. Use await job.step_async(...). Its error is {self._entry['Error']}")

    def _has_failed(self) -> bool:
        return self._is_saved and bool(self._entry.get("Error"))

    def _value(self) -> Any:
        if not self._is_saved or (self._has_failed() and self._flow.ended):
            self._flow.leave()
        if reason := self._entry.get("Error"):
            raise StepFailed(self._name, reason)
        return self._flow.decode(self._entry, self._codec)

    def _end(self, end: End) -> None:
        self._flow.end(end)
        self._flow.remove(self)

    def _finish(self, end: End | None, failure: BaseException | None, done: Callable[[], None]) -> None:
        """Saves the value or the last failure, or else ends the run."""
        flow = self._flow
        if (end := flow.ended if flow.is_spoiled else end) is not None:
            self._end(end)
            done()
            return

        def saved(refusal: Refusal | None) -> None:
            if refusal:
                self._end(self._after_refusal(refusal))
                done()
                return
            with flow.lock:
                self._entry["Kind"], self._is_saved = "step", True
                flow.note_save(self._name, failure is not None)
                done()  # first, so that the next step of this branch begins before a failing step looks again
                flow.remove(self)

        if failure is not None:
            log.error("Step %s of job %s in %s has failed its last attempt", self._name, flow.job.id, flow.job.queue, exc_info=failure)
        flow.job._host.save(flow.job, json.dumps(self._entry), failure is not None and not decision_of(failure), saved)

    def _note_value(self, value: object) -> End | None:
        if inspect.iscoroutine(value):
            value.close()
            return invalid_step(f'the function of step "{self._name}" is async. Use await job.step_async(...)')
        try:
            check_sends()
            text = self._codec.encode(value)
            size = utf8_size(text, "value")
        except Exception as error:  # also from the validators of a type
            return invalid_step(
                f'step "{self._name}" cannot be saved: {error if isinstance(error, InvalidError | GiveUp) else repr(error)}'
            )
        if size > _MAX_VALUE_BYTES:
            advice = "Store it elsewhere, and return its address"
            return invalid_step(f'the value of step "{self._name}" has {size} bytes, and the limit is {_MAX_VALUE_BYTES}. {advice}')
        if value is not None:
            self._entry["Value"] = text
        return None

    def _note_failure(self, error: BaseException) -> End | None:
        """After the time limit, no step could undo anything, so that is no saved failure."""
        job, decision = self._flow.job, decision_of(error)
        if not (decision and decision.delay is None):
            is_last = job.last_attempt or job.attempt >= (self._attempts or job.attempt + 1)
            if job.cancelled or self._flow.is_spoiled or not is_last or (decision and not decision.is_failure):
                return error
        self._entry["Error"] = shortened(describe(decision.reason if decision else error))
        return None

    def _after_refusal(self, refusal: Refusal) -> End:
        if refusal.kind == "lost":
            return JobCancelled(LEASE_LOST)
        if refusal.kind == "stopped":
            return UNUSED
        reason = f'step "{self._name}" was not saved: {refusal.detail}'
        return invalid_step(reason) if refusal.kind == "invalid" else Failed(reason)


def start_async(
    flow: Flow, name: str, function: Callable[..., Any], arguments: tuple[Any, ...], options: StepOptions
) -> Coroutine[Any, Any, Any]:
    """The step begins when its coroutine does. The flow keeps that, to find a missing await."""

    async def step_async() -> Any:
        return await Step(flow, name, function, options, asyncio.current_task()).run_async(arguments)

    flow.coroutines.append((name, coroutine := step_async()))
    return coroutine
