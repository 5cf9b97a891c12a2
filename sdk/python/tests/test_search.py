"""Finding, counting and erasing jobs in all queues."""

import asyncio
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from conftest import PATIENCE, eventually
from sqlalchemy import create_engine, text
from sqlalchemy.orm import Session

from fastqueue import App, AsyncClient, AuthError, Client, Erasure, ErasureError, InTransactionError, InvalidError, Job, Queue, testing

Connect = Callable[..., Any]
AWKWARD = "a&prefix=b/../ü+%2F#?"


def test_jobs_and_counts_cover_all_queues_and_states(connect: Connect, queue: Queue[Any, Any], fastqueue_client: Client) -> None:
    mail, client = fastqueue_client.queue("shop.mail").create(), connect()
    done = queue.send({"n": 1}, group=AWKWARD, attributes={"order": AWKWARD})
    dead = queue.send({"n": 0}, group=AWKWARD)
    queue.work(lambda job: 1 / job.data["n"], until_empty=True, handle_signals=False)
    delayed = mail.send("reminder", group=AWKWARD, attributes={"order": AWKWARD}, delay=600, set=queue.create_set("all"))
    other = queue.send("other", group="a")

    def ids(**conditions: Any) -> list[str]:
        found = [job.id for job in client.jobs(**conditions)]
        assert client.count(**conditions).total == len(found)
        return found

    first = next(iter(client.jobs(group=AWKWARD)))
    assert (first.queue, first.state, first.data, first.result, first.attributes) == ("jobs", "done", {"n": 1}, 1, {"order": AWKWARD})
    counts = client.count(group=AWKWARD)
    assert (counts, counts.more) == ({"jobs": {"done": 1, "dead": 1}, "shop.mail": {"delayed": 1}}, False)
    assert ids() == ids(state="any") == [done.id, dead.id, delayed.id, other.id]
    assert ids(attributes={"order": AWKWARD}) == [done.id, delayed.id]
    assert ids(group=AWKWARD, state="open") == [dead.id, delayed.id]
    assert ids(state="finished") == [done.id]
    assert ids(prefix="shop.") == ids(text="remind") == ids(set="all") == [delayed.id]
    assert ids(error="ZeroDivisionError") == ids(min_attempts=1, state="open") == [dead.id]
    tomorrow = datetime.now(UTC) + timedelta(days=1)
    assert (len(ids(sent_before=tomorrow)), ids(sent_after=tomorrow), ids(group="nobody")) == (4, [], [])


def test_pages_are_followed_and_counts_stop(connect: Connect, queue: Queue[Any, Any]) -> None:
    queue.send_many(range(10_500), group="many", delay=600)
    rare = queue.send_many(range(250), attributes={"kind": "rare"}, delay=600)
    assert [job.id for job in connect().jobs(attributes={"kind": "rare"})] == [job.id for job in rare]
    few, many = connect().count(attributes={"kind": "rare"}), connect().count(group="many")
    assert (few.total, few.more, many.total, many.more) == (250, False, 10_000, True)
    assert connect().erase(group="many") == Erasure(jobs=10_500, schedules=0)
    assert connect().count() == {"jobs": {"delayed": 250}}


def test_pages_are_requested_only_when_needed(queue: Queue[Any, Any], fastqueue_client: Client) -> None:
    async def read_while_sending() -> int:
        jobs = AsyncClient().jobs()
        await anext(jobs)
        queue.send("later")
        return 1 + len([job async for job in jobs])

    queue.send_many(range(1001))
    blocking = fastqueue_client.jobs()
    next(blocking)
    assert asyncio.run(read_while_sending()) == 1 + len(list(blocking)) == 1002


@pytest.mark.parametrize("bad", [None, "", 0, 17, [], {}, b"c17", "\ud800"])
def test_bad_value_never_widens_a_search_or_an_erasure(bad: Any, connect: Connect, queue: Queue[Any, Any]) -> None:
    client, sent = connect(), queue.send(1, group="c17")
    names = ("group", "attributes", "state", "prefix", "text", "error", "set", "sent_after", "sent_before")
    for conditions in [*({name: bad} for name in names), {"attributes": {"order": bad}}, {"min_attempts": 0}, {"groups": "c17"}]:
        for method in client.jobs, client.count:
            with pytest.raises(InvalidError, match=next(iter(conditions))):
                method(**conditions)
    for scope in {"group": bad}, {"group": "c17", "prefix": bad}:
        with pytest.raises(InvalidError):
            client.erase(**scope)
    assert sent.status().state == "ready"


def test_permissions(connect: Connect, queue: Queue[Any, Any], fastqueue_client: Client, key_with: Callable[..., str]) -> None:
    queue.send(1, group="c17")
    fastqueue_client.queue("secret").create().send(2, group="c17")
    reader = connect(api_key=key_with("receive jobs", "send secret"))
    assert [job.data for job in reader.jobs(group="c17")] == [1]
    with pytest.raises(AuthError):
        list(connect(api_key=key_with("send *")).jobs(group="c17"))
    with pytest.raises(ErasureError) as raised:
        connect(api_key=key_with("manage jobs", "receive secret")).erase(group="c17")
    assert (raised.value.jobs, [one.queue for one in raised.value.kept]) == (1, ["secret"])


def test_erase(connect: Connect, queue: Queue[Any, Any], fastqueue_client: Client) -> None:
    mail, client = fastqueue_client.queue("shop.mail").create(max_schedules=5, keep_finished=600), connect()
    queue.send(1, group=AWKWARD).cancel()
    for group in AWKWARD, "other":
        mail.send(2, group=group)
        mail.schedule_for(group, "@yearly", 3, group=group)
    assert client.erase(group=AWKWARD, prefix="shop.") == Erasure(jobs=1, schedules=1)
    assert client.count(group=AWKWARD) == {"jobs": {"cancelled": 1}}
    assert [client.erase(group=AWKWARD) for _ in range(2)] == [Erasure(1, 0), Erasure(0, 0)]
    assert [job.group for job in client.jobs()] == [one.group for one in mail.schedules()] == ["other"]


def test_transaction_refuses_an_erasure(queue: Queue[Any, Any], fastqueue_client: Client) -> None:
    sent, engine = queue.send(1, group="c17"), create_engine("sqlite://")
    with Session(engine) as session:
        session.execute(text("CREATE TABLE users (id)"))
        session.execute(text("DELETE FROM users"))
        with pytest.raises(InTransactionError, match=r"erase inside a transaction.*after the commit"):
            fastqueue_client.erase(group="c17")
        assert sent.status().state == "ready"
        session.commit()
        assert fastqueue_client.erase(group="c17").jobs == 1
    engine.dispose()


def test_labels_tell_the_story_of_an_order(connect: Connect, fastqueue_client: Client) -> None:
    app = App("shop", labels=["order", "group"])

    @app.job
    def helper(job: Job[str]) -> dict[str, str]:
        return job.attributes

    @app.job
    def checkout(job: Job[None]) -> dict[str, str]:
        job.send(helper, "follow-up", delay=600)
        return job.call("charge", helper, "child")

    with testing.working(app):
        assert checkout.send(group="c17", attributes={"order": "4711", "note": "gift"}).result(PATIENCE) == {"order": "4711"}
    assert [job.data for job in connect().jobs(attributes={"order": "4711"})] == [None, "child", "follow-up"]
    assert sorted(helper.queue.details()["labels"]) == ["group", "order"]
    with pytest.raises(InvalidError, match="labels"):
        App("shop", labels="order")
    with pytest.raises(InvalidError, match="labels"):
        connect().queue("plain").create(labels="order")


def test_labels_of_an_app_pass_its_topics(fastqueue_client: Client) -> None:
    app = App("shop", labels=["order", "group"])
    paid, private = app.topic("paid", str), app.topic("private", str, labels=[])

    @app.job(on=[paid, private])
    def bill(job: Job[str]) -> None:
        pass

    @app.job
    def pay(job: Job[None]) -> None:
        job.send(paid, "paid")
        job.send(private, "private")

    with testing.working(app):
        pay.send(group="c17", attributes={"order": "4711"}).result(PATIENCE)
    copies = {job.data: (job.group, job.attributes) for job in fastqueue_client.jobs(prefix=bill.name)}
    assert copies == {"paid": ("c17", {"order": "4711"}), "private": (None, {})}


def test_erasure_that_keeps_a_job_is_an_error(connect: Connect, fastqueue_client: Client) -> None:
    app = App("shop")

    @app.job
    def refund(job: Job[int]) -> None:
        pass

    @app.job
    def checkout(job: Job[None]) -> None:
        job.step("charge", lambda: 1, on_rollback=(refund, 1))
        job.wait_for("shipped", None)

    with testing.working(app):
        order = checkout.send(group="c17")
        refund.send(2, group="c17", delay=600)
        eventually(lambda: order.status().waiting)
    with pytest.raises(ErasureError, match=order.id) as raised:
        connect().erase(group="c17")
    error = raised.value
    assert (error.code, error.jobs, [one[:2] for one in error.kept]) == ("erasure_incomplete", 1, [("shop.checkout", order.id)])
    assert error.kept[0].reason in str(error)
