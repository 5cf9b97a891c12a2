"""Live output, from job.output to handle.output."""

import asyncio
import json
import threading
import time
from typing import Any

import pytest
from conftest import PATIENCE

from fastqueue import App, AsyncClient, InvalidError, Job, OutputChunk, WaitTimeoutError, testing
from fastqueue._output import BYTES_PER_SECOND, MAX_BYTES, OutputBuffer


def text_of(chunks) -> str:
    return "".join(one.text for one in chunks)


def test_reader_follows_a_running_job_and_can_continue(queue) -> None:
    def build(job):
        job.output("compiling\n")
        assert has_read.wait(PATIENCE)
        job.output("done \ud800")

    has_read = threading.Event()
    with testing.working(queue, build):
        job = queue.send(1)
        chunks = job.output(timeout=PATIENCE)
        first = next(chunks)
        assert first == OutputChunk(1, 0, "compiling\n", first.end) and job.status().state == "leased"
        has_read.set()
        assert text_of(chunks) == text_of(job.output(first.end)) == "done \ufffd"


def test_async_reader_sees_each_attempt_of_a_dead_job(fastqueue_client) -> None:
    async def fail(job):
        job.output(f"try {job.attempt}")
        raise OSError

    async def read():
        async with AsyncClient() as client:
            return [(one.attempt, one.text) async for one in client.queue("jobs").job(job.id).output(timeout=PATIENCE)]

    queue = fastqueue_client.queue("jobs").create(keep_finished=60, max_attempts=2, retry_delay=0)
    job = queue.send(1)
    with testing.working(queue, fail):
        assert asyncio.run(read()) == [(1, "try 1"), (2, "try 2")]


def test_timeout_ends_the_reading_of_a_silent_and_of_an_endless_job(queue) -> None:
    def chatter(job):
        while not is_over.wait(0.01):
            job.output(".")

    is_over, job = threading.Event(), queue.send(1)
    with pytest.raises(WaitTimeoutError):
        list(job.output(timeout=0))
    with testing.working(queue, chatter):
        next(job.output(timeout=PATIENCE))
        with pytest.raises(WaitTimeoutError):
            for _ in job.output(timeout=0):
                time.sleep(0.5)  # so that there is always more
        is_over.set()
        job.result(PATIENCE)
    assert set(text_of(job.output(timeout=0))) == {"."}


def test_bad_input(queue) -> None:
    with pytest.raises(InvalidError, match="after must be"):
        list(queue.send(1).output(-1))
    assert "takes a str" in str(testing.run(lambda job: job.output(b"x"), 1).error)


def pipeline(job) -> None:
    job.output("begin ")
    job.step("fetch", job.output, "fetch ")
    job.output("fetched ")
    job.step("build", job.output, "build ")
    job.output("built ")
    job.wait("pause", 0)
    job.output("ask ")
    job.wait_for("go", None)
    job.output("approved ")
    job.wait("pause", 0)
    job.step("ship", job.output, "ship ")
    job.output("end")


STORY = "begin fetch fetched build built ask approved ship end"


@pytest.mark.parametrize("options", [{}, {"processes": 1}])
def test_replay_repeats_nothing(queue, options) -> None:
    job = queue.send(1)
    queue.work(pipeline, until_empty=True, **options)
    job.signal("go")
    queue.work(pipeline, until_empty=True, **options)
    chunks = list(job.output(timeout=PATIENCE))
    assert text_of(chunks) == STORY and {(one.attempt, one.missing) for one in chunks} == {(1, 0)}


def test_skipped_record_does_not_mute_the_rest(queue) -> None:
    def handle(job, is_old: bool):
        if is_old:
            job.step("removed", int)
        job.step("kept", int)
        job.wait_for("go", None)
        job.output("end")

    job = queue.send(1)
    queue.work(lambda job: handle(job, True), until_empty=True)
    job.signal("go")
    queue.work(lambda job: handle(job, False), until_empty=True)
    assert text_of(job.output(timeout=PATIENCE)) == "end"


def test_without_a_node() -> None:
    assert testing.run(pipeline, 1, signals={"go": None}).output == STORY
    batch = App("a").batch(name="all", size=2, wait=0)(lambda jobs: [job.output(job.data) for job in jobs])
    assert [run.output for run in testing.run_batch(batch, ["a", "b"])] == ["a", "b"]


def test_old_cluster_gets_no_output() -> None:
    job = Job[Any]("jobs", {})
    job.output("text")
    assert job._output is None


def taken(buffer: OutputBuffer, max_bytes: int) -> tuple[int, str]:
    member, end = buffer.take(max_bytes)
    buffer.note_result(end, lambda _: None, None)
    output = json.loads("{" + member[1:] + "}")["Output"]
    return output["Offset"], output["Text"]


def test_buffer_keeps_the_newest_whole_characters_and_paces_them() -> None:
    buffer, began = OutputBuffer(), time.monotonic()
    for _ in range(10):
        buffer.write("€" * 100_000)
    kept, first = MAX_BYTES // 3, BYTES_PER_SECOND // 3
    assert taken(buffer, BYTES_PER_SECOND) == (3 * (1_000_000 - kept), "€" * first)
    assert not buffer.is_due(began + 0.99) and buffer.is_due(time.monotonic() + 1)
    assert taken(buffer, MAX_BYTES) == (3 * (1_000_000 - kept + first), "€" * (kept - first))
    assert not buffer.is_due(time.monotonic() + 9)
