"""A name with several IP addresses, some of which are dead machines. systemtest/producers has the cases with several URLs."""

import asyncio
import socket
import threading
import time
from contextlib import ExitStack, suppress
from types import SimpleNamespace
from urllib.parse import urlsplit

import pytest

from fastqueue import AsyncClient, Client, UnavailableError
from fastqueue._net import _race


@pytest.fixture
def dead_port():
    """Attempts to connect get no answer, because the backlog is full."""
    with ExitStack() as sockets:
        address = sockets.enter_context(socket.create_server(("127.0.0.1", 0), backlog=1)).getsockname()
        with suppress(TimeoutError):
            while True:
                sockets.enter_context(socket.create_connection(address, 0.2))
        yield address[1]


@pytest.fixture
def resolve(monkeypatch):
    """Returns a function that gives localhost some ports as its addresses."""
    real = socket.getaddrinfo

    def use(*ports):
        def lookup(host, port, family=0, type=0, proto=0, flags=0):
            if host != "localhost" or flags & socket.AI_NUMERICHOST:
                return real(host, port, family, type, proto, flags)
            return [real("127.0.0.1", one, type=socket.SOCK_STREAM)[0] for one in ports]

        monkeypatch.setattr(socket, "getaddrinfo", lookup)

    return use


def test_name_with_dead_addresses(fastqueue_node, queue, dead_port, no_node, resolve):
    resolve(dead_port, urlsplit(no_node).port, dead_port, urlsplit(fastqueue_node.url).port)
    options = {"api_key": fastqueue_node.api_key, "timeout": 5, "retry_timeout": 0}
    blocking = Client("http://localhost", **options).queue(queue.name)
    blocking.send("blocking")
    asyncio.run(AsyncClient("http://localhost", **options).queue(queue.name).send("async"))
    seen = []
    blocking.work(lambda job: seen.append(job.data), until_empty=True, handle_signals=False)
    assert sorted(seen) == ["async", "blocking"]


def test_silent_name_of_another_node_is_skipped(fastqueue_node, queue, dead_port, monkeypatch):
    real, released, was_released = socket.getaddrinfo, threading.Event(), []

    def lookup(host, *arguments, **options):
        if host == "silent.test":
            was_released.append(released.wait(20))
            raise socket.gaierror
        return real(host, *arguments, **options)

    monkeypatch.setattr(socket, "getaddrinfo", lookup)
    urls = [f"http://127.0.0.1:{dead_port}", "http://silent.test", fastqueue_node.url]
    try:
        Client(urls, api_key=fastqueue_node.api_key, timeout=5, retry_timeout=0).queue(queue.name).send(1)
        assert False not in was_released
    finally:
        released.set()


def test_slow_name_of_another_node_stays_in_the_race(fastqueue_node, dead_port, monkeypatch):
    real = socket.getaddrinfo

    def lookup(host, *arguments, **options):
        time.sleep(2 * _race.STEP if host == "localhost" else 0)
        return real(host, *arguments, **options)

    monkeypatch.setattr(socket, "getaddrinfo", lookup)
    nodes = [SimpleNamespace(host="127.0.0.1", port=dead_port), SimpleNamespace(host="localhost", port=urlsplit(fastqueue_node.url).port)]
    with pytest.raises(_race.OvertakenError):
        _race.connect(nodes, 20)


@pytest.mark.parametrize("nodes", [1, 2])
def test_only_dead_machines(dead_port, nodes):
    urls = [f"http://127.0.0.1:{dead_port}"] * nodes
    options = {"api_key": "key", "timeout": 0.4, "retry_timeout": 0}
    for send in Client(urls, **options).queue("a").send, lambda data: asyncio.run(AsyncClient(urls, **options).queue("a").send(data)):
        with pytest.raises(UnavailableError, match="No response") as failed:
            send(1)
        assert failed.value.outcome == "not_applied"
