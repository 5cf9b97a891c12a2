"""Ends a closed chord: sends its callback or reports its failure, and deletes its events.

The last task tries first, because that needs no further message. If the task cannot send the
callback, it hands the chord over to the check, which runs in a worker of the callback's queue.
A slow task adds heartbeats to the events, so that the check can tell it from a killed one.
"""

import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any

from celery import uuid
from celery.canvas import maybe_signature
from celery.exceptions import ChordError, SoftTimeLimitExceeded
from kombu.exceptions import EncodeError

from .. import _clock as time
from .._errors import AuthError, FastQueueError, QueueFullError, UnavailableError
from .._message import MAX_MESSAGE_BYTES
from .._net._calls import log
from ._chord_log import ENDED, HEARTBEAT, ChordLog, Event, Tally, name_of
from ._repeatable import repeatable
from ._time_limit import run_after_task
lazy from ._chords import ChordBackend

_HEARTBEAT_SECONDS = 3
_SEND_SECONDS = 5  # this estimate and the next allow for a slow cluster
_READ_SECONDS = 0.02


class ChordEnd:
    def __init__(
        self,
        backend: ChordBackend,
        chord: ChordLog,
        events: list[Event],
        signature: Any,
    ) -> None:
        self._backend = backend
        self._chord = chord
        self._events = events
        self._callback = maybe_signature(signature, app=backend.app)
        self._heartbeats: list[Event] = []
        self._began = time.monotonic()
        # This event identifies the run, because a frozen chord can run several times.
        self._first = next((event for event in events if event["kind"] == ENDED), events[0])

    def by_task(self) -> None:
        reads = sum(event.get("parts", 0) for event in self._events)
        run_after_task(self._end_or_hand_over, _SEND_SECONDS + reads * _READ_SECONDS)

    def by_check(self) -> None:
        try:
            self._send(self._backend._results(self._chord, self._events))
        except UnavailableError:
            raise  # the next check tries again
        except Exception as error:
            if Tally().count(self._chord.events()).has_header:  # or else a slow task has just ended the chord
                self._fail(error)
        self._delete()

    def after_lost_task(self, closed_at: int) -> None:
        """The last task may have been lost after its send, and then the callback has a newer state."""
        if self._callback.id and self._backend._has_state_after(self._callback.id, closed_at):
            self._delete()
        elif self._chord.hand_over():
            self.by_check()

    def _end_or_hand_over(self) -> None:
        with self._sending_heartbeats():
            obstacle = self._try_to_end()
        if obstacle is None:
            self._delete()
            return
        log.warning("The chord of %s waits for celery.chord_unlock: %r", self._callback.id, obstacle)
        with suppress(FastQueueError):  # then the check notices that the heartbeats have stopped
            self._chord.hand_over()

    def _try_to_end(self) -> Exception | None:
        """Returns why the check must end the chord instead."""
        try:
            results = self._backend._results(self._chord, self._events)
            if self._is_taken_over():
                return TimeoutError("This worker has paused for too long.")
            self._send(results)
        except SoftTimeLimitExceeded:
            raise
        except Exception as error:
            is_too_long = isinstance(error, FastQueueError) and error.code == "message_too_long"
            is_full = isinstance(error.__cause__, QueueFullError)  # the checks need that queue, too
            is_final = is_too_long or is_full or isinstance(error, ChordError | EncodeError)
            return self._fail(error) if is_final and not self._is_taken_over() else error
        return None

    def _is_taken_over(self) -> bool:
        if time.monotonic() - self._began < _HEARTBEAT_SECONDS:
            return False
        return Tally().count(self._chord.events()).closer != Tally().count(self._events).closer

    def _send(self, results: list[Any]) -> None:
        is_large = not self._callback.immutable and len(repr(results)) > MAX_MESSAGE_BYTES // 4
        with repeatable(f"callback {self._first['name']}", self._first["number"]):
            self._callback.apply_async((results,), **{"compression": "zlib"} if is_large else {})

    def _fail(self, cause: Exception) -> AuthError | None:
        """Returns the error if this worker may not send an error callback."""
        try:
            if isinstance(cause, ChordError):
                raise cause
            raise ChordError(f"The callback was not sent: {cause!r}") from cause
        except ChordError as error:  # Celery reads the traceback of the current exception
            log.exception("The chord of the callback %s has failed", self._callback.id)
            with repeatable(f"failure {self._first['name']}", self._first["number"]) as sends:
                self._backend.chord_error_from_stack(self._callback, error)
            return sends.refusal

    def _delete(self) -> None:
        try:
            self._chord.delete(self._events + self._heartbeats)
        except FastQueueError as error:
            log.warning("Cannot delete the counts of the chord of %s: %s", self._callback.id, error)

    @contextmanager
    def _sending_heartbeats(self) -> Iterator[None]:
        stopped = threading.Event()

        def send() -> None:
            while not stopped.wait(_HEARTBEAT_SECONDS):
                id = uuid()
                self._heartbeats.append({"kind": HEARTBEAT, "name": name_of(HEARTBEAT, id)})
                with suppress(FastQueueError):
                    self._chord.append(HEARTBEAT, task_id=id)

        thread = threading.Thread(target=send, name="fastqueue-chord", daemon=True)
        try:
            thread.start()
            yield
        finally:
            stopped.set()
        thread.join()
