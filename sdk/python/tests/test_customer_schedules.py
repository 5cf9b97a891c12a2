"""A schedule for each customer, and the planned time of a job."""

import asyncio
import subprocess
import sys
from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any
from zoneinfo import ZoneInfo

import pytest
from conftest import PATIENCE
from sqlalchemy import create_engine, text
from sqlalchemy.orm import Session

from fastqueue import (
    App,
    AuthError,
    Client,
    ConflictError,
    InTransactionError,
    InvalidError,
    Job,
    JobType,
    NotFoundError,
    immediately,
    testing,
)

Connect = Callable[..., Any]
DAY = timedelta(days=1)
TOKYO = ZoneInfo("Asia/Tokyo")


@dataclass
class User:
    id: int


def declare_digest(client: Client | None = None) -> JobType[User, str]:
    @App("news", client=client).job(max_schedules=10, group=lambda user: user.id, key=lambda user: user.id, if_exists="ignore")
    def digest(job: Job[User]) -> str:
        return str(job.planned)

    return digest


def test_create_replace_list_and_delete(connect: Connect) -> None:
    queue = connect().queue("digests").create(max_schedules=3)
    ids = ["..", "a/b?id=c&d#é +%2F", "ada@example.com"]
    for id in ids:
        queue.schedule_for(id, "0 9 * * *", {"to": id}, time_zone=TOKYO, group=id)
    queue.schedule_for(ids[2], "@yearly", "new", attributes={"plan": "pro"})
    assert [one.id for one in queue.schedules()] == ids
    (one,) = queue.schedules(group=ids[1])
    assert (one.cron, one.time_zone, one.data, one.last, one.error) == ("0 9 * * *", "Asia/Tokyo", {"to": ids[1]}, None, None)
    assert one.next.astimezone(TOKYO).hour == 9
    (one,) = queue.schedules(id=ids[2])
    assert (one.time_zone, one.data, one.group, one.attributes) == ("UTC", "new", None, {"plan": "pro"})
    with pytest.raises(ConflictError, match="max_schedules"):
        queue.schedule_for("fourth", "@daily", 4)
    assert [queue.unschedule_for(id) for id in ids * 2] == [True] * 3 + [False] * 3
    assert list(queue.schedules()) == list(queue.schedules(id="..")) == []


def test_list_has_all_pages(connect: Connect, fastqueue_client: Client) -> None:
    queue, ids = fastqueue_client.queue("digests").create(max_schedules=200), [f"{n:03}" for n in range(120)]
    for id in ids:
        queue.schedule_for(id, "@yearly", None)
    assert [one.id for one in connect().queue("digests").schedules()] == ids


def test_bad_input_changes_nothing(connect: Connect) -> None:
    queue = connect().queue("digests", payload=User).create(max_schedules=3)
    queue.schedule_for("ada", "@yearly", User(1))
    good = {"id": "ada", "cron": "@daily", "data": User(2)}
    bad_values = {"id": [None, "", 7, "x" * 200], "cron": [None, "61 * * * *"], "time_zone": [None, "", "Mars/Base"], "data": ["text"]}
    for name, values in (bad_values | {"set": ["all"], "at": [datetime.now(TOKYO)], "attributes": [{"a": "x" * 2000}]}).items():
        for value in values:
            with pytest.raises(InvalidError):
                queue.schedule_for(**good | {name: value})
    for value in None, "", 7:
        with pytest.raises(InvalidError, match="id must"):
            queue.unschedule_for(value)
        for name in "id", "group":
            with pytest.raises(InvalidError, match=f"{name} must"):
                queue.schedules(**{name: value})
    assert [(one.cron, one.data) for one in queue.schedules()] == [("@yearly", {"id": 1})]


def test_lost_responses(connect: Connect, fastqueue_client: Client, fastqueue_node: testing.Node, lossy: Any) -> None:
    queue = fastqueue_client.queue("digests").create(max_schedules=1)
    url, lost = lossy(b'"cron"')
    connect(url, api_key=fastqueue_node.api_key).queue("digests").schedule_for("ada", "@yearly", 1)
    assert len(lost) == len(list(queue.schedules())) == 1
    url, lost = lossy(b'"existed"')
    assert connect(url, api_key=fastqueue_node.api_key).queue("digests").unschedule_for("ada") and lost


def test_job_type_creates_its_queue_and_applies_its_declaration(fastqueue_client: Client, fastqueue_node: testing.Node) -> None:
    digest = declare_digest()
    remote = App("web").remote("news.digest", User, group=lambda user: f"remote-{user.id}")
    with pytest.raises(NotFoundError, match="has no queue yet"):
        remote.schedule_for("bob", "@yearly", User(2))
    for first_use in (lambda: list(digest.schedules()), lambda: digest.unschedule_for("ada")):
        assert not first_use()
        assert digest.queue.delete()
    digest.schedule_for("ada", "0 9 * * *", User(1), time_zone=TOKYO, priority=3)

    async def with_asyncio() -> None:
        await remote.schedule_for_async("bob", "@yearly", User(2))
        assert [one.group async for one in remote.schedules_async()] == ["1", "remote-2"]
        assert await remote.unschedule_for_async("bob")

    asyncio.run(with_asyncio())
    (schedule,) = digest.schedules(id="ada")
    with testing.working(digest):
        fastqueue_node.advance(DAY)
        assert digest.send(User(3)).result(PATIENCE) == "None"
    (job,) = fastqueue_client.jobs(group="1")
    assert (job.key, job.planned, job.result) == ("1", schedule.next, str(job.planned))
    assert job.result.endswith(" 09:00:00+09:00")


def test_job_type_needs_only_send_or_receive(fastqueue_client: Client, key_with: Callable[..., str]) -> None:
    declare_digest().unschedule_for("nobody")  # creates the queue
    writer, reader = (declare_digest(Client(api_key=key_with(f"{verb} news.*"))) for verb in ("send", "receive"))
    writer.schedule_for("ada", "@yearly", User(1))
    assert [one.id for one in reader.schedules()] == ["ada"]
    for forbidden in (lambda: list(writer.schedules()), lambda: reader.unschedule_for("ada")):
        with pytest.raises(AuthError):
            forbidden()
    assert writer.unschedule_for("ada")


def test_customers_do_not_share_the_key_of_cron(fastqueue_client: Client, fastqueue_node: testing.Node) -> None:
    @App("news").job(cron="@yearly", max_schedules=2)
    def digest(job: Job[None]) -> None:
        pass

    for customer in "ada", "bob":
        digest.schedule_for(customer, "@daily", group=customer)
    fastqueue_node.advance(DAY)
    assert sorted(str(job.group) for job in fastqueue_client.jobs()) == ["ada", "bob"]


WORKER = """
from fastqueue import App

app = App("news")

@app.job(max_schedules=1, processes=1, retry_delay=0)
def child(job):
    if job.attempt == 1:
        raise ValueError
    return str(job.planned)

@app.batch(size=2, wait=0, max_schedules=1)
def batch(jobs):
    return [str(job.planned) for job in jobs]

@app.job(cron="0 9 * * *", time_zone="Asia/Tokyo")
async def ordinary(job):
    job.wait("again", 0)
    return str(job.planned)
"""


def test_planned_reaches_every_kind_of_handler(fastqueue_client: Client, fastqueue_node: testing.Node, tmp_path: Path) -> None:
    (tmp_path / "news.py").write_text(WORKER)

    def run(code: str) -> None:
        subprocess.run([sys.executable, "-c", f"from news import *; {code}"], cwd=tmp_path, timeout=PATIENCE, check=True)

    run("app.sync(); [one.schedule_for('ada', '0 9 * * *', time_zone='Asia/Tokyo') for one in (child, batch)]")
    (schedule,) = fastqueue_client.queue("news.child").schedules()
    assert schedule.next
    fastqueue_node.advance(DAY)
    run("app.work(until_empty=True)")
    results = {job.queue: job.result for job in fastqueue_client.jobs()}
    assert results == {f"news.{name}": str(schedule.next.astimezone(TOKYO)) for name in ("child", "batch", "ordinary")}


def test_transaction_refuses_a_change(fastqueue_client: Client) -> None:
    digest, engine = declare_digest(), create_engine("sqlite://")
    with Session(engine) as session:
        session.execute(text("CREATE TABLE users (id)"))
        session.execute(text("INSERT INTO users VALUES (1)"))
        with immediately():
            digest.schedule_for("ada", "@yearly", User(1))
        for change in (lambda: digest.schedule_for("bob", "@yearly", User(2)), lambda: digest.unschedule_for("ada")):
            with pytest.raises(InTransactionError, match=r"schedule_for inside a transaction.*after the commit"):
                change()
    engine.dispose()
    assert [one.id for one in digest.schedules()] == ["ada"]


def test_helpers_need_no_node() -> None:
    digest, planned = declare_digest(), datetime(2030, 1, 2, 9, tzinfo=TOKYO)
    assert testing.run(digest, User(1), planned=planned).result == "2030-01-02 09:00:00+09:00"
    assert testing.run(digest, User(1)).result == "None"
    with pytest.raises(InvalidError, match="planned must be a datetime with a time zone"):
        testing.run(digest, User(1), planned=planned.replace(tzinfo=None))

    @App("news").batch(size=2)
    def batch(jobs: list[Job[int]]) -> list[bool]:
        return [job.planned == planned for job in jobs]

    assert [run.result for run in testing.run_batch(batch, [1, 2], planned=planned)] == [True, True]
    with testing.recording() as sent:
        digest.schedule_for("ada", "@daily", User(1), time_zone=TOKYO)
        assert digest.unschedule_for("ada")
    assert sent == [] and sent.actions == [
        testing.RecordedAction("news.digest", None, "schedule", id="ada", cron="@daily", time_zone="Asia/Tokyo", value={"id": 1}),
        testing.RecordedAction("news.digest", None, "unschedule", id="ada"),
    ]
