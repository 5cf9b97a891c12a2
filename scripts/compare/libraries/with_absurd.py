"""Workflows on Absurd. Its first argument is "async", or the number of workers with threads. Each worker has one connection."""

import asyncio
import os
import signal
import subprocess
import sys
import threading
from functools import partial
from typing import Any

import psycopg
from absurd_sdk import Absurd, AsyncAbsurd

from workflow import AT_A_TIME, NUMBERS, POLL_SECONDS, STEPS, add_one, finish

URL = os.environ["POSTGRES_URL"]


def run(number: int, context: Any) -> int:
    value = number
    for name in STEPS:
        value = context.step(name, partial(add_one, value))
    return finish(number, value)


async def add_one_async(value: int) -> int:
    return add_one(value)


async def run_async(number: int, context: Any) -> int:
    value = number
    for name in STEPS:
        value = await context.step(name, partial(add_one_async, value))
    return finish(number, value)


def connect() -> Any:
    app = Absurd(URL, queue_name="jobs")
    app.register_task("run")(run)
    return app


signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
if sys.argv[-1] == "fill":
    subprocess.run(["absurdctl", "init", "--database", URL], check=True)  # the package contains the schema
    producer = connect()
    producer.create_queue()
    for number in NUMBERS:
        producer.spawn("run", number)
    psycopg.connect(URL, autocommit=True).execute("ANALYZE absurd.t_jobs, absurd.r_jobs")
elif sys.argv[1] == "async":
    worker = AsyncAbsurd(URL, queue_name="jobs")
    worker.register_task("run")(run_async)
    asyncio.run(worker.start_worker(concurrency=AT_A_TIME, poll_interval=POLL_SECONDS))
else:
    workers = int(sys.argv[1])
    options = {"concurrency": AT_A_TIME // workers, "poll_interval": POLL_SECONDS}
    for app in [connect() for _ in range(workers)]:
        threading.Thread(target=app.start_worker, kwargs=options).start()
    signal.pause()
