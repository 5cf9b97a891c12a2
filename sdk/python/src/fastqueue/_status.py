"""What the cluster knows about a job or a set."""

from collections.abc import Mapping
from dataclasses import dataclass, fields
from datetime import datetime
from typing import Any, Generic, Literal, Self, TypeVar

Out = TypeVar("Out")
JobState = Literal["ready", "delayed", "leased", "dead", "done", "cancelled", "expired"]


def _time(text: str | None) -> datetime | None:
    return datetime.fromisoformat(text) if text else None


@dataclass(frozen=True)
class JobStatus:
    """The state of a job. It has `waits_for` and `replaced_by` only after a send with if_exists."""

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

    @property
    def reason(self) -> str | None:
        """The error of the last failed attempt, or None if no attempt has failed."""
        return self.errors[-1] if self.errors else None

    @property
    def has_ended(self) -> bool:
        return self.state == "dead" or self.finished is not None

    @classmethod
    def _of(cls, peeked: Mapping[str, Any]) -> Self:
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
        )


@dataclass(frozen=True, kw_only=True)
class FoundJob(JobStatus, Generic[Out]):
    """A job from `client.find` or `set.jobs`, as it was at that moment. `waits_for` and `replaced_by` are as in JobStatus."""

    queue: str
    key: str | None
    group: str | None
    data: Any
    """The payload as plain JSON, or as a str if it is text."""
    result: Out | None
    """None unless the job is done."""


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
        return cls(**{field.name: shown[field.name] for field in fields(cls)})


@dataclass(frozen=True)
class SetStatus(SetCounts):
    status: Literal["open", "sealed", "ended", "expired"]
    open: int
    """The number of jobs that have not ended."""
