"""The jobs of send_on_commit that the cluster does not take immediately."""

import subprocess
import sys

import pytest
from conftest import PATIENCE, eventually
from sqlalchemy.orm import Session

from fastqueue import Client, UnavailableError
from fastqueue._databases import _backlog


def commit(queue, *payloads):
    with Session() as session:
        for payload in payloads:
            queue.send_on_commit(payload, session)
        session.commit()


def drained(queue):
    eventually(lambda: not _backlog._backlogs)
    payloads = []
    queue.work(lambda job: payloads.append(job.data), until_empty=True)
    return payloads


def test_jobs_arrive_once_and_in_order_after_lost_responses(queue, lossy, caplog):
    url, lost = lossy(b"Successful", times=3)
    commit(Client(url, retry_timeout=0).queue(queue.name), "secret", 2, 3)
    assert drained(queue) == ["secret", 2, 3]
    assert len(lost) == 3 and "wait in this process" in caplog.text and "secret" not in caplog.text


def test_commit_waits_for_an_outage_only_once(fastqueue_client, lossy, monkeypatch):
    url, lost = lossy(b"Successful", times=1)
    client = Client(url, retry_timeout=0)
    queues = [client.queue(fastqueue_client.queue(name).create().name) for name in "ab"]
    start, started = _backlog._Backlog.start, []
    monkeypatch.setattr(_backlog._Backlog, "start", lambda backlog: started.append(backlog))
    with Session() as session:
        for queue in queues:
            queue.send_on_commit(1, session)
        session.commit()
    assert len(lost) == 1 and queues[1].details()["ready"] == 0
    for backlog in started:
        start(backlog)
    assert [drained(fastqueue_client.queue(name)) for name in "ab"] == [[1], [1]]


def test_full_backlog_fails_before_the_commit_and_spares_other_queues(queue, fastqueue_client, monkeypatch):
    monkeypatch.setattr(_backlog, "_MAX_JOBS", 2)
    missing = fastqueue_client.queue("missing")
    commit(missing, 1, 2)
    with Session() as session, pytest.raises(UnavailableError, match="2 jobs of earlier commits"):
        missing.send_on_commit(3, session)
    commit(queue, 4)
    assert queue.details()["ready"] == 1
    assert drained(missing.create()) == [1, 2]


def test_exit_waits_for_a_full_queue_but_not_for_a_missing_one(fastqueue_client):
    full = fastqueue_client.queue("full").create(max_length=1)
    first = full.send(1)
    program = """
import fastqueue, sqlalchemy.orm
client = fastqueue.Client()
with sqlalchemy.orm.Session() as session:
    for name in "full", "missing":
        client.queue(name).send_on_commit(2, session)
    session.commit()
"""
    with subprocess.Popen([sys.executable, "-c", program], stderr=subprocess.PIPE, text=True) as process:
        assert any("its job for missing with the key None was not sent" in line for line in process.stderr)
        first.cancel()
        assert process.wait(PATIENCE) == 0
    assert drained(full) == [2]
