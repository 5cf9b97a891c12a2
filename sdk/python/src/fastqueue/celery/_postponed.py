"""Repeats the declarations that a cluster has refused, when the rights have changed, or a limit may have room."""

import math
from collections.abc import Callable, Hashable
from contextlib import suppress

from celery._state import get_current_worker_task

from .. import _clock as time
from .._errors import FastQueueError
from .._net._calls import Api, log
from . import _access, _cluster, _room

Attempt = Callable[[], str]  # returns why it was refused, or ""


class Postponed:
    """It belongs to one connection of kombu, and makes all attempts in the thread of that connection."""

    def __init__(self, api: Api, wake_loop: Callable[[], None]) -> None:
        self._api = api
        self._wake_loop = wake_loop
        self._attempts: dict[tuple[Hashable, str], Attempt] = {}  # by subject and detail
        self._tried: _access.Rights = []
        self._changed: _access.Rights | None = None  # the watching thread sets it
        self._watch: object = None  # that thread ends when this is another object
        self._looked = -math.inf
        self._has_warned = False

    def add(self, subject: Hashable, attempt: Attempt, detail: str = "") -> None:
        self._attempts[subject, detail] = attempt
        self._tried, self._watch = [], None  # rights that were taken away can come back unchanged

    def do_or_add(self, subject: Hashable, attempt: Attempt, detail: str = "") -> None:
        if self.attempt_at_limit(attempt) and (subject, detail) not in self._attempts:
            self.add(subject, attempt, detail)

    def attempt_at_limit(self, attempt: Attempt) -> str:
        """Turns a limit into a refusal, because the error would end a worker. Producers get the error."""
        try:
            return attempt()
        except FastQueueError as error:
            if not _room.lacks_room(error) or not _cluster.is_worker() or get_current_worker_task():
                raise
            if not self._has_warned:
                self._has_warned = True
                log.warning("This worker will declare its other queues and bindings when there is room: %s", error)
            self._tried = []  # so the next look repeats the attempts
            return "A quota or another limit leaves no room."

    def cancel(self, subject: Hashable) -> None:
        for key in [key for key in self._attempts if key[0] == subject]:
            del self._attempts[key]
        if not self._attempts:
            self.clear()

    def clear(self) -> None:
        self._attempts.clear()
        self._tried, self._changed, self._watch = [], None, None

    def run_in_loop(self) -> None:
        """Is called in each turn of a consumer's event loop, while a thread looks for changes."""
        if self._changed is not None:
            self._repeat(self._changed)
        if self._attempts and self._watch is None:
            watch = self._watch = object()
            _access.await_change(self._api.settings, self._tried, lambda: self._watch is watch, self._note)

    def run_before_send(self) -> None:
        """Looks for a change on behalf of a producer, which has no event loop."""
        if not self._attempts or self._watch or time.monotonic() < self._looked + _access._LOOK_SECONDS:
            return
        self._looked = time.monotonic()
        with suppress(FastQueueError):
            if (rights := self._api.run(_access.rights(self._api))) != self._tried:
                self._repeat(rights)

    def note_refused_send(self) -> None:
        """The first send that the cluster allows must find its queues bound."""
        self._looked = -math.inf

    def _note(self, rights: _access.Rights) -> None:
        self._changed = rights
        self._wake_loop()

    def _repeat(self, rights: _access.Rights) -> None:
        self._tried, self._changed, self._watch = rights, None, None
        for key, attempt in list(self._attempts.items()):
            try:
                if not self.attempt_at_limit(attempt):
                    del self._attempts[key]
            except FastQueueError as error:  # Celery would return the messages of its running tasks
                log.warning("This process will try again to declare its queues: %s", error)
                self._tried = []
                self._attempts[key] = self._attempts.pop(key)  # the others go first next time
                return
        if not self._attempts:
            self.clear()
