"""What becomes of a message after its job."""

import json
import math
from datetime import timedelta
from typing import Any, NamedTuple

from ._awaiting import explain_surplus_await
from ._databases import _django
from ._endings import DRAINED, LEASE_LOST, TIME_LIMIT, GiveUp, RetryAfter, fatal
from ._endings import Failed as Failed
from ._errors import InvalidError
from ._net._calls import log
from ._reason import MAX_REASON_BYTES, decision_of, describe, user_gives_up
from ._sends import queues_of
from ._values._codec import Codec, utf8_size
from ._values._unsaved import NOT_RUN, unsaved_text
lazy from ._job import Job
lazy from ._steps._flow import Flow

_MAX_RESULT_BYTES = 256 << 10

RESTART = "the restart"
"""Outcome.wait of job.restart, which ends a run like a wait."""


class Outcome(NamedTuple):
    """An operation of the stream, with the JSON of its fields after the receipt handle."""

    action: str
    fields: str = ""
    follow_ups: str = ""  # the queue of each one, with spaces between them
    is_unexpected: bool = False  # an error that a stop signal can have caused, by ending a child process
    wait: str = ""  # the wait or call that it begins, for messages. The children of a call count as follow-up jobs
    is_commit: bool = False  # of that call

    @property
    def begins_wait(self) -> bool:
        return self.wait not in ("", RESTART)


DELETE = Outcome("DeleteMessage")
UNUSED = Outcome("ReturnMessage")  # the attempt does not count
STOPPED = Outcome("ReturnMessage", ',"Stopped":true')


class ClaimKey(RetryAfter):
    """Returns a job before its handler runs, so that the cluster applies the key that its sender has left out."""

    def __init__(self, key: str, if_exists: str, debounce: float | timedelta) -> None:
        super().__init__(debounce)
        self.fields = {"Claim": {"MessageDeduplicationId": key, "IfExists": if_exists}, "DelaySeconds": math.ceil(self.delay)}


def not_begun(fields: str = "") -> Outcome:
    """The delivery then counts for no rate either."""
    return Outcome(UNUSED.action, f'{fields},"NotBegun":true')


def as_fields(fields: dict[str, Any]) -> str:
    return "," + json.dumps(fields, separators=(",", ":"))[1:-1]


def shortened(reason: str) -> str:
    return reason.encode(errors="replace")[:MAX_REASON_BYTES].decode(errors="ignore").strip() or "no reason"


def failure(reason: str, **fields: Any) -> Outcome:
    return Outcome("ReturnMessage", as_fields({"Error": shortened(reason), **fields}))


def technical(outcome: Outcome) -> Outcome:
    """Tells the cluster that no decision or deadline makes the job dead."""
    if '"Dead":true' in outcome.fields:
        return outcome._replace(fields=outcome.fields + ',"Technical":true')
    return outcome


def is_technical(flow: Flow | None, error: BaseException) -> bool:
    """Reports whether neither a decision nor a deadline has caused the error of a handler."""
    if flow and flow.ended:
        return True
    return not (user_gives_up(error) or (flow and flow.is_decision_or_deadline(error)))


def closing_fields(job: Job[Any]) -> dict[str, Any]:
    """Returns the follow-up jobs and the unread signals, for a delete or a restart."""
    fields: dict[str, Any] = {"Send": job._sends.jobs} if job._sends and job._sends.jobs else {}
    if "Steps" in job._message:
        flow = job._steps()
        if (unread := flow.unread_signals()) or flow.has_sent_signals:
            fields["UnreadSignals"] = unread
    return fields


def with_unread_signals(job: Job[Any], outcome: Outcome) -> Outcome:
    """A failure tells the cluster which sends the job has not read, so that a successor can get them."""
    flow = job._flow
    if flow and flow.has_sent_signals and outcome.fields.startswith(',"Error":'):
        return outcome._replace(fields=outcome.fields + as_fields({"UnreadSignals": flow.unread_signals()}))
    return outcome


def _result_text(value: object, results: Codec) -> str:
    """Without a type, nothing has promised a result, and most callers read none. So the job is done, and only a reader gets the error."""
    try:
        text = results.encode(value, may_drop=not isinstance(value, NOT_RUN))
        if (size := utf8_size(text, "result")) <= _MAX_RESULT_BYTES:
            return text
        reason = f"result too large: it has {size} bytes, and the limit is {_MAX_RESULT_BYTES}"
    except InvalidError as error:
        reason = f"invalid_result: {error}"
    if results.has_type or results.is_text or isinstance(value, NOT_RUN):
        raise fatal(reason)
    return unsaved_text(reason)


def after_return(job: Job[Any], value: object, results: Codec) -> Outcome:
    """Raises GiveUp for a result that cannot be stored, because another attempt would do the work again for nothing."""
    if isinstance(value, (GiveUp, RetryAfter)):  # returned instead of raised
        raise value
    job._has_returned = True
    fields = closing_fields(job) if job._sends or "Steps" in job._message else {}
    if (value is not None or results.has_type) and job._system("KeepSeconds"):
        text = _result_text(value, results)
        if value is not None:
            fields["Result"] = text
    if job._flow:
        job._flow.changes.check_return()
        job._flow.outcome()
    if not fields:
        return DELETE
    return Outcome("DeleteMessage", as_fields(fields), queues_of(fields))


def after_error(job: Job[Any], error: BaseException) -> Outcome | None:
    """Logs why a job has failed. Returns None if the worker no longer has its message."""
    job._request_pauses(error)
    _django.prepare_retry(error)
    if job._cause == LEASE_LOST:
        return None
    if job._is_interrupted:
        log.info("Job %s in %s is cancelled, because it was stopped or replaced", job.id, job.queue)
        return UNUSED  # The slots make it STOPPED, but not for the other jobs of a batch.
    if isinstance(error, ClaimKey):
        return Outcome("ReturnMessage", as_fields(error.fields))
    flow = job._steps() if "Steps" in job._message else job._flow
    outcome = _failed_outcome(job, flow, error)
    if is_technical(flow, error):
        outcome = technical(outcome)
    return with_unread_signals(job, outcome)


def _failed_outcome(job: Job[Any], flow: Flow | None, error: BaseException) -> Outcome:
    fate, death = "is dead", {"Dead": True}
    if flow and flow.asks_for_rollback(error):
        fate, death["RollBack"] = fate if flow.rollback.commit or is_technical(flow, error) else "rolls back", True
    if flow and (name := flow.uncaught(error)):
        log.error(f"Job %s in %s {fate}, because it has not caught the failure of %s", job.id, job.queue, name, exc_info=error)
        return failure(describe(error), **death, FailedStep=name)
    if flow and flow.is_uncaught_stop(error):
        log.info("Job %s in %s is cancelled, because it was stopped", job.id, job.queue)
        return STOPPED
    explain_surplus_await(error, job)
    decision = decision_of(error)
    if decision and decision.delay is None:
        log.error(f"Job %s in %s {fate}: %s", job.id, job.queue, decision.reason)
        return failure(describe(decision.reason), **death, **(job._flow.voided_by_retry(error) if job._flow else {}))
    if job._cause == DRAINED:
        log.warning("Job %s in %s returns to its queue, because the worker is stopping", job.id, job.queue)
        return UNUSED
    if decision and decision.delay is not None:
        if decision.reason is None:
            return Outcome("ReturnMessage", as_fields({"DelaySeconds": math.ceil(decision.delay)}))
        log.warning("Job %s in %s has failed: %s", job.id, job.queue, decision.reason)
        return failure(describe(decision.reason), DelaySeconds=math.ceil(decision.delay))
    if isinstance(error, Failed):
        log.error("Job %s in %s has failed in attempt %d: %s", job.id, job.queue, job.attempt, error)
        return failure(str(error))
    log.error("Job %s in %s has failed in attempt %d", job.id, job.queue, job.attempt, exc_info=error)
    if job._cause == TIME_LIMIT:
        name = "time_limit: " if job._link else ""  # the reason for a thread has no code
        return failure(f"{name}{TIME_LIMIT}: {describe(error)}")
    return failure(describe(error))._replace(is_unexpected=True)
