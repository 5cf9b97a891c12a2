"""Sends that overlap in an event loop share a request, which costs far more than a message. sdk/producers.md has the rule."""

import asyncio
import contextvars
import copy
import math
from collections import deque
from dataclasses import dataclass
from typing import Any

from .._errors import FastQueueError, InvalidError, UnavailableError, UpgradeError
from .._message import size
from ._calls import IN_DOUBT, Api, Call, Shared
from ._lanes import WIDTH, Lanes, Turn

Fields = dict[str, Any]
# What a shared request means for one send. With None, nothing is stored, and the send needs a request of its own.
_Share = Fields | FastQueueError | None
# It returns its error, because an application can await all tasks of its event loop.
_Request = asyncio.Task[Fields | BaseException]

_FREE_REQUESTS = 4
_LONGEST_WAIT = 0.25  # seconds in the line, because the requests before it may hang
_MAX_SENDS = 100
_MAX_SEND_BYTES = 16 << 10
_MAX_BATCH_BYTES = 120 << 10  # JSON can need six bytes for one, and many proxies take only 1 MB


def request_send(api: Api, queue: str, entries: list[Fields], shared: Shared | None = None, key: str | None = None) -> Call[Fields]:
    """Single messages are batches, too, so that all sends have one kind of response."""
    fields = {"Action": "SendMessageBatch", "Entries": [{"Id": str(i), **one} for i, one in enumerate(entries)]}
    key = shared.key if shared else key
    return api.request("POST", f"/v1/queue/{queue}", fields, effect="keyed", idempotency_key=key, expect="Successful", shared=shared)


def send_combined(api: Api, queue: str, entry: Fields) -> Call[Fields]:
    """Returns the response that a request with only this entry would get."""
    lanes: Lanes = yield None
    lines, share = lanes.send_lines, None
    # A shared request outlives a cancelled send, which could then replace a newer job.
    replaces = entry.get("IfExists") in ("replace", "update")
    if lines is not None and not replaces and (size_bytes := size(entry)) <= _MAX_SEND_BYTES:
        name = api.node, queue
        if name not in lines:
            lines[name] = _Line(api, name, lines)
        share = yield from lines[name].join(entry, size_bytes)
    if isinstance(share, FastQueueError):
        raise share
    return share or (yield from request_send(api, queue, [entry]))


@dataclass(slots=True, eq=False)
class _Send:
    entry: Fields
    size_bytes: int
    share: asyncio.Future[_Share]
    request: _Request | None = None


class _Line:
    """The sends of one event loop to one queue at one address. A client that leaves a frozen node also leaves the line there."""

    def __init__(self, api: Api, name: tuple[int, str], lines: dict[tuple[int, str], _Line]) -> None:
        self._api, self._lines = api, lines
        self._node, self._queue = name
        self._loop = asyncio.get_running_loop()
        self._waiting: deque[_Send] = deque()
        self._batches: dict[_Request, list[_Send]] = {}
        self._timer: asyncio.TimerHandle | None = None
        self._requests = 0
        self._sends_in_flight = 0

    def join(self, entry: Fields, size_bytes: int) -> Call[_Share]:
        if not self._waiting and self._requests < (_FREE_REQUESTS if self._api.hears_node else WIDTH):
            self._enter(1)
            try:
                return (yield from request_send(self._api, self._queue, [entry]))
            finally:
                self._leave(1)
        send = _Send(entry, size_bytes, self._loop.create_future())
        self._waiting.append(send)
        self._advance()
        try:
            yield Turn(send.share, None)
        except GeneratorExit:
            if send.share.cancelled():
                self._abandon(send)
            raise
        return send.share.result()

    def _abandon(self, send: _Send) -> None:
        """The caller has given up, maybe on a frozen node. A request ends with the last of its sends."""
        self._api.leave_node(self._node)
        if send.request and all(other.share.done() for other in self._batches.get(send.request, ())):
            send.request.cancel()

    def _enter(self, sends: int) -> None:
        self._requests += 1
        self._sends_in_flight += sends

    def _leave(self, sends: int) -> None:
        self._requests -= 1
        self._sends_in_flight -= sends
        if self._loop.is_closed():  # the garbage collector has ended the call
            return
        self._advance()
        # The lane of calls limits how long they wait in an outage. A loop in another thread can change hears_node at any time.
        while self._waiting and not (self._api.hears_node and self._requests):
            _settle(self._waiting.popleft(), None)
        if not self._requests:
            del self._lines[self._node, self._queue]

    def _advance(self, *, is_overdue: bool = False) -> None:
        while self._waiting and self._api.hears_node:
            is_crowded = len(self._waiting) >= min(self._sends_in_flight, _MAX_SENDS)
            if self._requests >= _FREE_REQUESTS and not is_crowded and not is_overdue:
                break
            if batch := self._take_batch():
                entries = (send.entry for send in batch)
                keyed = ("MessageDeduplicationId" in one and one.get("IfExists") != "signal" for one in entries)
                self._start(batch, Shared(has_keys=all(keyed)))
        if self._waiting and not self._timer:
            self._timer = self._loop.call_later(_LONGEST_WAIT, self._end_wait)
        elif self._timer and not self._waiting:
            self._timer.cancel()
            self._timer = None

    def _end_wait(self) -> None:
        self._timer = None
        while self._waiting and not self._api.hears_node and self._requests < WIDTH:
            _settle(self._waiting.popleft(), None)
        self._advance(is_overdue=True)

    def _take_batch(self) -> list[_Send]:
        batch: list[_Send] = []
        room = _MAX_BATCH_BYTES
        while self._waiting and len(batch) < _MAX_SENDS and self._waiting[0].size_bytes <= room:
            send = self._waiting.popleft()
            if not send.share.cancelled():
                batch.append(send)
                room -= send.size_bytes
        return batch

    def _start(self, batch: list[_Send], shared: Shared) -> None:
        """The request has its own task and context, so that it does not end with one of its callers."""
        request = self._loop.create_task(self._request(batch, shared), context=contextvars.Context())
        request.add_done_callback(lambda _: self._finish(request, shared))
        self._batches[request] = batch
        self._enter(len(batch))
        for send in batch:
            send.request = request

    async def _request(self, batch: list[_Send], shared: Shared) -> Fields | BaseException:
        try:
            return await self._api.run_async(request_send(self._api, self._queue, [send.entry for send in batch], shared))
        except (Exception, asyncio.CancelledError) as error:
            return error

    def _finish(self, request: _Request, shared: Shared) -> None:
        batch = self._batches.pop(request)
        try:
            response = request.result()
            if isinstance(response, BaseException):
                raise response
            shares = _split(response)
            for i, send in enumerate(batch):
                goes_alone = i > 0 and shared.hidden_since is not None
                _settle(send, None if goes_alone else shares[str(i)])
        except asyncio.CancelledError:  # an application can cancel all tasks but its senders
            if not all(send.share.done() for send in batch):
                self._start(batch, shared)
        except Exception as error:
            if isinstance(error, FastQueueError) and shared.forgotten < math.inf:
                error.outcome = "unknown"  # also if this task has made no attempt
            for send in batch:
                _settle(send, _share_of_error(error))
        finally:
            self._leave(len(batch))


def _settle(send: _Send, share: _Share) -> None:
    if not send.share.done():
        send.share.set_result(share)


def _split(response: Fields) -> dict[str, Fields]:
    """A node can split a batch to a topic, so an earlier attempt can still store the entries after the last successful one."""
    shares: dict[str, Fields] = {one["Id"]: {"Successful": [{**one, "Id": "0"}]} for one in response["Successful"]}
    last_success = max(map(int, shares), default=-1)
    for one in response.get("Failed", ()):
        doubt = {IN_DOUBT: True} if IN_DOUBT in response and int(one["Id"]) > last_success else {}
        shares[one["Id"]] = {"Failed": [{**one, "Id": "0"}], **doubt}
    return shares


def _share_of_error(error: BaseException) -> _Share:
    """One entry can cause the rejection of a whole request, and the other sends must not get its error."""
    if isinstance(error, FastQueueError):
        is_final = error.status and not isinstance(error, UnavailableError)
        if is_final and error.outcome == "not_applied":
            return None
        # Every node rejects invalid content, so no attempt has stored it.
        if is_final and error.code == "invalid":
            return None
        if not (is_final and isinstance(error, InvalidError | UpgradeError)):
            return copy.copy(error)
    detail = "No node has confirmed the request that this send shared with others."
    unconfirmed = UnavailableError(detail, code="no_response", outcome="unknown")
    unconfirmed.__cause__ = error
    return unconfirmed
