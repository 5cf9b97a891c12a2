"""Jobs that count the orders, and fail unless the lifespan is open on their event loop."""

import asyncio

from db import Session
from jobs import app
from observed import open_loops
from sqlalchemy import text

from fastqueue import Job


async def count():
    async with Session() as session:
        await session.execute(text("SELECT pg_advisory_xact_lock_shared(1)"))
        assert open_loops == [asyncio.get_running_loop()]
        return await session.scalar(text("SELECT count(*) FROM orders"))


@app.job
async def in_loop(job: Job[None]) -> int:
    return await count()


@app.job(processes=1)
async def in_child(job: Job[None]) -> int:
    return await count()
