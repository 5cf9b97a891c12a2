"""Waits for the end of an upgrade. From level 3, producers can revoke tasks, so a worker that has started earlier must begin to listen."""

import asyncio
from collections.abc import Callable
from contextlib import suppress

from .. import _clock as time
from .._calls import Api, Call
from .._errors import FastQueueError
from .._gevent import start_real_thread
from .._settings import Settings

_LOOK_SECONDS = 5


def has_topics(api: Api, deadline: float) -> Call[bool]:
    cluster = yield from api.request("GET", "/v1/cluster", effect="none", expect="level", deadline=deadline)
    return bool(cluster["level"] >= 3)


def await_topics(settings: Settings, is_wanted: Callable[[], bool], then: Callable[[], None]) -> None:
    """Returns at once. Another thread calls both functions."""

    async def look() -> None:
        time.unfreeze_loop()
        api = Api(settings)
        try:
            while True:
                await asyncio.sleep(_LOOK_SECONDS)
                if not is_wanted():
                    return
                with suppress(FastQueueError):
                    if await api.run_async(has_topics(api, time.monotonic() + _LOOK_SECONDS)):
                        then()
                        return
        finally:
            await api.close_async()

    start_real_thread(lambda: asyncio.run(look()), "fastqueue-level")
