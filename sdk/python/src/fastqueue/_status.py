"""What the cluster knows about a job or a set."""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field, fields
from datetime import datetime
from typing import Any, Literal, Self

from ._values._codec import untyped
from ._values._notes import META_ATTRIBUTE, with_notes
from ._values._step_value import without_classes
from ._values._unsaved import unsaved_in

JobState = Literal["ready", "delayed", "leased", "dead", "done", "cancelled", "expired"]


def _time(text: str | None) -> datetime | None:
    return datetime.fromisoformat(text) if text else None


def plain_attributes(shown: Mapping[str, Any] | None) -> dict[str, str]:
    given = {name: value for name, value in (shown or {}).items() if name != META_ATTRIBUTE}
    return {name: v if isinstance(v, str) else v.get("StringValue") or v.get("BinaryValue", "") for name, v in given.items()}


def _saved(step: str | None, text: str | None, meta: str | None = None) -> Any:
    """Reads the value of a step, or without one, the result of a child job."""
    unsaved = unsaved_in(step, text or "")
    return without_classes(_value(text), with_notes(text or "", meta)) if unsaved is None else unsaved


def _value(text: str | None) -> Any:
    try:
        return json.loads(text) if text else None
    except ValueError, RecursionError:
        return text


@dataclass(frozen=True, kw_only=True)
class StepEntry:
    """What a job with steps has recorded. A "sleep" is the end of `job.wait`, and a "child" is the end of a child job.

    `saved_in` tells the entries of a workflow from those of its dead-letter handler.
    `sent` counts the jobs that a step has sent. The value of a "stop" is its reason.
    `job_id` is the ID of a child, or of a compensation that was sent.
    """

    kind: Literal["step", "sleep", "signal", "timeout", "call", "child", "stop", "compensation", "commit"]
    name: str
    time: datetime
    value: Any
    """Plain JSON, or a str if it is other text. It is None for a caller without the right receive."""
    error: str | None
    """Why a step or a child has failed."""
    is_void: bool
    """True if a retry of the dead job has made workers skip this entry."""
    by: str | None
    """The worker, or the sender of a signal."""
    queue: str | None
    """The queue of the children of a call, or of a compensation."""
    children: list[str]
    """The IDs of the children of a call, one for each item."""
    index: int | None
    """The position of a child among the items of its call."""
    saved_in: str | None = None
    """The queue in which the entry was saved, or None if the job has never moved."""
    sent: int = 0
    """It is also 1 for a signal that has come from a send with if_exists="signal"."""
    job_id: str | None = None

    @classmethod
    def _of(cls, shown: Mapping[str, Any]) -> Self:
        return cls(
            kind=shown["Kind"],
            name=shown["Name"],
            time=datetime.fromisoformat(shown["Time"]),
            value=shown.get("Value") if shown["Kind"] == "stop" else _value(shown.get("Value")),
            error=shown.get("Error"),
            is_void="Voided" in shown,
            by=shown.get("By"),
            queue=shown.get("Queue"),
            children=shown.get("Children", []),
            index=shown.get("Index"),
            saved_in=shown.get("SavedIn"),
            sent=shown.get("Sent", 0),
            job_id=shown.get("MessageId"),
        )


@dataclass(frozen=True)
class Waiting:
    """What a delayed job waits for. `until` is None without a deadline. A call has `children`, of which `open` have not ended.

    `other_names` has the names of `job.wait_any` after the first one.
    """

    kind: Literal["sleep", "signal", "call"]
    name: str
    until: datetime | None
    children: int
    open: int
    other_names: tuple[str, ...] = ()

    @classmethod
    def _of(cls, wait: Mapping[str, Any], until: datetime | None) -> Self:
        counts = wait.get("Children", 0), wait.get("Open", 0)
        return cls(wait["Kind"], wait["Name"], until, *counts, tuple(wait.get("OtherNames", ())))


@dataclass(frozen=True)
class StopRequest:
    """A call of `handle.stop`. `is_recorded` is true once it has ended a wait, call or restart."""

    reason: str
    by: str
    is_recorded: bool

    @classmethod
    def _of(cls, stop: Mapping[str, Any]) -> Self:
        return cls(stop.get("Reason", ""), stop.get("By", ""), bool(stop.get("Recorded")))


@dataclass(frozen=True)
class Parent:
    """The job that has called a child. `index` is the position of the child among the items of that call."""

    queue: str
    id: str
    index: int


@dataclass(frozen=True, kw_only=True)
class Compensates:
    """What a job of on_rollback undoes: the step or call `step` of the job `job_id` in `queue`. `reason` is why that job has rolled back.

    `has_value` is False if no success was saved. The step may still have had its effect.
    `value` is what the step has saved, with types such as Decimal, but with a dict for each object of your own classes.
    For a call with one child, it is the plain JSON of that result, and otherwise None.
    `values` is None for a step. For a call, it has the result of each child, and None for a failed one.
    """

    queue: str = ""
    job_id: str = ""
    step: str = ""
    reason: str = ""
    has_value: bool = False
    value: Any = None
    values: list[Any] | None = None

    @classmethod
    def _of(cls, message: Mapping[str, Any]) -> Self | None:
        if not (shown := message.get("Compensates")):
            return None
        return cls(
            queue=shown["Queue"],
            job_id=shown["MessageId"],
            step=shown["Step"],
            reason=shown["Reason"],
            has_value="Value" in shown,
            value=_saved(None if "Values" in shown else shown["Step"], shown.get("Value"), shown.get("Meta")),
            values=[_saved(None, text) for text in shown["Values"]] if "Values" in shown else None,
        )


@dataclass(frozen=True)
class JobStatus:
    """The state of a job. It has `waits_for` and `replaced_by` only after a send with if_exists.

    `steps`, `waiting` and `parent` are empty unless it has steps, or is a child job. Only a copy from a topic has a `topic`.
    `stop` and `restarts` show the calls of `handle.stop` and `job.restart`.
    `rollback` is None unless the job has used on_rollback or commit. A compensation has `compensates`, and a scheduled job `planned`.
    """

    id: str
    state: JobState
    attempts: int
    progress: str | None
    errors: list[str]
    """The reasons of the latest failed attempts, with the newest one last."""
    sent: datetime | None
    finished: datetime | None
    waits_for: str | None = None
    """The ID of the running job that this one has replaced. It is delayed until that job ends."""
    replaced_by: str | None = None
    """The ID of the newer job that has replaced this one with `if_exists`."""
    steps: list[StepEntry] = field(default_factory=list)
    """Its steps, finished waits, signals, calls and children, oldest first. Only the `status` of a handle has them all."""
    waiting: Waiting | None = None
    """The time, signal or children that it waits for. Its state is then "delayed"."""
    parent: Parent | None = None
    """The job that has sent this one with `job.call`."""
    topic: str | None = None
    """The topic from which the job is a copy."""
    stop: StopRequest | None = None
    restarts: int = 0
    rollback: Literal["held", "committing", "committed", "rolled_back"] | None = None
    compensates: Compensates | None = None
    planned: datetime | None = None

    @property
    def rolled_back(self) -> bool:
        """True if the job is cancelled, and its compensations were sent. `stop.reason` says why."""
        return self.rollback == "rolled_back"

    @property
    def reason(self) -> str | None:
        """The error of the last failed attempt, or None if no attempt has failed."""
        return self.errors[-1] if self.errors else None

    @property
    def has_ended(self) -> bool:
        return self.state == "dead" or self.finished is not None

    @classmethod
    def _of(cls, peeked: Mapping[str, Any]) -> Self:
        wait, parent = peeked.get("Waiting"), peeked.get("Parent")
        return cls(
            id=peeked["MessageId"],
            state=peeked["State"],
            attempts=peeked.get("Attempts", 0),
            progress=peeked.get("Progress") or None,
            errors=[failure.get("Error", "") for failure in peeked.get("Failures") or []],
            sent=_time(peeked.get("Sent")),
            finished=_time(peeked.get("Finished")),
            waits_for=peeked.get("WaitsFor"),
            replaced_by=peeked.get("ReplacedBy"),
            steps=[StepEntry._of(one) for one in peeked.get("Steps", ())],
            waiting=wait and Waiting._of(wait, _time(peeked.get("Until"))),
            parent=parent and Parent(parent["Queue"], parent["MessageId"], parent.get("Index", 0)),
            topic=peeked.get("Topic"),
            stop=StopRequest._of(peeked["Stop"]) if "Stop" in peeked else None,
            restarts=peeked.get("Restarts", 0),
            rollback=peeked.get("Rollback", {}).get("State"),
            compensates=Compensates._of(peeked),
            planned=_time(peeked.get("Planned")),
        )


@dataclass(frozen=True, kw_only=True)
class FoundJob[Out](JobStatus):
    """A job from `client.find`, `client.jobs` or `set.jobs`, as it was at that moment.

    `waits_for`, `replaced_by`, `waiting`, `parent`, `topic`, `stop`, `restarts`, `rollback`, `compensates` and `planned`
    are as in JobStatus. `attributes` include the inherited labels. For its `steps`, call `status` of its handle.
    """

    queue: str
    key: str | None
    group: str | None
    attributes: dict[str, str] = field(default_factory=dict)
    data: Any
    """The payload as plain JSON, or as a str if it is text."""
    result: Out | None
    """None unless the job is done."""


class JobCounts(dict[str, dict[str, int]]):
    """The numbers of jobs by queue and state, such as {"shop.mail": {"done": 2}}. It has no entries for 0."""

    more: bool = False
    """True if the count has stopped at 10,000 jobs."""

    @property
    def total(self) -> int:
        return sum(sum(states.values()) for states in self.values())


@dataclass(frozen=True)
class Erasure:
    """How many jobs and customer schedules `client.erase` has deleted."""

    jobs: int
    schedules: int


@dataclass(frozen=True, kw_only=True)
class CustomerSchedule:
    """A schedule of `schedule_for`. `next` and `last` are planned times, and `error` says why the last one has sent no job."""

    id: str
    cron: str
    time_zone: str
    data: Any
    """The payload as plain JSON, or as a str if it is text."""
    group: str | None
    attributes: dict[str, str]
    next: datetime | None
    last: datetime | None
    error: str | None

    @classmethod
    def _of(cls, shown: Mapping[str, Any], is_text: bool) -> Self:
        message = shown["message"]
        return cls(
            id=shown["id"],
            cron=shown["cron"],
            time_zone=shown["time_zone"],
            data=message["MessageBody"] if is_text else untyped(message["MessageBody"]),
            group=message.get("MessageGroupId"),
            attributes=plain_attributes(message.get("MessageAttributes")),
            next=_time(shown.get("next")),
            last=_time(shown.get("last")),
            error=shown.get("error") or None,
        )


@dataclass(frozen=True)
class SetCounts:
    """How the jobs of a set have ended."""

    name: str
    total: int
    done: int
    dead: int
    cancelled: int
    expired: int

    @classmethod
    def _of(cls, shown: Mapping[str, Any]) -> Self:
        return cls(**{one.name: shown[one.name] for one in fields(cls)})


@dataclass(frozen=True)
class SetStatus(SetCounts):
    status: Literal["open", "sealed", "ended", "expired"]
    open: int
    """The number of jobs that have not ended."""
