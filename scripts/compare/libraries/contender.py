"""Gives commands to a program of the folder "apps", and measures them.

The program has the job types shop.t0 and so on, as many as TYPES says, and a worker with ten slots. A job validates its order,
sleeps for JOB_MS, and notes the ID and the number of items. If FEATURES is set, the queues have the label "group" and allow
customer schedules, and a job of the type shop.build writes the lines "compiling module 1" and so on, up to its payload.

The program reads a command from each line of its input, and answers with a line that has one number:

    ready                          0, as soon as the queues exist
    read FILE                      reads typed orders from a JSON list, and answers how many
    send                           sends those orders to shop.t0, and answers how many
    work JOBS                      waits until that many orders have run, forgets them, and answers the sum of their items
    follow LINES                   sends a build, follows its output to the end, and answers the last word
    search GROUP, count GROUP      the number of jobs
    schedule GROUP NUMBER CALLERS  saves that number of schedules of shop.t0, with that many concurrent callers, and answers how many
    schedules GROUP                the number of schedules in a list
    erase GROUP                    the number of erased jobs and schedules
"""

import select
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from fastqueue import Client

from measure import Result, Row
from processes import TIMEOUT_SECONDS, Failure, Process, cpu_seconds, started, wait_until
from servers import Server


@dataclass(frozen=True)
class Contender:
    row: Row
    server: Server
    directory: Path
    process: Process
    client: Client | None  # None for Redis

    def ask(self, command: str, expected: int) -> None:
        """Runs a command, and checks its answer."""
        assert self.process.stdin and self.process.stdout
        self.process.stdin.write(f"{command}\n".encode())
        self.process.stdin.flush()
        if not select.select([self.process.stdout], [], [], TIMEOUT_SECONDS)[0]:
            raise Failure(f"waited {TIMEOUT_SECONDS} seconds for the answer to {command!r}")
        if (answer := self.process.stdout.readline().decode().strip()) != str(expected):
            raise Failure(f"the answer to {command!r} is {answer!r} instead of {expected}")

    def timed(self, operations: int, action: Callable[[], object]) -> Result:
        client_cpu, server_cpu = cpu_seconds([self.process]), cpu_seconds(self.server.processes)
        start = time.monotonic()
        action()
        seconds = time.monotonic() - start
        client_cpu, server_cpu = cpu_seconds([self.process]) - client_cpu, cpu_seconds(self.server.processes) - server_cpu
        return Result(operations / seconds, client_cpu / operations, server_cpu / operations)

    def pause(self, paused: bool) -> None:
        """The programs for Redis have no pause, because they run a worker only for the command "work"."""
        if self.client:
            self.client.queue("shop.t0").update(paused=paused)

    def wait_until_empty(self) -> None:
        def jobs_left() -> int:
            return self.client.count(state="open").total if self.client else self.server.jobs_left()

        wait_until("the server has no job left", lambda: jobs_left() == 0, [self.process, *self.server.processes])


@contextmanager
def contender(row: Row, server: Server, directory: Path, variables: Mapping[str, str]) -> Iterator[Contender]:
    url = server.variables.get("FASTQUEUE_URL")
    client = Client(url.split(","), api_key=server.variables["FASTQUEUE_API_KEY"]) if url else None
    try:
        with started(row.program, directory, {**server.variables, "TYPES": "1", "JOB_MS": "0", **variables}, pipes=True) as process:
            app = Contender(row, server, directory, process, client)
            app.ask("ready", 0)
            yield app
    finally:
        if client:
            client.close()
