"""One Celery application with default settings, whose broker and backend are Redis or FastQueue. See measure.py."""

import mmap
import os
import signal
import sys
from typing import Any

import fastqueue.celery  # noqa: F401
from celery import Celery

with open("ran", "r+b") as file:
    ran = mmap.mmap(file.fileno(), 0)  # shared with the processes of the pool


def echo(number: int) -> int:
    return number


def after_result_is_stored(task: Any, number: int, *_: Any) -> None:
    ran[number] = 1


url = f"redis://127.0.0.1:{os.environ['REDIS_PORT']}" if "REDIS_PORT" in os.environ else "fastqueue://"
app = Celery("compare", broker=url, backend=url)
app.conf.task_default_queue = "jobs"
app.conf.task_acks_late = "ACKS_LATE" in os.environ
app.conf.worker_concurrency = int(os.environ.get("PROCESSES", 0))  # 0: one for each CPU
task = app.task(echo, name="echo", on_success=after_result_is_stored)

if sys.argv[-1] == "fill":
    for number in range(int(os.environ["JOBS"])):
        task.delay(number=number)
    if "KEEP_RUNNING" in os.environ:
        signal.pause()
else:
    app.worker_main(["worker"])
