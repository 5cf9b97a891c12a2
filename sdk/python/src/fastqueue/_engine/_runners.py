"""Runs handlers: ordinary functions in threads, and async functions as tasks of the user's event loop."""

import asyncio
import contextvars
import threading
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass, field
from queue import SimpleQueue
from typing import Any

from .. import _tracing
from .._awaiting import UNFINISHED, finished
from .._clock import unfreeze_loop
from .._databases import _django
from .._databases._autocommit import restoring_autocommit_async
from .._endings import DRAINED
from .._forks import EndsForks
from .._job import Job
from .._log_context import current_job
from .._outcome import Outcome, after_error, after_return
from .._steps._step_run import send_clean_up
from .._threads import to_thread
from ._event_loop import run_job
from ._gate import gate
from ._handler import Handling, Wait, cancel_when_told
from ._lease import Lease
from ._slots import Slots


async def _await(job: Job[Any], value: Awaitable[Any], *, in_own_loop: bool = False) -> Any:
    if in_own_loop:
        unfreeze_loop()
    if task := asyncio.current_task():
        cancel_when_told(job, task)
    try:
        with EndsForks():
            result = await finished(await restoring_autocommit_async(job, value), job)
        if job._flow:
            job._flow.check_awaited()
        return result
    except BaseException as error:
        job._request_pauses(error)
        raise
    finally:
        if job._flow:
            await job._flow.join_async()


def waiting_in(loop: asyncio.AbstractEventLoop | None) -> Wait:
    """Without a loop, each job gets its own."""
    if loop:
        return lambda job, value: asyncio.run_coroutine_threadsafe(_await(job, value), loop).result()
    return lambda job, value: run_job(_await(job, value, in_own_loop=True))


@dataclass
class Threads:
    """Queues that share slots share their threads, too. Otherwise each of 200 job types would keep ten threads of its own."""

    limit: int = 0  # one for each slot, because each thread can keep a database connection
    count: int = 0  # without the abandoned ones
    idle: int = 0  # threads that wait, minus the turns that wait
    turns: SimpleQueue[ThreadRunner | None] = field(default_factory=SimpleQueue)

    def allow(self, limit: int) -> None:
        """Raises the limit. A turn that was meant for a thread that has a job then gets a new thread."""
        self.limit = max(self.limit, limit)
        if self.idle < 0 and self.count < self.limit and (runner := self.turns.get()):
            self.idle += 1
            runner.wake(1)


class ThreadRunner:
    """Starts threads as they are needed, up to the concurrency. They are daemons, so a job that hangs cannot keep the process alive."""

    starts_at_once = 1  # each thread wakes the next, so short jobs need few

    def __init__(self, slots: Slots, run: Callable[[Lease], Outcome | None], threads: Threads | None = None) -> None:
        self._slots = slots
        self._run = run
        self._context = contextvars.copy_context()
        self._threads = threads or Threads()
        self._threads.limit = max(self._threads.limit, slots.concurrency)

    def wake(self, times: int) -> None:
        threads = self._threads
        if threads.idle <= 0 and threads.count < threads.limit:
            try:
                threading.Thread(target=self._serve, name=f"fastqueue-{self._slots.queue}", daemon=True).start()
                threads.count += 1
                return
            except RuntimeError:  # the system has no more threads, so the job waits for a busy one
                if not threads.count:
                    raise
        threads.idle -= 1
        threads.turns.put(self)

    def abandon(self) -> None:
        self._threads.count -= 1
        self._threads.allow(self._slots.concurrency)

    def close(self) -> None:
        for _ in range(self._threads.count):
            self._threads.turns.put(None)

    def _serve(self) -> None:
        runner: ThreadRunner | None = self
        while runner and runner._run_waiting():
            with gate.lock:
                self._threads.idle += 1
            if runner := self._threads.turns.get():
                threading.current_thread().name = f"fastqueue-{runner._slots.queue}"
        _django.release()

    def _run_waiting(self) -> bool:
        """Runs jobs until none waits. Returns False if the worker has given up on one."""
        is_woken = True
        while lease := self._slots.take(is_woken):
            is_woken = False
            if not self._slots.finish(lease, self._context.copy().run(self._run, lease), takes_next=True):
                return False
        return True


class TaskRunner:
    """A job is taken in the first step of its task, so a blocked event loop takes none."""

    starts_at_once = 100  # a turn of the event loop for each job would cost more than a short job

    def __init__(self, slots: Slots, handling: Handling, loop: asyncio.AbstractEventLoop) -> None:
        self._slots = slots
        self._handling = handling
        self._loop = loop
        self._context = contextvars.copy_context()
        self._tasks: set[asyncio.Task[None]] = set()  # an event loop has only weak references

    def wake(self, times: int) -> None:
        if asyncio._get_running_loop() is self._loop:
            self._start(times)
        else:
            with suppress(RuntimeError):  # the loop is closed
                self._loop.call_soon_threadsafe(self._start, times)

    def abandon(self) -> None:
        pass

    def close(self) -> None:
        pass

    def _start(self, times: int) -> None:
        for _ in range(times):
            # Unlike create_task, this ignores an eager task factory, which would run the job while the caller holds the lock.
            self._tasks.add(asyncio.Task(self._serve(), loop=self._loop, context=self._context.copy()))

    async def _serve(self) -> None:
        task = asyncio.current_task()
        assert task is not None
        if lease := self._slots.take(is_woken=True):
            self._slots.finish(lease, await self._run(lease.job, task), takes_next=False)
        self._tasks.discard(task)

    async def _run(self, job: Job[Any], task: asyncio.Task[None]) -> Outcome | None:
        cancel_when_told(job, task)
        current_job.set(job)
        job._handler = self._handling._handler
        try:
            with _tracing.processing(job.queue, job._message):
                try:
                    with EndsForks():
                        value = await restoring_autocommit_async(job, self._handling.start(self._handling.decode(job)))
                        if job._flow or isinstance(value, UNFINISHED):
                            value = await finished(value, job)
                    if job._flow:
                        job._flow.check_awaited()
                except BaseException as error:
                    job._request_pauses(error)
                    flow = job._flow
                    if not (flow and (await flow.close_async() or (job._sends and await to_thread(send_clean_up, flow, error)))):
                        raise
                    value = None
                ended = job._flow and await job._flow.close_async() and job._flow.outcome()
                return ended or after_return(job, value, self._handling.results)
        except BaseException as error:
            if isinstance(error, asyncio.CancelledError) and task.cancelling():
                job._cause = job._cause or DRAINED  # the event loop is shutting down
            return after_error(job, error)
        finally:
            job._interrupt = job._handler = None
            _django.after_job()
