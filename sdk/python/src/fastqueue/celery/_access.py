"""Waits for the right that a listener needs, which can come after a worker has started."""

import asyncio
import math
from collections.abc import Callable
from contextlib import suppress

from .. import _clock as time
from .._engine._gevent import start_real_thread
from .._errors import FastQueueError
from .._net._calls import Api, Call
from .._settings import Settings

Rights = list[str]

_LOOK_SECONDS = 5


def rights(api: Api, deadline: float = math.inf) -> Call[Rights]:
    caller = yield from api.request("GET", "/v1/auth/me", effect="none", deadline=deadline)
    return sorted(caller.get("can") or [])


def await_change(settings: Settings, tried: Rights, is_wanted: Callable[[], bool], then: Callable[[Rights], None]) -> None:
    """Calls `then` when the rights differ from those in `tried`.

    It only reads, because each forbidden attempt to create a queue adds a record to the audit trail.
    It returns at once, and another thread calls both functions.
    """

    async def look() -> None:
        time.unfreeze_loop()
        api = Api(settings)
        try:
            while True:
                await asyncio.sleep(_LOOK_SECONDS)
                if not is_wanted():
                    return
                with suppress(FastQueueError):
                    deadline = time.monotonic() + settings.timeout
                    if (present := await api.run_async(rights(api, deadline))) != tried:
                        then(present)
                        return
        finally:
            await api.close_async()

    start_real_thread(lambda: asyncio.run(look()), "fastqueue-access")
