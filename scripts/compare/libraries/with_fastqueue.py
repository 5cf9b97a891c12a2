"""The contender FastQueue for Python. Its first argument is "plain" or "async". See measure.py."""

import asyncio
import mmap
import os
import sys
from typing import Any

from fastqueue import AsyncClient, Client

with open("ran", "r+b") as file:
    ran = mmap.mmap(file.fileno(), 0)


def nothing(job: Any) -> None:
    ran[job.data["number"]] = 1


async def nothing_async(job: Any) -> None:
    ran[job.data["number"]] = 1


if sys.argv[-1] == "fill":
    Client().queue("jobs").send_many([{"number": number} for number in range(int(os.environ["JOBS"]))])
elif sys.argv[1] == "plain":
    Client().queue("jobs").work(nothing, concurrency=2)
else:
    asyncio.run(AsyncClient().queue("jobs").work(nothing_async, concurrency=100))
