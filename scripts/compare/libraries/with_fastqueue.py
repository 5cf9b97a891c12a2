"""The contender FastQueue for Python. Its first argument is "async", or a key of WORKERS. See measure.py."""

import asyncio
import mmap
import os
import sys
from typing import Any

from fastqueue import AsyncClient, Client, WorkOptions

with open("ran", "r+b") as file:
    ran = mmap.mmap(file.fileno(), 0)


def nothing(job: Any) -> None:
    ran[job.data["number"]] = 1


async def nothing_async(job: Any) -> None:
    ran[job.data["number"]] = 1


def compute(job: Any) -> None:
    sum(i * i for i in range(200_000))
    ran[job.data["number"]] = 1


WORKERS: dict[str, tuple[Any, WorkOptions]] = {
    "plain": (nothing, {"concurrency": 2}),
    "processes": (nothing, {"processes": 2}),
    "compute-threads": (compute, {"concurrency": 2}),
    "compute-processes": (compute, {"processes": 2}),
}

if __name__ == "__main__":
    if sys.argv[-1] == "fill":
        Client().queue("jobs").send_many([{"number": number} for number in range(int(os.environ["JOBS"]))])
    elif sys.argv[1] == "async":
        asyncio.run(AsyncClient().queue("jobs").work(nothing_async, concurrency=100))
    else:
        handler, options = WORKERS[sys.argv[1]]
        Client().queue("jobs").work(handler, **options)
