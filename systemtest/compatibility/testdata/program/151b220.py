"""Uses the library as a user's program does. Never adapt it to a later version. The argument is the program of the node."""

import asyncio
import signal
import sys
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import assert_type

import fastqueue
import pytest
from fastqueue import AsyncClient, Client, Job, JobHandle, Message, SetCounts, Worker
from fastqueue.testing import Node, working

WAIT = 30


@dataclass
class Image:
    name: str


def produce(client: Client) -> None:
    queue = client.queue("small", text=True).create(max_length=3, deduplication_window=0, tags={"team": "shop"})
    first: JobHandle[str] = queue.send("a", delay=timedelta(hours=1), key="a")
    assert queue.send("a", at=datetime.now(UTC) + timedelta(hours=1), key="a").duplicate
    assert queue.job(first.id).status().state == "delayed"
    assert len(queue.send_many(["b", Message("c", priority=9)], group="shop")) == 2
    with pytest.raises(fastqueue.QueueFullError) as full:
        queue.send("d")
    assert (full.value.code, full.value.outcome) == ("queue_full", "not_applied")
    assert queue.job(key="a").cancel()
    assert queue.details()["ready"] == 2
    queue.schedule("report", "15 2 29 2 *", "e", time_zone="Europe/Berlin")
    assert queue.unschedule("report")
    assert queue.delete()
    with pytest.raises(fastqueue.NotFoundError):
        queue.details()


def work(client: Client) -> None:
    images = client.queue("images", payload=Image, result=int).create(max_attempts=2)
    counts: list[SetCounts | None] = []

    def handle(job: Job[Image]) -> int:
        job.check()
        job.progress("begun")
        if job.data.name == "bad":
            raise fastqueue.GiveUp("invalid: no image")
        if job.data.name == "parent":
            if job.attempt == 1:
                raise fastqueue.RetryAfter(0, "busy")
            assert (job.queue, job.group, job.key, job.attributes["kind"]) == ("images", "shop", "p", "png")
            job.send(images, Image("child"), set=job.set)
        if job.data.name == "summary":
            counts.append(job.set_counts)
            worker.stop()
        return len(job.data.name)

    members = images.create_set("import", Image("summary"))
    parent = images.send(Image("parent"), keep=600, set="import", group="shop", key="p", attributes={"kind": "png"})
    bad = images.send(Image("bad"), keep=600, set="import")
    assert members.seal().open == 2
    with pytest.raises(fastqueue.WaitTimeoutError):
        parent.result(timeout=0.01)
    worker = Worker().add(images, handle, concurrency=2, visibility_timeout=30, time_limit=60, drain_time=30)
    worker.run()
    assert counts == [SetCounts("import", total=3, done=2, dead=1, cancelled=0, expired=0)]
    assert assert_type(parent.result(timeout=WAIT), int) == 6
    assert parent.status().attempts == 2
    with pytest.raises(fastqueue.JobFailedError, match="no image"):
        bad.result(WAIT)
    assert client.set("import").wait(timeout=WAIT).status == "ended"
    assert members.delete(cancel=True)
    with working(images, handle):
        assert images.send(Image("last"), keep=600).result(WAIT) == 4


async def work_async(node: Node) -> None:
    begun, told = asyncio.Event(), asyncio.Event()

    async def handle(job: Job[str]) -> str:
        if job.data == "endless":
            begun.set()
            try:
                await asyncio.sleep(3600)
            finally:
                told.set()
        return job.data.upper()

    async with AsyncClient([node.url], api_key=node.api_key, timeout=10, retry_timeout=WAIT) as client, asyncio.timeout(WAIT):
        queue = await client.queue("async", text=True).create(keep_finished=600)
        worker = Worker().add(queue, handle, visibility_timeout=3)
        running = asyncio.create_task(worker.run_async())
        short, endless = await queue.send_many(["a", "endless"])
        assert assert_type(await short.result(), str) == "A"
        await begun.wait()
        assert await endless.cancel()
        await told.wait()
        assert (await endless.status()).state == "cancelled"
        worker.stop()
        await running


signal.signal(signal.SIGALRM, lambda *_: sys.exit("the program hangs"))
signal.alarm(4 * WAIT)
with Node(sys.argv[1]) as node, node.client() as client:
    produce(client)
    work(client)
    asyncio.run(work_async(node))
    with pytest.raises(fastqueue.AuthError):
        Client(node.url, api_key="wrong").queue("images").details()
print(fastqueue.__file__)
