"""The plugin for pytest. Every run of pytest imports it, so it starts nothing by itself."""

from collections.abc import Iterator

import pytest

from ._client import Client
from .testing import Node, _redirected, bound


@pytest.fixture(scope="session")
def fastqueue_postgres() -> str | None:
    """Override it to return the URL of your test database. The node then relays the rows of its outbox."""
    return None


@pytest.fixture(scope="session")
def fastqueue_node(fastqueue_postgres: str | None) -> Iterator[Node]:
    """One real node for all tests."""
    with Node(postgres=fastqueue_postgres) as node:
        yield node


@pytest.fixture
def fastqueue_client(_fastqueue_empty_node: Node) -> Iterator[Client]:
    """A client of a node without queues. During the test, every App and all clients of FASTQUEUE_URL use that node."""
    # Other fixtures can have set the variables again.
    with _redirected(_fastqueue_empty_node), _fastqueue_empty_node.client() as client:
        yield client


@pytest.fixture
def _fastqueue_empty_node(fastqueue_node: Node) -> Iterator[Node]:
    with bound(fastqueue_node):
        yield fastqueue_node


@pytest.fixture(autouse=True)
def _fastqueue_isolation(request: pytest.FixtureRequest) -> None:
    """Keeps the other fixtures of a test with fastqueue_client off the real cluster, whatever their order is."""
    if "_fastqueue_empty_node" in request.fixturenames:
        request.getfixturevalue("_fastqueue_empty_node")
