"""The messages that a channel takes one by one with basic_get, without a consumer."""

import math
from contextlib import suppress
from typing import Any

from kombu import Message
from kombu.utils import json

from .. import _clock as time
from .._client import Queue
from .._engine._slots import _is_gone
from .._errors import FastQueueError
from .._job import Job
from .._outcome import DELETE, UNUSED, Outcome, failure
from . import _envelope
from ._consumer import end_of_foreign_message, end_without_run
from ._listener import take_unread

_FIRST_LEASE_SECONDS = 30  # short, because the response to a receive can be lost
_LEASE_SECONDS = 3600  # nothing renews it. The default visibility_timeout on Redis is as long
_RETURN_SECONDS = 10
_REJECTED = failure("rejected: Celery has rejected the message", Dead=True)


def as_message(channel: object, received: dict[str, Any]) -> Message:
    fields = _envelope.unwrap(_envelope.read(received["Body"]))
    return Message(channel=channel, delivery_tag=received["ReceiptHandle"], **fields)


class Fetched:
    def __init__(self) -> None:
        self._permanent: dict[str, Queue[str, str]] = {}  # by delivery tag, like the next one
        self._private: dict[str, Queue[str, str]] = {}

    def get_private(self, channel: object, queue: Queue[str, str]) -> Message | None:
        """Fetches a task state for the rpc:// backend. A listener from an earlier `get` may already have received it."""
        if not (received := take_unread(queue) or _receive(queue)):
            return None
        self._private[received["ReceiptHandle"]] = queue
        return as_message(channel, received)

    def get(self, channel: object, queue: Queue[str, str], no_ack: bool) -> Message | None:
        """Skips the messages that a consumer would return or make dead letters, and does the same to them."""
        skipped = set[str]()
        while received := _receive(queue):
            job, tag = Job[str](queue.name, received), received["ReceiptHandle"]
            try:
                message = as_message(channel, received)
                outcome = end_without_run(queue, job)
            except Exception as error:
                outcome = end_of_foreign_message(job, error)
            if outcome:
                _settle(queue, tag, outcome)
                if job.id in skipped:  # the returned messages are coming back
                    break
                skipped.add(job.id)
                continue
            if not no_ack:
                _act(queue, "ChangeMessageVisibility", ReceiptHandle=tag, VisibilityTimeout=_LEASE_SECONDS)
            message.delivery_info["redelivered"] = job.attempt > 1
            self._permanent[tag] = queue
            return message
        return None

    def ack(self, tag: str) -> None:
        if queue := self._permanent.pop(tag, None) or self._private.pop(tag, None):
            _settle(queue, tag, DELETE)

    def reject(self, tag: str, requeue: bool) -> None:
        if queue := self._permanent.pop(tag, None):
            _settle(queue, tag, UNUSED if requeue else _REJECTED)
        elif queue := self._private.pop(tag, None):
            _settle(queue, tag, UNUSED if requeue else DELETE)

    def return_all(self) -> None:
        """In an outage, the messages return when their leases end."""
        held, self._permanent = self._permanent, {}
        with suppress(FastQueueError):
            for tag, queue in held.items():
                _act(queue, UNUSED.action, time.monotonic() + _RETURN_SECONDS, ReceiptHandle=tag)


def _receive(queue: Queue[str, str]) -> dict[str, Any] | None:
    response = _act(
        queue,
        "ReceiveMessage",
        WaitTimeSeconds=0,
        VisibilityTimeout=_FIRST_LEASE_SECONDS,
        SystemAttributeNames=["All"],
    )
    return next(iter(response.get("Messages") or ()), None)


def _settle(queue: Queue[str, str], tag: str, outcome: Outcome) -> None:
    _act(queue, outcome.action, **json.loads(f'{{"ReceiptHandle":"{tag}"{outcome.fields}}}'))


def _act(
    queue: Queue[str, str],
    action: str,
    deadline: float = math.inf,
    **fields: object,
) -> dict[str, Any]:
    """Returns no fields if the queue or the lease is gone."""
    api, path = queue._api, f"/v1/queue/{queue.name}"
    try:
        return dict(api.run(api.request("POST", path, {"Action": action, **fields}, deadline=deadline)))
    except FastQueueError as error:
        if not _is_gone(error):
            raise
        return {}
