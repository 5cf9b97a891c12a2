"""A running job, as its handler sees it."""

import asyncio
import json
import math
import os
import threading
from collections.abc import Callable, Coroutine, Iterable
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any, Literal, NoReturn, Unpack, overload

from . import _clock as time
from . import _tracing
from ._endings import INTERRUPTED, ChildFailed, JobCancelled, fatal
from ._engine._run_clock import RunClock
from ._errors import InvalidError, invalid
from ._message import Message, SendOptions, entry, seconds
from ._operations import QueueCalls, Timeout, checked_name
from ._outcome import Outcome
from ._output import OutputBuffer
from ._reason import causes
from ._sends import Sends
from ._sets import note_follow_up
from ._status import Compensates, SetCounts, plain_attributes
from ._step import OnRollback, StepOptions
from ._steps import _waits
from ._steps._call_items import OneItem
from ._steps._flow import REQUIRED_LEVEL, Flow
from ._steps._rollback import RollbackOptions
from ._steps._step_host import StepHost
from ._steps._step_run import Step, start_async
from ._steps._step_timeout import StepTimeout
from ._values._codec import Codec
from ._values._notes import META_ATTRIBUTE, with_notes

NO_STEPS = "invalid_step: a batch handler has no steps, waits, calls or restarts. Use job.send, or @app.job"
_MAX_PROGRESS_BYTES = 1024
_creating = threading.RLock()  # steps can begin in several threads


@dataclass(frozen=True)
class Failure:
    """An earlier attempt of a job."""

    error: str
    worker: str
    failed: datetime


class Job[In]:
    """The argument of a handler. `data` is the payload."""

    __slots__ = (
        "_batch",
        "_began",
        "_cause",
        "_decided",
        "_flow",
        "_handler",
        "_has_returned",
        "_host",
        "_interrupt",
        "_is_abandoned",
        "_is_final",
        "_is_interrupted",
        "_is_stopped",
        "_link",
        "_manual_transactions",
        "_message",
        "_output",
        "_paused_by",
        "_payloads",
        "_pid",
        "_progress",
        "_run_clock",
        "_sends",
        "_task",
        "_told",
        "data",
        "queue",
    )

    data: In
    _began: float  # the start of this run, by time.monotonic
    _payloads: Codec  # of its queue; the runner sets both
    _host: StepHost
    _is_test = False

    def __init__(self, queue: str, message: dict[str, Any]) -> None:
        self.queue = queue
        self._message = message
        self._pid = os.getpid()
        self._handler: object = None  # while it runs
        self._has_returned = False  # with success, so its follow-up jobs are on their way
        self._cause: str | None = None  # why the job must end
        self._told: threading.Event | None = None
        self._interrupt: Callable[[], object] | None = None
        self._task: asyncio.Task[Any] | None = None  # of an async handler
        self._is_abandoned = False  # it has hung, so its attempt has ended without it
        self._is_final = False  # if it hangs, it is dead, even with attempts left
        self._is_interrupted = False  # unless it succeeds or waits, it is cancelled
        self._is_stopped = False  # a node has told the worker that a rollback waits for this run
        self._paused_by: tuple[object, ...] = ()
        self._progress: str | None = None
        self._output: OutputBuffer | None = None
        self._sends: Sends | None = None  # outside steps
        self._run_clock: RunClock | None = None
        self._batch: Job[Any] | None = None  # while it runs in one
        self._flow: Flow | None = None
        self._manual_transactions: dict[Any, int] | None = None  # connections used without autocommit, with their rollbacks until then
        self._decided: Outcome | None = None  # by its steps; it also holds if the handler then hangs or crashes
        self._link: Callable[[str, Any], Any] | None = None  # to a worker in another process, or to a test

    def __repr__(self) -> str:
        return f"<Job {self.id} in {self.queue}>"

    @property
    def id(self) -> str:
        return str(self._message["MessageId"])

    @property
    def turn_id(self) -> str:
        """Names this piece of work, as for an idempotency key. It is `id` until `restart` changes it, and outlasts retries."""
        restarts = self._message.get("Restarts")
        return f"{self.id}-{restarts}" if restarts else self.id

    @property
    def attributes(self) -> dict[str, str]:
        """Attributes with a type, which other producers can send, appear as their text or base64."""
        return plain_attributes(self._message.get("Attributes"))

    @property
    def attempt(self) -> int:
        """The number of this attempt, from 1. It is 1 again after each saved step or wait."""
        if self._flow and self._flow.has_saved:
            return 1
        return int(self._system("ApproximateReceiveCount") or 1)

    @property
    def last_attempt(self) -> bool:
        """True if the job is dead when this attempt fails. It is never true in a queue without max_attempts."""
        if self._flow and self._flow.has_saved:
            return self._flow.max_attempts == 1
        return "Confirm" in self._message

    @property
    def failures(self) -> list[Failure]:
        """The latest failed attempts, with the newest one last."""
        given = self._message.get("Failures") or ()
        return [Failure(one["Error"], one["Worker"], datetime.fromisoformat(one["Failed"])) for one in given]

    @property
    def died_in(self) -> str | None:
        """The queue in which the job has died, if it has come to this one as a dead letter."""
        return self._system("DeadLetterQueueSource")

    @property
    def topic(self) -> str | None:
        """The topic from which the job is a copy, or None if it was sent to its queue."""
        topic: str | None = self._message.get("Topic")
        return topic

    @property
    def compensates(self) -> Compensates | None:
        """What the job undoes, if a rollback has sent it."""
        return Compensates._of(self._message)

    @property
    def group(self) -> str | None:
        return self._system("MessageGroupId")

    @property
    def key(self) -> str | None:
        return self._system("MessageDeduplicationId")

    @property
    def set(self) -> str | None:
        return self._system("Set")

    @property
    def set_counts(self) -> SetCounts | None:
        """How the jobs of a set have ended, if this is the message of that set."""
        counts = self.attributes.get("fastqueue.set")
        return SetCounts._of(json.loads(counts)) if counts else None

    @property
    def sent(self) -> datetime:
        return datetime.fromtimestamp(int(self._system("SentTimestamp") or 0) / 1000, UTC)

    @property
    def planned(self) -> datetime | None:
        """The time for which a schedule has sent the job, or None for other jobs. A retry does not change it.

        It has the UTC offset of the schedule's time zone, so `planned.date()` is the customer's day.
        """
        planned = self._message.get("Planned")
        return datetime.fromisoformat(planned) if planned else None

    @property
    def cancelled(self) -> bool:
        """True if the job must end: it was cancelled or interrupted, or its lease, time limit or drain time is over.

        Inside a step, it is also true after the timeout of that step.
        """
        if self._flow and (timeout := self._step_timeout()) and timeout.seconds_left() <= 0:
            return True
        return self._cause is not None

    def check(self) -> None:
        """Raises JobCancelled if the job or step must end. Call it in long loops, because a handler that returns has succeeded."""
        if self._cause is not None and (self._batch or self)._cause:
            raise JobCancelled(self._cause)
        if self._flow and (timeout := self._step_timeout()) and timeout.seconds_left() <= 0:
            raise JobCancelled(timeout.cause)

    def sleep(self, delay: float | timedelta) -> None:
        """Like time.sleep, but raises JobCancelled as soon as the job or step must end."""
        running = self._batch or self
        told = running._told = running._told or threading.Event()
        self.check()
        end, timeout = time.monotonic() + seconds("delay", delay), self._step_timeout()
        while timeout and timeout.seconds_left() < end - time.monotonic():
            told.wait(timeout.seconds_left())
            self.check()
        told.wait(end - time.monotonic())
        self.check()

    def progress(self, text: str) -> None:
        """Shows the last 1,024 bytes of a text in the status of the job. It does not block, so call it as often as you like."""
        if isinstance(text, (dict, list, tuple)):
            with suppress(TypeError, ValueError):
                text = json.dumps(text, ensure_ascii=False, default=str)
        self._progress = str(text).encode(errors="replace")[-_MAX_PROGRESS_BYTES:].decode(errors="ignore")
        if self._link:
            self._link("progress", self._progress)

    def output(self, text: str) -> None:
        """Appends a text to the output of the job, which `handle.output` follows. It adds no newline, and does not block.

        A worker sends 64 KiB a second and buffers 256 KiB, and the job keeps its newest 1 MiB. Readers learn how much is missing.
        Outside steps, a replay writes nothing until it has passed the newest step or wait of the earlier runs.
        """
        self._check_process()
        if not isinstance(text, str):
            raise invalid(f"job.output takes a str, but got {type(text).__name__}. Decode bytes, as with text=True for a subprocess.")
        if self._message.get("Steps") and not self._batch and self._steps().is_replaying():
            return
        if self._link:
            self._link("output", str.__str__(text))
        else:
            self._buffer_output(text)

    def send[Next](self, queue: QueueCalls[Next, Any] | str, data: Next, **options: Unpack[SendOptions]) -> None:
        """Adds a follow-up job. The cluster sends it in the step that finishes this job, and only if the handler returns.

        A job can add 500, each with its own SendOptions. If their queue is full, the worker waits for room, and does
        not run the handler again. If the queue rejects one of them or is missing for 15 seconds, the job is dead.
        In an App, a missing queue fails only the attempt.
        With the name of another queue, the payload is JSON without a type.

        Inside a step, the job is sent exactly once with the save of that step, and not if the step fails.
        """
        self._check_process()
        if self._has_returned:
            raise invalid("job.send works only until the handler returns. Wait for the thread or task that calls it.")
        step = self._flow.current_step() if self._flow else None
        if self._flow and not step:
            self._flow.check_send_outside()
        try:
            if isinstance(queue, str):
                own = getattr(self, "_payloads", None) if queue == self.queue else None
                codec = own if own and (isinstance(data, str) or not own.is_text) else Codec("payload")
                fields = {"Queue": checked_name("queue", queue), **entry(codec.encode(data), options)}
            else:
                codec, options = queue._payloads, queue._options(data, options)
                fields = {"Queue": queue.name, **queue._entry(data, options)}
            _tracing.inject([fields])
            self._add_follow_up(step, fields, codec, options)
        except InvalidError as error:  # unless the handler catches it, a retry would only repeat its work
            raise error from fatal(f"follow_up_rejected: {error}")

    @overload
    def step[*Arguments, Value](
        self,
        name: str,
        function: Callable[[*Arguments], object],
        *args: *Arguments,
        attempts: int | None = None,
        timeout: Timeout = None,
        on_rollback: OnRollback | None = None,
        commit: bool = False,
        result: type[Value],
    ) -> Value: ...
    @overload
    def step[*Arguments](
        self,
        name: str,
        function: Callable[[*Arguments], object],
        *args: *Arguments,
        attempts: int | None = None,
        timeout: Timeout = None,
        on_rollback: OnRollback | None = None,
        commit: bool = False,
        result: object = None,
    ) -> Any: ...
    def step[*Arguments](
        self, name: str, function: Callable[[*Arguments], object], *args: *Arguments, **options: Unpack[StepOptions]
    ) -> Any:
        """Returns the value that the job has saved under a name. Without one, it calls function(*args), and saves the value.

        After a failure or a wait, the handler runs again from its first line, and only saved steps are skipped. A step
        can still run twice, if the worker dies before the save. Each step and call of a job needs its own name.

        If the function raises, the attempt fails, even if the handler catches everything. In the last attempt, or with
        GiveUp, this raises StepFailed instead, also in all later runs. `attempts` can lower max_attempts of the queue for
        this step, and counts its own tries, also those that crash. By default, a queue without that setting retries it forever.

        `timeout` limits each try. It makes job.check and job.sleep raise inside this step, and cancels
        an async function. The try fails only when the function has raised, and a late value is saved.

        `on_rollback=(refund, key)` is a job that undoes the step if this job rolls back before the step with `commit=True`.

        The value is JSON of up to 256 KiB, or the job is dead. It keeps its types, and its classes come from `result` or the return hint.
        These StepOptions are the only keywords. Give the function its own with functools.partial or a lambda.
        """
        return Step(self._steps(), name, function, options, None).run(args)

    @overload
    def step_async[*Arguments, Value](
        self,
        name: str,
        function: Callable[[*Arguments], object],
        *args: *Arguments,
        attempts: int | None = None,
        timeout: Timeout = None,
        on_rollback: OnRollback | None = None,
        commit: bool = False,
        result: type[Value],
    ) -> Coroutine[Any, Any, Value]: ...
    @overload
    def step_async[*Arguments](
        self,
        name: str,
        function: Callable[[*Arguments], object],
        *args: *Arguments,
        attempts: int | None = None,
        timeout: Timeout = None,
        on_rollback: OnRollback | None = None,
        commit: bool = False,
        result: object = None,
    ) -> Coroutine[Any, Any, Any]: ...
    def step_async[*Arguments](
        self, name: str, function: Callable[[*Arguments], object], *args: *Arguments, **options: Unpack[StepOptions]
    ) -> Coroutine[Any, Any, Any]:
        """Like step, with the same StepOptions, but it awaits the function and does not block the event loop.

        A handler that returns without having awaited it makes the job dead.

        asyncio.gather runs several at a time, and StepFailed comes only when the others have ended. A step that the
        handler cancels saves nothing and can run again, so give it a `timeout` instead.
        """
        return start_async(self._steps(), name, function, args, options)

    def wait(self, name: str, delay: float | timedelta | datetime, *, stoppable: bool = True) -> None:
        """Continues the job after a delay, which is rounded up to whole seconds, or at a datetime with a time zone.

        It leaves the handler with RunEnded, which frees the worker and uses no attempt. In the next run, it returns at
        once. So it never blocks, and takes no await. Waits can repeat a name, as in a loop.

        After `handle.stop`, it raises Stopped. With `stoppable` False, the stop is left to a later wait or call.
        """
        _waits.wait(self._steps(), "sleep", name, delay, stoppable)

    @overload
    def wait_for[Value](
        self, name: str, timeout: float | timedelta | datetime | None, *, result: type[Value], stoppable: bool = True
    ) -> Value: ...
    @overload
    def wait_for(
        self, name: str, timeout: float | timedelta | datetime | None, *, result: object = None, stoppable: bool = True
    ) -> Any: ...
    def wait_for(self, name: str, timeout: float | timedelta | datetime | None, *, result: object = None, stoppable: bool = True) -> Any:
        """Returns the value of a signal, or raises SignalTimeout. Until then, it waits like `wait`, and takes no await.

        The timeout None means forever. The nth wait with a name gets the nth signal or timeout, so a late signal goes to
        the next one. `result` is the type of the value, and one that does not fit makes the job dead. A retry of the job
        drops that signal, unless the job was already past this wait. By default, any JSON fits.
        `stoppable` is as for `wait`.
        """
        return _waits.wait_for(self._steps(), [name], timeout, result, stoppable)[1]

    @overload
    def wait_any[Value](
        self, names: Iterable[str], timeout: Timeout | datetime, *, result: type[Value], stoppable: bool = True
    ) -> tuple[str, Value]: ...
    @overload
    def wait_any(
        self, names: Iterable[str], timeout: Timeout | datetime, *, result: object = None, stoppable: bool = True
    ) -> tuple[str, Any]: ...
    def wait_any(
        self, names: Iterable[str], timeout: Timeout | datetime, *, result: object = None, stoppable: bool = True
    ) -> tuple[str, Any]:
        """Returns the name and the value of the oldest unread signal with one of up to 16 names.

        The other signals stay for later waits. SignalTimeout and Stopped have the first name.
        The timeout, `result` and `stoppable` are as for `wait_for`.
        """
        flow = self._steps()
        return _waits.wait_for(flow, _waits.checked_names(flow, names), timeout, result, stoppable)

    def call[Next, Value](
        self,
        name: str,
        queue: QueueCalls[Next, Value] | str,
        data: Next,
        *,
        timeout: Timeout = None,
        stoppable: bool = True,
        on_rollback: OnRollback | None = None,
        commit: bool = False,
        **options: Unpack[SendOptions],
    ) -> Value:
        """Sends a child job, and returns its result or raises ChildFailed. Until then, it waits like `wait`, and takes no await.

        The child has SendOptions except `key` and `if_exists`. With the name of a queue, payload and result are JSON without
        a type. A missing queue, or a worker without the right send for it, makes this job dead.
        In an App, a missing queue fails only the attempt.

        After `timeout` seconds, the child is stopped or cancelled. When it has ended, the reason of
        ChildFailed is "timeout", unless it has succeeded. By default, there is no limit. `stoppable` is as for `wait`.
        `on_rollback` and `commit` are as in StepOptions. If the child of a commit fails, this job is dead.
        """
        result: Value = self.call_many(
            name, queue, OneItem([data]), timeout=timeout, stoppable=stoppable, on_rollback=on_rollback, commit=commit, **options
        )[0]
        return result

    @overload
    def call_many[Next, Value](
        self,
        name: str,
        queue: QueueCalls[Next, Value] | str,
        items: Iterable[Next | Message[Next]],
        *,
        return_errors: Literal[False] = False,
        timeout: Timeout = None,
        stoppable: bool = True,
        on_rollback: OnRollback | None = None,
        commit: bool = False,
        **options: Unpack[SendOptions],
    ) -> list[Value]: ...
    @overload
    def call_many[Next, Value](
        self,
        name: str,
        queue: QueueCalls[Next, Value] | str,
        items: Iterable[Next | Message[Next]],
        *,
        return_errors: bool,
        timeout: Timeout = None,
        stoppable: bool = True,
        on_rollback: OnRollback | None = None,
        commit: bool = False,
        **options: Unpack[SendOptions],
    ) -> list[Value | ChildFailed]: ...
    def call_many(
        self,
        name: str,
        queue: QueueCalls[Any, Any] | str,
        items: Iterable[Any],
        *,
        return_errors: bool = False,
        timeout: Timeout = None,
        stoppable: bool = True,
        on_rollback: OnRollback | None = None,
        commit: bool = False,
        **options: Unpack[SendOptions],
    ) -> list[Any]:
        """Like `call`, for up to 500 children with the same SendOptions. It waits for all, and returns their results in order.

        By default, it raises the first ChildFailed. With `return_errors`, those stand in the list instead.
        Every run reads the items, and must give the same ones in the same order. If they can change, save the list in a step.
        `timeout`, `stoppable`, `on_rollback` and `commit` apply to the whole call.
        """
        results = _waits.call(self._steps(), name, queue, items, options, timeout, stoppable, RollbackOptions(on_rollback, commit))
        for one in () if return_errors else results:
            if isinstance(one, ChildFailed):
                raise one
        return results

    def restart(self, data: In) -> NoReturn:
        """Begins the job again with a new payload and without its steps, so that a loop can run forever.

        It leaves the handler like `wait`, and sends the follow-up jobs. The ID, the key, the parent and
        unread signals stay. In a loop without waits, the second restart after a stop raises Stopped.
        """
        _waits.restart(self._steps(), data)

    def has(self, name: str) -> bool:
        """Reports whether the job has a step, a finished wait, a call or a signal with a name. An early signal counts, too.

        It keeps a new step away from jobs that are already past its place. Ask for both the new step
        and the next one: if job.has("discount") or not job.has("ship").
        A step with attempts, on_rollback or commit counts as soon as it has begun.
        """
        return name in self._steps().names

    def _buffer_output(self, text: str) -> None:
        if self._message.get("Level", 0) >= REQUIRED_LEVEL:
            with _creating:
                self._output = self._output or OutputBuffer()
            self._output.write(text)

    def _check_process(self) -> None:
        if os.getpid() != self._pid:
            raise invalid("job.send, job.output, steps, waits and calls work only in the process of the handler. Return the data to it.")

    def _steps(self) -> Flow:
        self._check_process()
        if self._flow is None:
            if self._batch:
                raise fatal(NO_STEPS)
            with _creating:
                self._flow = self._flow or Flow(self, self._host.max_attempts)
        return self._flow

    def _step_timeout(self) -> StepTimeout | None:
        step = self._flow.current_step() if self._flow else None
        return step.timeout if step else None

    def _add_follow_up(self, step: Step | None, fields: dict[str, Any], codec: Codec, options: SendOptions) -> bool:
        """Reports whether the step has taken the job."""
        if step and step.add_send(fields):
            return True
        if "Set" in fields and fields["Set"] != self.set:
            note_follow_up(fields["Set"])
        if self._sends is None:
            with _creating:
                self._sends = self._sends or Sends("job")
        self._sends.add(fields)
        return False

    def _send_with(self, step: Step, first: int) -> None:
        """Gives a step the follow-up jobs from a position on."""
        for fields in self._sends.since(first) if self._sends else ():
            step.add_send(fields)

    def _body(self) -> str:
        unset = (self._message.get("Attributes") or {}).get(META_ATTRIBUTE)
        return with_notes(self._message["Body"], unset)

    def _system(self, name: str) -> str | None:
        value: str | None = self._message["SystemAttributes"].get(name)
        return value

    def _request_pauses(self, error: BaseException) -> None:
        """Sends the pause of each RetryAfter within an error, once."""
        for one in causes(error):
            fields = getattr(one, "__dict__", {})  # a vendored copy of this package has other classes
            if fields.get("_pause_scope") and fields["delay"] and one not in self._paused_by:
                self._paused_by += (one,)
                self._host.pause(self, fields["_pause_scope"], math.ceil(fields["delay"]))

    def _tell(self, cause: str) -> None:
        """Tells the handler to end. The first cause counts, but an interruption gives way to those that set a deadline."""
        self._is_interrupted |= cause == INTERRUPTED
        if self._cause in (None, INTERRUPTED) and cause != self._cause:
            self._cause = cause
            if self._told:
                self._told.set()
            if self._interrupt:
                self._interrupt()
