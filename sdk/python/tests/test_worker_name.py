"""systemtest/contract has the cases that need no other host name."""

import os

import pytest
from conftest import eventually

from fastqueue.testing import working


@pytest.mark.parametrize("host", ["h" * 255, "é" * 100 + "\udcff"], ids=["ascii", "other"])
def test_a_long_host_leaves_room_for_the_release(queue, as_admin, monkeypatch, host):
    monkeypatch.setattr("socket.gethostname", lambda: host)
    monkeypatch.setenv("FASTQUEUE_RELEASE", "é" + "r" * 39 + "2")

    def names():
        """The node can still list a worker of an earlier test, which has no release."""
        return [worker["name"] for worker in as_admin("GET", "/v1/queues/jobs/workers", None)["workers"] if "@" in worker["name"]]

    with working(queue, print):
        eventually(names)
        (name,) = names()
    assert name.endswith(f"{host[0]}/{os.getpid()}@{'r' * 39}2")
    assert len(name.encode()) in (127, 128)
