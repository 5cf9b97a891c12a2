"""Workflows on a queue of DBOS. See measure.py."""

import os
import signal
import sys

import psycopg
from dbos import DBOS

from workflow import AT_A_TIME, NUMBERS, POLL_SECONDS, STEPS, add_one, finish

URL = os.environ["POSTGRES_URL"]

DBOS(
    config={
        "name": "compare",
        "system_database_url": URL,
        "sys_db_pool_size": AT_A_TIME + 4,
        "application_version": "1",
        "log_level": "WARNING",
        "enable_otlp": False,
    }
)
step = DBOS.step()(add_one)


def run(number: int) -> int:
    value = number
    for _ in STEPS:
        value = step(value)
    return finish(number, value)


workflow = DBOS.workflow()(run)

if sys.argv[-1] == "fill":
    DBOS.listen_queues([])
    DBOS.launch()
    queue = DBOS.register_queue("jobs", worker_concurrency=AT_A_TIME, polling_interval_sec=POLL_SECONDS)
    for number in NUMBERS:
        queue.enqueue(workflow, number)
    psycopg.connect(URL, autocommit=True).execute("ANALYZE dbos.workflow_status")  # an empty table would get plans without its index
    DBOS.destroy()
else:
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    DBOS.launch()
    signal.pause()
