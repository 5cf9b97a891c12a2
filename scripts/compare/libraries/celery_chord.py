"""Measures the time from the start of a chord until its result, on Redis and on FastQueue. celery.sh prepares the folder."""

import argparse
import signal
import sys
import tempfile
from functools import partial
from pathlib import Path

from processes import Failure, started
from servers import fastqueue_server, redis_server

PROGRAM = ["python", str(Path(__file__).with_name("with_celery_chord.py"))]
SERVERS = {
    "Redis with `always`": partial(redis_server, "always"),
    "Redis with `everysec`": partial(redis_server, "everysec"),
    "FastQueue, 1 node": partial(fastqueue_server, 1),
    "FastQueue, 3 nodes": partial(fastqueue_server, 3),
}


def main() -> None:
    parser = argparse.ArgumentParser(prog="celery.sh chord", description=__doc__)
    parser.add_argument("folder", type=Path, help=argparse.SUPPRESS)
    parser.add_argument("--tasks", type=int, default=10, help="tasks of a chord (default: 10)")
    parser.add_argument("--rounds", type=int, default=50, help="chords, one after the other (default: 50)")
    parser.add_argument("--only", default="", metavar="TEXT", help="rows that contain this text, such as '1 node'")
    options = parser.parse_args()
    if options.tasks < 1 or options.rounds < 1:
        parser.error("--tasks and --rounds must be at least 1")
    print(f"| Chord of {options.tasks:,} tasks | Median time |\n|---|--:|")
    for title in (title for title in SERVERS if options.only in title):
        data = Path(tempfile.mkdtemp(dir=options.folder))
        with (
            SERVERS[title](data) as server,
            started([*PROGRAM, "work"], data, server.variables),
            started([*PROGRAM, str(options.tasks), str(options.rounds)], data, server.variables) as producer,
        ):
            if producer.wait() != 0:
                raise Failure(f"{title} has failed:\n{(data / 'log').read_text()[-3000:]}")
        print(f"| {title} | {float((data / 'seconds').read_text()) * 1000:,.0f} ms |", flush=True)


if __name__ == "__main__":
    for stop in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(stop, lambda number, _: sys.exit(128 + number))  # ends the processes
    try:
        main()
    except Failure as error:
        sys.exit(str(error))
