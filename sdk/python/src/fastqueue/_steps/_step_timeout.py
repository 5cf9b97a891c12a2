"""The timeout of one try of a step, in the process that runs the function."""

import asyncio
import inspect
import math
from collections.abc import Awaitable, Coroutine
from contextlib import suppress
from typing import Any

from .. import _clock as time
from .._endings import GiveUp, RetryAfter, RunEnded
from .._outcome import Failed
from .._reason import decision_of, describe
lazy from .._job import Job
lazy from ._flow import Flow

POLL_SECONDS = 0.01


def _awaits_thread(value: object) -> bool:
    """Reports whether a coroutine is suspended in asyncio.to_thread, at any depth."""
    while inspect.iscoroutine(value):
        if value.cr_code is asyncio.threads.to_thread.__code__:
            return True
        value = value.cr_await
    return False


def spare_thread(job: Job[Any], task: asyncio.Task[Any]) -> None:
    """An interrupted job must not overlap with its successor. So a task in asyncio.to_thread gets its cancellation after that call."""
    if job._is_interrupted and _awaits_thread(task.get_coro()) and (awaited := getattr(task, "_fut_waiter", None)):
        awaited.cancel = lambda *_, **__: False


async def delaying_cancel(flow: Flow, call: Coroutine[Any, Any, Any], has_options: bool) -> Any:
    """Lets a step finish if its branch is cancelled because another branch waits, as a TaskGroup does.

    With on_rollback or commit, it also delays a cancellation during asyncio.to_thread, or a compensation could overtake the thread.
    """
    task = asyncio.create_task(call)
    try:
        return await asyncio.shield(task)
    except asyncio.CancelledError as error:
        is_spared = flow.is_waiting()
        while not (task.done() or flow.job._cause) and (is_spared or (has_options and _awaits_thread(call))):
            with suppress(asyncio.CancelledError):
                await asyncio.wait([task], timeout=POLL_SECONDS)
        spare_thread(flow.job, task)
        if not task.cancel(*error.args[:1]) and not is_spared:
            raise
    return await task


class StepTimeout:
    """Wraps the function. It needs no timer, because job.check and job.sleep read the clock."""

    def __init__(self, job: Job[Any], name: str, seconds: float) -> None:
        self.cause = f'step "{name}" has not ended within {seconds:g} s'
        self._job = job
        self._name = name
        self._seconds = seconds
        self._deadline = math.inf

    def seconds_left(self) -> float:
        return self._deadline - time.monotonic()

    def __enter__(self) -> None:
        self._job._host.watch_step(self._job, self._name, self._seconds)
        self._deadline = time.monotonic() + self._seconds

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        self._job._host.watch_step(self._job, self._name, None)
        if self.seconds_left() > 0:
            self._deadline = math.inf  # for the tasks that the function has left behind
            return
        if error is None or isinstance(error, asyncio.CancelledError | GeneratorExit | RunEnded):
            return
        if self._job._cause:
            return
        reason = f"timeout: {self.cause}"
        if not (decision := decision_of(error)):
            raise TimedOut(f"{reason}: {describe(error)}") from error
        if decision.reason is not None:
            reason += f": {describe(decision.reason)}"
        if decision.delay is None:
            raise GiveUp(reason) from error
        raise RetryAfter(decision.delay, reason) from error  # with a reason, it uses the try

    async def limit(self, value: Awaitable[Any]) -> Any:
        """Cancels the function at the deadline, and waits for its end.

        A cancelled to_thread would end the step while its thread goes on, so it is left to finish.
        """
        loop, task = asyncio.get_running_loop(), asyncio.current_task()
        assert task
        earlier_cancels, is_cancelled = task.cancelling(), False
        timer: asyncio.TimerHandle

        def expire() -> None:
            nonlocal timer, is_cancelled
            self._deadline = -math.inf  # an event loop can be slightly early
            if _awaits_thread(value):
                timer = loop.call_later(POLL_SECONDS, expire)
            else:
                is_cancelled = task.cancel()

        timer = loop.call_later(self.seconds_left(), expire)
        try:
            return await value
        except asyncio.CancelledError as error:
            if is_cancelled and task.cancelling() <= earlier_cancels + 1:
                raise TimeoutError from error
            raise
        finally:
            timer.cancel()
            if is_cancelled:
                task.uncancel()


class TimedOut(Failed):
    """The function of a step has raised an error after its timeout."""
