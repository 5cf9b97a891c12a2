"""A worker claims the declared key of a job that was sent without one."""

from typing import Any

import pytest
from conftest import PATIENCE, eventually

from fastqueue import App, GiveUp, Job, testing

pytestmark = pytest.mark.usefixtures("fastqueue_client")

ONCE: Any = {"key": str, "if_exists": "once"}
owner = App("owner")


@owner.job(**ONCE)
def plain(job: Job[int]) -> str:
    return job.id


@owner.job(**ONCE)
async def awaited(job: Job[int]) -> str:
    return job.id


@owner.job(processes=1, **ONCE)
def forked(job: Job[int]) -> str:
    return job.id


@owner.batch(size=2, **ONCE)
def batched(jobs: list[Job[int]]) -> list[str]:
    return [job.id for job in jobs]


@pytest.mark.parametrize("job", [plain, awaited, forked, batched])
def test_duplicate_of_a_remote_gets_the_first_result(job):
    with testing.working(job):
        first, duplicate, other = (one.result(PATIENCE) for one in App("other").remote(job.name).send_many([1, 1, 2]))
        assert first == duplicate != other
        assert job.send(1).duplicate


def test_child_waits_for_the_first_job_without_a_slot():
    app, charged = App("shop"), []

    @app.job(concurrency=1, max_attempts=1, key=str, if_exists="once")
    def charge(job: Job[int]) -> str:
        job.step("charge", charged.append, job.data)
        return str(job.wait_for("paid", 600)) if job.data == 1 else "free"

    parent = app.job(lambda job: job.call("charge", charge, job.data), name="parent")
    with testing.working(app):
        first = charge.send(1)
        called = parent.send(1)
        eventually(lambda: charge.queue.details()["delayed"] == 2)
        assert parent.send(2).result(PATIENCE) == "free"
        first.signal("paid", "receipt")
        assert called.result(PATIENCE) == "receipt"
    assert charged == [1, 2]


def test_debounce_runs_the_last_payload_of_a_remote():
    app, seen = App("search"), []

    @app.job(key=lambda _: "index", debounce=1, concurrency=1)
    def index(job: Job[int]) -> None:
        seen.append(job.data)

    with testing.working(app):
        App("other").remote(index.name).send_many([1, 2, 3])[-1].result(PATIENCE)
    assert seen == [3]


def test_jobs_with_a_purpose_of_their_own_all_run():
    app, ran = App("spared"), []

    @app.job(key=lambda word: None if word == "keyless" else "same", if_exists="once")
    def note(job):
        ran.append(job.data)

    def die(job):
        job.step("charge", lambda: None, on_rollback=(note, "compensation"))
        raise GiveUp("no")

    @app.job(key=lambda _: "same", if_exists="ignore")
    def count_down(job: Job[int]) -> int:
        return job.data and job.data + job.call("rest", count_down, job.data - 1)

    dying = app.job(die)
    topic = app.topic("topic")
    with testing.working(app):
        note.send("first").result(PATIENCE)
        note.queue.update(topics=[topic])
        topic.send("copy")
        dying.send()
        note.queue.send("keyless")
        note.queue.create_set("empty", "set").seal()
        assert count_down.send(3).result(PATIENCE) == 6
        eventually(lambda: len(ran) == 5)
    assert sorted(ran) == ["compensation", "copy", "first", "keyless", "set"]
