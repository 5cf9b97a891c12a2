"""Workers with a node that follows a script."""

import contextlib
import json
import threading
import time
from queue import SimpleQueue
from types import SimpleNamespace

import pytest
from conftest import PATIENCE
from websockets.exceptions import ConnectionClosed
from websockets.sync.server import serve

from fastqueue import Client
from fastqueue.testing import working


class Peer:
    def __init__(self, socket):
        self.socket, self.unread, self.subscription, self.time = socket, [], 0, 1_000_000

    def say(self, **fields):
        self.socket.send(json.dumps({"Time": self.time, **fields}))

    def push(self, subscription, name):
        message = {"MessageId": name, "ReceiptHandle": name, "Body": "1", "SystemAttributes": {}}
        self.say(Subscription=subscription, Messages=[message])

    def hears(self, action):
        """Returns the number of the next operation of a kind."""
        while not (found := [frame[action] for frame in self.unread if frame.get(action)]):
            self.unread.append(frame := json.loads(self.socket.recv(PATIENCE)))
            for operation in frame.get("Subscribe", ()):
                self.subscription = operation["Number"]
            for operation in frame.get("ReturnMessage", ()):
                if operation["ReceiptHandle"] != "old":  # a busy machine has not begun it in time
                    self.say(Results=[{"Number": operation["Number"]}])
                    self.push(self.subscription, operation["ReceiptHandle"])
        return found[0].pop(0)["Number"]


@pytest.fixture
def scripted(monkeypatch):
    """Returns a queue, and a function that waits for the next connection of its worker."""
    monkeypatch.setattr("fastqueue._worker._UNSUBSCRIBE_TIME", 0)  # the scripts end before the stop
    peers, over = SimpleQueue(), threading.Event()

    def accept(socket):
        with contextlib.suppress(ConnectionClosed):
            (peer := Peer(socket)).say()
            peers.put(peer)
            over.wait()

    with serve(accept, "127.0.0.1", 0, subprotocols=["fastqueue.v1"], close_timeout=0) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        client = Client(f"http://127.0.0.1:{server.socket.getsockname()[1]}", api_key="key", timeout=PATIENCE)
        yield client.queue("jobs"), lambda: peers.get(timeout=PATIENCE)
        over.set()


def test_job_on_its_way_runs_when_the_worker_leaves_a_node(scripted):
    (queue, connection), runs = scripted, []
    with working(queue, lambda job: runs.append(job.id), visibility_timeout=600, drain_time=0):
        first = connection()
        first.push(subscription := first.hears("Subscribe"), "early")
        error = {"status": 503, "code": "no_leader", "outcome": "not_applied", "detail": "No leader."}
        first.say(Results=[{"Number": first.hears("DeleteMessage"), "Error": error}])
        first.hears("Unsubscribe")
        first.push(subscription, "late")
        first.say(Results=[{"Number": subscription}])
        second = connection()
        second.say(Results=[{"Number": second.hears("DeleteMessage")} for _ in range(2)])
    assert runs == ["early", "late"]


def test_old_job_returns_and_a_clock_that_went_back_does_not_stop_the_worker(scripted):
    (queue, connection), runs = scripted, []
    with working(queue, lambda job: runs.append(job.id), visibility_timeout=600, drain_time=0):
        node = connection()
        subscription, node.time = node.hears("Subscribe"), 1
        node.push(subscription, "old")
        node.hears("Unsubscribe")
        node.say(Results=[{"Number": node.hears("ReturnMessage")}, {"Number": subscription}])
        node.push(node.hears("Subscribe"), "new")
        node.say(Results=[{"Number": node.hears("DeleteMessage")}])
    assert runs == ["new"]


def test_job_returns_after_the_machine_has_slept(scripted, monkeypatch):
    (queue, connection), runs = scripted, []
    with working(queue, lambda job: runs.append(job.id), visibility_timeout=600, drain_time=0):
        node = connection()
        subscription = node.hears("Subscribe")
        clocks = SimpleNamespace(monotonic=time.monotonic, time=lambda: time.time() + 400)
        monkeypatch.setattr("fastqueue._net._link_clock.time", clocks)
        node.push(subscription, "old")
        node.say(Results=[{"Number": node.hears("ReturnMessage")}])
    assert runs == []
