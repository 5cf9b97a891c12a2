"""A thread that outlives the main thread, after which Python's executors reject all calls."""

import os
import subprocess
import sys
from typing import Any

import pytest
from conftest import PATIENCE

from fastqueue import Queue

PROGRAM = """
import asyncio, threading
from fastqueue import AsyncClient, Client, testing

async def echo(job):
    return job.data

async def in_own_loop():
    jobs = AsyncClient().queue("jobs")
    await jobs.details()
    await jobs.work(echo, until_empty=True)

def late():
    threading.main_thread().join()
    {}
    print("ended")

threading.Thread(target=late).start()
"""


@pytest.mark.parametrize(
    "statement",
    [
        'Client().queue("jobs").work(lambda job: job.data, until_empty=True)',
        'Client().queue("jobs").work(echo, until_empty=True)',
        "asyncio.run(in_own_loop())",
        'assert asyncio.run(testing.run_async(echo, 1)).result == 1; Client().queue("jobs").work(echo, until_empty=True)',
    ],
)
def test_worker_with_a_host_name_outlives_the_main_thread(queue: Queue[Any, Any], fastqueue_node: Any, statement: str) -> None:
    job = queue.send("late")
    env = os.environ | {"FASTQUEUE_URL": fastqueue_node.url.replace("127.0.0.1", "localhost")}
    done = subprocess.run([sys.executable, "-c", PROGRAM.format(statement)], env=env, capture_output=True, text=True, timeout=PATIENCE)
    assert (done.stdout, done.stderr) == ("ended\n", "")
    assert job.result(PATIENCE) == "late"
