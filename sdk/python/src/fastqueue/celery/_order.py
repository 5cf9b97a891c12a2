"""The order in which a worker takes tasks from its queues, as in the Redis option queue_order_strategy."""

import math
import threading
from collections.abc import Callable

from .. import _clock as time
from .._errors import invalid

_REFILL_SECONDS = 0.05
_START_SECONDS = 0.5


class Order:
    """A consumer fetches only when it has room. So after a full buffer, later queues wait a moment for the tasks of an earlier one."""

    def __init__(self, strategy: object, wake_loop: Callable[[], None]) -> None:
        if strategy not in ("round_robin", "priority", "sorted"):
            raise invalid(f'queue_order_strategy must be "round_robin", "priority" or "sorted", but is {strategy!r}.')
        self.tags: list[str] = []
        self.is_strict = strategy != "round_robin"
        self._is_sorted = strategy == "sorted"
        self._wake_loop = wake_loop
        self._names: dict[str, str] = {}
        self._patience: dict[str, float] = {}  # seconds, for queues that may have more tasks
        self._until: dict[str, float] = {}

    def add(self, tag: str, queue: str) -> None:
        self._names[tag], self._patience[tag] = queue, _START_SECONDS
        self.tags.append(tag)
        if self._is_sorted:
            self.tags.sort(key=self._names.__getitem__)

    def remove(self, tag: str) -> None:
        self.tags.remove(tag)
        for known in (self._names, self._patience, self._until):
            known.pop(tag, None)

    def note_turn(self, tag: str, may_have_more: bool) -> None:
        if self.is_strict:
            self._until.pop(tag, None)
            self._patience[tag] = _REFILL_SECONDS if may_have_more else 0
        else:
            self.tags.remove(tag)
            self.tags.append(tag)

    def waits_for(self, tag: str) -> bool:
        """Reports whether the later queues must wait, although this one has no task yet."""
        if not self.is_strict or tag == self.tags[-1]:
            return False
        if seconds := self._patience.pop(tag, 0):
            self._until[tag] = time.monotonic() + seconds
            timer = threading.Timer(seconds + 0.005, self._wake_loop)
            timer.daemon = True
            timer.start()
        return time.monotonic() < self._until.get(tag, -math.inf)
