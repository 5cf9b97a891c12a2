"""What a handler does if its delivery has no Level, because the cluster is too old."""

import asyncio
from contextlib import suppress

import pytest
from test_step_tries import FakeWorker


def never():
    pytest.fail("the step has run")


def catches_everything(job):
    for name in "ab":
        with suppress(BaseException):
            job.step(name, never)


async def branches(job):
    await asyncio.gather(job.step_async("a", never), job.step_async("b", never))


@pytest.mark.parametrize(
    "handler",
    [
        lambda job: job.step("a", never, attempts=1),
        lambda job: job.step("saved", never),
        lambda job: job.wait("a", 1),
        lambda job: job.wait_any(["a", "b"], 1),
        lambda job: job.call("a", "q", 1),
        lambda job: job.restart(2),
        catches_everything,
        branches,
    ],
)
def test_job_with_steps_waits_for_the_upgrade(handler, warnings):
    worker = FakeWorker()
    assert worker.run(handler, Level=0, Steps=[{"Kind": "step", "Name": "saved"}]) == {"DelaySeconds": 60}
    assert not worker.events and len(warnings()) == len(warnings("Finish the upgrade of the cluster")) == 1


def test_plain_job_runs(warnings):
    fields = FakeWorker().run(lambda job: job.send("mails", job.turn_id), Level=0)
    assert fields == {"Send": [{"Queue": "mails", "MessageBody": '"1"'}]} and not warnings()
