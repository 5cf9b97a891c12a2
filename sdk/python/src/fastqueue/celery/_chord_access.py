"""Finds out whether a process can use the queue in which chords count their tasks."""

import math
from collections.abc import Callable
from typing import Any

from .. import _clock as time
from .._client import Queue
from .._errors import AuthError, FastQueueError, NotFoundError
from .._net._calls import log
from . import _access, _cluster
from ._chord_log import NEVER, POLLED, SETTINGS, ChordLog

_REFUSAL_SECONDS = 1


class ChordAccess:
    """After a refusal, it writes again only if the rights or the queue have changed.

    Each forbidden attempt to create the queue would add a record to the audit trail.
    """

    def __init__(self, find_queue: Callable[[], Queue[str, str]]) -> None:
        self._find_queue = find_queue  # can make a request, which can fail
        self._can_count = False
        self._obstacle = ""
        self._tried: object = None
        self._looked = -math.inf

    @property
    def _queue(self) -> Queue[str, str]:
        return self._find_queue()

    def can_count(self) -> bool:
        if not self._can_count and time.monotonic() - self._looked >= _REFUSAL_SECONDS:
            try:
                self._look()
            except FastQueueError as error:
                log.warning("Cannot count the tasks of a chord: %s", error)
        return self._can_count

    def _look(self) -> None:
        conditions = self._conditions() if self._obstacle else None
        if conditions is None or conditions != self._tried:
            obstacle = self._try_to_count()
            if obstacle and obstacle != self._obstacle:
                log.warning("Chords poll instead of counting. %s", obstacle)
            self._can_count, self._obstacle, self._tried = not obstacle, obstacle, conditions
        self._looked = time.monotonic()

    def _conditions(self) -> object:
        api = self._queue._api
        rights = api.run(_access.rights(api))
        try:
            return rights, _fits(self._queue.details())
        except AuthError, NotFoundError:
            return rights, None

    def _try_to_count(self) -> str:
        """Returns why this process cannot count, or ""."""
        try:
            if not _fits(_cluster.details(self._queue, SETTINGS)):
                command = f"fastqueue queue update {self._queue.name} --deduplication-window 0 --delay 0"
                return f'Run "{command}", and do not use a FIFO queue.'
            trial = ChordLog(self._queue, NEVER)  # needs both rights
            trial.append(POLLED)
            trial.delete(trial.events())
        except FastQueueError as error:
            if error.code != "forbidden":
                raise
            return error.detail
        return ""


def _fits(details: dict[str, Any]) -> bool:
    return details["deduplication_window"] == 0 and not details["fifo"] and not details["delay"]
