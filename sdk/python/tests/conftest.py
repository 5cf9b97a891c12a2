import asyncio
import contextlib
import inspect
import socket
import threading
import time
from collections.abc import AsyncIterator

import pytest

from fastqueue import AsyncClient, AsyncJobHandle, AsyncJobSet, AsyncQueue, Client

PATIENCE = 60  # seconds; only a failing test waits that long


class Awaited:
    """Lets a test of the blocking client use the one for asyncio. Each call has a new event loop."""

    def __init__(self, inner):
        self._inner = inner

    def __getattr__(self, name):
        member = getattr(self._inner, name)
        if inspect.isasyncgenfunction(member):
            return lambda *args: asyncio.run(collected(member(*map(unwrapped, args))))
        if inspect.iscoroutinefunction(member):
            return lambda *args, **options: awaited(asyncio.run(member(*args, **options)))
        return (lambda *args, **options: awaited(member(*args, **options))) if callable(member) else member


async def collected(items):
    return [item async for item in items]


def unwrapped(value):
    return value._inner if isinstance(value, Awaited) else value


def awaited(value):
    if isinstance(value, AsyncIterator):
        return asyncio.run(collected(value))
    if isinstance(value, list):
        return [awaited(one) for one in value]
    return Awaited(value) if isinstance(value, AsyncQueue | AsyncJobHandle | AsyncJobSet) else value


@pytest.fixture(params=["blocking", "asyncio"])
def connect(request, fastqueue_client):
    """Makes a client of each kind."""
    return Client if request.param == "blocking" else lambda *args, **options: Awaited(AsyncClient(*args, **options))


@pytest.fixture
def queue(fastqueue_client):
    return fastqueue_client.queue("jobs").create(keep_finished=600, max_attempts=1)


@pytest.fixture
def as_admin(fastqueue_node):
    """Makes a request with a method, a path and fields."""
    login = {"username": "admin", "password": fastqueue_node.admin_password}
    token = fastqueue_node._call("none", "POST", "/v1/auth/login", login)["access_token"]
    return lambda *request: fastqueue_node._call(token, *request)


@pytest.fixture
def key_with(as_admin):
    """Creates an API key with some rights."""
    return lambda *rights: as_admin("POST", "/v1/auth/api-keys", {"name": "test", "can": rights})["key"]


@pytest.fixture
def warnings(caplog, monkeypatch):
    """Returns the logged warnings that contain a text, even if an earlier test has caused the same ones."""
    monkeypatch.setattr("fastqueue._warnings._given", set())
    return lambda text="": [one.getMessage() for one in caplog.records if one.levelname == "WARNING" and text in one.getMessage()]


def eventually(is_true):
    deadline = time.monotonic() + PATIENCE
    while not is_true():
        assert time.monotonic() < deadline
        time.sleep(0.02)


class Server:
    """Calls a function with each connection, in a thread."""

    def __init__(self, serve):
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"http://127.0.0.1:{self._listener.getsockname()[1]}"
        threading.Thread(target=self._accept, args=(serve,), daemon=True).start()

    def _accept(self, serve):
        def one(connection):
            with connection, contextlib.suppress(OSError):
                serve(connection)

        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=one, args=(self._listener.accept()[0],), daemon=True).start()

    def close(self):
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()


@pytest.fixture
def serve():
    with contextlib.ExitStack() as servers:
        yield lambda function: servers.enter_context(contextlib.closing(Server(function))).url


@pytest.fixture
def no_node():
    """The URL of a port that refuses connections, and that nothing else can take."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield f"http://127.0.0.1:{reserved.getsockname()[1]}"


@pytest.fixture
def lossy(serve, fastqueue_node):
    """Starts a proxy that breaks the connection instead of passing on the first responses with a text. Returns its URL and those."""

    def start(text, times=1, then=lambda: None):
        lost = []

        def upstream(client, node):
            with contextlib.suppress(OSError):
                while data := client.recv(1 << 16):
                    node.sendall(data)
            with contextlib.suppress(OSError):
                node.shutdown(socket.SHUT_RDWR)

        def forward(client):
            with socket.create_connection(("127.0.0.1", int(fastqueue_node.url.rpartition(":")[2]))) as node:
                threading.Thread(target=upstream, args=(client, node), daemon=True).start()
                while data := node.recv(1 << 16):
                    if text in data and len(lost) < times:
                        lost.append(data)
                        then()
                        break
                    client.sendall(data)
                client.shutdown(socket.SHUT_RDWR)

        return serve(forward), lost

    return start


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport():
    """Some tests log lone surrogates, which xdist cannot send to its main process."""
    report = yield
    report.sections = [(title, text.encode(errors="backslashreplace").decode()) for title, text in report.sections]
    return report
