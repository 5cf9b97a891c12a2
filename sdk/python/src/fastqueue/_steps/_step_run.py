"""A step of a job: it finds its saved value, or runs its function and has the worker save the outcome."""

import asyncio
import inspect
import json
import threading
from collections.abc import Callable, Coroutine, Iterable
from contextlib import nullcontext, suppress
from functools import partial
from typing import Any

from .. import _clock as time
from .. import _tracing
from .._awaiting import check_sends
from .._databases._autocommit import restoring_autocommit, restoring_autocommit_async
from .._databases._sessions import has_writes
from .._databases._transactions import django_transactions
from .._endings import LEASE_LOST, GiveUp, JobCancelled, RunEnded, StepFailed, fatal
from .._errors import InvalidError
from .._forks import EndsForks
from .._log_context import inside
from .._message import timeout_seconds
from .._net._calls import log
from .._outcome import STOPPED, UNUSED, Failed, shortened
from .._reason import causes, decision_of, describe, gives_up_alone, user_gives_up
from .._sends import Sends
from .._step import StepOptions
from .._values._codec import utf8_size
from .._values._notes import Noted
from .._values._step_value import encode_step_value, encode_typed_value, for_compensation
from .._values._unsaved import NOT_RUN
from ._flow import CLEAN_UP, MAX_NAME_BYTES, End, Entry, Flow, invalid_step, waker
from ._rollback import RollbackOptions, rollback_fields
from ._step_host import Refusal
from ._step_timeout import POLL_SECONDS, StepTimeout, TimedOut, delaying_cancel
from ._tries import Done, TryCounter

_MAX_VALUE_BYTES = 256 << 10
_NO_TIMEOUT = nullcontext()


def _wait(write: Callable[[Done], None]) -> None:
    (done := threading.Lock()).acquire()
    write(done.release)
    done.acquire()


async def _wait_async(write: Callable[[Done], None]) -> None:
    write(waker(done := asyncio.Event()))
    await done.wait()


def _uses_no_attempt(end: End) -> bool:
    if isinstance(end, RunEnded):  # of another step, which this one has awaited
        return True
    if isinstance(end, BaseException):
        decision = decision_of(end)
        return decision is not None and not decision.is_failure
    return end is UNUSED


def _in_transaction(name: str, problem: str) -> GiveUp:
    danger = "so a wait, a failure or a crash could roll its rows back while it stays saved"
    return fatal(f'step_in_transaction: step "{name}" {problem}, {danger}. Begin and commit the transaction inside the step')


def _repeat_cancel(task: asyncio.Task[Any]) -> None:
    """asyncio.timeout takes its cancel back at the end of its block."""
    if task.cancelling():
        task.uncancel()
        task.cancel()


class Step:
    """It counts as running from its creation until its end, unless the job has its entry.

    Its last failure is saved and raised only when no other step runs, so that nothing overtakes a compensation.
    """

    __slots__ = (
        "_codec",
        "_entry",
        "_flow",
        "_function",
        "_has_begun",
        "_has_value",
        "_is_logged",
        "_is_new_failure",
        "_is_saved",
        "_name",
        "_sends",
        "_tries",
        "is_cancelled",
        "timeout",
        "writers",
    )

    def __init__(self, flow: Flow, name: str, function: Callable[..., Any], options: StepOptions, task: asyncio.Task[Any] | None) -> None:
        self._flow, self._name, self._function = flow, name, function
        self.is_cancelled = False
        attempts = options.get("attempts")
        with flow.lock:
            if options.get("on_rollback") and flow.is_calling_commit() and name not in flow.names:
                flow.reject(f'step "{name}" has on_rollback, but comes after a call with commit. Await the step before that call')
            entry = flow.enter("step", name)
            for option in options:
                if option not in StepOptions.__annotations__:
                    advice = f"Give it to the function with functools.partial(function, {option}=...)"
                    flow.reject(f'step "{name}" has no option "{option}", only attempts, timeout, result, on_rollback and commit. {advice}')
            self._codec = flow.codec("step", name, options.get("result"))
            flow.rollback.options[name] = RollbackOptions(options.get("on_rollback"), options.get("commit", False))
            self._is_saved = entry is not None
            self._is_new_failure = False  # the function has used its last try in this run, without GiveUp
            self._entry: Entry = entry or {"Name": name}
            if options.get("on_rollback"):
                flow.undoable.add(self)
            if entry:
                return
            if attempts is not None and (type(attempts) is not int or attempts < 0):
                flow.reject(f'attempts of step "{name}" must be a whole number from 1, but is {attempts!r}')
            if not callable(function):
                flow.reject(f'step "{name}" needs a function, but got {type(function).__name__}. Pass the function without calling it')
            try:
                timeout = options.get("timeout")
                self.timeout = None if timeout is None else StepTimeout(flow.job, name, timeout_seconds(timeout))
            except InvalidError as error:
                flow.reject(f'step "{name}" cannot begin: {error}')
            if django_transactions():
                flow.leave(_in_transaction(name, "is inside a transaction"))
            replay_fields = flow.changes.replay_fields()
            self._entry |= replay_fields
            if try_fields := rollback_fields(flow, "step", name):
                try_fields |= replay_fields  # for the records of the options
            flow.check_room("step", name, 1)
            flow.running[self] = task
            flow.count += 1
            if flow.changes.must_hold(name, is_async=task is not None, has_attempts=bool(attempts)):
                flow.changes.held.add(self)
        self._has_begun = self._has_value = self._is_logged = False
        self._sends: Sends | None = None
        has_tries = attempts or try_fields or name in flow.tries or flow.job.died_in
        self._tries = TryCounter(flow, name, attempts, try_fields) if has_tries else None
        self.writers: set[Any] = set()  # the sessions and transactions of SQLAlchemy that it has used
        if (end := self._obstacle()) is not None:
            flow.end(end)
            flow.remove(self)
            flow.leave()

    def add_send(self, fields: dict[str, Any]) -> bool:
        """Returns False if the job comes too late for the save, from a task that the function has left behind."""
        with self._flow.lock:
            if self._has_value:
                return False
            self._sends = self._sends or Sends("step")
            self._sends.add(fields)
            return True

    @property
    def has_succeeded(self) -> bool:
        return self._is_saved and not self._has_failed()

    def _obstacle(self) -> End | None:
        """Returns why the function must not begin. A child process asks its worker, so do not hold the lock."""
        job = self._flow.job
        if self._tries and self._tries.refusal:
            return self._after_refusal(self._tries.refusal)
        if self._flow.ended is STOPPED:
            return self._flow.ended
        if job._cause:
            return JobCancelled(job._cause)
        return UNUSED if job._host.is_stopping(job) else None

    def _after_catch_up(self) -> End | None:
        """Returns why a step that has waited for the other branches must not begin."""
        flow = self._flow
        with flow.lock:
            flow.changes.held.discard(self)
        return flow.ended if flow.changes.record and flow.ended else self._obstacle()

    def _is_new_commit(self) -> bool:
        return self._flow.rollback.options[self._name].commit and self._name not in self._flow.names

    def _must_wait_to_commit(self) -> bool:
        """A commit counts as running meanwhile, so that the wait of another branch does not put it off."""
        others = self._flow.undoable - {self}
        return not (first_failed(others) or self._flow.job._cause or others.isdisjoint(self._flow.running.copy()))

    def _before_commit(self) -> tuple[End | None, Step | None]:
        """Returns why the commit must not begin: the end of the run, or a failed step. That step saves its failure when no other runs."""
        flow = self._flow
        if failed := first_failed(flow.undoable - {self}):
            flow.remove(self)
            return None, failed
        if self._must_wait_to_commit():
            return invalid_step(f'the commit "{self._name}" blocks the steps that it must wait for. Use await job.step_async(...)'), None
        return flow.ended if flow.ended and not flow.is_waiting() else self._obstacle(), None

    def run(self, arguments: tuple[Any, ...]) -> Any:
        flow = self._flow
        if self._is_saved:
            flow.changes.take(self._entry)
        else:
            end, failure = None, None
            if self in flow.changes.held:
                flow.changes.catch_up()
                end = self._after_catch_up()
            if end is None and self._is_new_commit():
                while self._must_wait_to_commit() and not flow.blocks_a_step():
                    time.sleep(POLL_SECONDS)
                end, failed = self._before_commit()
                if failed:
                    failed.raise_failure()
            if end is None and self._tries:
                end, failure = self._earlier_failure(self._tries)
                if failure is None and self._tries.must_count():
                    _wait(self._tries.count)
                    end = self._obstacle()
            if end is None and failure is None:
                value, token, self._has_begun = None, inside.set(self), True
                try:
                    span = _tracing.step(flow.job.queue, flow.job.id, self._name)
                    with span, restoring_autocommit(flow.job), self.timeout or _NO_TIMEOUT, EndsForks():
                        value = self._function(*arguments)
                except BaseException as error:
                    failure = error
                inside.reset(token)
                end = self._note_value(value) if failure is None else self._note_failure(failure)
            if end is None and failure is not None and (flow.blocks_a_step() or not flow.can_save_failure(self)):
                _wait(partial(self._hold, failure))
                if flow.blocks_a_step():
                    end = self._in_the_way()
                else:
                    flow.wait_for_steps(self)
                    end = self._after_turn(failure)
            (saved := threading.Lock()).acquire()
            self._finish(end, failure, saved.release)
            saved.acquire()
        if self._has_failed():
            self.raise_failure()
        return self._value()

    def raise_failure(self) -> None:
        if not self._flow.blocks_a_step():
            self._flow.wait_for_steps()
        elif not self._is_saved:
            self._flow.leave(self._in_the_way())
        self._value()

    async def _return_in_turn(self) -> None:
        """The step is saved, so a timeout around it must not replace its value. A cancel that still applies comes afterwards."""
        try:
            await self._flow.order.wait_for_turn(self._name, partial(self._flow.changes.is_ahead, self._entry))
        except asyncio.CancelledError:
            task = asyncio.current_task()
            if self._flow.job.cancelled or task is None:
                raise
            task.get_loop().call_soon(_repeat_cancel, task)

    async def run_async(self, arguments: tuple[Any, ...]) -> Any:
        flow = self._flow
        if self._is_saved:
            await self._return_in_turn()
            flow.changes.take(self._entry)
        else:
            try:
                end, failure, failed = None, None, None
                if self in flow.changes.held:
                    await flow.changes.hold_async()
                    end = self._after_catch_up()
                if end is None and self._is_new_commit():
                    await flow.order.let_branches_begin()
                    while self._must_wait_to_commit():
                        await asyncio.sleep(POLL_SECONDS)
                    end, failed = self._before_commit()
                if end is None and self._tries and not failed:
                    end, failure = self._earlier_failure(self._tries)
                    if failure is None and self._tries.must_count():
                        await _wait_async(self._tries.count)
                        end = self._obstacle()
                if end is None and failure is None and not failed:
                    call, has_options = self._call_async(arguments), any(flow.rollback.options[self._name])
                    if has_options or asyncio.current_task() is not flow.job._task:
                        call = delaying_cancel(flow, call, has_options)
                    value, failure = await call
                    end = self._note_value(value) if failure is None else self._note_failure(failure)
                if end is None and failure is not None:
                    end = await self._wait_for_turn(failure)
            except asyncio.CancelledError as error:
                self._cancelled(error)
                raise
            except GeneratorExit:  # its event loop is gone
                flow.remove(self)
                raise
            if failed:
                await flow.wait_for_steps_async()
                return failed._value()
            self._finish(end, failure, waker(saved := asyncio.Event()))
            if flow.is_waiting() and (task := asyncio.current_task()):
                _repeat_cancel(task)
            flow.resuming[self] = asyncio.get_running_loop()
            try:
                await saved.wait()
                if self._is_saved:  # as in a replay, also if one response confirms several saves
                    await self._return_in_turn()
            except asyncio.CancelledError:
                if not flow.job.cancelled:  # the handler goes on, and must find the step saved
                    await saved.wait()
                raise
            finally:
                del flow.resuming[self]
        if self._has_failed():
            await flow.wait_for_steps_async()
        return self._value()

    async def _call_async(self, arguments: tuple[Any, ...]) -> tuple[Any, BaseException | None]:
        value, failure, token = None, None, inside.set(self)
        self._has_begun = True
        try:
            with _tracing.step(self._flow.job.queue, self._flow.job.id, self._name), self.timeout or _NO_TIMEOUT, EndsForks():
                if inspect.isawaitable(value := self._function(*arguments)):
                    if self.timeout:
                        value = self.timeout.limit(value)
                    value = await restoring_autocommit_async(self._flow.job, value)
        except asyncio.CancelledError:
            inside.reset(token)
            raise
        except GeneratorExit:
            raise
        except BaseException as error:
            failure = error
        inside.reset(token)
        return value, failure

    def _cancelled(self, error: asyncio.CancelledError) -> None:
        """Unless the job must end, the handler has cancelled the step, and decides how to go on."""
        flow, name = self._flow, self._name
        is_held, self.is_cancelled = self in flow.changes.held, True
        if flow.job.cancelled:
            if is_held:
                flow.changes.judge()
            flow.end(error)
        remove = partial(flow.remove, self)
        if self._tries:
            flow.running[self] = None  # its task goes on without it
            counts = self._has_begun and flow.job.cancelled  # the failure of a sibling must not use a try
            self._tries.after_write(remove if counts else partial(self._tries.take_back, remove, is_cancelled=True))
        elif self._has_begun and not flow.ended:
            flow.running[self] = None
            flow.cancelled.add(name)
            TryCounter(flow, name, None, {}).record_cancel(remove)
        else:
            remove()
        flow.changes.note_cancel(name)

    def _earlier_failure(self, tries: TryCounter) -> tuple[End | None, BaseException | None]:
        """The counter of a commit holds an error only after GiveUp."""
        if reason := tries.earlier_failure():
            end = self._note_last_failure(reason, has_given_up=bool(tries.error), is_technical=not tries.holds_decision())
            return end, GiveUp(reason)
        return None, None

    def _note_last_failure(self, reason: str, has_given_up: bool, is_technical: bool) -> End | None:
        """A commit that may have had an effect makes the job dead, so that no handler undoes anything."""
        rollback = self._flow.rollback
        is_committing = rollback.commit == self._name
        if is_committing and has_given_up:
            self._entry["NoEffect"] = True
        elif is_committing or rollback.options[self._name].commit:
            return fatal(f'step "{self._name}" has failed: {reason}')
        self._entry["Error"] = shortened(reason)
        if is_technical:
            self._entry["Technical"] = True
        return None

    def _hold(self, failure: BaseException, done: Done) -> None:
        self._tries = self._tries or TryCounter(self._flow, self._name, None, {})
        if not self._tries.error:
            self._log(failure)  # a later run has only its text
        self._tries.hold(self._entry["Error"], not decision_of(failure), "Technical" in self._entry, done)

    def _log(self, failure: BaseException) -> None:
        if not self._is_logged:
            job, self._is_logged = self._flow.job, True
            log.error("Step %s of job %s in %s has failed its last attempt", self._name, job.id, job.queue, exc_info=failure)

    async def _wait_for_turn(self, failure: BaseException) -> End | None:
        await self._flow.order.let_branches_begin()
        if self._flow.can_save_failure(self, asyncio.get_running_loop()):
            return None
        await _wait_async(partial(self._hold, failure))
        await self._flow.wait_for_steps_async(self)
        return self._after_turn(failure)

    def _after_turn(self, failure: BaseException) -> End | None:
        """Returns why a last failure that had to wait is not saved. A stop may have caused the error."""
        job = self._flow.job
        if self._tries and self._tries.refusal:
            return self._after_refusal(self._tries.refusal)
        if not decision_of(failure) and job._host.is_stopping(job):
            return UNUSED
        if self in self._flow.undoable and self._flow.is_calling_commit():
            return None
        return self._failure_beside_restart() or self._flow.ended

    def _failure_beside_restart(self) -> End | None:
        """A restart would drop a last failure that the handler has never seen.

        The next run gets a new failure. An older one makes the job dead, or the runs might never end.
        """
        if not (self._flow.is_restarting() and (reason := self._entry.get("Error"))):
            return None
        end = Failed if self._is_new_failure else GiveUp
        return end(f'step "{self._name}" has failed while another branch called job.restart: {reason}')

    def _in_the_way(self) -> End:
        problem = f'step "{self._name}" has failed, and cannot wait for the other steps of its event loop'
        return Failed(f"{problem}. Use await job.step_async(...). Its error is {self._entry['Error']}")

    def _has_failed(self) -> bool:
        return self._is_saved and bool(self._entry.get("Error"))

    def _value(self) -> Any:
        self._flow.undoable.discard(self)
        if not self._is_saved or (self._has_failed() and self._flow.ended):
            self._flow.leave(self._failure_beside_restart())
        if reason := self._entry.get("Error"):
            raise self._flow.noted(StepFailed(self._name, reason))
        return self._flow.decode(self._entry, self._codec, self._function)

    def _end(self, end: End, done: Done) -> None:
        def remove() -> None:
            self._flow.remove(self)
            done()

        self._flow.end(end)
        if self._tries and (not self._has_begun or _uses_no_attempt(end)):
            self._tries.take_back(remove)
        else:
            remove()

    def _finish(self, end: End | None, failure: BaseException | None, done: Callable[[], None]) -> None:
        """Saves the value or the last failure, or else ends the run."""
        flow = self._flow
        if (end := flow.ended if flow.is_spoiled else end) is not None:
            self._end(end, done)
            return

        def saved(refusal: Refusal | None) -> None:
            if refusal:
                self._end(self._after_refusal(refusal), done)
                return
            with flow.lock:
                self._entry["Kind"], self._is_saved = "step", True
                if "NoEffect" in self._entry:
                    flow.rollback.commit = None
                if failure is not None and self in flow.undoable and flow.is_calling_commit():
                    flow.end(UNUSED)  # The call is dropped, and raises this failure in the next run.
                flow.note_failure(self._entry)
                flow.note_save(self._name, failure is not None)
                done()  # first, so that the next step of this branch begins before a failing step looks again
                flow.remove(self)

        is_unexpected = False
        if failure is not None:
            self._log(failure)
            is_held = self._tries and self._tries.error  # it has already waited for a stop signal
            is_unexpected = not is_held and not decision_of(failure)
        elif flow.is_parallel:
            self._entry["Parallel"] = True
        fields = f'"Step":{json.dumps(self._entry)}'
        if self._sends and self._sends.jobs and failure is None:
            fields += f',"Send":{json.dumps(self._sends.jobs)}'
        flow.write(fields, is_unexpected, saved)

    def _note_value(self, value: object) -> End | None:
        with self._flow.lock:
            self._has_value = True
        if inspect.iscoroutine(value):
            value.close()
            return invalid_step(f'the function of step "{self._name}" is async. Use await job.step_async(...)')
        if has_writes(list(self.writers)) or django_transactions():
            return _in_transaction(self._name, "has returned before the commit of its writes")
        try:
            check_sends()
            has_own_types = not (self._codec.has_type or isinstance(value, NOT_RUN))
            text = encode_step_value(value, self._function) if has_own_types else encode_typed_value(value, self._codec)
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
        if self._flow.rollback.options[self._name].on_rollback:
            text = for_compensation(text, value)
        if isinstance(text, Noted):
            self._entry["Meta"] = text.packed()
        return None

    def _note_failure(self, error: BaseException) -> End | None:
        """After the time limit, no step could undo anything, so that is no saved failure."""
        self._flow.job._request_pauses(error)
        job, decision = self._flow.job, decision_of(error)
        if not (decision and decision.delay is None):
            is_last = job.last_attempt or (self._tries and self._tries.is_last())
            if job.cancelled or self._flow.is_spoiled or not is_last or (decision and not decision.is_failure):
                return error
            self._is_new_failure = True
        reason = str(error) if isinstance(error, TimedOut) else error
        # An interrupted function cannot know whether its request still has an effect.
        is_interrupted = job.cancelled or (self.timeout and self.timeout.seconds_left() <= 0)
        has_given_up = gives_up_alone(error) and not is_interrupted
        return self._note_last_failure(describe(decision.reason if decision else reason), has_given_up, not user_gives_up(error))

    def _after_refusal(self, refusal: Refusal) -> End:
        if refusal.kind == "lost":
            return JobCancelled(LEASE_LOST)
        if refusal.kind == "stopped":
            return UNUSED
        if refusal.kind == "job_stopped":
            return STOPPED
        if refusal.kind == "rejected":
            code, _, why = refusal.detail.partition(": ")
            what = f'a job that step "{self._name}" sends' if self._has_begun else f'the compensation of step "{self._name}"'
            return fatal(f"{code}: {what} was rejected by {why}")
        reason = f'step "{self._name}" was not saved: {refusal.detail}'
        return invalid_step(reason) if refusal.kind == "invalid" else Failed(reason)


def first_failed(steps: Iterable[Step]) -> Step | None:
    return next((step for step in steps if step._entry.get("Error")), None)


def send_clean_up(flow: Flow, error: BaseException) -> bool:
    """If the handler has raised a failure or stop again, a step sends the follow-up jobs from in between.

    Returns True if that has ended the run in another way. The record keeps a retry from sending them twice, or from going on.
    """
    failure: Any = next((one for one in causes(error) if any(one is known for known in flow.raised)), None)
    if failure and flow.job._sends and flow.job._sends.since(flow.raised[failure]):
        name = (CLEAN_UP + failure.name).encode()[:MAX_NAME_BYTES].decode(errors="ignore")
        with suppress(RunEnded, JobCancelled):
            step = Step(flow, name, lambda: flow.job._send_with(step, flow.raised[failure]), {}, None)
            step.run(())
    return flow.ended is not None


def start_async(
    flow: Flow, name: str, function: Callable[..., Any], arguments: tuple[Any, ...], options: StepOptions
) -> Coroutine[Any, Any, Any]:
    """The step begins when its coroutine does. The flow keeps that, to find a missing await."""

    async def step_async() -> Any:
        flow.order.unbegun -= 1
        if task := asyncio.current_task():
            flow.tasks.add(task)
        step = Step(flow, name, function, options, task)
        try:
            return await step.run_async(arguments)
        finally:
            flow.undoable.discard(step)

    flow.order.unbegun += 1
    flow.coroutines.append((name, coroutine := step_async()))
    return coroutine
