"""The program of a child process, which runs one job at a time.

The worker sends "start", then a "job" for each job, and "close". The child responds with "ready" or "failed", and ends
each job with "outcome". In between, it sends "log", "watch", "pause", whatever the job passes to its link, and the questions "stopping"
and "save" of its steps. On a pipe of its own, the worker sends lines of JSON: the number of a question with its response,
or 0 with the cause for which the job must end. The child then ends, too. Before a last attempt, it sends "begins".
"""

import asyncio
import contextvars
import importlib
import io
import itertools
import json
import logging
import math
import os
import pickle
import select
import signal
import sys
import threading
import traceback
from collections.abc import Awaitable, Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from queue import SimpleQueue
from typing import Any, NamedTuple

from .. import _clock as time
from .._databases import _django, _django_tests
from .._databases._sessions import watch_sessions
from .._engine._handler import Handling
from .._engine._lifespans import Lifespans
from .._engine._runners import _await
from .._engine._signals import STOPS, remove_in_forks
from .._forks import flush_output
from .._job import Job
from .._log_context import add_job_to_logs
from .._net._calls import restore_log
from .._reason import headline
from .._steps._step_host import Refusal, Saved
from . import _program
from ._channel import Receiver, Sender

_PROGRESS_PAUSE = 0.2  # seconds between two reports
_PLAIN = (str, int, float, bool, type(None))
_WHERE = 'Define handlers, middleware and types at the top level of a file, outside if __name__ == "__main__"'


class Start(NamedTuple):
    argv: list[str]
    script: _program.Script | None
    handlings: list[bytes]  # they can be read only after the script has run
    log_levels: dict[str, int]
    entry_module: str | None
    imports_entry: bool
    sets_up_django: bool
    recycles_connections: bool
    adds_job_to_logs: bool
    test_databases: dict[str, str]


def _plain(value: object) -> object:
    """The worker may be unable to import any other class, even a subclass of str."""
    return value if type(value) in _PLAIN else str.__str__(str(value))


class _LogForwarder(logging.Handler):
    """Passes the records of jobs to the worker, whose logging is often set up where a child does not run."""

    def __init__(self, child: _Child) -> None:
        super().__init__()
        self._child = child

    def emit(self, record: logging.LogRecord) -> None:
        try:
            text = self.format(record)  # it also sets message and exc_text
            fields = {_plain(name): _plain(value) for name, value in vars(record).items()}
            fields |= {"msg": fields["message"], "args": None, "exc_info": None}
            logger: logging.Logger | None = logging.getLogger(record.name)
            while logger and not any(type(handler) is not logging.NullHandler for handler in logger.handlers):
                logger = logger.parent
            if not self._child.report("log", (fields, logger is not logging.root)):
                print(text, file=sys.stderr)
        except Exception:
            self.handleError(record)


@contextmanager
def _tidy() -> Iterator[None]:
    """Takes back the working directory and the alarm of a job, which would fail later jobs. A repeating timer, as of a profiler, stays."""
    directory, had_alarm = ".", any(signal.getitimer(signal.ITIMER_REAL))
    with suppress(OSError):
        directory = os.getcwd()
    yield
    if not had_alarm and not signal.getitimer(signal.ITIMER_REAL)[1]:
        signal.alarm(0)
    with suppress(OSError):
        os.chdir(directory)


class _Child:
    """It is the StepHost of its jobs."""

    def __init__(self, jobs: int, reports: int, tells: int) -> None:
        self.max_attempts = 0
        self.until_empty = False
        self._jobs, self._reports, self._tells = Receiver(jobs), Sender(reports), tells
        self._pid = os.getpid()
        self._job: Job[Any] | None = None
        self._cause: str | None = None
        self._progress: str | None = None  # as the worker knows it
        self._reported = -math.inf
        self._numbers = itertools.count(1)
        self._questions: dict[int, Callable[[Any], None]] = {}
        # One for all jobs, because clients and pools belong to an event loop. With a factory, ordinary handlers cannot get and close it.
        self._runner = asyncio.Runner(loop_factory=asyncio.new_event_loop)
        self._loop: asyncio.AbstractEventLoop | None = None  # once a job has used it
        os.set_inheritable(tells, False)

    def serve(self) -> None:
        kind, start = self._jobs.receive()
        if kind != "start":
            return
        try:
            handlings = self._load(start)
            resources = self._open(Lifespans(*(one.lifespan for one in handlings)))
        except BaseException as error:
            traceback.print_exc()
            self._reports.send("failed", headline(error))
            return
        _ignore_stops()  # again, because a handler of the program could end a job
        threading.Thread(target=self._listen, name="fastqueue-child", daemon=True).start()
        self._reports.send("ready", (os.getpgrp(), start.entry_module and start.entry_module not in sys.modules))
        while (message := self._next_message())[0] == "job":
            number, queue, fields, self.max_attempts, self.until_empty = message[1]
            if "Confirm" in fields:
                self._reports.send("begins", None)
            self._run(handlings[number], Job(queue, fields))
        resources.close()
        self._runner.close()

    def _open(self, lifespans: Lifespans) -> ExitStack:
        with ExitStack() as stack:
            stack.enter_context(lifespans.blocking())
            self._context = contextvars.copy_context()
            if lifespans.for_loop:
                self._loop = self._runner.get_loop()
                stack.enter_context(lifespans.in_task(self._loop, self._context))
            restore_log()
            watch_sessions()
            _django.watch()
            _django.in_async_thread(_django.watch)
            return stack.pop_all()

    def _next_message(self) -> tuple[str, Any]:
        """Background tasks and the heartbeats of connections go on between jobs, as in a worker without children."""
        if loop := self._loop:
            loop.add_reader(self._jobs, loop.stop)  # nothing is buffered, because the worker waits for each outcome
            loop.run_forever()
            loop.remove_reader(self._jobs)
        return self._jobs.receive()

    def _load(self, start: Start) -> list[Handling]:
        sys.argv[:], _program.is_loading = start.argv, True
        if start.adds_job_to_logs:
            add_job_to_logs()
        if start.script:
            start.script.load()
        if start.imports_entry and (entry := start.entry_module):
            _django.importing(lambda: importlib.import_module(entry))
        try:
            handlings = _django.importing(lambda: [pickle.loads(one) for one in start.handlings])
        except AttributeError as error:
            if any(frame.f_code.co_name == "<module>" for frame, _ in traceback.walk_tb(error.__traceback__)):
                raise
            raise ImportError(f"{error}. {_WHERE}") from None
        _django.recycles |= start.recycles_connections
        if start.sets_up_django:
            _django.set_up()
        if start.test_databases:
            _django_tests.use_databases(start.test_databases)
        _program.is_loading = False
        if not logging.root.handlers:
            logging.root.addHandler(_LogForwarder(self))
        for name, level in start.log_levels.items():
            logging.getLogger(name).setLevel(level)
        return handlings

    def _run(self, handling: Handling, job: Job[Any]) -> None:
        job._link, self._job, self._progress, self._reported = self._link, job, None, -math.inf
        job._host = self
        if self._cause:
            job._tell(self._cause)
        with _tidy():
            outcome = self._context.copy().run(handling.run, job, self._wait)
        flush_output()
        if os.getpid() != self._pid:  # middleware has forked
            os._exit(1)
        self._job = job._link = None
        # A restart keeps the latest progress, which _link may have held back.
        self._reports.send("outcome", outcome and (job._progress, *outcome))

    def _wait(self, job: Job[Any], value: Awaitable[Any]) -> Any:
        self._loop = self._runner.get_loop()
        return self._runner.run(_await(job, value, in_own_loop=True), context=contextvars.copy_context())

    def report(self, kind: str, value: object) -> bool:
        """Returns False between jobs, when the worker does not read, and in a fork."""
        return self._job is not None and os.getpid() == self._pid and self._reports.send(kind, value)

    def _link(self, kind: str, value: Any) -> None:
        if kind == "progress":
            if (now := time.monotonic()) - self._reported < _PROGRESS_PAUSE:
                return  # _listen sends the latest one
            self._progress, self._reported = value, now
        self.report(kind, value)

    def is_stopping(self, job: Job[Any]) -> bool:
        response: SimpleQueue[bool] = SimpleQueue()
        return not self._ask(job, "stopping", (), response.put) or response.get()

    def pause(self, job: Job[Any], scope: str, seconds: int) -> None:
        if job is self._job:
            self.report("pause", (str.__str__(scope), seconds))

    def watch_step(self, job: Job[Any], name: str, timeout: float | None) -> None:
        if job is self._job:
            self.report("watch", (str.__str__(name), timeout and float(timeout)))

    def save(self, job: Job[Any], step: str, is_unexpected: bool, done: Saved) -> None:
        if not self._ask(job, "save", (step, is_unexpected), lambda refusal: done(refusal and Refusal(*refusal))):
            done(Refusal("lost"))

    def _ask(self, job: Job[Any], kind: str, values: tuple[object, ...], then: Callable[[Any], None]) -> bool:
        """Returns False if there will be no response, as for a thread that an earlier job has left behind."""
        self._questions[number := next(self._numbers)] = then
        return job is self._job and self.report(kind, (number, *values))

    def _listen(self) -> None:
        poll, rest = select.poll(), b""
        poll.register(self._tells, select.POLLIN)
        while True:
            if poll.poll(1000 * _PROGRESS_PAUSE):
                if not (data := os.read(self._tells, 1 << 16)):
                    break
                *lines, rest = (rest + data).split(b"\n")
                for line in lines:
                    self._hear(*json.loads(line))
            if (job := self._job) and job._progress is not self._progress:
                self._link("progress", job._progress)
        os.killpg(0, signal.SIGKILL)  # the worker is gone, and so is the keeper if this process lives on

    def _hear(self, number: int, value: Any) -> None:
        if number:
            self._questions.pop(number)(value)
            return
        self._cause = value
        if job := self._job:
            job._tell(value)


def _ignore(*_: object) -> None:
    """The worker decides on the stop. Unlike SIG_IGN, the programs that a job starts do not inherit this."""


def _ignore_stops() -> None:
    for number in STOPS:
        signal.signal(number, _ignore)


def main() -> None:
    def restore() -> None:
        for number in STOPS:
            if signal.getsignal(number) is _ignore:
                signal.signal(number, signal.SIG_DFL)

    _ignore_stops()
    remove_in_forks(_ignore, restore)
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(line_buffering=True)  # a kill would lose the buffer
    _Child(*map(int, sys.argv[1:4])).serve()
