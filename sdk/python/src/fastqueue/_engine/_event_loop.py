"""Event loops for handlers. Unlike those of asyncio.run, they let the worker and its process end while a job hangs."""

import asyncio
import os
import threading
from collections import deque
from collections.abc import Callable, Coroutine
from concurrent.futures import Future, ThreadPoolExecutor, wait
from functools import partial
from typing import Any

from .._databases import _django
from .._net._calls import log

_CLEANUP_TIME = 2  # seconds for what jobs have left behind
_MAX_THREADS = min(32, (os.cpu_count() or 1) + 4)  # as in asyncio


class _Call(Future[Any]):
    def __init__(self, function: Callable[[], Any], abandon: Callable[[_Call], None]) -> None:
        super().__init__()
        self._function = function
        self._abandon = abandon

    def cancel(self) -> bool:
        self._abandon(self)
        return super().cancel()

    def run(self) -> None:
        if self.set_running_or_notify_cancel():
            try:
                self.set_result(self._function())
            except BaseException as error:
                self.set_exception(error)


class _DaemonExecutor(ThreadPoolExecutor):
    """Runs asyncio.to_thread, which needs this base class. A call whose task was cancelled no longer counts towards the limit."""

    def __init__(self) -> None:
        super().__init__()
        self._changed = threading.Condition()
        self._waiting: deque[_Call] = deque()
        self._running: set[_Call] = set()
        self._abandoned: set[_Call] = set()
        self._free = 0  # threads without a call
        self._is_closed = False

    def submit(self, fn: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Future[Any]:
        with self._changed:
            self._waiting.append(call := _Call(partial(fn, *args, **kwargs), self._abandon))
            self._changed.notify()
            self._grow()
        return call

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:
        with self._changed:
            self._is_closed = True
            self._changed.notify_all()

    def unfinished(self) -> list[Future[Any]]:
        with self._changed:
            return [*self._waiting, *self._running, *self._abandoned]

    def _abandon(self, call: _Call) -> None:
        with self._changed:
            if call in self._running:
                self._running.remove(call)
                self._abandoned.add(call)
                self._grow()

    def _grow(self) -> None:
        if self._free < min(len(self._waiting), _MAX_THREADS - len(self._running)):
            threading.Thread(target=self._serve, name="fastqueue-asyncio", daemon=True).start()
            self._free += 1

    def _serve(self) -> None:
        while self._run_next():
            pass
        _django.release()

    def _run_next(self) -> bool:
        with self._changed:
            self._changed.wait_for(lambda: self._waiting or self._is_closed)
            self._free -= 1
            if not self._waiting:
                return False
            self._running.add(call := self._waiting.popleft())
        call.run()
        _django.after_job()
        with self._changed:
            if call in self._abandoned:  # another thread has taken the place of this one
                self._abandoned.remove(call)
                return False
            self._running.remove(call)
            self._free += 1
            return True


def run_job(job: Coroutine[Any, Any, Any]) -> Any:
    """Runs one job in the thread of its slot, and waits for all its calls."""
    executor = _DaemonExecutor()
    try:
        with asyncio.Runner() as runner:
            runner.get_loop().set_default_executor(executor)
            return runner.run(job)
    finally:
        wait(executor.unfinished())


def run_worker(worker: Coroutine[Any, Any, None]) -> None:
    """Runs a worker, and then waits a short time for the tasks and calls that are left."""
    runner, executor = asyncio.Runner(), _DaemonExecutor()
    loop = runner.get_loop()
    loop.set_default_executor(executor)
    main = loop.create_task(worker)
    try:
        runner.run(asyncio.wait_for(main, None))
    finally:
        try:
            loop.run_until_complete(_clean_up(main, executor))
        finally:
            asyncio.set_event_loop(None)
            loop.close()  # Runner.close would wait without a limit


async def _clean_up(main: asyncio.Task[None], executor: _DaemonExecutor) -> None:
    tasks = asyncio.all_tasks() - {asyncio.current_task()}
    for task in tasks:
        task.cancel()
    await asyncio.wait([main])  # after an exception such as SystemExit, the worker has yet to stop
    _, hung = await asyncio.wait([main, *tasks, *map(asyncio.wrap_future, executor.unfinished())], timeout=_CLEANUP_TIME)
    if hung:
        log.warning("The worker ends, although %d tasks or threads of its jobs have not returned", len(hung))
    await asyncio.wait([asyncio.create_task(asyncio.get_running_loop().shutdown_asyncgens())], timeout=_CLEANUP_TIME)
