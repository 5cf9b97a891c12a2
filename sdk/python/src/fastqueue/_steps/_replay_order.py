"""Lets saved async steps return in the order of their records, as they did when they ran."""

import asyncio
from collections.abc import Container

# Each wrapper around a step, such as asyncio.wait_for, delays its start by a turn of the event loop.
_MAX_TURNS = 10


class ReplayOrder:
    """A step waits only for steps that the handler has requested in the same event loop.

    The handler may never ask for the other records, and another event loop may be blocked.
    """

    def __init__(self, begun: Container[str]) -> None:
        self.names: list[str] = []
        """The saved steps, oldest first."""
        self.unbegun = 0
        """The number of coroutines from step_async that have not begun."""
        self._begun = begun
        self._oldest = 0  # all steps before this position have begun
        self._waiting: dict[asyncio.AbstractEventLoop, dict[int, asyncio.Event]] = {}

    def is_next(self, name: str) -> bool:
        """Reports whether a saved step can return at once, as each one of a sequence can."""
        if self._waiting:
            return False
        position, names = self._oldest, self.names
        while position < len(names):
            if names[position] == name:
                self._oldest = position + 1
                return True
            if names[position] not in self._begun:
                break
            position += 1
        self._oldest = position
        return False

    async def wait_for_turn(self, name: str) -> None:
        loop, position = asyncio.get_running_loop(), self.names.index(name)
        waiting = self._waiting.setdefault(loop, {})
        turn = waiting[position] = asyncio.Event()
        try:
            for _ in range(_MAX_TURNS):
                await asyncio.sleep(0)
                if not self.unbegun:
                    break
            while min(waiting) < position:
                turn.clear()
                await turn.wait()
        finally:
            del waiting[position]
            if waiting:
                if not loop.is_closed():
                    waiting[min(waiting)].set()
            else:
                del self._waiting[loop]

    async def let_branches_begin(self) -> None:
        """Gives the other branches of a gather the time to reach their first unsaved steps."""
        await asyncio.sleep(0)
        while asyncio.get_running_loop() in self._waiting:
            await asyncio.sleep(0)
