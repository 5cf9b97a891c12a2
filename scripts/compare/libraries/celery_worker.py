"""Measures a worker that stores results, a group and a chord, on Redis and on three nodes. celery.sh prepares the folder."""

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
from processes import TIMEOUT_SECONDS, Failure, cpu_seconds, started, wait_for_success
from servers import Server, fastqueue_server, redis_server

PROGRAM = ["python", str(Path(__file__).with_name("with_celery_defaults.py"))]
SERVERS = {
    "Celery, Redis with `always`": partial(redis_server, "always"),
    "Celery on FastQueue, 3 nodes": partial(fastqueue_server, 3),
}
LOADS = ["defaults", "acks_late", "Django", "group", "chord", "Django+acks_late", "on_success"]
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


def run(argument: str, data: Path, variables: dict[str, str]) -> None:
    with started([*PROGRAM, argument], data, variables) as process:
        wait_for_success(process)


def empty_backlog(server: Server, data: Path, tasks: int, variables: dict[str, str]) -> tuple[Result, dict[str, float]]:
    """Returns the rate, and the counters before the start of the worker."""
    run("backlog", data, variables)
    before = read_counters(server)
    with started([*PROGRAM, "work"], data, variables) as worker:
        result = watch(lambda: tasks - server.jobs_left(), tasks, worker, server)
        run("check", data, variables)
    return result, before


def send_and_wait(server: Server, data: Path, tasks: int, variables: dict[str, str]) -> tuple[Result, dict[str, float]]:
    """Measures from the send of a group or chord until its producer has the results. The client is producer and worker."""
    with started([*PROGRAM, "work"], data, variables) as worker:
        run(variables["LOAD"], data, variables | {"JOBS": "8"})
        before, worker_cpu, server_cpu = read_counters(server), cpu_seconds([worker]), cpu_seconds(server.processes)
        run(variables["LOAD"], data, variables)
        worker_cpu, server_cpu = cpu_seconds([worker]) - worker_cpu, cpu_seconds(server.processes) - server_cpu
    seconds, producer_cpu = map(float, (data / "seconds").read_text().split())
    return Result(tasks / seconds, (worker_cpu + producer_cpu) / tasks, server_cpu / tasks), before


def measure(load: str, title: str, options: argparse.Namespace) -> Result:
    is_canvas = load in ("group", "chord")
    tasks = options.tasks // 2 if is_canvas else options.tasks
    with tempfile.TemporaryDirectory(dir=options.folder) as name, SERVERS[title](data := Path(name)) as server:
        (data / "ran").write_bytes(bytes(tasks))
        variables = {**server.variables, "LOAD": load, "JOBS": str(tasks), "PROCESSES": str(options.processes)}
        try:
            result, before = (send_and_wait if is_canvas else empty_backlog)(server, data, tasks, variables)
        except Failure as error:
            raise Failure(f"{(data / 'log').read_text()[-3000:]}\n{load}, {title}: {error}") from error
        costs = "".join(f", {(value - before[name]) / tasks:.2f} {name}/task" for name, value in read_counters(server).items())
    print(f"{load}, {title}: {result.jobs_per_second:,.0f} tasks per second{costs}", flush=True)
    return result


def main() -> None:
    parser = argparse.ArgumentParser(prog="celery.sh worker", description=__doc__)
    parser.add_argument("folder", type=Path, help=argparse.SUPPRESS)
    parser.add_argument("--tasks", type=int, default=2000, help="tasks of a backlog; a group or chord has half as many (default: 2000)")
    parser.add_argument("--rounds", type=int, default=3, help="measurements of each row (default: 3)")
    parser.add_argument("--processes", type=int, default=0, help="size of the worker's pool (default: one for each CPU)")
    parser.add_argument("--loads", nargs="+", choices=LOADS, default=LOADS[:5], help="default: the first five")
    options = parser.parse_args()
    if options.tasks < 100 or options.rounds < 1 or options.processes < 0:
        parser.error("--tasks must be at least 100, --rounds at least 1, and --processes at least 0")
    print(report.machine(options.folder))
    results: dict[str, dict[str, list[Result]]] = {load: {title: [] for title in SERVERS} for load in options.loads}
    for number in range(options.rounds):
        for load, rows in results.items():
            for title in reversed(rows) if number % 2 else rows:
                rows[title].append(measure(load, title, options))
    for load, rows in results.items():
        redis, fastqueue = (median(result.jobs_per_second for result in row) for row in rows.values())
        print(f"\n{report.table(f'Celery: {load}', rows)}\n\nRatio of the medians: {fastqueue / redis:.2f}")


if __name__ == "__main__":
    for stop in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(stop, lambda number, _: sys.exit(128 + number))  # ends the processes
    try:
        main()
    except Failure as error:
        sys.exit(str(error))
