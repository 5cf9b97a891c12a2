"""Signals, stops and cancels in transactions and in recordings."""

import asyncio
import json

import pytest
from sqlalchemy import create_engine, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column

from fastqueue import App, InvalidError, testing
from fastqueue.testing import RecordedAction

review = App("shop").remote("review", int, key=str, if_exists="once")


class Base(DeclarativeBase):
    pass


class Order(Base):
    __tablename__ = "orders"
    id: Mapped[int] = mapped_column(primary_key=True)


@pytest.fixture
def engine(tmp_path):
    engine = create_engine(f"sqlite:///{tmp_path}/db")
    Base.metadata.create_all(engine)
    with engine.begin() as connection:
        connection.execute(text("CREATE TABLE fastqueue_outbox (queue, body, message_group, priority, delay_seconds, attributes)"))
    yield engine
    engine.dispose()


def rows(engine):
    with engine.connect() as connection:
        found = connection.execute(text("SELECT * FROM fastqueue_outbox")).all()
    assert all((row.queue, *row[2:5]) == ("shop.review", None, None, None) for row in found)
    return [(row.body, json.loads(row.attributes)["fastqueue.options"]) for row in found]


def test_rows_follow_the_transaction(engine):
    with Session(engine) as session:
        review.job(6).via_outbox(session).cancel()
        session.rollback()
        job = review.job(7).via_outbox(using=session)
        job.signal("approval", "ada")
        job.signal("ping")
        job.stop("refund", before_commit=True)
        review.job(7, group="acme").via_outbox(session).cancel()
        session.commit()
    key = {"MessageDeduplicationId": "7"}
    assert rows(engine) == [
        ('"ada"', key | {"Action": "signal", "Name": "approval"}),
        ("", key | {"Action": "signal", "Name": "ping"}),
        ("refund", key | {"Action": "stop", "BeforeCommit": True}),
        ("", key | {"Action": "cancel", "MessageGroupId": "acme"}),
    ]


def test_async_session(engine):
    async def approve():
        async_engine = create_async_engine(engine.url.set(drivername="sqlite+aiosqlite"))
        async with AsyncSession(async_engine) as session:
            job = review.job_async(7).via_outbox(session)
            await job.signal("approval", 1)
            await job.stop()
            await job.cancel()
            await session.commit()
            with pytest.raises(InvalidError, match="job_async"):
                review.job(7).via_outbox(session).cancel()
        await async_engine.dispose()

    asyncio.run(approve())
    assert [(body, options["Action"]) for body, options in rows(engine)] == [("1", "signal"), ("", "stop"), ("", "cancel")]


def test_bad_input_inserts_nothing(engine):
    with Session(engine) as session:
        job = review.job(7).via_outbox(session)
        for advice, call in {
            "by its key": lambda: review.job(id="an-id").via_outbox(session),
            "using must be": lambda: review.job(7).via_outbox(engine),
            "name of a signal": lambda: job.signal(""),
            "256 KiB": lambda: job.signal("approval", "x" * (256 << 10)),
            "at most 256 bytes": lambda: job.stop("é" * 129),
            "up to 128 bytes": lambda: review.job("k" * 129).via_outbox(session).cancel(),
            "SCHEMA.TABLE": lambda: review.job(7).via_outbox(session, table="a.b.c").cancel(),
            "is not async": lambda: asyncio.run(review.job_async(7).via_outbox(session).cancel()),
        }.items():
            with pytest.raises(InvalidError, match=advice):
                call()
        session.commit()
    assert rows(engine) == []


def test_recording_keeps_actions_apart_from_sends(engine):
    with testing.recording() as sent, Session(engine) as session:
        review.send(7).signal("approval", {"by": "ada"})
        assert review.job(id="an-id").stop("refund")
        review.job(8).via_outbox(session).cancel()
        session.rollback()
        review.job(9).via_outbox(session).cancel()
        assert len(sent.actions) == 2
        session.commit()
    assert sent.of(review) == [7] and len(sent) == 1 and rows(engine) == []
    assert sent.actions == [
        RecordedAction("shop.review", "7", "signal", name="approval", value={"by": "ada"}),
        RecordedAction("shop.review", None, "stop", reason="refund", id="an-id"),
        RecordedAction("shop.review", "9", "cancel"),
    ]


def test_recorded_action_still_reaches_a_bound_node(fastqueue_client):
    review.queue.create(keep_finished=60)
    job = review.send(7)
    with testing.recording() as sent:
        job.cancel()
    assert job.status().state == "cancelled" and len(sent.actions) == 1
