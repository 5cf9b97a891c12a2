"""The warning about a job that arrives without the key that "once" needs."""

from typing import Any

import pytest
from conftest import PATIENCE, eventually

from fastqueue import App, GiveUp, Job, testing

pytestmark = pytest.mark.usefixtures("fastqueue_client")

ONCE: Any = {"key": str, "if_exists": "once"}
owner = App("owner")


@owner.job(**ONCE)
def plain(job: Job[int]) -> None: ...


@owner.job(**ONCE)
async def awaited(job: Job[int]) -> None: ...


@owner.job(processes=1, **ONCE)
def forked(job: Job[int]) -> None: ...


@owner.batch(size=2, **ONCE)
def batched(jobs: list[Job[int]]) -> None: ...


@pytest.mark.parametrize(("job", "silenced"), [(plain, ""), (awaited, ""), (forked, ""), (batched, ""), (plain, "missing_key")])
def test_remote_without_the_key_warns_once_and_never_fails(job, silenced, warnings, monkeypatch):
    monkeypatch.setenv("FASTQUEUE_STRICT", "1")
    monkeypatch.setenv("FASTQUEUE_SILENCE", silenced)
    with testing.working(job):
        for sent in App("other").remote(job.name).send_many([1, 1]):
            sent.result(PATIENCE)
    assert len(warnings(f"[missing_key at {__file__}:")) == (0 if silenced else 1)


def test_jobs_that_need_no_key_cause_no_warning(caplog):
    app, ended = App("quiet"), []

    @app.job(**ONCE)
    def order(job):
        if job.data == "restart":
            job.restart("restarted")
        ended.append(job.data)

    def die(job):
        raise GiveUp("no")

    child = app.job(lambda job: ended.append("child"), name="child", key=str, if_exists="ignore")
    parent = app.job(lambda job: job.call("child", child, 1), name="parent")
    dying = app.job(die)
    moving = app.job(die, name="moving", dead_letter_queue=order.name)
    topic = app.topic("topic")
    testing.run(order, "test")
    with testing.working(app):
        order.queue.update(topics=[topic])
        dying.queue.update(on_dead=order.name)
        topic.send("copy")
        order.send("restart")
        dying.send("dead")
        moving.send("dead")
        parent.send()
        order.queue.create_set("empty", "set").seal()
        eventually(lambda: len(ended) == 7)
    assert sorted(ended) == ["child", "copy", "dead", "dead", "restarted", "set", "test"]
    assert "missing_key" not in caplog.text
