"""The chords of the result backend. The worker whose task ends last sends the callback."""

import base64
import math
from contextlib import suppress
from functools import cache
from typing import Any

from celery import states
from celery.backends.base import BaseBackend
from celery.canvas import maybe_signature
from celery.exceptions import ChordError
from celery.result import GroupResult, allow_join_result, result_from_tuple
from kombu.exceptions import EncodeError

from .._calls import log
from .._errors import AuthError, FastQueueError, NotFoundError, invalid
from .._message import MAX_MESSAGE_BYTES
from .._queue_settings import QueueSettings
from . import _cluster
from ._chord_log import ChordLog, Event, digest

_QUEUE = "celery.chords"  # the console and the alerts know this end of a name
_SETTINGS = QueueSettings(deduplication_window=0, retention=30 * 86400)


@cache
def _warn_once(text: str) -> None:
    log.warning("%s", text)


class ChordBackend(BaseBackend):
    """A chord without a size was started by a process that polls, as version 0.3 does. Celery's task chord_unlock ends it."""

    _cluster: _cluster.Cluster
    _counts: bool | None = None  # None: the queue is not checked

    def _log(self, group_id: object) -> ChordLog:
        return ChordLog(self._cluster.queue(_QUEUE), group_id)

    def _can_count(self) -> bool:
        if self._counts is None:
            self._counts = not (self.app.conf.result_backend_transport_options or {}).get("poll_chords") and self._check_chord_queue()
        return self._counts

    def _check_chord_queue(self) -> bool:
        queue = self._cluster.queue(_QUEUE)
        try:
            details = _cluster.details(queue, _SETTINGS)
        except AuthError as error:
            if error.code != "forbidden":
                raise
            _warn_once(f"Chords poll instead of counting. {error.detail}")
            return False
        if details["deduplication_window"] != 0 or details["fifo"] or details["delay"]:
            advice = f'Run "fastqueue queue update {queue.name} --deduplication-window 0 --delay 0", and do not use a FIFO queue.'
            raise invalid(f"The queue {queue.name} cannot count the tasks of chords. {advice}")
        return True

    def _pack(self, value: object) -> str:
        encoded = self.encode(value)
        packed = "t" + encoded if isinstance(encoded, str) else "b" + base64.b64encode(encoded).decode()
        if (size := len(packed.encode(errors="surrogatepass"))) > MAX_MESSAGE_BYTES:
            raise EncodeError(f"The result cannot be stored. It has {size} bytes, and the limit is {MAX_MESSAGE_BYTES}.")
        return packed

    def _unpack(self, packed: str) -> Any:
        return self.decode(packed[1:] if packed[0] == "t" else base64.b64decode(packed[1:]))

    def apply_chord(self, header_result_args: Any, body: Any, **options: Any) -> None:
        group_id, results = header_result_args
        if self._can_count():
            chord = self._log(group_id)
            try:
                with suppress(AuthError):  # a producer needs only the right send
                    chord.delete(list(chord.events()))  # of an earlier run of a frozen chord
            except NotFoundError:
                self._counts = None  # the queue was deleted
        if not self._can_count():
            super().apply_chord(header_result_args, body, **options)
        elif type(results) is list and any(isinstance(one, GroupResult) for one in results):  # a generator must stay lazy
            self._log(group_id).append({"header": True}, "header", self._pack(self.app.GroupResult(group_id, results).as_tuple()))

    def set_chord_size(self, group_id: str, chord_size: int) -> None:
        if self._can_count():
            self._log(group_id).append({"size": chord_size})

    def add_to_chord(self, chord_id: str, result: Any) -> None:
        if not self._can_count():
            raise NotImplementedError(f"add_to_chord needs chords that count: the queue {_QUEUE}, and no option poll_chords.")
        self._log(chord_id).append({"added": 1})

    def on_chord_part_return(self, request: Any, state: str, result: Any, **_: Any) -> None:
        if not request.id or not request.group:
            return
        try:
            value = self._pack([request.id, state, self.encode_result(result, state)])
        except EncodeError as error:
            value = self._pack([request.id, states.FAILURE, self.prepare_exception(EncodeError(str(error)[:1000]))])
        chord, index = self._log(request.group), request.group_index
        try:
            events = chord.events_if_closed_by(chord.append({"index": index}, digest(str(request.id), index), value))
        except FastQueueError as error:
            if error.code == "forbidden":
                _warn_once(f"This worker can end only chords that poll. {error.detail}")
            elif error.code != "queue_not_found":  # without the queue, all chords poll
                raise
            return
        if events is not None:
            self._end_chord(maybe_signature(request.chord, app=self.app), chord, events)
            try:
                chord.delete(events)  # only now, so that a task with acks_late ends the chord again after a crash
            except FastQueueError as error:
                log.warning("The counts of the chord %s stay until their retention is over: %s", request.group, error)

    def _end_chord(self, callback: Any, chord: ChordLog, events: list[Event]) -> None:
        try:
            try:
                callback.delay(self._results_of(chord, events))
            except ChordError:
                raise
            except Exception as error:
                raise ChordError(f"The callback was not sent: {error!r}") from error
        except ChordError as error:  # Celery reads the traceback of the current exception
            log.exception("The chord of the callback %s has failed", callback.id)
            self.chord_error_from_stack(callback, error)

    def _results_of(self, chord: ChordLog, events: list[Event]) -> Any:
        values = []
        ended = (event for event in events if "index" in event)
        for event in sorted(ended, key=lambda event: math.inf if event["index"] is None else event["index"]):
            id, state, value = self._unpack(chord.value_of(event))
            if state in states.EXCEPTION_STATES:
                value = self.exception_to_python(value)
            if state in states.PROPAGATE_STATES:
                raise ChordError(f"Dependency {id} raised {value!r}") from value
            values.append(value)
        for event in events:
            if "header" in event:  # only Celery's results have the structure of nested groups
                header = result_from_tuple(self._unpack(chord.value_of(event)), self.app)
                with allow_join_result():
                    return header.join(timeout=self.app.conf.result_chord_join_timeout)
        return values
