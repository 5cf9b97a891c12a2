import asyncio
import json
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext

import pytest
from conftest import PATIENCE
from sqlalchemy import create_engine, event, select, text
from sqlalchemy.exc import IntegrityError
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column, scoped_session, sessionmaker

from fastqueue import App, GiveUp, InTransactionError, InvalidError, immediately, testing

receipt = App("mail").remote("receipt", int)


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


def test_send_follows_commits_and_savepoints(engine):
    session = scoped_session(sessionmaker(engine))
    with testing.recording() as sent:
        for drop in session.rollback, session.close:
            receipt.send_on_commit(0, session)
            drop()
        receipt.send_on_commit(1, session, delay=5)
        with session.begin_nested():
            receipt.send_to_outbox(2, session)
        with session.begin_nested() as savepoint:
            receipt.send_on_commit(0, session)
            savepoint.rollback()
        assert sent == []
        session.commit()
        session.commit()
    assert [(one.data, one.options) for one in sent] == [(1, {"delay": 5}), (2, {})]


def test_follow_up_is_sent_although_its_session_never_commits(engine):
    def handle(job):
        with Session(engine) as session:
            if session.execute(text("UPDATE orders SET id = 2 WHERE id = 1")).rowcount == 0:
                job.send(receipt, 1)
        with Session(engine) as session:
            try:
                for _ in range(2):
                    session.execute(text("INSERT INTO orders VALUES (1)"))
            except IntegrityError:
                job.send(receipt, 2)
                session.rollback()

    run = testing.run(handle, 1)
    assert run.error is None and [one.data for one in run.follow_ups] == [1, 2]


def test_async_session(engine, fastqueue_client):
    async def order():
        async_engine = create_async_engine(engine.url.set(drivername="sqlite+aiosqlite"))
        async with AsyncSession(async_engine) as session:
            for number, end in (1, session.rollback), (2, session.commit):
                receipt.send_on_commit(number, session)
                await receipt.send_to_outbox_async(number, session, priority=3, attributes={"from": "shop"})
                await end()
            with pytest.raises(InvalidError, match="send_to_outbox_async"):
                receipt.send_to_outbox(1, session)
        await async_engine.dispose()

    receipt.queue.create()
    asyncio.run(order())
    with engine.connect() as connection:
        *row, attributes = connection.execute(text("SELECT * FROM fastqueue_outbox")).one()
    assert row == ["mail.receipt", "2", None, 3, None] and receipt.queue.details()["ready"] == 1
    assert json.loads(attributes) == {"from": "shop", "fastqueue.options": {}}


def test_bad_input_fails_before_the_commit(engine):
    with testing.recording(), Session(engine) as session:
        for advice, call in {
            "valid integer": lambda: receipt.send_on_commit("1", session),
            "using must be": lambda: receipt.send_on_commit(1, engine),
            "Use a Session": lambda: receipt.send_on_commit(1, session.connection()),
            "cannot join a set": lambda: receipt.send_to_outbox(1, session, set="all"),
            "SCHEMA.TABLE": lambda: receipt.send_to_outbox(1, session, table="a.b.c"),
            "only records sends": lambda: receipt.send(1).result(),
        }.items():
            with pytest.raises(InvalidError, match=advice):
                call()


@pytest.mark.parametrize("in_test_transaction", [False, True])
@pytest.mark.parametrize(
    ("step", "is_refused"),
    [
        (lambda session: session.add(Order()), True),
        (lambda session: session.add(Order()) or session.flush(), True),
        (lambda session: session.connection().execute(text("DELETE FROM orders")).rowcount, True),
        (lambda session: session.scalar(select(Order.id)), False),
        (lambda session: session.add(Order()) or session.commit() or session.scalar(select(Order.id)), False),
    ],
)
def test_step_with_uncommitted_writes(engine, step, is_refused, in_test_transaction):
    def handle(job):
        with Session(connection if in_test_transaction else engine) as session:
            job.step("create", step, session)

    with engine.begin() as connection:
        run = testing.run(handle, 1)
    assert (isinstance(run.error, GiveUp) and "step_in_transaction" in str(run.error), len(run.steps)) == (is_refused, 1 - is_refused)


def test_step_beside_uncommitted_writes_of_the_handler(engine):
    def handle(job):
        with Session(engine) as session, session.begin():
            session.execute(text("DELETE FROM orders"))
            return job.step("charge", lambda: 7)

    assert testing.run(handle, 1).result == 7


def test_step_that_changes_a_loaded_object(engine):
    def renumber(session):
        session.scalar(select(Order)).id = 7

    with Session(engine) as session:
        session.execute(text("INSERT INTO orders VALUES (1)"))
        session.commit()
        assert "step_in_transaction" in str(testing.run(lambda job: job.step("s", renumber, session), 1).error)


def python(program, *arguments):
    command = [sys.executable, "-c", program, *arguments]
    return subprocess.check_output(command, text=True, timeout=3 * PATIENCE)


def test_first_step_of_a_process_does_not_disturb_a_commit(fastqueue_client):
    program = """
import fastqueue
from sqlalchemy import event, orm
app = fastqueue.App("a", max_attempts=1)
@app.job
def commit(job):
    sessions = orm.sessionmaker()
    event.listen(sessions, "after_commit", lambda _: job.step("first", int))
    sessions().commit()
    return "committed"
job = commit.send()
app.work(until_empty=True)
print(job.result(0))
"""
    assert python(program) == "committed\n"


def test_check_inserts_no_row(engine, fastqueue_client):
    program = """
import sys, sqlalchemy, fastqueue._app._check
fastqueue._app._check.drop_writes()
with sqlalchemy.create_engine(sys.argv[1]).begin() as connection:
    fastqueue.App("a").remote("mail").send_to_outbox(1, connection)
    print(connection.exec_driver_sql("SELECT count(*) FROM fastqueue_outbox").scalar())
"""
    assert python(program, str(engine.url)) == "0\n"


def test_listeners_harm_no_query():
    program = """
from sqlalchemy import create_engine, event, orm
from fastqueue import testing
engine = create_engine("sqlite://")
event.listen(engine, "do_execute", lambda cursor, sql, *_: bool(cursor.execute(sql.decode())))
def query():
    with engine.connect() as connection:
        return connection.exec_driver_sql(b"SELECT 7").scalar()
print(testing.run(lambda job: job.step("query", query), None).result)
print(bool(orm.Session().dispatch.do_orm_execute))  # it breaks yield_per before SQLAlchemy 2.0.50
"""
    assert python(program) == "7\nFalse\n"


def refused_if(is_refused):
    return pytest.raises(InTransactionError, match=r"outbox.*immediately") if is_refused else nullcontext()


@pytest.mark.parametrize("mode", ["conditional_savepoint", "create_savepoint", "control_fully"])
@pytest.mark.parametrize("has_flushed", [False, True])
@pytest.mark.parametrize("has_outer", [False, True])
def test_send_before_an_outer_commit_is_refused(engine, fastqueue_client, monkeypatch, has_outer, has_flushed, mode):
    monkeypatch.delenv("PYTEST_FASTQUEUE")
    queue, is_refused = fastqueue_client.queue("plain").create(), has_outer and mode != "control_fully"
    with engine.connect() as connection, Session(connection, join_transaction_mode=mode) as session:
        if has_outer:
            connection.begin()
        session.add(Order())
        if has_flushed:
            session.flush()
        with refused_if(is_refused):
            queue.send_on_commit(1, session)
        session.commit()
    assert queue.details()["ready"] == 1 - is_refused


@pytest.mark.parametrize("level", ["SERIALIZABLE", "AUTOCOMMIT"])
@pytest.mark.parametrize(
    "write",
    [lambda session: session.add(Order()) or session.flush(), lambda session: session.execute(text("DELETE FROM orders"))],
    ids=["flush", "statement"],
)
def test_send_is_refused_only_between_a_write_and_its_commit(engine, fastqueue_client, level, write):
    queue, is_refused = fastqueue_client.queue("plain").create(), level != "AUTOCOMMIT"
    with Session(engine.execution_options(isolation_level=level)) as session:
        event.listen(session, "after_commit", lambda _: queue.send(1))
        write(session)
        session.commit()
        session.scalar(select(Order.id))
        queue.send(2)
        write(session)
        with refused_if(is_refused):
            queue.send(3)
        with immediately():
            queue.send(4)
        session.rollback()
        queue.send(5)
    assert queue.details()["ready"] == 5 - is_refused


def test_cancel_before_a_flush_is_refused_also_in_a_recording(engine):
    with testing.recording() as sent, Session(engine) as session:
        session.add(Order())
        with refused_if(True):
            receipt.job(1).cancel()
    assert sent.actions == []


def test_transaction_of_a_test_and_of_a_worker_s_starter_refuse_nothing(engine, fastqueue_client):
    queue = fastqueue_client.queue("plain").create()
    forward = App("a").job(lambda job: bool(queue.send(1)), name="forward")
    handle = forward.send()
    with engine.begin() as connection, Session(connection) as session:
        session.add(Order())
        session.commit()
        queue.send(2)
        session.add(Order())
        with testing.working(forward):
            assert handle.result(PATIENCE)


def test_send_is_refused_only_in_the_task_that_has_written(engine, fastqueue_client):
    async def other_request(flushed):
        await flushed.wait()
        await receipt.send_async(1)

    async def order():
        other = asyncio.create_task(other_request(flushed := asyncio.Event()))
        async_engine = create_async_engine(engine.url.set(drivername="sqlite+aiosqlite"))
        async with AsyncSession(async_engine) as session:
            session.add(Order())
            await session.flush()
            flushed.set()
            await other
            with refused_if(True):
                await receipt.send_async(2)
        await async_engine.dispose()

    receipt.queue.create()
    asyncio.run(order())
    assert receipt.queue.details()["ready"] == 1


@pytest.mark.parametrize("of_factory", [False, True])
@pytest.mark.parametrize("hook", ["before_commit", "after_flush", "after_commit"])
def test_send_on_commit_in_a_hook_of_the_session(engine, hook, of_factory):
    factory = sessionmaker(engine)
    with testing.recording() as sent, factory() as session:
        event.listen(factory if of_factory else session, hook, lambda *_: receipt.send_on_commit(1, session))
        session.add(Order())
        session.commit()
        assert sent.of(receipt) == [1]
        session.add(Order())
        receipt.send_on_commit(2, session)
        session.commit()
        assert sent.of(receipt) == [1, 2, 1]
        assert session.scalars(select(Order.id)).all() == [1, 2]


def test_send_in_the_hook_of_a_savepoint_waits_for_the_commit(engine):
    with testing.recording() as sent, Session(engine) as session:
        event.listen(session, "after_commit", lambda _: receipt.send_on_commit(1, session), once=True)
        session.begin_nested().commit()
        assert sent == []
        session.commit()
    assert sent.of(receipt) == [1]


def test_job_is_declared_while_another_thread_runs_a_hook(engine, monkeypatch):
    def declare_elsewhere(*_):
        with ThreadPoolExecutor() as threads:
            threads.submit(App("late").remote, "mail").result()

    monkeypatch.setattr("fastqueue._databases._sessions._is_watching", False)
    factory = sessionmaker(engine)
    event.listen(factory, "after_flush", declare_elsewhere)
    with factory() as session:
        session.add(Order())
        session.commit()
        assert session.scalars(select(Order.id)).all() == [1]


def test_worker_starts_while_another_thread_runs_a_hook(fastqueue_client):
    program = """
import fastqueue
from concurrent.futures import ThreadPoolExecutor
from sqlalchemy import event, orm
app = fastqueue.App("a")
job = app.job(lambda job: "done", name="mail").send()
sessions = orm.sessionmaker()
event.listen(sessions, "after_commit", lambda _: ThreadPoolExecutor().submit(app.work, until_empty=True).result())
sessions().commit()
print(job.result(0))
"""
    assert python(program) == "done\n"
