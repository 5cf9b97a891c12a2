"""The worker or the producer of celery_chord.py: with_celery_chord.py work | TASKS ROUNDS"""

import os
import statistics
import sys
import time
from pathlib import Path

import fastqueue.celery  # noqa: F401
from celery import Celery, chord

url = f"redis://127.0.0.1:{os.environ['REDIS_PORT']}" if "REDIS_PORT" in os.environ else "fastqueue://"
app = Celery("compare", broker=url, backend=url)


def return_one() -> int:
    return 1


def add_all(numbers: list[int]) -> int:
    return sum(numbers)


one, total = app.task(return_one, name="one"), app.task(add_all, name="total")


def seconds_of_chord(tasks: int) -> float:
    began = time.perf_counter()
    if (result := chord([one.s() for _ in range(tasks)], total.s()).delay().get(120 + tasks / 10)) != tasks:
        sys.exit(f"a chord of {tasks} tasks has returned {result}")
    return time.perf_counter() - began


if sys.argv[1] == "work":
    app.worker_main(["worker", "--concurrency=2", "--loglevel=WARNING", "--without-gossip", "--without-mingle", "--without-heartbeat"])
else:
    one.delay().get(120)  # connects
    cpu_before = time.process_time()
    median = statistics.median(seconds_of_chord(int(sys.argv[1])) for _ in range(int(sys.argv[2])))
    Path("seconds").write_text(f"{median} {time.process_time() - cpu_before}")
