"""One Celery application with default settings, whose broker and backend are Redis or FastQueue. See measure.py.

celery_worker.py selects a variant with LOAD, and also uses the arguments "backlog", "check", "group" and "chord".
"""

import mmap
import os
import signal
import sys
import time
from pathlib import Path

import fastqueue.celery  # noqa: F401
from celery import Celery, chord, group

with open("ran", "r+b") as file:
    ran = mmap.mmap(file.fileno(), 0)  # shared with the processes of the pool


def echo(number: int) -> int:
    ran[number] = 1
    return number


def add_all(numbers: list[int]) -> int:
    return sum(numbers)


load, jobs = os.environ.get("LOAD", ""), int(os.environ["JOBS"])
if "Django" in load:
    Path("site_settings.py").write_text('SECRET_KEY = "compare"\nDATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3"}}\n')
    sys.path.append(".")
    os.environ["DJANGO_SETTINGS_MODULE"] = "site_settings"
url = f"redis://127.0.0.1:{os.environ['REDIS_PORT']}" if "REDIS_PORT" in os.environ else "fastqueue://"
app = Celery("compare", broker=url, backend=url)
app.conf.task_default_queue = "jobs"
app.conf.task_acks_late = "acks_late" in load
app.conf.worker_concurrency = int(os.environ.get("PROCESSES", 0))  # 0: one for each CPU
task = app.task(echo, name="echo", **{"on_success": lambda *_: None} if "on_success" in load else {})
total = app.task(add_all, name="total")

if sys.argv[-1] == "fill":
    for number in range(jobs):
        task.delay(number=number)
    if "KEEP_RUNNING" in os.environ:
        signal.pause()
elif sys.argv[-1] == "backlog":
    group(task.s(number=number).set(task_id=f"{load} {number}") for number in range(jobs)).delay()
elif sys.argv[-1] == "check":
    if any(app.AsyncResult(f"{load} {number}").get(10) != number for number in range(0, jobs, 37)):
        sys.exit("a result is wrong")
elif sys.argv[-1] in ("group", "chord"):
    chord([task.s(0) for _ in range(8)], total.s()).delay().get(120)  # connects, and waits for the worker
    began, cpu_before, tasks = time.perf_counter(), time.process_time(), group(task.s(number) for number in range(jobs))
    found = sum(tasks.delay().get(120)) if sys.argv[-1] == "group" else chord(tasks, total.s()).delay().get(120)
    if found != sum(range(jobs)):
        sys.exit(f"the sum of the results is {found}")
    Path("seconds").write_text(f"{time.perf_counter() - began} {time.process_time() - cpu_before}")
else:
    app.worker_main(["worker"])
