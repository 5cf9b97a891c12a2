"""Wraps the lifespan of the guide, to show when and where it is open."""

import asyncio
import os
from contextlib import asynccontextmanager

import db

open_loops = []


@asynccontextmanager
async def lifespan(app):
    async with db.lifespan(app):
        print(f"opened in {os.getpid()}")
        open_loops.append(asyncio.get_running_loop())
        yield
        open_loops.pop()
    print(f"closed in {os.getpid()}")
