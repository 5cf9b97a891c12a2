"""A worker: its options, the thread of its stream, and its stop."""

import asyncio
import contextvars
import math
from collections.abc import Callable
from concurrent.futures import Future, wait
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass
from functools import partial
from typing import Any, Self, Unpack

from . import _clock as time
from ._children import _program
from ._children._pool import Pool
from ._databases import _django
from ._databases._sessions import watch_sessions
from ._engine._batch import BatchHandling
from ._engine._batch_slots import BatchSlots
from ._engine._event_loop import run_worker
from ._engine._gevent import GreenletRunner, current_hub, start_real_thread
from ._engine._handler import Handler as Handler
from ._engine._handler import checked_middleware, handling_for
from ._engine._lifespans import Lifespans
from ._engine._runners import TaskRunner, ThreadRunner, Threads, waiting_in
from ._engine._share import Share
from ._engine._signals import has_postponed_handler, stop_signals
from ._engine._slots import STEP, Runner, Slots
from ._engine._until_empty import wait_until_empty
from ._errors import FastQueueError, invalid, name_queue
from ._message import seconds
from ._net._calls import log, restore_log
from ._net._stream import MAX_SUBSCRIBERS, Stream
from ._operations import QueueCalls
from ._settings import Settings, check_names
from ._temporary_queues import check_consumer
from ._warnings import warn_once
from ._work_options import WorkerOptions, check_batch, count, pool_of, switch
from ._work_options import WorkOptions as WorkOptions

_UNSUBSCRIBE_TIME = 2  # seconds for which a stop waits for the jobs that are on their way, to return them
_DRAINED_HANG_TIME = 2  # seconds for which it waits for jobs after the drain time
_POSTPONED_HANDLER = (
    "The application's signal handler is called only when the jobs have ended. "
    "If it must tell them to end, use handle_signals=False, and let it call worker.stop()."
)


@dataclass
class Assignment:
    queue: QueueCalls[Any, Any]
    runner: Callable[[Slots, asyncio.AbstractEventLoop | None], Runner]
    is_async: bool
    concurrency: int
    visibility: int
    time_limit: float
    drain_time: float
    pool: Pool | None = None  # its own child processes
    slots: Callable[..., Slots] = Slots
    keep_slot: bool = False
    has_own_slots: bool = False  # even if the other queues of the worker share theirs


class Worker:
    """Runs the jobs of several queues, and keeps the contract of sdk/worker-contract.md.

    A handler that returns has succeeded, and its value is the result. One that raises has failed, and the settings of its queue decide
    on the next attempt. Ordinary functions run in threads, and async functions in the event loop. The connection has a thread of its own.
    WorkerOptions can make the queues share their slots or child processes, and wrap all handlers in middleware.

    Inside a web server, give the queues `handle_signals=False`, and call `stop` when the server shuts down. In an async server,
    start `run_async` as a task, and await it after `stop`. With gunicorn, never start a worker during the import, because threads do not
    survive the fork. Start a thread with `run` in the hook post_worker_init, and stop and join it in worker_exit. Set
    graceful_timeout above the longest request plus `drain_time`, and timeout above twice `drain_time`.
    """

    def __init__(self, **options: Unpack[WorkerOptions]) -> None:
        check_names(options, WorkerOptions)
        self._pool = pool_of(options)
        shared = self._pool.size if self._pool else options.get("concurrency")
        self._shared = None if shared is None else count("concurrency", shared)
        self._share_size = self._shared  # An App has shared slots that do not limit its jobs with a concurrency of their own.
        if (order := options.get("order", "turns")) not in ("turns", "added"):
            raise invalid(f'order must be "turns" or "added", but is {order!r}.')
        if order == "added" and not self._shared:
            raise invalid('order="added" needs concurrency or processes, because each queue has its own slots without them.')
        self._takes_turns = order == "turns"
        self._middleware = checked_middleware(options.get("middleware", ()))
        self._until_empty = switch("until_empty", options.get("until_empty", False))
        self._assignments: list[Assignment] = []
        self._handlers: dict[object, object] = {}  # by the name of the queue and the addresses of its cluster
        self._stopped = math.inf  # when
        self._hurried = math.inf
        self._error: FastQueueError | None = None
        self._has_run = False
        self._lifespans = Lifespans()
        self._threads = Threads()
        self._hub: Any = None  # of gevent
        self._handles_signals = True
        self._hang_seconds: float = _DRAINED_HANG_TIME

    def add[In, Out](self, queue: QueueCalls[In, Out], handler: Handler[In, Out], **options: Unpack[WorkOptions]) -> Self:
        """Adds a queue with its own WorkOptions, before the worker runs.

        By default, one of its jobs runs at a time. If the worker has concurrency or processes, it can use all of those.
        """
        check_names(options, WorkOptions)
        if not isinstance(queue, QueueCalls) or self._has_run:
            raise invalid("Add queues from client.queue(name), before the worker runs.")
        self._assign(queue, handler, options)
        return self

    def _assign[In, Out](self, queue: QueueCalls[In, Out], handler: Handler[In, Out], options: WorkOptions) -> None:
        middleware = self._middleware + checked_middleware(options.get("middleware", ()))
        handling = handling_for(handler, middleware, queue._payloads, queue._results)
        if (own_pool := pool_of(options)) and self._pool:
            raise invalid("The queues of this worker share its processes. Limit one of them with concurrency.")
        concurrency = own_pool.size if own_pool else count("concurrency", options.get("concurrency", self._shared or 1))
        if not 2 <= (visibility := math.ceil(seconds("visibility_timeout", options.get("visibility_timeout", 30)))) <= 43_200:
            raise invalid(f"visibility_timeout must be from 2 to 43,200 seconds, but is {visibility}.")
        time_limit = math.inf if (limit := options.get("time_limit")) is None else seconds("time_limit", limit)
        if not time_limit:
            raise invalid(f"Queue {queue.name}: time_limit must be above 0. For no limit, leave it out.")
        drain_time = seconds("drain_time", options.get("drain_time", 30))
        keep_slot = switch("keep_slot", options.get("keep_slot", False))
        self._handles_signals &= switch("handle_signals", options.get("handle_signals", True))
        self._until_empty |= switch("until_empty", options.get("until_empty", False))
        check_consumer(queue, queue.name)
        if self._handlers.setdefault((queue.name, *queue._api.settings.addresses), handler) != handler:
            raise invalid(f"Queue {queue.name} has two handlers, so chance would choose. Give each type of job its own queue.")
        pool = own_pool or self._pool
        slots_type: Callable[..., Slots] = Slots
        if isinstance(handling, BatchHandling):
            check_batch(queue.name, handling.size, concurrency, pool)
            slots_type = partial(BatchSlots, handling)
        if own_pool and self._has_run:
            own_pool.prepare()
        in_child = partial(pool.run, pool.add(handling)) if pool else None

        def runner(slots: Slots, loop: asyncio.AbstractEventLoop | None) -> Runner:
            # A handler may rely on its only thread, or keep something large in each of its few threads.
            threads = self._threads if slots._share and 1 < concurrency == self._share_size else None
            if in_child:
                return ThreadRunner(slots, in_child, threads)
            wait = waiting_in(loop)
            if isinstance(slots, BatchSlots):  # the thread of an async batch waits for the event loop
                run = partial(slots.run, wait)
                return ThreadRunner(slots, run) if self._hub is None else GreenletRunner(self._hub, slots, run)
            if self._hub is not None and not handling.is_async:
                return GreenletRunner(self._hub, slots, lambda lease: handling.run(lease.job, wait))
            if handling.is_async and loop:
                return TaskRunner(slots, handling, loop)
            return ThreadRunner(slots, lambda lease: handling.run(lease.job, wait), threads)

        is_async, concurrency = handling.is_async and not pool, min(concurrency, self._shared or concurrency)
        self._assignments.append(
            Assignment(queue, runner, is_async, concurrency, visibility, time_limit, drain_time, own_pool, slots_type, keep_slot)
        )
        self._assignments[-1].has_own_slots = slots_type is not Slots
        if handling.lifespan:
            self._lifespans.functions.append(handling.lifespan)

    def run(self) -> None:
        """Runs jobs until stop, or in the main thread until SIGTERM or Ctrl-C. A second signal ends the drain time.

        It outlives failures of the cluster. It raises FastQueueError if the credential is rejected, a queue is missing, the
        first connection cannot be made, or a child process cannot import the program.
        """
        if asyncio._get_running_loop():
            raise invalid("This would block the event loop. Use AsyncClient and await queue.work(...), or await worker.run_async().")
        with self._lifespans.blocking():
            if self._lifespans.for_loop or any(assignment.is_async for assignment in self._assignments):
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
        with self._lifespans.blocking():
            await self._run_in_loop(is_guest=True)

    def _signals(self, *, is_guest: bool) -> AbstractContextManager[None]:
        return stop_signals(self._stop, is_guest=is_guest) if self._handles_signals else nullcontext()

    async def _run_in_loop(self, *, is_guest: bool) -> None:
        if not is_guest:
            time.unfreeze_loop()
        async with self._lifespans.in_loop():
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
        if _program.is_loading:
            raise invalid(f"The program starts a worker while a child process imports it. {_program.ADVICE}")
        restore_log()
        watch_sessions()
        _django.watch()
        _django.in_async_thread(_django.watch)
        self._hub = current_hub()
        for pool in self._pools():
            if self._hub is not None:
                raise invalid("processes does not work under gevent. Run this worker without its monkey patches.")
            pool.prepare()
        self._has_run = True
        ended: Future[None] = Future()
        context = contextvars.copy_context()

        def serve() -> None:
            try:
                ended.set_result(context.run(asyncio.run, self._serve(loop)))
            except BaseException as error:
                ended.set_exception(error)

        start_real_thread(serve, "fastqueue-stream")
        return ended

    def _pools(self) -> list[Pool]:
        return [pool for pool in (self._pool, *(one.pool for one in self._assignments)) if pool]

    async def _serve(self, loop: asyncio.AbstractEventLoop | None) -> None:
        time.unfreeze_loop()
        streams: list[Stream] = []
        all_slots: list[Slots] = []

        def wake() -> None:
            for stream in streams:
                stream.wake()

        share = Share(self._share_size, self._takes_turns, wake, self._threads.allow) if self._share_size else None

        def join() -> list[Stream]:
            """Gives slots to the assignments that have none, and returns their new streams."""
            latest: dict[Settings, Stream] = {}
            known = len(streams)
            for one in self._assignments[len(all_slots) :]:
                settings = one.queue._api.settings
                if not (stream := latest.get(settings)) or len(stream.subscribers) == MAX_SUBSCRIBERS:
                    runs_steps = one.slots is Slots or one.queue._is_of_app  # unlike Celery and Django
                    streams.append(stream := Stream(settings, runs_steps=runs_steps))
                    latest[settings] = stream
                all_slots.append(self._slots_for(one, stream, share, loop))
            return streams[known:]

        try:
            join()
            await self._start_children(share)
            if self._pools() and self._is_stopped():
                streams.clear()
            tasks = [asyncio.create_task(self._connect(stream)) for stream in streams]
            if self._until_empty:
                tasks.append(asyncio.create_task(self._stop_when_empty(all_slots)))
            tasks.append(asyncio.create_task(self._add_late_queues(join, tasks)))
            await self._watch(all_slots, streams, tasks)
        finally:
            for slots in all_slots:
                slots.close()
                slots.runner.close()
            for pool in self._pools():
                pool.close()
        if self._error:
            raise self._error

    def _slots_for(self, one: Assignment, stream: Stream, share: Share | None, loop: asyncio.AbstractEventLoop | None) -> Slots:
        fail = partial(self._fail, queue=one.queue.name)
        shared = None if one.has_own_slots else share
        slots = one.slots(stream, one.queue.name, one.concurrency, one.visibility, one.time_limit, fail, self._is_stopped, shared)
        slots.runner = one.runner(slots, loop)
        slots.keep_slot = one.keep_slot
        slots.saves.until_empty = self._until_empty
        slots.saves.is_of_app = one.queue._is_of_app
        stream.add(slots, one.visibility)
        if one.pool:
            one.pool.open(slots.resize, self._fail)
        return slots

    async def _add_late_queues(self, join: Callable[[], list[Stream]], tasks: list[asyncio.Task[None]]) -> None:
        """Only the worker of an App can get further queues while it runs."""

    async def _start_children(self, share: Share | None) -> None:
        """No queue gets a job before all children have started, so a program that they cannot import uses no attempt."""
        if self._pool and share:
            self._pool.open(share.resize, self._fail)
        while not (self._is_stopped() or all(pool.is_ready for pool in self._pools())):
            await asyncio.sleep(STEP / 5)

    async def _stop_when_empty(self, all_slots: list[Slots]) -> None:
        try:
            await wait_until_empty(lambda: [one.queue for one in self._assignments], all_slots)
        except FastQueueError as error:
            self._fail(error)
        self.stop()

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
                if has_postponed_handler() and slots.runs_jobs():
                    warn_once(_POSTPONED_HANDLER, topic=(id(self), self._stopped))
                if now >= (drained := min(self._stopped + one.drain_time, self._hurried)):
                    slots.drain(drained + self._hang_seconds)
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
