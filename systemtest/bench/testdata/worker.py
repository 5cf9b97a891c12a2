"""A worker of BenchmarkAppWorker. Arguments: "threads" or "asyncio", and then those of worker.go."""

import sys
from dataclasses import dataclass
from typing import Any

from fastqueue import App, Client, Job, Worker


@dataclass
class Item:
    number: int


def count(job: Job[Item]) -> int:
    return job.data.number


async def count_async(job: Job[Item]) -> int:
    return job.data.number


kind, command, name, types = sys.argv[1:]
handler: Any = count if kind == "threads" else count_async
app = App(name)
jobs = [app.job(name=f"job{i}")(handler) for i in range(int(types))]

if command == "sync":
    app.sync()
elif command == "send":
    while True:
        jobs[0].send(Item(7))
elif command == "app":
    app.work()
else:
    client, worker = Client(), Worker()
    for one in jobs:
        worker.add(client.queue(one.name, payload=Item, result=int), handler, concurrency=10)
    worker.run()
