"""What a worker does about a missing or a surplus `await` in a handler."""

import asyncio
import dis
import linecache
import re
import sys
import traceback
from collections.abc import Awaitable, Callable
from contextvars import ContextVar
from functools import partial
from types import CoroutineType
from typing import Any, cast

from ._endings import fatal

UNFINISHED = (CoroutineType, asyncio.Future)

# Set while a plain handler runs: the queues whose sends it has dropped without awaiting them.
dropped_sends: ContextVar[list[str] | None] = ContextVar("dropped_sends", default=None)

_NOT_AWAITABLE = re.compile(r"can't be (used in 'await' expression|awaited)$")
_AWAITED_METHOD = re.compile(r"await\s+(\w+)\.(send|progress|output|check|sleep|has|step|wait|wait_for|wait_any|call|call_many)\(")
_ASYNC_FORMS = {"step": "job.step_async", "sleep": "asyncio.sleep"}


async def finished(value: Any, job: Any = None) -> Any:
    """Awaits what an async handler has returned without `await`, as in `return deliver(mail)`, and the branches of its job."""
    while isinstance(value, UNFINISHED):
        value = await value
    if job and job._flow:
        await job._flow.join_branches()
    return value


def check_sends() -> None:
    """Raises GiveUp if the running handler has dropped a send, because another attempt would do the same."""
    if dropped := dropped_sends.get():
        advice = "In a handler without async, use job.send or a queue of Client."
        raise fatal(f"send_not_awaited: nothing was sent to the async queue {dropped[0]}. {advice}")


def explain_surplus_await(error: BaseException, job: object) -> None:
    """Adds the remedy to Python's error for `await job.send(...)` and the like."""
    if type(error) is not TypeError or not error.__traceback__ or not _NOT_AWAITABLE.search(str(error)):
        return
    *_, (frame, number) = traceback.walk_tb(error.__traceback__)
    found = _AWAITED_METHOD.search(linecache.getline(frame.f_code.co_filename, number))
    if found and frame.f_locals.get(found[1]) is job:
        remedy = f"Use {_ASYNC_FORMS[found[2]]}" if found[2] in _ASYNC_FORMS else "It never blocks, so remove the await"
        error.args = (f"{error}: job.{found[2]} takes no await. {remedy}.",)


def awaited_method() -> str | None:
    """Returns the method of Job that has called this, if the handler will await its value.

    Python would notice that only when the method returns, which for a wait can be days later.
    """
    frame = sys._getframe(1)
    packages, method = (__package__, frame.f_globals.get("__package__")), None
    while frame.f_back and frame.f_globals.get("__package__") in packages:
        method, frame = frame.f_code.co_name, frame.f_back
    opcodes = frame.f_code.co_code[frame.f_lasti + 2 :: 2]
    following = next((one for one in opcodes if dis.opname[one] != "CACHE"), 0)
    return method if dis.opname[following] == "GET_AWAITABLE" else None


class _Send:
    """Notes its queue if its coroutine is dropped before it has begun."""

    def __init__(self, queue: str, dropped: list[str]) -> None:
        self._queue = queue
        self._dropped = dropped
        self._has_begun = False

    async def run(self, send: Callable[[], Awaitable[Any]]) -> Any:
        self._has_begun = True
        return await send()

    def __del__(self) -> None:
        if not self._has_begun:
            self._dropped.append(self._queue)


class WatchedSend(partial[Any]):
    """A method of an async queue in a plain handler. As a partial, it still counts as a coroutine function."""

    def __call__(self, /, *args: Any, **options: Any) -> Any:
        method: Any = self.func
        dropped = dropped_sends.get()
        if dropped is None or asyncio._get_running_loop():
            return method(*args, **options)
        return _Send(method.__self__.name, dropped).run(partial(method, *args, **options))


class _WatchedMethod:
    def __init__(self, function: Any) -> None:
        self._function = function

    def __get__(self, queue: object, owner: type | None = None) -> Any:
        method = self._function.__get__(queue, owner)
        return method if queue is None or dropped_sends.get() is None else WatchedSend(method)


def watched[Method](send: Method) -> Method:
    """Makes an async method a WatchedSend while a plain handler runs."""
    return cast(Method, _WatchedMethod(send))
