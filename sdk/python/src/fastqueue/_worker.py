"""A worker: its options, the thread of its stream, and its stop."""

import asyncio
import contextvars
import inspect
import math
from collections.abc import Awaitable, Callable
from concurrent.futures import Future, wait
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass
from datetime import timedelta
from functools import partial
from typing import Any, Self, TypeAlias, TypedDict, Unpack

from . import _clock as time
from ._calls import log
from ._errors import FastQueueError, invalid, name_queue
from ._event_loop import run_worker
from ._gevent import GreenletRunner, current_hub, start_real_thread
from ._job import Job
from ._message import seconds
from ._operations import In, Out, QueueCalls
from ._runners import TaskRunner, ThreadRunner
from ._settings import Settings, check_names
from ._signals import stop_signals
from ._slots import STEP, Runner, Slots
from ._stream import MAX_SUBSCRIBERS, Stream

Handler: TypeAlias = Callable[[Job[In]], Out] | Callable[[Job[In]], Awaitable[Out]]

_UNSUBSCRIBE_TIME = 2  # seconds for which a stop waits for the jobs that are on their way, to return them
_DRAINED_HANG_TIME = 2  # seconds for which it waits for jobs after the drain time


class WorkOptions(TypedDict, total=False):
    """How a worker runs the jobs of one queue."""

    concurrency: int
    """How many jobs run at a time. Threads share one CPU, so CPU-bound jobs need more processes instead. Default: 1."""
    visibility_timeout: float | timedelta
    """Seconds until other workers get the jobs of a worker that has died, from 2 to 43,200. Jobs can take longer.
    Default: 30, whatever the setting of the queue is."""
    time_limit: float | timedelta | None
    """Seconds after which a job is told to end. Two seconds later, its attempt has failed.
    A thread cannot be interrupted, so call `job.check()` in long loops. Default: none."""
    drain_time: float | timedelta
    """Seconds that running jobs get after a stop. Then they are told to end, and use no attempt.
    Keep it below the time after which your platform kills the process. Default: 30."""
    handle_signals: bool
    """Whether SIGTERM and Ctrl-C stop the worker. With False for any of its queues, the application must stop it.
    Default: True."""


@dataclass
class Assignment:
    queue: QueueCalls[Any, Any]
    runner: Callable[[Slots, asyncio.AbstractEventLoop | None], Runner]
    is_async: bool
    concurrency: int
    visibility: int
    time_limit: float
    drain_time: float


class Worker:
    """Runs the jobs of several queues, and keeps the contract of docs/worker-contract.md.

    A handler that returns has succeeded, and its value is the result. One that raises has failed, and the settings of its queue decide
    on the next attempt. Ordinary functions run in threads, and async functions in the event loop. The connection has a thread of its own.
    """

    def __init__(self) -> None:
        self._assignments: list[Assignment] = []
        self._stopped = math.inf  # when
        self._hurried = math.inf
        self._error: FastQueueError | None = None
        self._has_run = False
        self._hub: Any = None  # of gevent
        self._handles_signals = True

    def add(self, queue: QueueCalls[In, Out], handler: Handler[In, Out], **options: Unpack[WorkOptions]) -> Self:
        """Adds a queue with its own WorkOptions, before the worker runs. By default, one of its jobs runs at a time."""
        check_names(options, WorkOptions)
        if not isinstance(queue, QueueCalls) or self._has_run:
            raise invalid("Add queues from client.queue(name), before the worker runs.")
        if not callable(handler) or inspect.isgeneratorfunction(handler) or inspect.isasyncgenfunction(handler):
            raise invalid("The handler must be a function that takes a job, without yield.")
        concurrency, limit = options.get("concurrency", 1), options.get("time_limit")
        if type(concurrency) is not int or not 1 <= concurrency <= 100_000:
            raise invalid(f"concurrency must be a whole number from 1 to 100,000, but is {concurrency!r}.")
        if not 2 <= (visibility := math.ceil(seconds("visibility_timeout", options.get("visibility_timeout", 30)))) <= 43_200:
            raise invalid(f"visibility_timeout must be from 2 to 43,200 seconds, but is {visibility}.")
        is_async = inspect.iscoroutinefunction(handler) or inspect.iscoroutinefunction(type(handler).__call__)
        time_limit = seconds("time_limit", limit) if limit else math.inf
        drain_time = seconds("drain_time", options.get("drain_time", 30))
        if not isinstance(handles_signals := options.get("handle_signals", True), bool):
            raise invalid(f"handle_signals must be True or False, but is {handles_signals!r}.")
        self._handles_signals &= handles_signals

        def runner(slots: Slots, loop: asyncio.AbstractEventLoop | None) -> Runner:
            if self._hub is not None and not is_async:
                return GreenletRunner(self._hub, slots, queue, handler, loop)
            return TaskRunner(slots, queue, handler, loop) if is_async and loop else ThreadRunner(slots, queue, handler, loop)

        self._assignments.append(Assignment(queue, runner, is_async, concurrency, visibility, time_limit, drain_time))
        return self

    def run(self) -> None:
        """Runs jobs until stop, or in the main thread until SIGTERM or Ctrl-C. A second signal ends the drain time.

        It outlives failures of the cluster. It raises FastQueueError if the credential is rejected, a queue is missing, or the
        first connection cannot be made.
        """
        if asyncio._get_running_loop():
            raise invalid("This would block the event loop. Use AsyncClient and await queue.work(...), or await worker.run_async().")
        if any(assignment.is_async for assignment in self._assignments):
            run_worker(self._run_in_loop(is_guest=False))
        else:
            with self._signals(is_guest=False):
                ended = self._start(None)
                while not wait([ended], STEP).done:  # a signal that reaches another thread does not end a wait of this one
                    pass
            ended.result()

    async def run_async(self) -> None:
        """Like run, with async handlers in the current event loop. Cancelling its task is a graceful stop.

        The application's own handler for SIGTERM or Ctrl-C is called when the jobs have ended.
        """
        await self._run_in_loop(is_guest=True)

    def _signals(self, *, is_guest: bool) -> AbstractContextManager[None]:
        return stop_signals(self._stop, is_guest=is_guest) if self._handles_signals else nullcontext()

    async def _run_in_loop(self, *, is_guest: bool) -> None:
        if not is_guest:
            time.unfreeze_loop()
        with self._signals(is_guest=is_guest):
            ended, cancelled = asyncio.wrap_future(self._start(asyncio.get_running_loop())), None
            while not ended.done():
                try:
                    await asyncio.wait([ended], timeout=STEP)
                except asyncio.CancelledError as error:
                    self.stop()
                    cancelled = error
        ended.result()
        if cancelled:
            raise cancelled

    def stop(self) -> None:
        """Begins a graceful stop, and returns at once. Any thread, job or signal handler can call it."""
        self._stop(hurry=False)

    def _stop(self, hurry: bool) -> None:
        self._stopped = min(self._stopped, time.monotonic())
        if hurry:
            self._hurried = min(self._hurried, time.monotonic())

    def _is_stopped(self) -> bool:
        return self._stopped < math.inf

    def _fail(self, error: FastQueueError, queue: str = "") -> None:
        name_queue(error, queue)
        if self._error is None:  # nobody may be waiting for a worker in the background
            log.error("The worker stops: %s", error)
            self._error = error
        self.stop()

    def _start(self, loop: asyncio.AbstractEventLoop | None) -> Future[None]:
        if self._has_run or not self._assignments:
            raise invalid("A worker runs once, and needs a queue from add first.")
        self._has_run = True
        self._hub = current_hub()
        ended: Future[None] = Future()
        context = contextvars.copy_context()

        def serve() -> None:
            try:
                ended.set_result(context.run(asyncio.run, self._serve(loop)))
            except BaseException as error:
                ended.set_exception(error)

        start_real_thread(serve, "fastqueue-stream")
        return ended

    async def _serve(self, loop: asyncio.AbstractEventLoop | None) -> None:
        time.unfreeze_loop()
        streams: list[Stream] = []
        latest: dict[Settings, Stream] = {}
        all_slots = []
        for one in self._assignments:
            settings = one.queue._api.settings
            if not (stream := latest.get(settings)) or len(stream.subscribers) == MAX_SUBSCRIBERS:
                stream = latest[settings] = Stream(settings)
                streams.append(stream)
            fail = partial(self._fail, queue=one.queue.name)
            slots = Slots(stream, one.queue.name, one.concurrency, one.visibility, one.time_limit, fail, self._is_stopped)
            slots.runner = one.runner(slots, loop)
            stream.add(slots, one.visibility)
            all_slots.append(slots)
        tasks = [asyncio.create_task(self._connect(stream)) for stream in streams]
        try:
            await self._watch(all_slots, streams, tasks)
        finally:
            for slots in all_slots:
                slots.close()
                slots.runner.close()
        if self._error:
            raise self._error

    async def _connect(self, stream: Stream) -> None:
        try:
            await stream.run()
        except FastQueueError as error:
            self._fail(error)

    async def _watch(self, all_slots: list[Slots], streams: list[Stream], tasks: list[asyncio.Task[None]]) -> None:
        """Returns when the worker has stopped, and all messages are settled or no node has responded in time."""
        patience = max(_DRAINED_HANG_TIME + 1, *(one.queue._api.settings.timeout for one in self._assignments))
        idle = math.inf  # when the last job has ended after the stop
        while True:
            await asyncio.sleep(STEP)
            now, last_drain = time.monotonic(), 0.0
            for task in tasks:
                if task.done():
                    task.result()
            for stream in streams:
                stream.check(now)
            for slots, one in zip(all_slots, self._assignments, strict=True):
                if now >= self._stopped and slots.wants_jobs and (running := slots.stop()) and one.drain_time < math.inf:
                    log.warning("Stopping: waiting up to %g s for %d jobs in %s", one.drain_time, running, slots.queue)
                if now >= (drained := min(self._stopped + one.drain_time, self._hurried)):
                    slots.drain(drained + _DRAINED_HANG_TIME)
                last_drain = max(last_drain, drained)
                slots.check(now)
            is_receiving = now < self._stopped + _UNSUBSCRIBE_TIME and (now < self._stopped or any(s.is_subscribed() for s in streams))
            held = sum(slots.held for slots in all_slots)
            if not is_receiving and not held:
                return
            if now >= self._stopped and not any(slots.runs_jobs() for slots in all_slots):
                idle = min(idle, now)
            if now > min(idle, last_drain) + patience:
                log.warning("No node has confirmed the end of %d jobs. They can run again when their leases expire", held)
                return
