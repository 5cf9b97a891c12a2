"""Sets in handlers that are retried, and their members."""

import json
from contextlib import suppress
from dataclasses import dataclass

import pytest
from conftest import PATIENCE

from fastqueue import AuthError, Client, ConflictError, InvalidError, JobFailedError, Message, NotFoundError
from fastqueue.testing import working


@pytest.mark.parametrize("calls_before_crash", range(1, 5))
@pytest.mark.parametrize("members_end", [False, True])
def test_fan_out_survives_a_crash_after_any_call(connect, queue, calls_before_crash, members_end):
    def fan_out():
        client = connect()
        upload = client.queue("reports").create_set("upload", "last", exist_ok=True)
        yield
        for part in [0, 1], [2]:
            client.queue("jobs").send_many([Message(i, key=f"upload/{i}") for i in part], set=upload)
            yield
        upload.seal()
        yield

    reports, first = connect().queue("reports").create(), fan_out()
    for _ in range(calls_before_crash):
        next(first)
    for member in range(3) if members_end else ():
        with suppress(NotFoundError):  # The first run has not sent all members.
            queue.job(queue.job(key=f"upload/{member}").status().id).cancel()  # A cancel by key would free the key.
    list(fan_out())
    if not members_end:
        assert reports.details()["message_count"] == 0
    with working(queue, lambda job: None):
        assert connect().set("upload").wait(PATIENCE).total == 3
    assert reports.details()["message_count"] == 1


def test_members_of_a_sealed_set_are_skipped_only_until_the_seal(connect, queue):
    producer = connect().queue("jobs")
    producer.create_set("s").seal()
    again = producer.create_set("s", exist_ok=True)
    skipped = producer.send(1, set="s")
    assert (skipped.duplicate, skipped.id, queue.details()["message_count"]) == (True, "", 0)
    with pytest.raises(InvalidError, match="sealed already"):
        skipped.result()
    assert again.seal().status == "ended"
    with pytest.raises(ConflictError, match="set_sealed"):
        producer.send(1, set="s")


def test_exist_ok_takes_no_foreign_set(connect, queue):
    queue.create_set("s")
    producer = connect().queue("jobs")
    for call, wanted in [
        (lambda: producer.create_set("s"), "exist_ok=True"),
        (lambda: producer.create_set("s", "last", exist_ok=True), "does not apply"),
        (lambda: connect().queue("other").create().create_set("s", exist_ok=True), "does not apply"),
    ]:
        with pytest.raises(ConflictError, match=wanted):
            call()


def test_seal_does_not_overtake_follow_up_jobs(queue, fastqueue_client):
    reports = fastqueue_client.queue("reports").create()

    def fan_out(job):
        upload = reports.create_set("upload", "last", exist_ok=True)
        job.send("reports", "member", set="upload")
        upload.seal()

    with working(queue, fan_out), pytest.raises(JobFailedError, match="would end without"):
        queue.send(1).result(PATIENCE)
    assert reports.details()["message_count"] == 0
    assert reports.create_set("upload", "last", exist_ok=True).seal().status == "ended"


@pytest.mark.parametrize("open_members", [0, 1])
def test_an_expired_set_begins_again_when_its_members_have_ended(serve, open_members):
    """A real set expires only after a day."""
    shown = {"name": "s", "queue": "jobs", "has_message": False, "sealed": False, "status": "expired", "open": open_members}
    exists = {"code": "set_exists", "detail": "It exists.", "outcome": "not_applied"}
    responses, methods = [(409, exists), (200, shown), (200, shown), (201, shown | {"status": "open"})], []

    def respond(connection):
        while request := connection.recv(1 << 16):
            if b" HTTP/1.1" in request:
                methods.append(request.split()[0].decode())
                status, fields = responses.pop(0)
                body = json.dumps(fields)
                connection.sendall(f"HTTP/1.1 {status} X\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())

    with Client(serve(respond), api_key="key") as client:
        if open_members:
            with pytest.raises(ConflictError, match="set_expired"):
                client.queue("jobs").create_set("s", exist_ok=True)
        else:
            client.queue("jobs").create_set("s", exist_ok=True)
    assert methods == (["POST", "GET"] if open_members else ["POST", "GET", "DELETE", "POST"])


def test_the_handle_of_a_deleted_set_leaves_a_newer_one_alone(connect, queue):
    old = connect().queue("jobs").create_set("s")
    connect().set("s").delete()
    new = queue.create_set("s")
    for call in old.seal, old.status, old.wait, lambda: list(old.jobs()):
        with pytest.raises(NotFoundError, match="newer set"):
            call()
    assert not old.delete()
    assert new.status().status == "open"


@dataclass
class Share:
    value: float


def test_jobs_yields_the_ended_members(connect, queue, fastqueue_client, key_with):
    client = connect()
    upload, other = client.queue("jobs").create_set("upload"), fastqueue_client.queue("other").create()
    queue.send_many(range(150), set=upload)
    queue.send(7)
    other.send("kept", set=upload, keep=600).cancel()
    other.send("gone", set=upload).cancel()
    upload.seal()
    with working(queue, lambda job: {"value": 1 / job.data}, concurrency=8):
        upload.wait(PATIENCE)
    members = {job.data: job for job in upload.jobs()}
    assert members.keys() == {*range(150), "kept"}
    assert (members[2].result, members[0].state, members["kept"].queue) == ({"value": 0.5}, "dead", "other")
    typed = {job.data: job.result for job in upload.jobs(client.queue("jobs", result=Share))}
    assert (len(typed), typed[2], typed[0]) == (150, Share(0.5), None)
    with pytest.raises(AuthError, match="receive"):
        list(connect(api_key=key_with("send jobs")).set("upload").jobs())
