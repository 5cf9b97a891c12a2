"""Runs handlers in child processes. Each child is a slot, so no job waits in a pipe or for an import."""

import itertools
import logging
import os
import pickle
import sys
import threading
from collections.abc import Callable
from queue import SimpleQueue

from .. import _clock as time
from .. import _log_context
from .._databases import _django, _django_tests
from .._endings import DRAINED, LEASE_LOST, TIME_LIMIT
from .._engine._gate import gate
from .._engine._handler import Handling
from .._engine._lease import Lease
from .._errors import FastQueueError, invalid
from .._net._calls import log
from .._outcome import UNUSED, Outcome, failure, not_begun
from . import _program
from ._child import Start
from ._process import Process

_EXIT_TIME = 3  # seconds in which an idle child can send its last spans and errors
_FAILED_EXIT_TIME = 0.5  # the same, while its failed attempt waits
_LONGEST_PAUSE = 10  # seconds between the starts of a child that fail


def pickled(handling: Handling) -> bytes:
    if os.name != "posix":
        raise invalid("processes needs Linux or macOS.")
    try:
        return pickle.dumps(handling)
    except Exception as error:
        raise invalid(
            f"A child process cannot import the handler, its middleware or the types of its queue: {error}. Define "
            "them at the top level of a module. Instead of a lambda or closure, use functools.partial or middleware."
        ) from None


class Pool:
    """Keeps its children. The lock of the gate guards it."""

    def __init__(self, size: int, jobs_per_process: float, start_timeout: float) -> None:
        self.size = size
        self.is_ready = False
        """Whether all children have started once."""
        self._jobs_per_process = jobs_per_process
        self._start_timeout = start_timeout
        self._handlings: list[bytes] = []
        self._all: set[Process] = set()
        self._idle: list[Process] = []
        self._slots = 0  # the children that are idle or have a job
        self._threads: list[threading.Thread] = []
        self._retiring: SimpleQueue[Process | None] = SimpleQueue()  # None ends a thread
        self._closed = threading.Event()

    def add(self, handling: Handling) -> int:
        self._handlings.append(pickled(handling))
        return len(self._handlings) - 1

    def prepare(self) -> None:
        """Call it in the thread that starts the worker. It raises InvalidError if children cannot import the program."""
        loggers = [logging.root, *list(logging.root.manager.loggerDict.values())]
        levels = {one.name: one.level for one in loggers if isinstance(one, logging.Logger) and one.level}
        levels["root"] = logging.root.level
        setup = _program.entry_module, _program.imports_entry, _django.has_set_up, _django.recycles, _log_context.is_in_logs
        self._start = Start(sys.argv, _program.main_script(), self._handlings, levels, *setup, _django_tests.database_names())

    def open(self, resize: Callable[[int], None], fail: Callable[[FastQueueError], None]) -> None:
        """Starts the children. It calls resize with the lock, whenever the number of usable ones changes."""
        self._resize, self._fail = resize, fail
        with gate.lock:
            resize(0)
            for _ in range(self.size):
                (thread := threading.Thread(target=self._keep_child, name="fastqueue-pool", daemon=True)).start()
                self._threads.append(thread)

    def close(self) -> None:
        """Returns when all children are gone."""
        with gate.lock:
            self._closed.set()
            for process in self._all.difference(self._idle):
                process.kill()
            while self._idle:
                self._retiring.put(self._idle.pop())
            for _ in self._threads:
                self._retiring.put(None)
        deadline = time.monotonic() + _EXIT_TIME + 2
        for thread in self._threads:
            thread.join(deadline - time.monotonic())

    def _keep_child(self) -> None:
        """Each slot has such a thread from the start, because the system may have none left when a job ends."""
        self._add_child()
        while process := self._retiring.get():
            self._retire(process)

    def _add_child(self) -> None:
        """A worker that has started goes on with its other children, however long a start fails."""
        for failures in itertools.count(1):
            if self._closed.is_set() or not (reason := self._start_child()) or self._closed.is_set():
                return
            if not self.is_ready:
                self._fail(invalid(f"A child process cannot start: {reason}", "process_failed"))
                return
            log.error("A child process cannot start, and the worker will try again: %s", reason)
            self._closed.wait(min(failures, _LONGEST_PAUSE))

    def _start_child(self) -> str | None:
        try:
            process = Process()
        except OSError as error:
            return str(error)
        with gate.lock:
            self._all.add(process)
            if self._closed.is_set():
                process.kill()
        deadline, timer = time.monotonic() + self._start_timeout, threading.Timer(self._start_timeout, process.kill)
        timer.daemon = True
        try:
            timer.start()
            reason = process.start(self._start)
        except RuntimeError as error:  # the system has no more threads
            reason = str(error)
        timer.cancel()
        with gate.lock:
            if not reason and not self._closed.is_set():
                self._idle.append(process)
                self._count(1)
                return None
            self._all.remove(process)
        process.wait(0)
        if time.monotonic() >= deadline:
            return f"it has not imported the program within {self._start_timeout:g} s. Raise start_timeout if that is normal."
        return reason

    def _count(self, change: int) -> None:
        self._slots += change
        self.is_ready |= self._slots == self.size
        self._resize(self._slots)

    def _retire(self, process: Process) -> None:
        process.wait(_EXIT_TIME)
        if process.has_overstayed:
            log.warning("A child process was killed, because threads or exit handlers still ran after its last job")
        self._add_child()

    def run(self, handler: int, lease: Lease) -> Outcome | None:
        """Runs a job. If the job was told to end or has failed, this returns only when its processes are gone."""
        job = lease.job
        with gate.lock:
            if not self._idle or job._cause:  # a job that runs alone needs no free slot
                return None if job._cause == LEASE_LOST else not_begun()
            process = self._idle.pop()
            job._interrupt, lease.kill = lambda: process.tell(job._cause or ""), process.kill
        outcome: Outcome | None = None
        has_begun, has_returned = process.begin(handler, job), False
        try:
            if has_begun:
                outcome, has_returned = process.outcome(job), True
        except EOFError:
            has_begun = not process.owes_begin
        has_failed = outcome is not None and outcome.fields.startswith(',"Error":')
        would_overlap = has_failed and not job._cause and process.has_leftovers()  # with its retry
        with gate.lock:
            if has_returned and not would_overlap and not job._cause and not self._closed.is_set():
                job._interrupt = lease.kill = None
                if process.jobs < self._jobs_per_process:
                    self._idle.append(process)
                else:
                    self._replace(process)
                return outcome
        end = process.wait(_FAILED_EXIT_TIME if would_overlap else None)  # the slots call lease.kill when its time is over
        with gate.lock:
            self._replace(process)
        if not has_begun:
            log.warning("An idle child process %s", end)
            return not_begun()
        return outcome if has_returned else _after_death(lease, end)

    def _replace(self, process: Process) -> None:
        self._all.remove(process)
        self._count(-1)
        self._retiring.put(process)


def _after_death(lease: Lease, end: str) -> Outcome | None:
    job = lease.job
    if job._decided and job._cause != LEASE_LOST:
        log.warning("The process of job %s in %s %s, after its steps had ended the run", job.id, job.queue, end)
        return job._decided
    if job._cause in (LEASE_LOST, DRAINED) or job._is_interrupted:
        log.warning("The process of job %s in %s was killed: %s", job.id, job.queue, job._cause)
        return None if job._cause == LEASE_LOST else UNUSED
    killed = f"time_limit: {TIME_LIMIT}, and its process was killed"
    if job._run_clock and (step := job._run_clock.killed_for):
        killed = f'time_limit: step "{step}" has not ended after its timeout, and its process was killed'
    reason = killed if job._cause else f"process_died: the process of the job {end}"
    log.error("Job %s in %s has failed in attempt %d: %s", job.id, job.queue, job.attempt, reason)
    return failure(reason)._replace(is_unexpected=not job._cause)
