"""A running job, as its handler sees it."""

import json
import threading
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any, Generic, TypeVar, Unpack

from . import _tracing
from ._codec import Codec
from ._errors import invalid
from ._message import MAX_MESSAGE_BYTES, SendOptions, entry, seconds, size
from ._operations import QueueCalls, checked_name
from ._sets import note_follow_up
from ._status import SetCounts

In = TypeVar("In")
Next = TypeVar("Next")

_MAX_PROGRESS_BYTES = 1024
_MAX_FOLLOW_UPS = 500
_LONGEST_RETRY = 3650 * 86400

LEASE_LOST = "the job was cancelled, or has lost its lease"
TIME_LIMIT = "the job has reached its time limit"
DRAINED = "the worker is stopping, and the job took too long"


class RetryAfter(Exception):
    """Raise it to run the job again after `delay` seconds.

    Without a `reason`, the attempt does not count, so max_attempts never ends such a job.
    """

    def __init__(self, delay: float | timedelta, reason: str | BaseException | None = None) -> None:
        super().__init__(delay, reason)
        delay = delay.total_seconds() if isinstance(delay, timedelta) else delay
        if isinstance(delay, int | float) and delay < 0:  # the moment has passed
            delay = 0
        self.delay = min(seconds("delay", delay), _LONGEST_RETRY)
        self.reason = reason


class GiveUp(Exception):
    """Raise it to make the job dead at once, even if it has attempts left."""

    def __init__(self, reason: str | BaseException) -> None:
        super().__init__(reason)
        self.reason = reason


class JobCancelled(BaseException):
    """Job.check and Job.sleep raise it when the job must end. Like asyncio.CancelledError, it passes "except Exception"."""


@dataclass(frozen=True)
class Failure:
    """An earlier attempt of a job."""

    error: str
    worker: str
    failed: datetime


class Job(Generic[In]):
    """The argument of a handler. `data` is the payload."""

    __slots__ = (
        "_cause",
        "_follow_up_bytes",
        "_follow_ups",
        "_interrupt",
        "_is_final",
        "_link",
        "_message",
        "_payloads",
        "_progress",
        "_told",
        "data",
        "queue",
    )

    data: In
    _payloads: Codec  # of its queue; the runner sets both

    def __init__(self, queue: str, message: dict[str, Any]) -> None:
        self.queue = queue
        self._message = message
        self._cause: str | None = None  # why the job must end
        self._told: threading.Event | None = None
        self._interrupt: Callable[[], object] | None = None
        self._is_final = False  # if it hangs, it is dead, even with attempts left
        self._progress: str | None = None
        self._follow_ups: list[dict[str, Any]] = []
        self._follow_up_bytes = 0
        self._link: Callable[[str, Any], Any] | None = None  # to a worker in another process, or to a test

    def __repr__(self) -> str:
        return f"<Job {self.id} in {self.queue}>"

    @property
    def id(self) -> str:
        return str(self._message["MessageId"])

    @property
    def attributes(self) -> dict[str, str]:
        """Attributes with a type, which other producers can send, appear as their text or base64."""
        given = self._message.get("Attributes") or {}
        return {name: v if isinstance(v, str) else v.get("StringValue") or v.get("BinaryValue", "") for name, v in given.items()}

    @property
    def attempt(self) -> int:
        """The number of this attempt, from 1."""
        return int(self._system("ApproximateReceiveCount") or 1)

    @property
    def last_attempt(self) -> bool:
        """True if the job is dead when this attempt fails. It is never true in a queue without max_attempts."""
        return "Confirm" in self._message

    @property
    def failures(self) -> list[Failure]:
        """The latest failed attempts, with the newest one last. It is empty until the cluster has level 3."""
        given = self._message.get("Failures") or ()
        return [Failure(one["Error"], one["Worker"], datetime.fromisoformat(one["Failed"])) for one in given]

    @property
    def died_in(self) -> str | None:
        """The queue in which the job has died, if it has come to this one as a dead letter."""
        return self._system("DeadLetterQueueSource")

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
    def cancelled(self) -> bool:
        """True if the job must end: it was cancelled, or its lease, time limit or drain time is over."""
        return self._cause is not None

    def check(self) -> None:
        """Raises JobCancelled if the job must end. Call it in long loops, because a handler that returns has succeeded."""
        if self._cause is not None:
            raise JobCancelled(self._cause)

    def sleep(self, delay: float | timedelta) -> None:
        """Like time.sleep, but raises JobCancelled as soon as the job must end."""
        told = self._told = self._told or threading.Event()
        self.check()
        told.wait(seconds("delay", delay))
        self.check()

    def progress(self, text: str) -> None:
        """Shows the first 1,024 bytes of a text in the status of the job. It does not block, so call it as often as you like."""
        self._progress = str(text).encode(errors="replace")[:_MAX_PROGRESS_BYTES].decode(errors="ignore")
        if self._link:
            self._link("progress", self._progress)

    def send(self, queue: QueueCalls[Next, Any] | str, data: Next, **options: Unpack[SendOptions]) -> None:
        """Adds a follow-up job. The cluster sends it in the step that finishes this job, and only if the handler returns.

        A job can add 500, each with its own SendOptions. If their queue is full, the worker waits for room, and does
        not run the handler again. If the queue is missing or rejects one of them, the job is dead.
        With the name of another queue, the payload is JSON without a type.
        """
        if isinstance(queue, str):
            own = getattr(self, "_payloads", None) if queue == self.queue else None
            codec = own if own and (isinstance(data, str) or not own.is_text) else Codec("payload")
            fields = {"Queue": checked_name("queue", queue), **entry(codec.encode(data), options)}
        else:
            codec = queue._payloads
            fields = {"Queue": queue.name, **queue._entry(data, options)}
        if "Set" in fields and fields["Set"] != self.set:
            note_follow_up(fields["Set"])
        _tracing.inject([fields])
        self._add_follow_up(fields, codec, options)

    def _add_follow_up(self, fields: dict[str, Any], codec: Codec, options: SendOptions) -> None:
        total = self._follow_up_bytes + size(fields)
        if len(self._follow_ups) == _MAX_FOLLOW_UPS or total > MAX_MESSAGE_BYTES:
            raise invalid(f"A job can have {_MAX_FOLLOW_UPS} follow-up jobs with 1 MiB together. Send more with queue.send_many.")
        self._follow_ups.append(fields)
        self._follow_up_bytes = total

    def _system(self, name: str) -> str | None:
        value: str | None = self._message["SystemAttributes"].get(name)
        return value

    def _tell(self, cause: str) -> None:
        """Tells the handler to end. The first cause counts."""
        if self._cause is None:
            self._cause = cause
            if self._told:
                self._told.set()
            if self._interrupt:
                self._interrupt()
