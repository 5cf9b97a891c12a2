"""Runs a handler without a node. The module testing exports it."""

import asyncio
import json
import sys
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, TypedDict, Unpack, cast
from uuid import UUID

from . import _clock as time
from ._awaiting import explain_surplus_await
from ._databases import _django, _django_tests
from ._databases._sessions import watch_sessions
from ._databases._transactions import watch_rollback
from ._endings import fatal
from ._engine._batch import Batch, BatchHandling
from ._engine._handler import Handler, Handling, Middleware, TypedHandler, Wait, checked_middleware, handling_for
from ._engine._runners import _await, waiting_in
from ._errors import invalid
from ._job import Job
from ._log_context import current_job
from ._message import SendOptions, entry, timestamp
from ._operations import QueueCalls
from ._outcome import is_technical
from ._reason import decision_of, describe
from ._settings import check_names
from ._status import Compensates, StepEntry
from ._steps._flow import REQUIRED_LEVEL, invalid_step
from ._steps._rollback import RollbackOptions, payloads_of
from ._steps._step_run import Step
from ._test_rollback import as_delivered, saved_values
from ._test_steps import Rehearsal, Signals
from ._threads import to_thread
from ._values._codec import Codec
from ._values._notes import META_ATTRIBUTE, with_notes
from ._work_options import count


class RunOptions(TypedDict, total=False):
    """What the handler of a test sees."""

    queue: QueueCalls[Any, Any]
    """The queue whose name and types apply. It gets no request.
    Default: that of an App's job. Other handlers have none, so a dataclass arrives as a dict."""
    middleware: Sequence[Middleware]
    """As for a worker. Default: none."""
    id: str
    """The value of `job.id`, and so the base of `job.turn_id`. Default: the same ID in every run."""
    failures: Sequence[str]
    """The errors of `job.failures`, oldest first. Default: none."""
    attempt: int
    """The value of `job.attempt`. Default: one more than there are failures."""
    last_attempt: bool
    """The value of `job.last_attempt`. With True, a step that raises gives StepFailed. Default: False."""
    died_in: str
    """The value of `job.died_in`. Default: none."""
    topic: str
    """The value of `job.topic`. Default: none."""
    planned: datetime
    """The value of `job.planned`. It needs a time zone. Default: none."""
    compensates: Compensates | None
    """The value of `job.compensates`, as from the `compensations` of another run. Default: none."""
    key: str
    """The value of `job.key`. Default: none."""
    group: str
    """The value of `job.group`. Default: none."""
    set: str
    """The value of `job.set`. Default: none."""
    attributes: Mapping[str, str]
    """The value of `job.attributes`. Default: none."""
    signals: Signals
    """The values for `job.wait_for` and `job.wait_any` by name, or pairs if a name repeats, oldest first.
    A wait without one, or with TIMED_OUT, times out. Default: none."""
    children: Mapping[str, Sequence[Any]]
    """For the name of each call, a list with a result, an exception or TIMED_OUT for each child. An exception
    other than GiveUp stands for a child that has used up its attempts.
    Default: none, so a call is an error."""
    stop_at: str
    """The name of the wait or call before which the job is stopped, or "restart". Default: none."""
    stop_before: str
    """The name of the step before which the job is stopped. Default: none."""
    stop_reason: str
    """The reason of that stop. Default: empty."""
    max_restarts: int
    """How often the job may restart. One more restart ends the test run with an error. Default: 100."""


@dataclass(frozen=True)
class FollowUp:
    """A call of `job.send`, or a recorded send. `data` is what the next handler would get, and `options` are its SendOptions.

    A compensation that was sent has `compensates`, which comparisons ignore.
    """

    queue: str
    data: Any
    options: SendOptions
    compensates: Compensates | None = field(default=None, compare=False, repr=False)


@dataclass
class Run:
    """What a handler has done: its `result` or its `error`, each text of its `progress`, and its `follow_ups`.

    After an error, `follow_ups` has only the jobs of saved steps, restarts and a clean-up, as in a worker.
    `restarts` has the payload of each restart, and `steps` the entries of the steps, waits and calls since
    the last one. `children` has the jobs that its calls have sent, without their options.
    `compensations` has the jobs of on_rollback: sent if the job has `rolled_back`, and otherwise still held.
    `pause` is "queue" or "group" if a RetryAfter has paused it. `output` is all that it has written with `job.output`.
    """

    result: Any = None
    error: Exception | None = None
    progress: list[str] = field(default_factory=list)
    follow_ups: list[FollowUp] = field(default_factory=list)
    steps: list[StepEntry] = field(default_factory=list)
    children: list[FollowUp] = field(default_factory=list)
    restarts: list[Any] = field(default_factory=list)
    rolled_back: bool = False
    compensations: list[FollowUp] = field(default_factory=list)
    pause: str | None = None
    output: str = ""


class _TestJob(Job[Any]):
    _is_test = True

    def __init__(self, queue: str, message: dict[str, Any], run: Run, host: Rehearsal) -> None:
        super().__init__(queue, message)
        self.run = run
        self._sent: list[tuple[Step | None, FollowUp, Callable[[], bool] | None]] = []
        self._host = host
        self._link = self._record

    def _record(self, kind: str, value: Any) -> None:
        if kind == "progress":
            self.run.progress.append(value)
        elif kind == "output":
            self.run.output += value

    def _add_follow_up(self, step: Step | None, fields: dict[str, Any], codec: Codec, options: SendOptions) -> bool:
        is_in_step = super()._add_follow_up(step, fields, codec, options)
        follow_up = FollowUp(fields["Queue"], codec.decode(fields["MessageBody"]), options)
        self._sent.append((step if is_in_step else None, follow_up, watch_rollback()))
        return is_in_step

    def _committed_sends(self) -> list[tuple[Step | None, FollowUp]]:
        return [(step, sent) for step, sent, is_dropped in self._sent if not (is_dropped and is_dropped())]

    @property
    def follow_ups(self) -> list[FollowUp]:
        return [sent for step, sent in self._committed_sends() if not step]

    def _send_with(self, step: Step, first: int) -> None:
        super()._send_with(step, first)
        self._sent += [(step, sent, is_dropped) for owner, sent, is_dropped in self._sent if not owner][first:]

    def play(self, handling: Handling, wait: Wait) -> Any:
        """Runs the handler once, and returns the fields of its outcome."""
        before, self._handler = current_job.set(self), handling._handler
        try:
            return json.loads("{" + handling.attempt(self, wait).fields[1:] + "}")
        finally:
            self._handler = None
            current_job.reset(before)
            self.run.follow_ups += [sent for step, sent in self._committed_sends() if step and step.has_succeeded]


def _message(body: str, options: RunOptions) -> dict[str, Any]:
    errors = options.get("failures", ())
    if isinstance(errors, str) or not all(isinstance(one, str) for one in errors):
        raise invalid(f"failures must be a list of texts, but is {errors!r}.")
    system = {
        "ApproximateReceiveCount": str(count("attempt", options.get("attempt", len(errors) + 1))),
        "SentTimestamp": str(int(time.time() * 1000)),
        "KeepSeconds": "1",
        "DeadLetterQueueSource": options.get("died_in"),
        "MessageDeduplicationId": options.get("key"),
        "MessageGroupId": options.get("group"),
        "Set": options.get("set"),
    }
    return {
        "MessageId": options.get("id", "00000000-0000-0000-0000-000000000001"),
        "Body": body,
        "Level": REQUIRED_LEVEL,
        "Uncounted": bool(errors) or "attempt" in options,
        "Topic": options.get("topic"),
        "Planned": (planned := options.get("planned")) and timestamp("planned", planned),
        "Compensates": (compensates := options.get("compensates")) and as_delivered(compensates),
        "Attributes": entry(body, {"attributes": options.get("attributes")}).get("MessageAttributes"),
        "SystemAttributes": system,
        "Failures": [{"Error": error, "Worker": "test", "Failed": "2000-01-01T00:00:00Z"} for error in errors],
        **({"Confirm": True} if options.get("last_attempt") else {}),
    }


def _with_declared(queue: QueueCalls[Any, Any], data: object, options: RunOptions) -> RunOptions:
    names = ("key", "group", "attributes")
    given: Any = {name: value for name, value in options.items() if name in names}
    given["if_exists"] = "ignore"  # an App rejects a key without it
    sent: Any = {name: value for name, value in queue._options(data, given).items() if name in names}
    return options | cast(RunOptions, sent)


def _run_batch(declared: Any, payloads: Sequence[object], options: RunOptions, wait: Wait) -> list[Run]:
    check_names(options, RunOptions)
    handling = declared._handling(tuple(options.get("middleware", ()))) if isinstance(declared, TypedHandler) else None
    if not isinstance(handling, BatchHandling) or not isinstance(payloads, list | tuple | range):
        raise invalid("run_batch takes a job from @app.batch, and a list of payloads.")
    count("The number of payloads", len(payloads), handling.size)
    jobs: list[Any] = []
    for number, data in enumerate(payloads, 1):
        own = _with_declared(declared, data, {"id": str(UUID(int=number)), **options})
        host = Rehearsal(0, (), {}, None, None, "", allows_rollbacks=False)
        jobs.append(_TestJob(declared.name, _message(declared._payloads.encode(data), own), Run(), host))
    for job, outcome in zip(jobs, handling.outcomes(batch := Batch(jobs), wait), strict=True):
        if isinstance(error := batch.results[job], BaseException):
            job.run.error = error
        elif outcome:
            text = json.loads("{" + outcome.fields[1:] + "}").get("Result")
            job.run.result, job.run.follow_ups = text and handling.results.decode(text), job.follow_ups
    return [job.run for job in jobs]


def _run[In, Out](handler: Handler[In, Out], data: object, options: RunOptions, wait: Wait) -> Run:
    check_names(options, RunOptions)
    watch_sessions()
    queue = options.get("queue") or (handler if isinstance(handler, QueueCalls) else None)
    options = _with_declared(queue, data, options) if queue else options
    payloads, results = (queue._payloads, queue._results) if queue else (Codec("payload"), Codec("result"))
    handling = handling_for(handler, checked_middleware(options.get("middleware", ())), payloads, results)
    if isinstance(handling, BatchHandling):
        return _run_batch(handler, [data], options, wait)[0]
    message, run = _message(handling._payloads.encode(data), options), Run()
    host = Rehearsal(
        int(options.get("last_attempt", False)),
        options.get("signals", ()),
        options.get("children", {}),
        options.get("stop_at"),
        options.get("stop_before"),
        options.get("stop_reason", ""),
        allows_rollbacks=not options.get("died_in"),
    )
    max_restarts = count("max_restarts", options.get("max_restarts", 100))
    reached: dict[str, RollbackOptions] = {}
    while True:
        known = len(host.entries)
        delivered = {**message, "Steps": list(host.entries), "Tries": list(host.tries.values())}
        job = _TestJob(queue.name if queue else "test", delivered, run, host)
        try:
            fields = job.play(handling, wait)
            host.end_run(counts_tries="Wait" in fields and not message["Uncounted"])
            if host.stop and ("Stopped" in fields or host.must_roll_back()):
                raise host.stop
            if job._flow and "Wait" in fields:
                _end_wait(fields, job._flow.codecs, run, host)
            elif "Restart" in fields:
                message |= _restart(fields["Restart"], job, host, max_restarts)
            elif len(host.entries) == known:
                host.rollback.check_committed()
                run.result = results.decode(fields["Result"]) if fields.get("Result") else results.missing()
                run.follow_ups += job.follow_ups
                break
            else:
                run.output = run.output[: host.saved_output]  # Only a test replays here, and the rest comes again.
        except Exception as error:
            explain_surplus_await(error, job)
            _end_with(error, job, host)
            break
        finally:
            reached |= job._steps().rollback.options
        message["SystemAttributes"]["ApproximateReceiveCount"] = "1"
    run.steps = [StepEntry._of(one) for one in host.entries]
    for name, held in host.rollback.held.items():
        target, _ = reached[name].on_rollback or (None, None)
        compensates = _compensates(name, job, host) if run.rolled_back else None
        run.compensations.append(FollowUp(held["Queue"], payloads_of(target).decode(held["MessageBody"]), {}, compensates))
    return run


def _compensates(name: str, job: _TestJob, host: Rehearsal) -> Compensates | None:
    error = job.run.error
    cause = decision.reason if error and (decision := decision_of(error)) else error
    reason = host.stop.reason if host.stop else describe(cause).partition("\n")[0]
    fields = {"Queue": job.queue, "MessageId": job.id, "Step": name, "Reason": reason}
    return Compensates._of({"Compensates": fields | saved_values(name, host.entries)})


def _end_with(error: Exception, job: _TestJob, host: Rehearsal) -> None:
    run, flow, decision = job.run, job._steps(), decision_of(error)
    run.error = error
    job._request_pauses(error)
    has_decided = flow.asks_for_rollback(error) and not is_technical(flow, error)
    run.rolled_back = host.must_roll_back() or (host.rollback.is_possible() and has_decided)
    is_last_failure = job.last_attempt and (not decision or decision.is_failure)
    is_dead = is_last_failure or flow.uncaught(error) or (decision and decision.delay is None)
    if is_dead and host.rollback.is_committing:
        run.error = fatal(f"commit_unknown: {error}")


def _restart(restart: Mapping[str, Any], job: _TestJob, host: Rehearsal, limit: int) -> dict[str, Any]:
    """Returns what changes in the message."""
    if job.died_in:
        raise invalid_step("a dead letter cannot restart")
    if not host.restart(restart.get("UnreadSignals", ())):
        return {}
    if len(job.run.restarts) == limit:
        raise invalid(f"The job restarts more than {limit} times. End its loop with stop_at, or raise max_restarts.")
    body = with_notes(restart["MessageBody"], restart.get("Meta"))
    job.run.restarts.append(job._payloads.decode(body))
    job.run.follow_ups += job.follow_ups[: len(restart.get("Send", ()))]
    attributes = (job._message["Attributes"] or {}) | {META_ATTRIBUTE: restart.get("Meta", "")}
    return {"Body": body, "Attributes": attributes, "Failures": [], "Uncounted": False, "Restarts": len(job.run.restarts)}


def _end_wait(fields: Mapping[str, Any], codecs: tuple[Codec, Codec], run: Run, host: Rehearsal) -> None:
    wait = fields["Wait"]
    names = [wait["Name"], *wait.get("OtherNames", ())]
    if host.stops(wait["Kind"], names, "Stoppable" in wait, wait):
        return
    payloads, results = codecs
    run.children += [FollowUp(wait["Queue"], payloads.decode(one["MessageBody"]), {}) for one in wait.get("Children", ())]
    host.end_wait(wait, names, "DelaySeconds" in fields, results)


def _wait(job: Job[Any], value: Any) -> Any:
    """Django must run the queries of an async job in this thread, which has the test's transaction."""
    if _django_tests.is_testing() and _django.connections():
        return sys.modules["asgiref.sync"].async_to_sync(_await)(job, value, in_own_loop=True)
    return waiting_in(None)(job, value)


def run[In, Out](handler: Handler[In, Out], data: In, **options: Unpack[RunOptions]) -> Run:
    """Runs one attempt of a job without a node. RunOptions give it the types of a queue, and earlier attempts.

    Values pass through JSON, and the result is checked like that of a kept job. An error of the handler is returned
    and not raised, so check `error`.

    Waits end at once. The handler runs again from its first line after each step and wait, which shows effects outside steps.
    """
    if asyncio._get_running_loop():
        raise invalid("This would block the event loop. Use await testing.run_async(...).")
    return _run(handler, data, options, _wait)


def run_batch[In, Out](job: QueueCalls[In, Out], payloads: Sequence[In], **options: Unpack[RunOptions]) -> list[Run]:
    """Calls a batch handler once without a node, and returns a Run for each payload. RunOptions apply to all."""
    if asyncio._get_running_loop():
        raise invalid("This would block the event loop. Use await asyncio.to_thread(testing.run_batch, ...).")
    return _run_batch(job, payloads, options, _wait)


async def run_async[In, Out](handler: Handler[In, Out], data: In, **options: Unpack[RunOptions]) -> Run:
    """Like run, with the same RunOptions. An async handler runs in the current event loop."""
    return await to_thread(_run, handler, data, options, waiting_in(asyncio.get_running_loop()))
