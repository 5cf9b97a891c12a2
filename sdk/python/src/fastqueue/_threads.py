"""Blocking calls from an event loop, also in a thread that outlives the main thread."""

import asyncio
import contextvars
import threading
from collections.abc import Callable
from concurrent.futures import Future
from functools import partial
from typing import Any


def to_thread[T](function: Callable[..., T], *arguments: Any) -> asyncio.Future[T]:
    """Like asyncio.to_thread, whose executor rejects all calls once the main thread has ended."""
    call = partial(contextvars.copy_context().run, function, *arguments)
    try:
        return asyncio.get_running_loop().run_in_executor(None, call)
    except RuntimeError:
        return asyncio.wrap_future(in_daemon_thread(call))


def in_daemon_thread[T](call: Callable[[], T]) -> Future[T]:
    future: Future[T] = Future()
    threading.Thread(target=_run, args=(call, future), name="fastqueue-call", daemon=True).start()
    return future


def _run[T](call: Callable[[], T], future: Future[T]) -> None:
    if future.set_running_or_notify_cancel():
        try:
            future.set_result(call())
        except BaseException as error:
            future.set_exception(error)
