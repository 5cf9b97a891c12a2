"""The exceptions that leave a handler, and the causes for which a job must end."""

from contextlib import suppress
from datetime import UTC, datetime, timedelta
from email.utils import mktime_tz, parsedate_tz
from typing import Any, Literal

from . import _clock
from ._errors import invalid
from ._message import seconds

_LONGEST_RETRY = 3650 * 86400
_UNKNOWN_PAUSE_SECONDS = 30

LEASE_LOST = "the job was cancelled, or has lost its lease"
TIME_LIMIT = "the job has reached its time limit"
DRAINED = "the worker is stopping, and the job took too long"
INTERRUPTED = "the job was stopped or replaced"


def _seconds_in_header(text: str) -> float:
    """Besides the standard's seconds and HTTP dates, some APIs send a Unix time or an ISO time, and some proxies double the header."""
    first = text.partition(",")[0].strip()
    with suppress(ValueError, OverflowError):
        if first.replace(".", "", 1).isdigit():
            number = float(first)
            return number / (1000 if number > 1e12 else 1) - _clock.time() if number > 1e9 else number
        if date := parsedate_tz(",".join(text.split(",")[:2])):
            return mktime_tz(date) - _clock.time()
        moment = datetime.fromisoformat(first)
        return moment.replace(tzinfo=moment.tzinfo or UTC).timestamp() - _clock.time()
    return _UNKNOWN_PAUSE_SECONDS


class RetryAfter(Exception):
    """Raise it to run the job again after `delay` seconds.

    Without a `reason`, the attempt does not count, so max_attempts never ends such a job.
    With `pause`, the job's "queue" or "group" also delivers nothing for that long, from a second to a day.
    `delay` can then be the header Retry-After, where a missing or unreadable one means 30 seconds.
    """

    def __init__(
        self,
        delay: float | timedelta | str | None,
        reason: str | BaseException | None = None,
        *,
        pause: Literal["queue", "group"] | None = None,
    ) -> None:
        if pause not in ("queue", "group", None):
            raise invalid(f'pause must be "queue" or "group", but is {pause!r}.')
        super().__init__(delay, reason)
        if pause and isinstance(delay, str | None):
            delay = _seconds_in_header(delay or "")
        delay = delay.total_seconds() if isinstance(delay, timedelta) else delay
        if isinstance(delay, int | float) and delay < 0:  # the moment has passed
            delay = 0
        self.delay = min(max(seconds("delay", delay), 1 if pause else 0), _LONGEST_RETRY)
        self.reason = reason
        self._pause_scope = pause


class GiveUp(Exception):
    """Raise it to make the job dead at once, even if it has attempts left. A job with compensations rolls back."""

    _is_of_library = False

    def __init__(self, reason: str | BaseException) -> None:
        super().__init__(reason)
        self.reason = reason


def fatal(reason: str | BaseException) -> GiveUp:
    """Returns the library's own GiveUp. Unlike that of a user, it never causes a rollback."""
    error = GiveUp(reason)
    error._is_of_library = True
    return error


class Failed(Exception):
    """Fails an attempt, with its text as the whole reason. It is for frameworks that describe errors in their own way."""


class JobCancelled(BaseException):
    """Job.check and Job.sleep raise it when the job or the step must end.

    Like asyncio.CancelledError, it passes "except Exception".
    """


class RunEnded(BaseException):
    """Leaves a handler whose job waits or restarts, whose step has failed an attempt, or whose worker stops.

    It passes "except Exception". Catching it changes nothing: no later step runs, and the outcome is the same.
    """


class StepFailed(Exception):
    """The step `name` has failed its last attempt. Catch it to undo earlier steps, or the job is dead.

    Every later run gets it, too, so the error of the step is only a text in `reason`.
    """

    def __init__(self, name: str, reason: str) -> None:
        super().__init__(name, reason)
        self.name = name
        self.reason = reason

    def __str__(self) -> str:
        return f'step "{self.name}" has failed: {self.reason}'


class SignalTimeout(Exception):
    """No signal `name` has come in time. Catch it, or the job is dead."""

    def __init__(self, name: str) -> None:
        super().__init__(name)
        self.name = name

    def __str__(self) -> str:
        return f'no signal "{self.name}" has come in time'


class Stopped(Exception):
    """`handle.stop(reason)` has ended the wait, call or restart `name`.

    Catch it to undo earlier steps, or the job is cancelled. Later steps and waits work as usual.
    If a call had sent its children, `results` has a result or a ChildFailed for each item.
    """

    def __init__(self, name: str, reason: str) -> None:
        super().__init__(name, reason)
        self.results: list[Any] = []
        self.name = name
        self.reason = reason

    def __str__(self) -> str:
        return f'the job was stopped at "{self.name}"' + (f": {self.reason}" if self.reason else "")


class ChildFailed(Exception):
    """The child job `id`, which had the item `index` of the call `name`, has no result. Catch it, or the job is dead.

    `reason` is "cancelled", "expired", "timeout", "result_too_large", "dead", or "dead: " and its last error.
    """

    _detail = ""

    def __init__(self, name: str, index: int, id: str, reason: str) -> None:
        super().__init__(name, index, id, reason)
        self.name = name
        self.index = index
        self.id = id
        self.reason = reason

    def __str__(self) -> str:
        return f'child {self.index} of call "{self.name}" has failed: {self.reason}{self._detail}'
