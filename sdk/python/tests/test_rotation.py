"""The key file changes while a call is under way."""

import base64
import json
import threading

import pytest
from conftest import PATIENCE, eventually
from websockets.sync.server import serve

from fastqueue import AuthError, Client
from fastqueue._net._calls import Api
from fastqueue._net._http import Response
from fastqueue._settings import Settings
from fastqueue.testing import working


@pytest.fixture
def file(tmp_path):
    return tmp_path / "key"


def token(**claims):
    fields = {"iss": "https://issuer.example", "sub": "shop", "aud": ["fastqueue"], **claims}
    return f"e30.{base64.urlsafe_b64encode(json.dumps(fields).encode()).decode().rstrip('=')}.c2ln"


def failed(status, outcome):
    fields = {"code": "any", "outcome": outcome, "request_id": "1"}
    return Response(status=status, body=json.dumps(fields).encode(), retry_after=None)


def begin_send(file, key):
    file.write_text(key)
    api = Api(Settings(["http://127.0.0.1:1"] * 2, {"api_key_file": file}))
    call = api.request("POST", "/", effect="keyed")
    next(call)
    call.send(api._blocking.lanes())
    return call


@pytest.mark.parametrize(
    ("status", "outcome", "old", "new", "uses_new"),
    [
        (503, "not_applied", "old", "new", True),
        (401, "not_applied", "old", "new", True),
        (503, "unknown", "old", "new", False),
        (503, "unknown", "old", "two\nlines", False),
        (503, "unknown", "a.e30.old", "a.e30.new", False),
        (503, "unknown", token(exp=1), token(exp=2), True),
        (503, "unknown", token(), token(sub="other"), False),
        (503, "unknown", token(), token(iss="other"), False),
        (503, "unknown", token(), token(aud="other"), False),
        (503, "unknown", token(uid=1), token(uid=2), False),
    ],
)
def test_credential_of_the_next_attempt(file, status, outcome, old, new, uses_new):
    call = begin_send(file, old)
    file.write_text(new)
    request = call.send(failed(status, outcome))
    assert dict(request.headers)["Authorization"] == f"Bearer {new if uses_new else old}"


def test_worker_sends_its_follow_up_job_once(queue, lossy, file, key_with, caplog):
    file.write_text(key_with("manage jobs"))
    url, lost = lossy(b'"Sent"', then=lambda: file.write_text(key_with("manage jobs")))
    jobs = Client(url, api_key_file=file).queue("jobs")
    queue.send("first")
    with working(jobs, lambda job: job.send("jobs", "next", delay=3600), drain_time=PATIENCE):
        eventually(lambda: lost)
    assert queue.details()["message_count"] == 1
    assert "has failed for job" not in caplog.text


def test_worker_logs_no_advice_for_a_replaced_key(file, caplog):
    def revoke(socket):
        socket.send('{"Time": 1}')
        file.write_text("new")
        socket.close(4401, "unauthenticated: The key is revoked.")

    def reject_new(socket, request):
        if request.headers["Authorization"] == "Bearer new":
            return socket.respond(403, failed(403, "not_applied").body.decode())
        return None

    file.write_text("old")
    with serve(revoke, "127.0.0.1", 0, process_request=reject_new) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        url = f"http://127.0.0.1:{server.socket.getsockname()[1]}"
        with pytest.raises(AuthError, match="403"):
            Client(url, api_key_file=file).queue("jobs").work(print)
    assert "FASTQUEUE_API_KEY" not in caplog.text
