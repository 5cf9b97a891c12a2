"""Concurrent producers that share a client. The argument is "asyncio" or "threads". See ../producer.go."""

import asyncio
import os
import sys
import threading
import traceback

from fastqueue import AsyncClient, Client

PRODUCERS, QUEUE, BODY = int(os.environ["PRODUCERS"]), os.environ["QUEUE"], os.environ["BODY"]


async def with_asyncio() -> None:
    queue = AsyncClient().queue(QUEUE)

    async def produce() -> None:
        while True:
            await queue.send(BODY)

    await asyncio.gather(*(produce() for _ in range(PRODUCERS)))


def with_threads() -> None:
    queue = Client().queue(QUEUE)

    def produce() -> None:
        try:
            while True:
                queue.send(BODY)
        except Exception:
            traceback.print_exc()
            os._exit(1)

    for _ in range(PRODUCERS - 1):
        threading.Thread(target=produce).start()
    produce()


if sys.argv[1] == "asyncio":
    asyncio.run(with_asyncio())
else:
    with_threads()
