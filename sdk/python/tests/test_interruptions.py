"""In an interruptible queue, a newer job ends the running one, and begins only when that has exited."""

import asyncio
import os
import time
from contextlib import suppress
from functools import partial
from pathlib import Path

import pytest
from conftest import PATIENCE, eventually

from fastqueue import App, Client, GiveUp, JobCancelled, JobFailedError, testing


def note(job, event: str) -> None:
    with open(job.data["log"], "a") as log:
        print(event, job.data["push"], file=log)


def build(job) -> str:
    note(job, "begin")
    if job.data["push"] == "old":
        with suppress(JobCancelled):
            job.sleep(PATIENCE)
        time.sleep(1.5)  # longer than a cancelled child process may take
        note(job, "end")
        if not job.data.get("succeeds"):
            raise GiveUp("interrupted")
    return "built"


def in_step(job) -> None:
    job.step("build", lambda: build(job) and job.check())


async def in_loop(job) -> None:
    note(job, "begin")
    if job.data["push"] == "old":
        try:
            await asyncio.sleep(PATIENCE)
        finally:
            await asyncio.sleep(0.5)
            note(job, "end")


async def in_thread(job) -> None:
    await asyncio.to_thread(build, job)


async def in_branch(job) -> None:
    await asyncio.gather(job.step_async("build", asyncio.to_thread, build, job), job.step_async("other", int))


def replace(tmp_path: Path, handler, options: dict, **data):
    queue = Client().queue("builds").create(interruptible=True, keep_finished=600)
    send = partial(queue.send, key="main", if_exists="replace")
    (log := tmp_path / "log").touch()
    with testing.working(queue, handler, **(options or {"concurrency": 2})):
        old = send({"log": str(log), "push": "old", **data})
        eventually(log.read_text)
        send({"log": str(log), "push": "new"}).result(PATIENCE)
    assert log.read_text().splitlines() == ["begin old", "end old", "begin new"]
    return old.status()


@pytest.mark.parametrize(
    ("handler", "options"), [(build, {}), (build, {"processes": 2}), (in_step, {}), (in_loop, {}), (in_thread, {}), (in_branch, {})]
)
def test_replacement_interrupts_and_never_overlaps(fastqueue_client, tmp_path, caplog, handler, options) -> None:
    old = replace(tmp_path, handler, options, succeeds=handler in (in_step, in_branch))
    assert (old.state, old.errors) == ("cancelled", [])
    assert not [one for one in caplog.records if one.levelname == "ERROR"]


def test_handler_that_returns_is_done(fastqueue_client, tmp_path) -> None:
    assert replace(tmp_path, build, {}, succeeds=True).state == "done"


def hang(job) -> None:
    job.output(str(os.getpid()))
    time.sleep(PATIENCE)


def test_process_that_does_not_end_is_killed(queue, monkeypatch) -> None:
    monkeypatch.setattr("fastqueue._engine._slots._INTERRUPT_KILL_TIME", 0.1)
    queue.update(interruptible=True)
    with testing.working(queue, hang, processes=1):
        job = queue.send(1)
        pid = int(next(job.output(timeout=PATIENCE)).text)
        job.stop()
        with pytest.raises(JobFailedError, match="cancelled"):
            job.result(PATIENCE / 2)
        with pytest.raises(ProcessLookupError):
            os.kill(pid, 0)


def test_only_the_stopped_job_of_a_batch_is_cancelled(fastqueue_client) -> None:
    def handle(jobs):
        jobs[0].output("begun")
        eventually(lambda: any(job.cancelled for job in jobs))
        return [OSError() if job.cancelled else job.data for job in jobs]

    declared = App("ci").batch(size=2, wait=30, interruptible=True)(handle)
    with testing.working(declared):
        stopped, other = declared.send_many([1, 2])
        next(stopped.output(timeout=PATIENCE))
        stopped.stop()
        assert other.result(PATIENCE) == 2
    assert (stopped.status().state, stopped.status().errors) == ("cancelled", [])
