"""Finds the moment at which the queues of a worker are empty."""

import asyncio
from collections.abc import Callable, Sequence
from typing import Any

from .._errors import FastQueueError, is_temporary
from .._operations import QueueCalls
from ._slots import STEP, Slots


async def _is_empty(queue: QueueCalls[Any, Any]) -> bool:
    try:
        details = await queue._api.run_async(queue._details())
    except FastQueueError as error:
        if is_temporary(error):
            return False
        raise
    return bool(details["paused"]) or not (details["ready"] or details["leased"])


async def wait_until_empty(queues: Callable[[], Sequence[QueueCalls[Any, Any]]], all_slots: Sequence[Slots]) -> None:
    """Queues are read one by one, so a job could send a follow-up job to one that was read, and end before its own is.

    No job of this worker runs during a look that counts. Those of other workers are the reason for a second round.
    """
    pause = STEP
    while True:
        await asyncio.sleep(pause)
        if any(slots.held for slots in all_slots):
            pause = STEP
            continue
        delivered = sum(slots.delivered for slots in all_slots)
        for queue in [*queues(), *queues()[:-1]]:
            if not await _is_empty(queue):
                break
        else:
            if delivered == sum(slots.delivered for slots in all_slots):
                return
        pause = min(2 * pause, 1)
