"""Catches an SQL error before a commit, and prints what was sent. The argument is the driver."""

import asyncio
import sys
from contextlib import nullcontext, suppress

from db import url
from jobs import receipt
from sqlalchemy import text
from sqlalchemy.exc import DBAPIError
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

from fastqueue import testing


async def order(number, has_savepoint):
    engine = create_async_engine(url.set(drivername=f"postgresql+{sys.argv[1]}"))
    try:
        async with AsyncSession(engine) as session, session.begin():
            with suppress(DBAPIError):
                async with session.begin_nested() if has_savepoint else nullcontext():
                    await session.execute(text("SELECT 1 / 0"))
            receipt.send_on_commit(number, session)
    except DBAPIError:
        print("failed", number)
    await engine.dispose()


with testing.recording() as sent:
    asyncio.run(order(1, has_savepoint=False))
    asyncio.run(order(2, has_savepoint=True))
print("sent", *sent.of(receipt))
