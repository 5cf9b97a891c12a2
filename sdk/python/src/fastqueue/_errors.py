"""The errors of calls, and how responses become errors."""

import json
from collections.abc import Mapping
from typing import Any, Literal, NamedTuple

from ._option_names import with_option_names

Outcome = Literal["not_applied", "unknown"]


class FastQueueError(Exception):
    """A call has failed.

    `code` is one of docs/errors.md, or one of this library. With the `outcome` "unknown", a write may have had its effect.
    The outcome is about this call only: an error of `result()` does not undo the send.
    `status` is the HTTP status, or 0 without a response.
    """

    def __init__(
        self,
        detail: str,
        *,
        code: str = "",
        status: int = 0,
        outcome: Outcome = "not_applied",
        request_id: str = "",
        retry_after: float = 0,
    ) -> None:
        super().__init__(detail)
        self.detail = detail
        self.code = code
        self.status = status
        self.outcome = outcome
        self.request_id = request_id
        self.retry_after = retry_after

    def __str__(self) -> str:
        text = f"{self.status} {self.code}: {self.detail}" if self.status else self.detail
        return f"{text} (The call may have had its effect.)" if self.outcome == "unknown" else text


class InvalidError(FastQueueError, ValueError):
    """An argument, a payload or a setting is not valid."""


class AuthError(FastQueueError):
    """The credential is rejected, or lacks a right."""


class NotFoundError(FastQueueError):
    """The queue, job, set or schedule does not exist."""


class ConflictError(FastQueueError):
    """The call does not fit the state of the cluster, such as a send to a sealed set."""


class QueueFullError(FastQueueError):
    """The queue, or a blocking subscriber of the topic, has `max_length` messages or is at its quota."""


class UnavailableError(FastQueueError):
    """No node could do it within the retry timeout."""


class UpgradeError(FastQueueError):
    """The upgrade of the cluster is unfinished."""


class BatchError(FastQueueError):
    """Only some messages are stored. `jobs` has a handle or an error for each message, in their order."""

    jobs: list[Any]


class Kept(NamedTuple):
    """What an erasure has left in a queue. The `reason` names the remedy."""

    queue: str
    id: str
    reason: str


class ErasureError(FastQueueError):
    """An erasure has deleted `jobs` and `schedules`, but not what is in `kept`. Remove the reasons, and erase again."""

    jobs: int
    schedules: int
    kept: list[Kept]


class JobFailedError(FastQueueError):
    """A job has ended without a result. `state` is "dead", "cancelled" or "expired", and `reason` is its last error.

    `replaced_by` is the ID of the newer job if `if_exists` has cancelled this one.
    If the job has `rolled_back`, `reason` is that of the stop, or the failure.
    """

    state: str
    reason: str
    replaced_by: str | None = None
    rolled_back: bool = False


class WaitTimeoutError(FastQueueError, TimeoutError):
    """The time of a wait is over. The job goes on."""


class InTransactionError(Exception):
    """A send, signal, stop or cancel would not wait for the database transaction around it, so it was not made.

    It is a bug of the program and no FastQueueError, so code that handles outages does not hide it.
    """


def invalid(detail: str, code: str = "invalid") -> InvalidError:
    return InvalidError(detail, code=code)


TOO_LARGE = (413, 431)  # a node also sends the second one without JSON
_LONGEST_PROXY_PAUSE = 5  # seconds; the Retry-After of a maintenance page can be hours
_BY_STATUS = {400: InvalidError, 401: AuthError, 403: AuthError, 404: NotFoundError, 409: ConflictError, 413: InvalidError}
_BY_CODE = {"queue_full": QueueFullError, "upgrade_unfinished": UpgradeError, "https_required": InvalidError}
_STATUS_OF_ENTRY = {"queue_full": 429, "forbidden": 403, "set_not_found": 404, "set_sealed": 409, "set_expired": 409, "limit_reached": 409}
_ADVICE = {
    "unauthenticated": 'Put a key from "fastqueue auth api-key create" into FASTQUEUE_API_KEY, or into your key file.',
    "token_expired": "Put a token that changes into the file of FASTQUEUE_API_KEY_FILE, and replace it in time.",
    "queue_not_found": 'Create it with queue.create() or "fastqueue queue create".',
    "set_exists": "In a handler that can be retried, use create_set(..., exist_ok=True).",
    "certificate_required": "Set FASTQUEUE_CERT_FILE.",
}


def from_fields(status: int, fields: Mapping[str, Any]) -> FastQueueError:
    """Returns the error for the fields of an error response."""
    code, detail = fields["code"], fields.get("detail", "")
    is_about_issuer = code == "unauthenticated" and "issuer" in str(detail)  # an API key is not what is missing
    has_advice = str(detail).startswith(("The topic ", "The limiter ", "Cannot set up "))
    advice = "" if is_about_issuer or has_advice else _ADVICE.get(code, "")
    return (_BY_CODE.get(code) or _BY_STATUS.get(status, UnavailableError))(
        f"{with_option_names(str(detail))} {advice}".strip(),
        code=code,
        status=status,
        outcome="unknown" if fields.get("outcome") == "unknown" else "not_applied",
        request_id=fields.get("request_id", ""),
        retry_after=fields.get("retry_after", 0),
    )


def missing_remote(name: str) -> NotFoundError:
    detail = f"The job {name} has no queue yet. Start its worker, or run the sync of its app."
    return NotFoundError(detail, code="queue_not_found", status=404)


def name_queue(error: FastQueueError, queue: str) -> None:
    """Adds the name of a missing queue, which nodes leave out."""
    if queue and error.code == "queue_not_found":
        error.detail = error.detail.replace("Queue not found.", f'Queue "{queue}" not found.')
        error.args = (error.detail,)


def from_entry(failed: Mapping[str, str], outcome: Outcome) -> FastQueueError:
    """Returns the error of an entry of a batch."""
    return from_fields(_STATUS_OF_ENTRY.get(failed["Code"], 400), {"code": failed["Code"], "detail": failed["Message"], "outcome": outcome})


def from_response(url: str, status: int, body: bytes, retry_after: str | None) -> FastQueueError:
    """Returns the error for an unwanted response, which can also come from a proxy or another program."""
    try:
        fields = json.loads(body)
    except ValueError:
        fields = None
    pause = float(retry_after) if retry_after and retry_after.isdecimal() else 0
    if _is_of_api(fields):
        return from_fields(status, {**fields, "retry_after": pause})
    error: FastQueueError
    if status >= 500 or status in (408, 429):
        error = UnavailableError(f"The proxy at {url} has no response from a node.", code="bad_gateway")
    elif status == 431:
        error = invalid(f"The headers are too large for {url}. Check the API key or token.", "bad_response")
    elif status == 413:
        error = invalid(f"The request is too large for the proxy at {url}. Raise its limit.", "bad_response")
    else:
        error = invalid(f"{url} does not respond like FastQueue. Check FASTQUEUE_URL.", "bad_response")
    error.status, error.retry_after = status, min(pause, _LONGEST_PROXY_PAUSE)
    error.outcome = "not_applied" if 300 <= status < 500 else "unknown"
    return error


def _is_of_api(fields: object) -> bool:
    """Reports whether a node has written the error, or a proxy that states the outcome like one."""
    if not isinstance(fields, dict) or not isinstance(fields.get("code"), str):
        return False
    has_outcome = fields.get("outcome") in ("not_applied", "unknown")
    is_of_mock = "request_id" in fields and fields.keys() <= {"code", "detail", "request_id"}
    return has_outcome or is_of_mock or bool(fields.get("detail") and fields.get("request_id"))


def as_outage(url: str, error: FastQueueError) -> FastQueueError:
    """Returns the error for a client that has reached a node before, so that its address is right."""
    if error.code != "bad_response" or error.status in TOO_LARGE:
        return error
    return UnavailableError(
        f"The response from {url} does not come from a node. Check the proxy there.",
        code=error.code,
        status=error.status,
        outcome=error.outcome if error.status else "unknown",
        retry_after=error.retry_after,
    )


def is_temporary(error: FastQueueError) -> bool:
    """Reports whether the same call can succeed in a moment, or at another node."""
    return isinstance(error, UnavailableError) and (error.status != 507 or error.code == "bad_gateway")
