"""Runs the worker of docs/app-fastapi.md inside its web server. Save this as combined.py, and run "uvicorn combined:api".

At SIGTERM, uvicorn finishes its requests, and then running jobs get 30 seconds. Your platform's grace period must cover both.
The worker survives outages. If it cannot continue, for example because its API key is rejected, the server exits, too.
"""

import asyncio
import signal
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from fastapi import FastAPI
from jobs import app
from web import router

from fastqueue import Worker


async def work(worker: Worker) -> None:
    try:
        await worker.run_async()  # also opens and closes the App's lifespan
    except Exception:
        signal.raise_signal(signal.SIGTERM)  # do not keep serving without a worker
        raise


@asynccontextmanager
async def with_worker(api: FastAPI) -> AsyncIterator[None]:
    worker = app.worker(handle_signals=False)  # uvicorn handles SIGTERM
    running = asyncio.create_task(work(worker))
    yield
    worker.stop()
    await running


api = FastAPI(lifespan=with_worker)
api.include_router(router)
