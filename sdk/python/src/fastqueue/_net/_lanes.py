"""Bounds the calls that are under way, and so the connections (sdk/producers.md)."""

import asyncio
import concurrent.futures
from collections import deque
from collections.abc import Callable, Generator
from contextlib import suppress
from typing import Any, NamedTuple

WIDTH = 64

Future = asyncio.Future[None] | concurrent.futures.Future[None]


class Turn(NamedTuple):
    """A step of a call, which lasts until the future is done or the seconds are over."""

    future: Any
    seconds: float | None


class Lane:
    """A semaphore that keeps the order of arrival, for threads or for the tasks of one event loop."""

    def __init__(self, new_future: Callable[[], Future], width: int = WIDTH) -> None:
        self.line: deque[Future] = deque()
        self._free = [True] * width  # pop and append are atomic, so a call needs no lock
        self._new_future = new_future

    def try_enter(self) -> bool:
        return not self.line and self._take()

    def enter(self, seconds: float | None) -> Generator[Turn, Any, bool]:
        """Returns False if the lane has stayed full. Otherwise the caller must leave it."""
        if self.try_enter():
            return True
        self.line.append(future := self._new_future())
        try:
            self._advance()
            yield Turn(future, seconds)
        except BaseException:
            if self._has_entered(future):
                self.leave()
            raise
        return self._has_entered(future)

    def leave(self) -> None:
        self._free.append(True)
        if self.line:
            self._advance()

    def _take(self) -> bool:
        try:
            return self._free.pop()
        except IndexError:
            return False

    def _has_entered(self, future: Future) -> bool:
        """Ends the wait in the line."""
        with suppress(RuntimeError):  # its event loop is closed
            future.cancel()
        if future.cancelled():
            with suppress(ValueError, IndexError):
                self.line.remove(future)
        return not future.cancelled()

    def _advance(self) -> None:
        while self.line and self._take():
            try:
                self.line.popleft().set_result(None)
            except IndexError, RuntimeError, asyncio.InvalidStateError, concurrent.futures.InvalidStateError:
                self._free.append(True)  # that call has ended, or another thread was faster


class Lanes:
    """Waits have their own lane, so they hold up no send."""

    def __init__(self, new_future: Callable[[], Future], *, combines_sends: bool = False) -> None:
        self.send_lines: dict[tuple[int, str], Any] | None = {} if combines_sends else None  # belongs to _combiner.py
        self.calls = Lane(new_future)
        self.waits = Lane(new_future)
        self.deployments = Lane(new_future, width=1)
        self.moved = 0.0  # when a node last processed a call
