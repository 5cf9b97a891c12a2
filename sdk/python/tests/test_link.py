"""The connections of a worker."""

import os
import subprocess
import sys
import threading
from contextlib import ExitStack

import pytest
from conftest import PATIENCE
from test_stream import scripted  # noqa: F401
from websockets.exceptions import ConnectionClosed

from fastqueue import Worker

FORKS = """
import os, sys, fastqueue

def handle(job):
    if os.fork() == 0:
        os.read(0, 1)
    os._exit(0)

fastqueue.Client(sys.argv[1], api_key="key").queue("jobs").work(handle)
"""


@pytest.fixture
def run(request):
    def start(worker):
        thread = threading.Thread(target=worker.run)
        thread.start()
        request.addfinalizer(thread.join)
        request.addfinalizer(worker.stop)

    return start


@pytest.mark.skipif(not hasattr(os, "fork"), reason="needs fork")
def test_connection_ends_with_the_worker_although_its_child_lives(scripted):  # noqa: F811
    queue, connection = scripted
    command = [sys.executable, "-c", FORKS, queue._api.settings.addresses[0].url]
    with subprocess.Popen(command, stdin=subprocess.PIPE) as worker, ExitStack() as stack:
        stack.callback(worker.kill)
        node = connection()
        node.push(node.hears("Subscribe"), "forks")
        with pytest.raises(ConnectionClosed) as closed:
            node.hears("DeleteMessage")
    assert closed.value.sent is None  # the node has not given up


def test_more_queues_than_a_stream_can_have(fastqueue_client, queue, run):
    worker, idle = Worker(), fastqueue_client.queue("idle").create()
    for _ in range(1100):
        worker.add(idle, print)
    run(worker.add(queue, lambda job: "ran"))
    assert queue.send(1).result(PATIENCE) == "ran"


def test_rejected_subscription_does_not_end_the_others(scripted, run, caplog):  # noqa: F811
    queue, connection = scripted
    run(Worker().add(queue, print).add(queue, print))
    node = connection()
    node.hears("Subscribe")
    error = {"status": 503, "code": "overloaded", "outcome": "not_applied", "detail": "Too many.", "retry_after": 0.1}
    node.say(Results=[{"Number": node.hears("Subscribe"), "Error": error}])
    node.hears("Subscribe")
    assert "Too many." in caplog.text
