"""Waits for results. A node holds the request for one task. Other tasks and intermediate states are polled."""

import math
import time
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from celery import states
from celery.backends.base import BaseBackend
from celery.exceptions import TimeoutError as CeleryTimeoutError
from celery.result import ResultSet

from .._errors import FastQueueError, is_temporary
from .._operations import _LONGEST_OUTAGE
from ._cluster import Cluster

Meta = dict[str, Any]

_STATE_SECONDS = 0.1  # between two looks for on_message
_INTERVAL_SECONDS = 1.05  # a node waits only for whole seconds, and shorter times are polled
_REST = 5  # a look at many tasks is followed by a pause that is this many times as long, which keeps the total cost linear


class WaitingBackend(BaseBackend):
    supports_native_join = True
    _cluster: Cluster

    def _await_final(self, task_id: str, seconds: float) -> Meta | None:
        raise NotImplementedError

    def get_many(
        self,
        task_ids: Iterable[str],
        timeout: float | None = None,
        on_message: Callable[[Meta], None] | None = None,
        on_interval: Callable[[], None] | None = None,
        max_iterations: int | None = None,
        **_: Any,
    ) -> Iterator[tuple[str, Meta]]:
        """Yields the tasks as they end. Celery looks for failures earlier in a chain with on_interval."""
        pending = deque(dict.fromkeys(task_ids))
        deadline = math.inf if timeout is None else time.monotonic() + timeout
        interval = _STATE_SECONDS if on_message else _INTERVAL_SECONDS if on_interval or len(pending) > 1 else math.inf
        pause, looks = 0 if max_iterations or on_message else interval, 0
        shown: dict[str, Meta] = {}

        def has_ended(id: str, meta: Meta) -> bool:
            if on_message and meta["status"] != states.PENDING and repr(shown.get(id)) != repr(meta):  # results may not support ==
                shown[id] = meta
                on_message(meta)
            return meta["status"] in states.READY_STATES

        give_up = min(time.monotonic() + self._cluster.api.settings.retry_timeout, deadline)  # until a node has responded
        while pending:
            try:
                meta = self._await_final(pending[0], max(min(pause, deadline - time.monotonic()), 0))
                began = time.monotonic()
                give_up = began + _LONGEST_OUTAGE
                if meta and has_ended(pending[0], meta):
                    yield pending.popleft(), meta
                    continue
                for _turn in range(len(pending) if on_message or len(pending) > 1 else 0):
                    meta = self.get_task_meta(pending[0]) if on_message else self._await_final(pending[0], 0)
                    if meta and has_ended(pending[0], meta):
                        yield pending.popleft(), meta
                    else:
                        pending.rotate(-1)
                if on_interval:
                    on_interval()
            except FastQueueError as error:
                if not is_temporary(error) or time.monotonic() >= give_up:
                    raise
                began = time.monotonic()
                time.sleep(_STATE_SECONDS)
            looks += 1
            if looks == max_iterations:
                return
            if pending and time.monotonic() >= deadline:
                raise CeleryTimeoutError("The operation timed out.")
            pause = max(interval, _REST * (time.monotonic() - began))

    def wait_for(
        self,
        task_id: str,
        timeout: float | None = None,
        interval: float = 0.5,
        no_ack: bool = True,
        on_interval: Callable[[], None] | None = None,
        on_message: Callable[[Meta], None] | None = None,
    ) -> Meta:
        self._ensure_not_eager()
        ((_, meta),) = self.get_many([task_id], timeout, on_message, on_interval)
        if on_interval and meta["status"] in states.PROPAGATE_STATES:
            on_interval()  # raises the exception of the task that has failed a chord
        return meta

    def wait_for_pending(self, result: Any, callback: Any = None, propagate: bool = True, **options: Any) -> Any:
        result._maybe_set_cache(self.wait_for(result.id, **options))
        return result.maybe_throw(propagate=propagate, callback=callback)

    def iter_native(self, result: Any, **options: Any) -> Iterator[tuple[str, Any]]:
        self._ensure_not_eager()
        waiting = {}
        for one in result.results:
            if isinstance(one, ResultSet):
                yield one.id, one.results
            elif one.ignored or one._cache:
                yield one.id, one._cache or {"status": states.SUCCESS, "result": None}
            else:
                waiting[one.id] = one
        for id, meta in self.get_many(waiting, **options):
            yield id, waiting[id]._maybe_set_cache(meta)
