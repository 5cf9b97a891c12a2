"""The worker of an App: its slots, its start and its health port."""

import asyncio
import copy
import itertools
import logging
from collections.abc import Callable, Sequence
from contextlib import ExitStack, suppress
from typing import Any

from .. import _clock as time
from .._engine._gate import gate
from .._engine._slots import STEP, Slots
from .._errors import FastQueueError, UpgradeError, invalid, is_temporary
from .._net._calls import Api, Call, log
from .._net._stream import Stream
from .._settings import check_names
from .._steps._flow import waker
from .._warnings import warn_once
from .._work_options import WorkOptions, count
from .._worker import Worker
from ._declared import JobType
from ._options import suggestion
from ._types import DeadPayloads
lazy from ._app import App

_SLOTS = 10
_LONG_RUN_SECONDS = 600
_BLOCKED_SECONDS = 60


class AppWorker(Worker):
    def __init__(self, app: App, only: Sequence[str] | None, health_port: int | None, overrides: WorkOptions) -> None:
        super().__init__()
        check_names(overrides, WorkOptions)
        app._check()
        self._app, self._is_ready, self._is_blocked = app, False, False
        self._port = None if health_port is None else count("health_port", health_port, 65_535)
        self._overrides, self._runs_all, self._share_size = overrides, only is None, _SLOTS
        jobs = self._jobs()
        names = jobs if only is None else [only] if isinstance(only, str) else only
        self._names: list[str] = []
        for name in dict.fromkeys(map(app._full_name, names)):
            if not (job := jobs.get(name)):
                raise invalid(f"There is no function for {name}. {suggestion(name, jobs)}")
            self._add_job(job)
        if not self._names:
            raise invalid(f"The app {app.name} has no job to run. Import the modules with @app.job first.")

    def _jobs(self) -> dict[str, JobType[Any, Any]]:
        return {one.name: one for one in self._app._own() if isinstance(one, JobType)}

    def _add_job(self, job: JobType[Any, Any]) -> None:
        options: Any = {key: job._given[key] for key in WorkOptions.__annotations__ if key in job._given}
        options |= {"middleware": (), **self._overrides}  # the job brings its own middleware
        own_slots = options.get("processes") or options.get("concurrency")
        self._assign(job, job, {"concurrency": own_slots or _SLOTS} | options)
        self._assignments[-1].has_own_slots = bool(own_slots) or self._assignments[-1].is_async
        self._names.append(job.name)

    async def _add_late_queues(self, join: Callable[[], list[Stream]], tasks: list[asyncio.Task[None]]) -> None:
        """A job that imports a module can declare further jobs. Their hints can be unreadable until that import has ended."""
        while self._runs_all and not self._is_stopped():
            for name in self._jobs().keys() - set(self._names):
                try:
                    await self._keep_setting_up([name])
                    self._add_job(self._jobs()[name])
                    tasks += [asyncio.create_task(self._connect(stream)) for stream in join()]
                    log.info("Also working on %s", name)
                except FastQueueError as error:
                    warn_once(f"The worker cannot run {name} yet: {error}")
                    await asyncio.sleep(1)
            await asyncio.sleep(STEP)

    def run(self) -> None:
        if not log.hasHandlers():
            logging.basicConfig(level=logging.INFO, format="%(asctime)s %(levelname)s %(message)s")
        super().run()

    def _set_up(self, api: Api, names: list[str]) -> Call[None]:
        return self._app._deployment.for_worker(api, names)

    async def _keep_setting_up(self, names: list[str]) -> None:
        api = Api(copy.copy(self._app._api().settings))
        api.settings.retry_timeout = 0  # so that the first failure is reported at once
        for failures in itertools.count():
            try:
                await api.run_async(self._set_up(api, names))
                break
            except FastQueueError as error:
                if not (is_temporary(error) or isinstance(error, UpgradeError)):
                    raise
                if failures % 30 == 0:
                    log.warning('%s For development, "fastqueue dev" starts a node. The worker keeps trying.', error)
            finally:
                await api.close_async()
            await asyncio.sleep(1)

    async def _serve(self, loop: asyncio.AbstractEventLoop | None) -> None:
        time.unfreeze_loop()
        with ExitStack() as stack:
            stack.callback(self.stop)
            try:
                if self._port:
                    stack.callback((await asyncio.start_server(self._answer_probe, port=self._port)).close)
            except OSError as error:
                raise invalid(f"Cannot open the health port {self._port}: {error}. Choose another one.") from None
            setup = asyncio.create_task(self._keep_setting_up(self._names))
            while not (await asyncio.wait([setup], timeout=STEP))[0]:
                if self._is_stopped():
                    return
            setup.result()
            if loop:
                stack.callback(asyncio.create_task(self._watch_loop(loop)).cancel)
            await super()._serve(loop)

    async def _watch_loop(self, loop: asyncio.AbstractEventLoop) -> None:
        """The probes are answered in another thread than the one that runs async jobs."""
        while not loop.is_closed():
            loop.call_soon_threadsafe(waker(responded := asyncio.Event()))
            try:
                await asyncio.wait_for(responded.wait(), _BLOCKED_SECONDS)
            except TimeoutError:
                self._is_blocked = True
                log.warning("The event loop has been blocked for a minute, so /health fails. Move blocking calls to asyncio.to_thread.")
                await responded.wait()
                self._is_blocked = False
            await asyncio.sleep(1)

    async def _watch(self, all_slots: list[Slots], streams: list[Stream], tasks: list[asyncio.Task[None]]) -> None:
        tasks.append(asyncio.create_task(self._report(all_slots, streams)))
        await super()._watch(all_slots, streams, tasks)

    async def _report(self, all_slots: list[Slots], streams: list[Stream]) -> None:
        while not (streams and all(stream.is_subscribed() for stream in streams)):
            await asyncio.sleep(STEP / 5)
        self._is_ready = True
        log.info("Working on %s", ", ".join(self._names))
        while True:
            await asyncio.sleep(_LONG_RUN_SECONDS / 100)
            with gate.lock:
                slow = [one.queue for one in all_slots if time.monotonic() - one.oldest() > _LONG_RUN_SECONDS]
            for name in slow:
                warn_once(f"A job in {name} has run for more than ten minutes. If it can hang, give it a time_limit.")

    async def _answer_probe(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with suppress(OSError, EOFError, IndexError, asyncio.LimitOverrunError, asyncio.CancelledError):
            path = (await asyncio.wait_for(reader.readuntil(b"\r\n\r\n"), 5)).split()[1].partition(b"?")[0]
            health = "503 Service Unavailable" if self._is_blocked else "200 OK"
            ready = health if self._is_ready and not self._is_stopped() else "503 Service Unavailable"
            status = {b"/health": health, b"/ready": ready}.get(path, "404 Not Found")
            writer.write(f"HTTP/1.1 {status}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n".encode())
        writer.close()


class WorkerForTests(AppWorker):
    """Its queues exist before it runs. It creates no schedule, which would send jobs at random moments."""

    def __init__(self, app: App, only: Sequence[str] | None, overrides: WorkOptions) -> None:
        super().__init__(app, only, None, overrides)
        app._api().run(app._deployment.for_send(app._api(), self._names, "work"))

    async def _keep_setting_up(self, names: list[str]) -> None:
        if names is not self._names:
            await super()._keep_setting_up(names)


def prepare_fake(job: JobType[Any, Any], handler: Callable[..., Any]) -> Callable[..., Any]:
    """Creates the queue of a job for which a test has its own handler, and returns what the worker runs."""
    job._api.run(job._app._deployment.for_send(job._api, [] if job._is_remote else [job.name], "work"))
    if job._is_remote:
        job._api.run(job._create({}, defaults="job"))
    if not isinstance(job._payloads, DeadPayloads):
        return handler
    fake = JobType[Any, Any](job._app, job.name, {"middleware": ()}, job._types)  # builds the Dead
    fake._function = handler
    return fake
