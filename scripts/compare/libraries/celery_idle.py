"""Measures what idle Celery workers cost three nodes, without and with a listener for events. celery.sh prepares the folder."""

import argparse
import signal
import sys
import tempfile
import time
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path

from processes import Failure, cpu_seconds, started, wait_until
from servers import Server, call, fastqueue_server

PROGRAM = ["python", str(Path(__file__).with_name("with_celery_idle.py"))]
SECONDS = 40


def log_entries(server: Server) -> int:
    address = server.variables["FASTQUEUE_URL"].split(",")[0].removeprefix("http://")
    with closing(HTTPConnection(address)) as connection:
        cluster = call(connection, "/v1/cluster", {"X-API-Key": server.variables["FASTQUEUE_API_KEY"]})
    return int(max(member["applied_index"] for member in cluster["members"]))


def print_row(title: str, server: Server) -> None:
    time.sleep(5)  # the work of the start ends
    entries, cpu = log_entries(server), cpu_seconds(server.processes)
    time.sleep(SECONDS)
    entries, cpu = log_entries(server) - entries, cpu_seconds(server.processes) - cpu
    print(f"| {title} | {entries / SECONDS:.1f} | {100 * cpu / SECONDS:.1f} % |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(prog="celery.sh idle", description=__doc__)
    parser.add_argument("folder", type=Path, help=argparse.SUPPRESS)
    parser.add_argument("--workers", type=int, default=100, help="workers that have nothing to do (default: 100)")
    options = parser.parse_args()
    if options.workers < 1:
        parser.error("--workers must be at least 1")
    data = Path(tempfile.mkdtemp(dir=options.folder))
    print("| Three nodes | Log entries per second | CPU time of all nodes |\n|---|--:|--:|")
    with fastqueue_server(3, data) as server:
        print_row("No workers", server)
        with started([*PROGRAM, str(options.workers)], data, server.variables) as workers:
            wait_until("all workers are ready", lambda: len(list(data.glob("ready.*"))) == options.workers, [workers])
            print_row(f"{options.workers} idle workers", server)
            with started([*PROGRAM, "listen"], data, server.variables) as listener:
                wait_until("all workers are heard", lambda: len(list(data.glob("heard.*"))) == options.workers, [listener])
                print_row("The same with a listener for events", server)


if __name__ == "__main__":
    for stop in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(stop, lambda number, _: sys.exit(128 + number))  # ends the processes
    try:
        main()
    except Failure as error:
        sys.exit(str(error))
