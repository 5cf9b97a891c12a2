"""Measures one contender on one server.

A contender is a program that runs in an empty directory, with the variables of the server and the number of jobs in JOBS:

- With the argument "fill", it sends the jobs {"number": 0} and so on, and exits. With KEEP_RUNNING set, it waits for a signal instead.
- With "work", it runs jobs until SIGTERM. Each job sets the byte with its number in the file "ran" to 1.
"""

import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass
from pathlib import Path

from processes import Failure, Process, cpu_seconds, started, wait_for_success, wait_until
from servers import Server

WARM_UP = 0.1  # the part of the jobs before the clock starts


@dataclass(frozen=True)
class Row:
    title: str
    server: Callable[[Path], AbstractContextManager[Server]]
    program: Sequence[str]
    jobs: int  # enough for about two seconds
    measures_producer: bool = False
    is_workflow: bool = False  # the file "ran" shows the progress, because counting rows would cost PostgreSQL CPU time
    runs_once: bool = False  # in the first round only


@dataclass(frozen=True)
class Result:
    jobs_per_second: float
    client_cpu_seconds: float  # for one job
    server_cpu_seconds: float


def measure(row: Row, jobs: int, parent: Path) -> Result:
    """Starts a new server, fills its queue, and measures how a worker empties it, or how the producer fills it."""
    with new_server(row, parent) as (server, directory):
        return fill_and_empty(row, jobs, server, directory)


@contextmanager
def new_server(row: Row, parent: Path) -> Iterator[tuple[Server, Path]]:
    """Runs the server of a row in a temporary directory, and adds the end of the log to any error."""
    with tempfile.TemporaryDirectory(prefix="fastqueue-compare-", dir=parent) as name:
        directory = Path(name)
        (directory / "log").touch()
        try:
            with row.server(directory) as server:
                yield server, directory
        except Exception as error:
            log = (directory / "log").read_text(errors="replace")
            raise Failure(f"{log[-4000:]}\n{row.title}: {error}") from error


def fill_and_empty(row: Row, jobs: int, server: Server, directory: Path) -> Result:
    variables = {**server.variables, "JOBS": str(jobs)}
    if row.measures_producer:
        variables["KEEP_RUNNING"] = "1"  # a process that has ended has no CPU time to read
    ran = directory / "ran"
    ran.write_bytes(bytes(jobs))
    with started([*row.program, "fill"], directory, variables) as producer:
        if row.measures_producer:
            return watch(server.jobs_left, jobs, producer, server)
        wait_for_success(producer)
    wait_until(f"the server has {jobs} jobs", lambda: server.jobs_left() == jobs, server.processes)

    def done() -> int:
        missing = ran.read_bytes().count(0) if row.is_workflow else 0
        return jobs - (missing or server.jobs_left())

    with started([*row.program, "work"], directory, variables) as worker:
        result = watch(done, jobs, worker, server)
        worker.terminate()
        wait_for_success(worker)
    if missing := ran.read_bytes().count(0):
        raise Failure(f"the queue is empty, but {missing} of {jobs} jobs did not run")
    return result


def watch(done: Callable[[], int], jobs: int, client: Process, server: Server) -> Result:
    """Measures from the end of the warm-up until done() has reached the number of jobs."""
    running = [client, *server.processes]
    wait_until("the warm-up has ended", lambda: done() >= jobs * WARM_UP, running)
    client_cpu, server_cpu = cpu_seconds([client]), cpu_seconds(server.processes)
    measured, start = jobs - done(), time.monotonic()
    if measured < jobs / 2:
        raise Failure(f"only {measured} of {jobs} jobs were left after the warm-up: raise --scale")
    wait_until("all jobs are done", lambda: done() == jobs, running)
    seconds = time.monotonic() - start
    return Result(
        measured / seconds, (cpu_seconds([client]) - client_cpu) / measured, (cpu_seconds(server.processes) - server_cpu) / measured
    )
