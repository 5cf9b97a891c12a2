"""Measures a worker with Celery's defaults that stores results, on Redis and on three nodes. celery.sh prepares the folder."""

import argparse
import re
import signal
import sys
import tempfile
from contextlib import closing
from functools import partial
from http.client import HTTPConnection
from pathlib import Path
from statistics import median

import report
from measure import Result, watch
from processes import TIMEOUT_SECONDS, Failure, started, wait_for_success, wait_until
from servers import Server, fastqueue_server, redis_server

PROGRAM = ["python", str(Path(__file__).with_name("with_celery_defaults.py"))]
SERVERS = {
    "Celery, Redis with `always`": partial(redis_server, "always"),
    "Celery on FastQueue, 3 nodes": partial(fastqueue_server, 3),
}
METRICS = {
    "POST requests": r'http_requests_total\{.*"POST".*\}',
    "stream operations": "stream_operations_total",
    "forwarded requests": "forwarded_requests_total",
    "commands": "raft_entry_commands_sum",
    "log entries": "raft_entry_commands_count",
}


def read_counters(server: Server) -> dict[str, float]:
    """Returns the sums over all nodes, and nothing for Redis."""
    totals: dict[str, float] = {}
    for url in filter(None, server.variables.get("FASTQUEUE_URL", "").split(",")):
        with closing(HTTPConnection(url.removeprefix("http://"), timeout=TIMEOUT_SECONDS)) as connection:
            connection.request("GET", "/metrics", headers={"X-API-Key": server.variables["FASTQUEUE_API_KEY"]})
            text = connection.getresponse().read().decode()
        for name, pattern in METRICS.items():
            values = re.findall(rf"^fastqueue_{pattern} (\S+)$", text, re.MULTILINE)
            totals[name] = totals.get(name, 0) + sum(map(float, values))
    return totals


def measure(server: Server, data: Path, tasks: int, settings: dict[str, str]) -> tuple[Result, dict[str, float]]:
    """Returns the rate, and the counters for each task. Only the counters include the start of the worker."""
    variables, ran = {**server.variables, **settings, "JOBS": str(tasks)}, data / "ran"
    ran.write_bytes(bytes(tasks))
    with started([*PROGRAM, "fill"], data, variables) as producer:
        wait_for_success(producer)
    before = read_counters(server)
    with started([*PROGRAM, "work"], data, variables) as worker:
        result = watch(lambda: tasks - server.jobs_left(), tasks, worker, server)
        wait_until("all results are stored", lambda: 0 not in ran.read_bytes(), [worker])
        after = read_counters(server)
    return result, {name: (after[name] - before[name]) / tasks for name in after}


def main() -> None:
    parser = argparse.ArgumentParser(prog="celery.sh worker", description=__doc__)
    parser.add_argument("folder", type=Path, help=argparse.SUPPRESS)
    parser.add_argument("--tasks", type=int, default=800, help="tasks of a measurement (default: 800)")
    parser.add_argument("--rounds", type=int, default=5, help="measurements of each row (default: 5)")
    parser.add_argument("--processes", type=int, default=0, help="size of the worker's pool (default: one for each CPU)")
    parser.add_argument("--acks-late", action="store_true", help="set task_acks_late")
    options = parser.parse_args()
    if options.tasks < 100 or options.rounds < 1 or options.processes < 0:
        parser.error("--tasks must be at least 100, --rounds at least 1, and --processes at least 0")
    settings = {"PROCESSES": str(options.processes)} | ({"ACKS_LATE": "true"} if options.acks_late else {})
    print(report.machine(options.folder))
    results: dict[str, list[Result]] = {title: [] for title in SERVERS}
    for number in range(1, options.rounds + 1):
        for title in SERVERS if number % 2 else reversed(SERVERS):
            with tempfile.TemporaryDirectory(dir=options.folder) as data, SERVERS[title](Path(data)) as server:
                result, counters = measure(server, Path(data), options.tasks, settings)
            results[title].append(result)
            costs = "".join(f", {value:.2f} {name}/task" for name, value in counters.items())
            print(f"round {number}, {title}: {result.jobs_per_second:,.0f} tasks per second{costs}", flush=True)
    print("\n" + report.table("Celery, one worker that stores results", results))
    redis, fastqueue = (median(result.jobs_per_second for result in row) for row in results.values())
    print(f"\nRatio of the medians: {fastqueue / redis:.2f}")


if __name__ == "__main__":
    for stop in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(stop, lambda number, _: sys.exit(128 + number))  # ends the processes
    try:
        main()
    except Failure as error:
        sys.exit(str(error))
