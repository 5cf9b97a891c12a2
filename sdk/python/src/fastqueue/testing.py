"""Tests of your jobs: `run` needs no node, and `Node` is a real one.

With pytest, the fixtures `fastqueue_node` and `fastqueue_client` need no import.
"""

import asyncio
import math
import multiprocessing.util
import os
import secrets
import shutil
import socket
import subprocess
import tempfile
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import Future, wait
from contextlib import ContextDecorator, ExitStack, contextmanager
from datetime import datetime, timedelta
from functools import cache
from pathlib import Path
from typing import Any, Self, Unpack

from . import _clock as time
from ._app._app import App
from ._app._declared import JobType
from ._app._work import WorkerForTests, prepare_fake
from ._client import Client
from ._databases import _django
from ._errors import FastQueueError, UnavailableError, invalid
from ._message import seconds
from ._net._calls import Api
from ._operations import QueueCalls
from ._settings import Settings
from ._test_program import find_program
from ._test_recording import RecordedAction, Recording, recording
from ._test_run import FollowUp, Run, RunOptions, run, run_async, run_batch
from ._test_steps import TIMED_OUT
from ._threads import _run
from ._worker import Handler, Worker, WorkOptions

__all__ = [
    "TIMED_OUT",
    "FollowUp",
    "Node",
    "RecordedAction",
    "Recording",
    "Run",
    "RunOptions",
    "bound",
    "recording",
    "run",
    "run_async",
    "run_batch",
    "working",
]

_START_SECONDS = 60
_running = App._test_nodes
_workers: set[Worker] = set()  # those of `working` for which advance waits


def _free_address() -> str:
    with socket.create_server(("127.0.0.1", 0)) as server:
        return f"127.0.0.1:{server.getsockname()[1]}"


class Node:
    """Starts a real node in a temporary folder. Close it, or use it with `with`.

    `program` is the path of the server. By default, it is fastqueue in the PATH, or else that of the package fastqueue-server.
    `flags` are added to "fastqueue serve", which ignores your configuration file and FASTQUEUE_ variables.
    With `postgres`, the URL of your test database, the node also relays the rows of its outbox.
    `outbox_table` is that table, by default fastqueue_outbox.

    `url` and `api_key` give all rights for queues. `env` has them as variables for other processes.
    """

    def __init__(
        self,
        program: str | os.PathLike[str] = "fastqueue",
        *,
        flags: Sequence[str] = (),
        postgres: str | None = None,
        outbox_table: str | None = None,
    ) -> None:
        self._program, self._flags = find_program(program), list(flags)
        if postgres:
            self._flags += ["--postgres", postgres]
        if outbox_table:
            self._flags += ["--outbox-table", outbox_table]
        self.admin_password = secrets.token_hex(16)
        for attempts_left in reversed(range(5)):  # another program can take a free port first
            try:
                self._start(_free_address())
                return
            except BaseException as error:
                self.close()
                if not attempts_left or "address already in use" not in str(error):
                    raise

    def _start(self, address: str, **key: str) -> None:
        self._folder, self._has_advanced = Path(tempfile.mkdtemp(prefix="fastqueue-")), False
        password, log = self.admin_password, self._folder / "log"
        env = {name: value for name, value in os.environ.items() if not name.startswith("FASTQUEUE_")}
        if not any(str(flag).startswith(("--peers", "--standby", "--cluster-addr")) for flag in self._flags):
            env["FASTQUEUE_TEST_CLOCK"] = "true"
        flags = ["--data-dir", str(self._folder / "data"), "--http-addr", address, "--cluster-addr", _free_address()]
        with log.open("w") as output:
            self._process = subprocess.Popen(
                [self._program, "serve", *flags, "--disk-reserve", "1MiB", "--segment-bytes", "4MiB", *self._flags],
                env=env | {"FASTQUEUE_ADMIN_PASSWORD": password, "FASTQUEUE_CONFIG": os.devnull},
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
            )
        self.url = "http://" + address
        deadline = time.monotonic() + _START_SECONDS
        while True:
            try:
                self._call("none", "GET", "/readyz")
                token = self._call("none", "POST", "/v1/auth/login", {"username": "admin", "password": password})["access_token"]
                fields = {"name": "tests", "can": ["manage *"], "sqs": False, **key}
                self.api_key: str = self._call(token, "POST", "/v1/auth/api-keys", fields)["key"]
                break
            except FastQueueError as error:
                if self._process.poll() is not None or time.monotonic() > deadline:
                    raise UnavailableError(f"The node has not started: {log.read_text()[-2000:]}", code="no_response") from error
                time.sleep(0.02)
        self.env = {"FASTQUEUE_URL": self.url, "FASTQUEUE_API_KEY": self.api_key}
        _running.add(self.url)

    def _call(self, token: str, method: str, path: str, fields: object = None, wait: float = 0) -> Any:
        api = Api(Settings(self.url, {"api_key": token, "retry_timeout": 0}))
        return api.run(api.request(method, path, fields, wait=wait))

    def client(self) -> Client:
        """Returns a new client with all rights for queues."""
        return Client(self.url, api_key=self.api_key)

    def advance(self, duration: float | timedelta, *, timeout: float | timedelta = 30) -> datetime:
        """Skips `duration`, and lets the workers finish at each timer and schedule on the way.

        It returns the node's new time, or fails after `timeout` of real time. Numbers are seconds.
        """
        skip, wait = math.ceil(seconds("duration", duration)), math.ceil(seconds("timeout", timeout))
        queues = [one.queue for worker in list(_workers) for one in worker._assignments]
        names = [queue.name for queue in queues if queue._api.settings.addresses[0].url == self.url]
        fields = {"seconds": skip, "timeout_seconds": wait, "workers": names}
        self._has_advanced |= skip > 0
        response = self._call(self.api_key, "POST", "/v1/cluster/advance", fields, wait)
        return datetime.fromisoformat(response["time"])

    def reset(self) -> None:
        """Deletes all schedules, sets and queues, also topics and temporary queues.

        After `advance`, it starts a new node in the present, with the same `url` and `api_key`.
        """
        if self._has_advanced:
            self.close()
            self._start(self.url.removeprefix("http://"), key=self.api_key)
        for kind in ("schedules", "sets"):
            while items := self._call(self.api_key, "GET", f"/v1/{kind}")[kind]:
                for item in items:
                    self._call(self.api_key, "DELETE", f"/v1/{kind}/{item['name']}")
        with self.client() as client:
            while items := self._call(self.api_key, "GET", "/v1/queues?details=true&temporary=true")["queues"]:
                for item in sorted(items, key=lambda queue: any(map(queue.get, ("topic", "limiter")))):  # subscribers and members first
                    client.queue(item["name"]).delete()

    def close(self) -> None:
        """Ends the node and deletes its folder."""
        _running.discard(getattr(self, "url", ""))
        if process := getattr(self, "_process", None):
            process.kill()
            process.wait()
        shutil.rmtree(self._folder, ignore_errors=True)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


@cache
def _node_of_process(pid: int) -> Node:
    node = Node()
    multiprocessing.util.Finalize(None, node.close, exitpriority=0)  # parallel test runners skip atexit
    return node


def _set_environment(values: Mapping[str, str | None]) -> None:
    for name, value in values.items():
        if value is None:
            os.environ.pop(name, None)
        else:
            os.environ[name] = value


@contextmanager
def _redirected(node: Node) -> Iterator[None]:
    """PYTEST_FASTQUEUE tells the Apps of child processes that FASTQUEUE_URL is safe."""
    values = {"FASTQUEUE_API_KEY_FILE": None, "FASTQUEUE_TOKEN": None, "PYTEST_FASTQUEUE": "1", **node.env}
    with ExitStack() as stack:
        stack.callback(_set_environment, {name: os.environ.get(name) for name in values})
        _set_environment(values)
        for settings in list(Settings.from_environment):  # such as those that a module has created on import
            if settings.addresses[0].url not in _running:
                stack.enter_context(settings.redirected(node.url, node.api_key))
        yield


@contextmanager
def bound(node: Node | None = None) -> Iterator[Node]:
    """Empties a `node`, and lets every App and all clients of FASTQUEUE_URL use it during a `with` block.

    By default, the tests of a process share a node, which starts at the first call.
    """
    node = node or _node_of_process(os.getpid())
    node.reset()
    with _redirected(node), node.client() as client:

        def bind(given: Api | None) -> Api:
            """An App keeps its own client of a test node, which may have fewer permissions."""
            return given if given and given.settings.addresses[0].url in _running else client._api

        before, App._test_binding = App._test_binding, bind
        try:
            yield node
        finally:
            App._test_binding = before


class _Working(ContextDecorator):
    """The block begins when the lifespan is open."""

    def __init__(self, create: Callable[[], Worker]) -> None:
        self._create = create

    def __enter__(self) -> None:
        self._worker, self._ended = self._create(), Future[None]()
        threading.Thread(target=_run, args=(self._worker.run, self._ended), daemon=True).start()
        while self._worker._lifespans.functions and not self._worker._has_run:
            if wait([self._ended], 0.01).done:
                self.__exit__()

    def __exit__(self, *_: object) -> None:
        self._stop()
        self._ended.result()
        _django.in_async_thread(_django.release)  # or Django could not drop its test database

    async def __aenter__(self) -> None:
        self._worker = self._create()
        self._task = asyncio.create_task(self._worker.run_async())
        while not self._worker._has_run:
            if (await asyncio.wait([self._task], timeout=0.01))[0]:
                await self.__aexit__()

    async def __aexit__(self, *_: object) -> None:
        self._stop()
        await self._task
        _django.in_async_thread(_django.release)

    def _stop(self) -> None:
        _workers.discard(self._worker)
        self._worker.stop()


def working[In, Out](queue: QueueCalls[In, Out] | App, handler: Handler[In, Out] | None = None, **options: Unpack[WorkOptions]) -> _Working:
    """Runs a worker in the background during a `with` block. Wait for its jobs with `job.result()` inside the block.

    Give it a queue and its `handler`, or an App, or one job of an App. An App creates its queues first, but no schedules:
    call `app.sync()` for those.
    With a job of an App, such as a remote one, `handler` is a fake, and the queue is created, too.
    It takes WorkOptions, but the default of `drain_time` is 1 second.
    With `async with`, async jobs and the lifespan run in the event loop of the test.
    """
    return _Working(lambda: _worker_for(queue, handler, {"drain_time": 1, "handle_signals": False, **options}))


def _worker_for[In, Out](queue: QueueCalls[In, Out] | App, handler: Handler[In, Out] | None, options: WorkOptions) -> Worker:
    worker: Worker
    if isinstance(queue, App) and handler is None:
        worker = WorkerForTests(queue, None, options)
    elif isinstance(queue, JobType) and handler in (None, queue):
        worker = WorkerForTests(queue._app, [queue.name], options)
    elif isinstance(queue, App) or handler is None:
        raise invalid("working takes a queue and its handler, or an App, or a job of an App.")
    elif isinstance(queue, JobType):
        worker = Worker().add(queue, prepare_fake(queue, handler), **options)
    else:
        worker = Worker().add(queue, handler, **options)
    if not options.get("until_empty"):
        _workers.add(worker)
    return worker
