"""Lets a chord send the tasks of a generator as they come, and still learns their IDs, which chord_unlock needs."""

import inspect
from collections.abc import Callable, Iterator
from typing import Any


class LazyHeader:
    """Celery's generator of results gives the tasks their IDs. It must stay ahead of the sending, or the tasks get other ones."""

    def __init__(self, results: Iterator[Any], start: Callable[[list[Any]], None]) -> None:
        self._results, self._start = results, start
        self._frozen: list[Any] = []

    @classmethod
    def of(cls, results: Any, start: Callable[[list[Any]], None]) -> LazyHeader | None:
        """A backend is not given the header. If Celery keeps it elsewhere, this returns None, and the caller reads all results."""
        generator = getattr(results, "_regen__it", None)
        if not inspect.isgenerator(generator) or inspect.getgeneratorstate(generator) != inspect.GEN_CREATED:
            return None
        tasks = getattr(inspect.getgeneratorlocals(generator).get("self"), "tasks", None)
        if tasks is None or not hasattr(tasks, "map"):
            return None
        header = cls(generator, start)
        tasks.map(header._freeze)  # which keeps this object alive
        return header

    def _freeze(self, task: Any) -> Any:
        if (result := next(self._results, None)) is not None:  # an empty chain has none
            self._frozen.append(result)
        return task

    def finish(self) -> None:
        self._start([*self._frozen, *self._results])
