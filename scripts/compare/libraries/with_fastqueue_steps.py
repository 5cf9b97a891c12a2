"""Workflows on FastQueue. Its first argument is "threads" or "async". Like the peers, it keeps their steps and results."""

import sys

from fastqueue import Client, Job

from workflow import AT_A_TIME, NUMBERS, STEPS, add_one, finish


def in_thread(job: Job[int]) -> int:
    value = job.data
    for name in STEPS:
        value = job.step(name, add_one, value)
    return finish(job.data, value)


async def in_loop(job: Job[int]) -> int:
    value = job.data
    for name in STEPS:
        value = await job.step_async(name, add_one, value)
    return finish(job.data, value)


queue = Client().queue("jobs")
if sys.argv[-1] == "fill":
    queue.send_many(NUMBERS, keep=3600)
else:
    queue.work(in_loop if sys.argv[1] == "async" else in_thread, concurrency=AT_A_TIME)
