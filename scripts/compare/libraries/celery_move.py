"""Measures the command that moves Celery's tasks from Redis. celery.sh prepares the folder."""

import argparse
import os
import signal
import sys
import tempfile
import time
from pathlib import Path

import redis
from celery import Celery

from processes import Failure, started
from servers import fastqueue_server, redis_server

SAMPLE_ID = "00000000-0000-0000-0000-000000000000"


def fill(url: str, tasks: int) -> None:
    """Pushes copies of two real tasks, one with an ETA and one without, in turn."""
    with Celery(broker=url) as app, redis.Redis.from_url(url) as client:
        for countdown in (None, 86400):
            app.send_task("shop.add", (1, 2), task_id=SAMPLE_ID, queue="jobs", countdown=countdown)
        samples = client.rpop("jobs", 2)
        for number in range(tasks):
            client.lpush("jobs", samples[number % 2].replace(SAMPLE_ID.encode(), b"%036d" % number))


def measure(data: Path, tasks: int) -> str:
    (data / "shop.py").write_text('from celery import Celery\napp = Celery(broker="fastqueue://")\n')
    with redis_server("everysec", data) as old, fastqueue_server(1, data) as new:
        url = f"redis://127.0.0.1:{old.variables['REDIS_PORT']}/0"
        fill(url, tasks)
        with started(["python", "-m", "fastqueue.celery", "--app", "shop", "move-tasks", url, "jobs"], data, new.variables) as move:
            peak_kib = 0
            while not (ended := os.wait4(move.pid, os.WNOHANG))[0]:
                peak_kib = max(peak_kib, peak_memory_kib(move.pid))
                time.sleep(0.05)
        _, status, usage = ended
        if status or old.jobs_left() or new.jobs_left() != tasks:
            raise Failure(f"The move has failed:\n{(data / 'log').read_text()[-3000:]}")
        return f"| {tasks:,} | {usage.ru_utime + usage.ru_stime:.1f} | {peak_kib / 1024:.0f} |"


def peak_memory_kib(pid: int) -> int:
    """Unlike ru_maxrss, this does not include the memory of the parent at the fork."""
    lines = Path(f"/proc/{pid}/status").read_text().splitlines()
    return next((int(line.split()[1]) for line in lines if line.startswith("VmHWM:")), 0)


def main() -> None:
    parser = argparse.ArgumentParser(prog="celery.sh move", description=__doc__)
    parser.add_argument("folder", type=Path, help=argparse.SUPPRESS)
    parser.add_argument("--tasks", type=int, nargs="+", default=[5000, 50_000], help="tasks of each run (default: 5000 50000)")
    options = parser.parse_args()
    print("| Tasks | CPU seconds of the command | Peak memory of the command in MiB |\n|--:|--:|--:|")
    for tasks in options.tasks:
        print(measure(Path(tempfile.mkdtemp(dir=options.folder)), tasks), flush=True)


if __name__ == "__main__":
    for stop in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(stop, lambda number, _: sys.exit(128 + number))  # ends the processes
    try:
        main()
    except Failure as error:
        sys.exit(str(error))
