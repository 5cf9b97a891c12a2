"""A web application for WSGI and ASGI. A request for /NUMBER sends that order."""

import os
import sys
from collections.abc import Awaitable, Callable
from typing import Any
from wsgiref.types import StartResponse, WSGIEnvironment

from fastqueue import AsyncClient, Client

has_connected: set[int] = set()  # process IDs
sys.addaudithook(lambda event, _: has_connected.add(os.getpid()) if event == "socket.connect" else None)

client = Client()
client.queue("starts").send(os.getpid())  # opens a connection before gunicorn forks
orders = client.queue("orders")
async_orders = AsyncClient().queue("orders")


def wsgi(environ: WSGIEnvironment, start_response: StartResponse) -> list[bytes]:
    job = orders.send(int(environ["PATH_INFO"][1:]))
    assert os.getpid() in has_connected, "this process has used the connection of its parent"
    start_response("200 OK", [])
    return [f"{job.id} {os.getpid()}".encode()]


async def asgi(scope: dict[str, Any], _: object, send: Callable[[object], Awaitable[None]]) -> None:
    job = await async_orders.send(int(scope["path"][1:]))
    await send({"type": "http.response.start", "status": 200})
    await send({"type": "http.response.body", "body": f"{job.id} {os.getpid()}".encode()})
