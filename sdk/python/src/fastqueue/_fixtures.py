"""The plugin for pytest. Every run of pytest imports it, so it starts nothing by itself."""

from collections.abc import Iterator

import pytest

from ._client import Client
from .testing import Node


@pytest.fixture(scope="session")
def fastqueue_node() -> Iterator[Node]:
    """One real node for all tests."""
    with Node() as node:
        yield node


@pytest.fixture
def fastqueue_client(fastqueue_node: Node, monkeypatch: pytest.MonkeyPatch) -> Iterator[Client]:
    """A client of a node without queues. Clients that the test creates without arguments use the same node."""
    fastqueue_node.reset()
    for name in ("FASTQUEUE_API_KEY_FILE", "FASTQUEUE_TOKEN"):
        monkeypatch.delenv(name, raising=False)
    for name, value in fastqueue_node.env.items():
        monkeypatch.setenv(name, value)
    with fastqueue_node.client() as client:
        yield client
