"""Lets saved async steps return one after the other, in the order of their records, so that each run sees the same."""

import asyncio
from collections.abc import Callable

# Each wrapper around a step, such as asyncio.wait_for, delays its start and its end by a turn of the event loop or more.
_MAX_TURNS = 10


class ReplayOrder:
    """A step waits only for steps that the handler has requested in the same event loop.

    The handler may never ask for the other records, and another event loop may be blocked.
    """

    def __init__(self) -> None:
        self.unbegun = 0
        """The number of coroutines from step_async that have not begun."""
        self._positions: dict[str, int] = {}  # of the saved steps
        self._last_task: object = None  # in which a step has returned
        self._waiting: dict[asyncio.AbstractEventLoop, dict[int, asyncio.Event]] = {}
        self._all_returned: dict[asyncio.AbstractEventLoop, asyncio.Event] = {}

    def add(self, name: str) -> None:
        """Learns of the next saved step."""
        self._positions.setdefault(name, len(self._positions))

    async def wait_for_turn(self, name: str, is_ahead: Callable[[], bool]) -> None:
        """Yields at least once, so that a task that the handler has just created can ask for its step."""
        loop, task, position = asyncio.get_running_loop(), asyncio.current_task(), self._positions[name]
        waiting = self._waiting.setdefault(loop, {})
        turn = waiting[position] = asyncio.Event()
        try:
            for _ in range(_MAX_TURNS):
                await asyncio.sleep(0)
                if not self.unbegun and not is_ahead():
                    break
            turns = 0
            while True:
                if min(waiting) < position:
                    turn.clear()
                    await turn.wait()
                    turns = 0
                elif turns == _MAX_TURNS or self._last_task in (None, task):
                    break
                else:  # whoever awaits the other task must go on first
                    await asyncio.sleep(0)
                    turns += 1
            self._last_task = task
        finally:
            del waiting[position]
            if not waiting:
                del self._waiting[loop]
            following = waiting[min(waiting)] if waiting else self._all_returned.pop(loop, None)
            if following and not loop.is_closed():
                following.set()

    async def let_branches_begin(self) -> None:
        """Gives the other branches of a gather the time to reach their first unsaved steps."""
        loop = asyncio.get_running_loop()
        await asyncio.sleep(0)
        while loop in self._waiting:
            await self._all_returned.setdefault(loop, asyncio.Event()).wait()
