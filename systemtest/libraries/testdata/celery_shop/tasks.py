"""A Celery application whose settings are in settings.json. Each run of a task adds its name to the file "runs"."""

import asyncio
import json
import os
import time
from pathlib import Path

import fastqueue.celery  # noqa: F401
from celery import Celery

app = Celery("shop", broker="fastqueue://", backend="fastqueue://")
app.conf.update(json.loads(Path("settings.json").read_text()))


def record(name):
    with open("runs", "a") as runs:
        runs.write(name + "\n")


@app.task
def add(a, b, name):
    record(name)
    return a + b


@app.task
def total(numbers, name):
    record(name)
    return sum(numbers)


@app.task
def now(name):
    record(name)
    return time.time()


@app.task
def nap(seconds, name):
    record(name)
    time.sleep(seconds)
    return seconds


@app.task(bind=True)
def third_time(self, name):
    record(f"{name}/{self.request.retries}")
    if self.request.retries < 2:
        raise self.retry(countdown=self.request.retries)
    return self.request.retries


@app.task
def hold(name):
    """Runs until the file "go" exists. The file NAME.pid names its process."""
    assert asyncio._get_running_loop() is None, "Django's ORM would fail here"
    Path(name + ".pid").write_text(str(os.getpid()))
    record(name)
    while not os.path.exists("go"):
        time.sleep(0.05)
    return name
