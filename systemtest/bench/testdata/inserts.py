"""A worker of BenchmarkBatchInserts. Arguments: the URL of PostgreSQL, and "sync" or a job type."""

import sys
from dataclasses import dataclass

from fastqueue import App, Job
from psycopg_pool import ConnectionPool  # type: ignore[import-not-found]


@dataclass
class Item:
    number: int


url, command = sys.argv[1:]
app = App("inserts")
pool = ConnectionPool(url, min_size=10, kwargs={"autocommit": True}, open=False)


@app.job
def single(job: Job[Item]) -> None:
    with pool.connection() as connection:
        connection.execute(
            "INSERT INTO single VALUES (%s, %s) ON CONFLICT DO NOTHING",
            (job.id, job.data.number),
        )


@app.batch(size=100)
def batch(jobs: list[Job[Item]]) -> None:
    with pool.connection() as connection:
        connection.execute(
            "INSERT INTO batch SELECT * FROM unnest(%s::text[], %s::int[]) ON CONFLICT DO NOTHING",
            ([job.id for job in jobs], [job.data.number for job in jobs]),
        )


if command == "sync":
    app.sync()
else:
    with pool:
        pool.wait()
        app.work(only=[command])
