"""The plugin for pytest. Every run of pytest imports it, so it starts nothing by itself."""

from collections.abc import Iterator
from contextlib import ExitStack

import pytest

from ._client import Client
from ._settings import Settings
from .testing import Node, _running


@pytest.fixture(scope="session")
def fastqueue_node() -> Iterator[Node]:
    """One real node for all tests."""
    with Node() as node:
        yield node


@pytest.fixture
def fastqueue_client(fastqueue_node: Node, monkeypatch: pytest.MonkeyPatch) -> Iterator[Client]:
    """A client of a node without queues. During the test, all clients without an address of their own use that node."""
    fastqueue_node.reset()
    with ExitStack() as stack:
        _use_node(fastqueue_node, monkeypatch, stack)
        yield stack.enter_context(fastqueue_node.client())


@pytest.fixture(autouse=True)
def _fastqueue_isolation(request: pytest.FixtureRequest) -> Iterator[None]:
    """Keeps the other fixtures of a test with fastqueue_client off the real cluster, whatever their order is."""
    with ExitStack() as stack:
        if "fastqueue_client" in request.fixturenames and "fastqueue_node" in request.fixturenames:
            _use_node(request.getfixturevalue("fastqueue_node"), stack.enter_context(pytest.MonkeyPatch.context()), stack)
        yield


def _use_node(node: Node, monkeypatch: pytest.MonkeyPatch, stack: ExitStack) -> None:
    for name in ("FASTQUEUE_API_KEY_FILE", "FASTQUEUE_TOKEN"):
        monkeypatch.delenv(name, raising=False)
    for name, value in node.env.items():
        monkeypatch.setenv(name, value)
    for settings in list(Settings.from_environment):  # such as those that a module has created on import
        if settings.addresses[0].url not in _running:
            stack.enter_context(settings.redirected(node.url, node.api_key))
