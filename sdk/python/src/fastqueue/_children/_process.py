"""A child process as its worker sees it. _child.py is its program, and _keeper.py kills it."""

import json
import logging
import os
import signal
import socket
import subprocess
import sys
import time
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

from .._job import Job
from .._outcome import Outcome
from .._warnings import warn_once
from ._channel import Receiver, Sender
from ._program import warn_of_skipped_entry

_BOOT = "import sys; sys.path[:] = sys.argv[4:]; from {0}._child import main; main()"


class Process:
    """One thread at a time uses it. Any thread can call tell and kill."""

    def __init__(self) -> None:
        self.jobs = 0
        self.owes_begin = False
        """It has got a last attempt, and has not said yet that it begins."""
        self.has_overstayed = False
        """It was killed at the end of its grace."""
        self._end = ""
        self._began = 0  # the latest job, in the clock ticks of /proc
        self._group = 0  # of the child, from when it is ready until it is gone
        self._lifeline, far_end = socket.socketpair()
        jobs, reports, tells = os.pipe(), os.pipe(), os.pipe()
        self._jobs, self._reports, self._tells = Sender(jobs[1]), Receiver(reports[0]), open(tells[1], "wb", 0)  # noqa: SIM115
        theirs = jobs[0], reports[1], tells[0]
        flags = subprocess._args_from_interpreter_flags()  # type: ignore[attr-defined]
        keeper = [sys.executable, "-P", "-S", str(Path(__file__).with_name("_keeper.py")), str(os.getpid())]
        keeper.append(",".join(map(str, theirs)))
        child = [sys.executable, *flags, "-c", _BOOT.format(__package__), *map(str, [*theirs, *sys.path])]
        try:
            # In a session of its own, it gets no Ctrl-C and no signal for the worker's process group.
            self._keeper = subprocess.Popen([*keeper, *child], stdin=far_end.fileno(), pass_fds=theirs, start_new_session=True)
        except BaseException:
            self._close()
            raise
        finally:
            far_end.close()
            for descriptor in theirs:
                os.close(descriptor)

    def start(self, start: object) -> str | None:
        """Waits until the child has imported the handlers. If it cannot, the child ends, and this returns why."""
        self._jobs.send("start", start)
        kind, value = self._reports.receive()
        if kind == "ready":
            self._group, skips_entry = value
            if skips_entry:
                warn_of_skipped_entry()
            return None
        self.kill()
        end = self.wait()
        return str(value or f"it {end}")

    def begin(self, handler: int, job: Job[Any]) -> bool:
        """Returns False if the child had ended before, so that the job has not begun."""
        self.jobs += 1
        if sys.platform == "linux":
            self._began = int(time.clock_gettime(time.CLOCK_BOOTTIME) * os.sysconf("SC_CLK_TCK"))
        self.owes_begin = "Confirm" in job._message
        return self._jobs.send("job", (handler, job.queue, job._message, job._host.max_attempts, job._host.until_empty))

    def outcome(self, job: Job[Any]) -> Outcome | None:
        """Waits for the end of the job. Raises EOFError if the child ends first."""
        while True:
            kind, value = self._reports.receive()
            if kind == "outcome":
                if not value:
                    return None
                job._progress, *fields = value
                return Outcome(*fields)
            if kind == "closed":
                raise EOFError
            if kind == "log":
                _log(*value)
            elif kind == "warning":
                with suppress(Exception):  # the job's outcome must still be read
                    warn_once(*value)
            elif kind == "begins":
                self.owes_begin = False
            elif kind == "progress":
                job._progress = value
            elif kind == "output":
                job._buffer_output(value)
            elif kind == "decided":
                job._decided = value
            elif kind == "pause":
                job._host.pause(job, *value)
            elif kind == "watch":
                job._host.watch_step(job, *value)
            elif kind == "stopping":
                self._respond(value[0], job._host.is_stopping(job))
            elif kind == "save":
                job._host.save(job, value[1], value[2], partial(self._respond, value[0]))

    def has_leftovers(self) -> bool:
        """Reports whether a process of the latest job still runs. The keeper adopts the orphans. It finds none without /proc."""
        for pid in (_children_of(self._group) | _children_of(self._keeper.pid)) - {self._group}:
            with suppress(OSError, IndexError):
                status = Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()
                if status[0] != b"Z" and int(status[19]) >= self._began:
                    return True
        return False

    def tell(self, cause: str) -> None:
        self._respond(0, cause)

    def _respond(self, number: int, value: object) -> None:
        """A line is short enough for one atomic write, so any thread can call this."""
        with suppress(OSError, ValueError):
            self._tells.write(json.dumps([number, value]).encode() + b"\n")

    def kill(self) -> None:
        with suppress(OSError):
            self._lifeline.shutdown(socket.SHUT_WR)  # unlike close, it also works if a fork has the socket
        if (group := self._group) and self._keeper.poll():  # the keeper was killed itself
            with suppress(OSError):
                os.killpg(group, signal.SIGKILL)

    def wait(self, grace: float | None = None) -> str:
        """Lets the child end, and kills it after the grace. Returns how it has ended, when all that it started is gone."""
        if not self._end:
            self._jobs.send("close", None)
            try:
                self._keeper.wait(grace)
            except subprocess.TimeoutExpired:
                self.has_overstayed = True
                self.kill()
                self._keeper.wait()
            self._end, self._group = self._read_end(), 0
            self._close()
        return self._end

    def _read_end(self) -> str:
        lines = []
        with suppress(OSError):
            lines = self._lifeline.recv(100, socket.MSG_DONTWAIT).split()
        if len(lines) < 2:
            for group in lines:
                with suppress(OSError):
                    os.killpg(int(group), signal.SIGKILL)
            return "has lost the process that watches it"
        if (code := int(lines[1])) >= 0:
            return f"has exited with code {code}"
        name = next((one.name for one in signal.Signals if one == -code), f"signal {-code}")
        return f"was killed by {name}" + (", as happens when memory runs out" if code == -signal.SIGKILL else "")

    def _close(self) -> None:
        for one in (self._jobs, self._reports, self._tells, self._lifeline):
            one.close()


def _children_of(pid: int) -> set[int]:
    found: set[int] = set()
    with suppress(OSError):
        for thread in Path(f"/proc/{pid}/task").iterdir():
            with suppress(OSError):
                found.update(map(int, (thread / "children").read_bytes().split()))
    return found


def _log(fields: dict[str, Any], was_shown: bool) -> None:
    """Goes past Logger.handle, whose filters and hooks, such as that of Sentry, have seen the record in the child."""
    record = logging.makeLogRecord(fields)
    logger: logging.Logger | None = logging.root if was_shown else logging.getLogger(record.name)
    handlers: list[logging.Handler] = []
    while logger:
        handlers += logger.handlers
        logger = logger.parent if logger.propagate else None
    if not (handlers or was_shown) and logging.lastResort:
        handlers = [logging.lastResort]
    for handler in handlers:
        if record.levelno >= handler.level:
            with suppress(Exception):  # the job's outcome must still be read
                handler.handle(record)
