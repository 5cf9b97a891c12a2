"""Measures the time and the cost of a chord, on Redis and on FastQueue. celery.sh prepares the folder."""

import argparse
import re
import signal
import sys
import tempfile
from contextlib import closing
from functools import partial
from http.client import HTTPConnection
from pathlib import Path

from processes import TIMEOUT_SECONDS, Failure, cpu_seconds, started, wait_for_success
from servers import Server, fastqueue_server, redis_server

PROGRAM = ["python", str(Path(__file__).with_name("with_celery_chord.py"))]
SERVERS = {
    "Redis with `always`": partial(redis_server, "always"),
    "Redis with `everysec`": partial(redis_server, "everysec"),
    "FastQueue, 1 node": partial(fastqueue_server, 1),
    "FastQueue, 3 nodes": partial(fastqueue_server, 3),
}


def requests_of(server: Server) -> float:
    total = 0.0
    for url in filter(None, server.variables.get("FASTQUEUE_URL", "").split(",")):
        with closing(HTTPConnection(url.removeprefix("http://"), timeout=TIMEOUT_SECONDS)) as connection:
            connection.request("GET", "/metrics", headers={"X-API-Key": server.variables["FASTQUEUE_API_KEY"]})
            metrics = connection.getresponse().read().decode()
        total += sum(map(float, re.findall(r"^fastqueue_http_requests_total\{.*\} (\S+)$", metrics, re.MULTILINE)))
    return total


def measure(server: Server, data: Path, tasks: int, rounds: int) -> list[str]:
    with started([*PROGRAM, "work"], data, server.variables) as worker:

        def used() -> list[float]:
            return [cpu_seconds([worker]), cpu_seconds(server.processes), requests_of(server)]

        with started([*PROGRAM, "4", "1"], data, server.variables) as warm_up:
            wait_for_success(warm_up)
        before = used()
        with started([*PROGRAM, str(tasks), str(rounds)], data, server.variables) as producer:
            if producer.wait() != 0:
                raise Failure(f"The chord has failed:\n{(data / 'log').read_text()[-3000:]}")
        *others, requests = ((after - first) / (tasks * rounds) for first, after in zip(before, used(), strict=True))
    median, own = map(float, (data / "seconds").read_text().split())
    cpu = [f"{seconds * 1e6:,.0f}" for seconds in (own / (tasks * rounds), *others)]
    return [f"{median * 1000:,.0f}", *cpu, f"{requests:.1f}" if requests else ""]


def main() -> None:
    parser = argparse.ArgumentParser(prog="celery.sh chord", description=__doc__)
    parser.add_argument("folder", type=Path, help=argparse.SUPPRESS)
    parser.add_argument("--tasks", type=int, default=10, help="tasks of a chord (default: 10)")
    parser.add_argument("--rounds", type=int, default=50, help="chords, one after the other (default: 50)")
    parser.add_argument("--only", default="", metavar="TEXT", help="rows that contain this text, such as '1 node'")
    options = parser.parse_args()
    if options.tasks < 1 or options.rounds < 1:
        parser.error("--tasks and --rounds must be at least 1")
    print(f"| Chord of {options.tasks:,} tasks | median ms | CPU µs/task: producer | worker | server | HTTP requests/task |")
    print("|---|--:|--:|--:|--:|--:|")
    for title in (title for title in SERVERS if options.only in title):
        data = Path(tempfile.mkdtemp(dir=options.folder))
        with SERVERS[title](data) as server:
            print(f"| {title} | {' | '.join(measure(server, data, options.tasks, options.rounds))} |", flush=True)


if __name__ == "__main__":
    for stop in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(stop, lambda number, _: sys.exit(128 + number))  # ends the processes
    try:
        main()
    except Failure as error:
        sys.exit(str(error))
