"""Requests can overtake each other, so overlapping replacements could leave an older payload as the last one."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field


@dataclass
class _Line:
    """The sends for one key that have not ended. Only the newest one waits, so a busy key builds no backlog."""

    sends: int = 0
    turn: asyncio.Event = field(default_factory=asyncio.Event)


_lines: dict[object, _Line] = {}


@asynccontextmanager
async def newest_last(client: object, queue: str, key: str) -> AsyncIterator[None]:
    """Enters when the older replacements for a key have ended, or when a newer one takes over the wait."""
    name = asyncio.get_running_loop(), client, queue, key
    line = _lines.setdefault(name, _Line())
    line.turn.set()
    line.sends += 1
    try:
        if line.sends > 1:
            line.turn = asyncio.Event()
            await line.turn.wait()
        yield
    finally:
        line.sends -= 1
        if line.sends == 0:
            del _lines[name]
        elif line.sends == 1:
            line.turn.set()
