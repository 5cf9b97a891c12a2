"""The contender Celery. See measure.py."""

import mmap
import os
import sys

from celery import Celery

with open("ran", "r+b") as file:
    ran = mmap.mmap(file.fileno(), 0)  # shared with the processes of the pool


def nothing(number: int) -> None:
    ran[number] = 1


app = Celery("compare", broker=f"redis://127.0.0.1:{os.environ['REDIS_PORT']}")
app.conf.update(task_default_queue="jobs", task_ignore_result=True, worker_prefetch_multiplier=50)
task = app.task(nothing, name="nothing")

if sys.argv[-1] == "fill":
    for number in range(int(os.environ["JOBS"])):
        task.delay(number=number)
else:
    app.worker_main(["worker", "--concurrency=2", "--loglevel=WARNING", "--without-gossip", "--without-mingle", "--without-heartbeat"])
