"""A user's tests, whose nodes relay the outbox of DATABASE_URL."""

import os

import pytest
from sqlalchemy import NullPool, create_engine

from fastqueue import App, Job, testing

app = App("shop")


@app.job(key=str, if_exists="once")
def review(job: Job[int]) -> str:
    return job.wait_for("approval", timeout=3600)


@pytest.fixture(scope="session")
def fastqueue_postgres():
    return os.environ["DATABASE_URL"]


def approve(url, table):
    engine = create_engine(url.replace("postgres:", "postgresql+psycopg:"), poolclass=NullPool)
    with testing.working(app):
        with engine.begin() as connection:
            review.send_to_outbox(7, connection, table)
            review.job(7).via_outbox(connection, table).signal("approval", "ada")
        with engine.execution_options(isolation_level="AUTOCOMMIT").connect() as connection:
            for _ in range(600):
                if not connection.exec_driver_sql(f"SELECT count(*) FROM {table}").scalar():
                    break
                connection.exec_driver_sql("SELECT pg_sleep(0.1)")
        assert review.job(7).result(60) == "ada"


def test_with_the_fixture(fastqueue_client, fastqueue_postgres):
    approve(fastqueue_postgres, "fastqueue_outbox")


def test_with_another_table(fastqueue_postgres):
    with testing.Node(postgres=fastqueue_postgres, outbox_table="other") as node, testing.bound(node):
        approve(fastqueue_postgres, "other")
