"""Starts programs, reads their CPU time and ends them with their children."""

import os
import signal
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

Process = subprocess.Popen[bytes]

TIMEOUT_SECONDS = 120
POLL_SECONDS = 0.02


class Failure(Exception):
    """A measurement has failed, so the run has no results."""


@contextmanager
def started(
    command: Sequence[str], directory: Path, variables: Mapping[str, str], user: str | None = None, *, pipes: bool = False
) -> Iterator[Process]:
    """Runs a program in a process group of its own. It appends its output to the file "log" of the directory, or with pipes its errors."""
    # Settings of the user must not lead a program to another cluster or broker.
    inherited = {
        name: value for name, value in os.environ.items() if not name.startswith(("FASTQUEUE_", "CELERY_", "ABSURD_", "DBOS", "PG"))
    }
    environment = {**inherited, "XDG_CONFIG_HOME": str(directory), **variables}
    with (directory / "log").open("ab") as log:
        stdin, stdout = (subprocess.PIPE, subprocess.PIPE) if pipes else (subprocess.DEVNULL, log.fileno())
        process = subprocess.Popen(
            command, cwd=directory, env=environment, stdin=stdin, stdout=stdout, stderr=log, start_new_session=True, user=user
        )
    try:
        yield process
    finally:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def wait_until(what: str, condition: Callable[[], bool], running: Sequence[Process]) -> None:
    """Polls the condition. It fails if one of the running processes ends first."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not condition():
        for process in running:
            if process.poll() is not None:
                raise Failure(f"{process.args!r} ended with status {process.returncode} before {what}")
        if time.monotonic() > deadline:
            raise Failure(f"waited {TIMEOUT_SECONDS} seconds until {what}")
        time.sleep(POLL_SECONDS)


def wait_for_success(process: Process) -> None:
    if process.wait(TIMEOUT_SECONDS) != 0:
        raise Failure(f"{process.args!r} ended with status {process.returncode}")


def cpu_seconds(processes: Sequence[Process]) -> float:
    """Returns the user and system time of the processes and all their children."""
    groups = {process.pid for process in processes}
    all_fields: dict[int, list[bytes]] = {}
    for stat in Path("/proc").glob("[0-9]*/stat"):
        with suppress(OSError):  # the process has just ended
            all_fields[int(stat.parent.name)] = stat.read_bytes().rpartition(b")")[2].split()

    def belongs(pid: int) -> bool:
        """The child processes of FastQueue's workers have groups of their own."""
        return pid in all_fields and (int(all_fields[pid][2]) in groups or belongs(int(all_fields[pid][1])))

    seconds = 0.0
    for pid in filter(belongs, all_fields):
        utime, stime, cutime, cstime = (int(ticks) / os.sysconf("SC_CLK_TCK") for ticks in all_fields[pid][11:15])
        own = utime + stime
        with suppress(OSError):
            own = time.clock_gettime(~pid << 3 | 2)  # as clock_getcpuclockid names it; ticks are too coarse for short loads
        seconds += own + cutime + cstime
    return seconds
