"""Keeps a worker from having more marked tasks than slots, because a kill makes a dead letter of each marked task.

A task without acks_late gets its mark just before it begins. The mark follows the end of the slot's previous task on the same
connection, so the two share a commit. But the cluster can refuse a delete that carries a result, and still store the mark.
So such a mark names the previous task, and its own task begins only after that delete. While the named task exists, the mark is void.
"""

from collections import deque
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any, NamedTuple

from .._client import Queue
from .._errors import AuthError, NotFoundError
from .._job import Job
from ._prefetch import PrefetchSlots

_PLAIN_MARK = "task"
_LOOK_SECONDS = 1  # While tasks wait for the pool, Turns looks at it this often.
_DELETED: Future[Future[None] | None] = Future()
_DELETED.set_result(None)


class Vacancy(NamedTuple):
    """A slot of the pool in which a marked task has ended.

    `slots` belongs to that task, and `mark` is for the next one. `refusal` completes with the delete of that task.
    If the cluster has refused the delete, `refusal` yields the work that stores the task's result instead.
    """

    slots: PrefetchSlots
    mark: str = _PLAIN_MARK
    refusal: Future[Future[None] | None] = _DELETED


def mark_after(job: Job[Any]) -> str:
    return f"after {job.queue} {job.id}"


def is_void(queue: Queue[str, str], mark: str) -> bool:
    """Reports whether a task with that mark cannot have begun."""
    match mark.split():
        case ["after", name, id]:
            try:
                return Queue[str, str](queue._api, name, None, None, text=True).job(id).status().state in (
                    "delayed",
                    "ready",
                    "leased",
                    "dead",
                )
            except AuthError, NotFoundError:
                pass
    return False


class Turns:
    """Counts the marked tasks of the pool prefork.

    Celery's own count cannot serve: it frees a further slot for each process that exits or is added, as with max_tasks_per_child.
    It also frees all slots when it reconnects, although their tasks keep running.
    """

    def __init__(self, call_soon: Callable[[Callable[[], None]], None]) -> None:
        self._call_soon = call_soon
        self._vacancies: list[Vacancy] = []  # Any thread can add or take a vacancy.
        self._started: set[str] = set()  # This and _waiting hold delivery tags.
        self._waiting: deque[tuple[str, Callable[[], None]]] = deque()
        self._earlier_jobs: list[Any] = []  # These jobs of the pool can be marked tasks of an earlier channel.
        self._consumer: Any = None
        self._has_timer = False

    def take_vacancy(self, own: PrefetchSlots) -> Vacancy:
        try:
            vacancy = self._vacancies.pop()
        except IndexError:
            return Vacancy(own)
        is_settled = vacancy.refusal.done() and (not (storing := vacancy.refusal.result()) or storing.done())
        return Vacancy(vacancy.slots) if is_settled else vacancy

    def enter(self, tag: str, start: Callable[[], None], consumer: Any) -> None:
        """Calls `start` in the event loop of Celery's consumer, when its pool has a slot without a marked task.

        That is never immediately, because the pool offers a slot just before it reports the end of that slot's last task.
        """
        if self._consumer is None:
            self._consumer, self._earlier_jobs = consumer, list(consumer.pool._pool._cache.values())
        self._waiting.append((tag, start))
        self._call_soon(self._start_next)

    def leave(self, tag: str, vacancy: Vacancy) -> None:
        """Call it after the write that ends a marked task is queued."""
        self._vacancies.append(vacancy)
        self._started.discard(tag)
        if self._waiting:
            self._call_soon(self._start_next)

    def close(self) -> None:
        self._waiting.clear()

    def _start_next(self) -> None:
        self._earlier_jobs = [job for job in self._earlier_jobs if not job.ready()]
        while self._waiting and len(self._started) + len(self._earlier_jobs) < self._consumer.pool.num_processes:
            tag, start = self._waiting.popleft()
            self._started.add(tag)
            start()
        if self._waiting and not self._has_timer:
            self._has_timer = True
            self._consumer.hub.call_later(_LOOK_SECONDS, self._look_again)

    def _look_again(self) -> None:
        self._has_timer = False
        self._start_next()
