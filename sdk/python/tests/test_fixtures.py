"""Clients that exist before a test begins, as in the modules of an application."""

import asyncio
import os
import socket
from unittest import mock

import pytest

from fastqueue import AsyncClient, Client, UnavailableError


@pytest.fixture(scope="module")
def imported():
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        url = f"http://127.0.0.1:{reserved.getsockname()[1]}"
        with mock.patch.dict(os.environ, FASTQUEUE_URL=f"{url},{url}", FASTQUEUE_API_KEY="fqk_real"):
            clients = Client(retry_timeout=0), AsyncClient([url, url], api_key="fqk_own", retry_timeout=0), Client(url, retry_timeout=0)
        yield [client.queue("mails") for client in clients]


@pytest.fixture
def cleans_up(imported):
    imported[0].create()
    yield
    assert imported[0].delete()


def test_imported_clients_use_the_node_of_the_test(imported, cleans_up, fastqueue_client):
    (blocking, in_loop, with_url), seen = imported, []
    blocking.send(1)
    asyncio.run(in_loop.send(2))
    blocking.work(lambda job: seen.append(job.data), until_empty=True)
    assert seen == [1, 2] and fastqueue_client.queue("mails").details()["ready"] == 0
    with pytest.raises(UnavailableError):
        with_url.details()


def test_other_tests_keep_their_address(imported):
    with pytest.raises(UnavailableError):
        imported[0].details()
