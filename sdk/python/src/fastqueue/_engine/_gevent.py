"""Workers in a process whose threads gevent has turned into greenlets.

All greenlets of a thread see its running event loop, which Django's ORM and asyncio.run reject.
So the stream has a real thread, and jobs are greenlets in the thread of the application.
"""

import sys
import threading
from collections.abc import Callable
from typing import Any

from ._runners import ThreadRunner


def current_hub() -> Any:
    """Returns gevent's scheduler for this thread, or None if threads are real."""
    monkey = sys.modules.get("gevent.monkey")
    return sys.modules["gevent"].get_hub() if monkey and monkey.is_module_patched("threading") else None


def start_real_thread(target: Callable[[], None], name: str) -> None:
    if current_hub() is None:
        threading.Thread(target=target, name=name, daemon=True).start()
    else:
        sys.modules["gevent.monkey"].get_original("_thread", "start_new_thread")(target, ())


class GreenletRunner(ThreadRunner):
    """A greenlet ends when no job waits, because the queues of gevent do not work between threads."""

    def __init__(self, hub: Any, *arguments: Any) -> None:
        super().__init__(*arguments)
        self._hub = hub

    def wake(self, times: int) -> None:
        self._hub.loop.run_callback_threadsafe(sys.modules["gevent"].spawn, self._run_waiting)

    def abandon(self) -> None:
        pass
