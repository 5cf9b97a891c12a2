"""Keeps the jobs of committed transactions in memory until the cluster takes them."""

import os
import threading
from collections import deque
from typing import Any

from .. import _clock, _tracing
from .._errors import AuthError, FastQueueError, QueueFullError, UnavailableError, UpgradeError
from .._message import size
from .._net._calls import Api, Call, log
from . import _django
lazy from .._operations import QueueCalls

_MAX_JOBS = 10_000  # of one queue, like the next limit
_MAX_BYTES = 64 << 20
_EXIT_SECONDS = 30
_THREAD = "fastqueue-backlog"

_lock = threading.Lock()
_backlogs: dict[tuple[Api, str], _Backlog] = {}  # by client and queue


class PendingSend:
    """The hook of a commit. It never raises an error, which would skip the other hooks, and invite a second order."""

    def __init__(self, queue: QueueCalls[Any, Any], fields: dict[str, Any]) -> None:
        """Fails if the backlog is full, while the transaction can still roll back."""
        self.api, self.recording = queue._api, queue._recording
        self.queue, self.fields, self.bytes = queue, fields, size(fields)
        self.idempotency_key = os.urandom(16).hex()
        self._has_run = False
        backlog = _backlogs.get((self.api, queue.name))
        if backlog and (len(backlog.sends) >= _MAX_JOBS or backlog.bytes >= _MAX_BYTES):
            problem = f"{len(backlog.sends)} jobs of earlier commits wait in this process for the queue {queue.name}"
            raise UnavailableError(f"{problem}, so it takes no more. Roll back, or use the outbox. {backlog.error}", code="backlog_full")

    def __call__(self) -> None:
        if not self._has_run:  # both a recording and its test can run the hooks
            self._has_run = True
            self.api.run(self.send())

    def attempt(self) -> Call[object]:
        return self.queue._send_entry(self.fields, self.recording, self.idempotency_key)

    def send(self) -> Call[None]:
        """After an outage has begun, no send waits for it in turn, or the web server would kill the request."""
        with _lock:
            earlier = (one for (api, name), one in _backlogs.items() if api is self.api and (name == self.queue.name or one.is_outage))
            error = None if self.recording is not None else next((one.error for one in earlier), None)
        if error := error or (yield from self.try_once()):
            _tracing.inject([self.fields])
            with _lock:
                backlog = _backlogs.setdefault((self.api, self.queue.name), new := _Backlog(error))
                backlog.sends.append(self)
                backlog.bytes += self.bytes
            if backlog is new:
                log.warning("The jobs of commits wait in this process until the queue %s takes them: %s", self.queue.name, error)
                backlog.start()

    def try_once(self) -> Call[FastQueueError | None]:
        """Returns the error if a later try can succeed, perhaps after an operator has acted."""
        try:
            yield from self.attempt()
        except Exception as error:
            can_pass = isinstance(error, UnavailableError | QueueFullError | AuthError | UpgradeError)
            if isinstance(error, FastQueueError) and (can_pass or error.code == "queue_not_found"):
                return error
            self.report_loss(error)
        return None

    def report_loss(self, error: Exception) -> None:
        key = self.fields.get("MessageDeduplicationId")
        log.error("The transaction is committed, but its job for %s with the key %r was not sent: %s", self.queue.name, key, error)


def is_behind(queue: QueueCalls[Any, Any]) -> bool:
    """Reports whether a new job would overtake those of earlier commits."""
    return (queue._api, queue.name) in _backlogs


class _Backlog:
    """The sends to one queue, in their order. The lock guards them. The thread is no daemon, so the program waits for it."""

    def __init__(self, error: FastQueueError) -> None:
        self.sends: deque[PendingSend] = deque()
        self.bytes = 0
        self.error = error  # the latest one

    @property
    def is_outage(self) -> bool:
        return isinstance(self.error, UnavailableError)

    def start(self) -> None:
        try:
            threading.Thread(target=self._send_all, name=_THREAD, daemon=False).start()
        except RuntimeError:  # the program is exiting
            self._send_all()

    def _send_all(self) -> None:
        give_up_at = _clock.monotonic() + _EXIT_SECONDS
        is_abandoned = False
        while True:
            send = self.sends[0]
            if is_abandoned or send.queue._api is not send.api:  # the test that has bound a node is over
                send.report_loss(self.error)
            elif error := send.api.run(send.try_once()):
                self.error = error
                if _program_goes_on():
                    give_up_at = _clock.monotonic() + _EXIT_SECONDS
                else:  # an exit waits only for errors that can pass by themselves
                    is_abandoned = _clock.monotonic() > give_up_at or not isinstance(error, UnavailableError | QueueFullError)
                _clock.sleep(0 if is_abandoned else 1)
                continue
            with _lock:
                self.bytes -= self.sends.popleft().bytes
                if not self.sends:
                    del _backlogs[send.api, send.queue.name]
                    break
        _django.release()  # a receiver of Django's signal task_enqueued can have opened a connection


def _program_goes_on() -> bool:
    others = (one for one in threading.enumerate() if one is not threading.current_thread())
    return any(one.is_alive() and not one.daemon and one.name != _THREAD for one in others)


def _forget_in_child() -> None:
    """The parent of a fork goes on sending its jobs."""
    global _lock
    _lock = threading.Lock()
    _backlogs.clear()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_forget_in_child)
