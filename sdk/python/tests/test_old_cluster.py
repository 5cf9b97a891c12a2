"""What a handler writes if its delivery comes from an older cluster."""

import json
from unittest.mock import Mock

import pytest

from fastqueue import Client, Job, UpgradeError
from fastqueue._engine._handler import Handling
from fastqueue._errors import explain_unknown_field, from_fields
from fastqueue._values._codec import Codec


def outcome_of(handler, **delivery):
    job = Job("jobs", {"MessageId": "1", "Body": "1", "SystemAttributes": {}, **delivery})
    job._host = Mock(max_attempts=0, is_stopping=lambda job: False, save=Mock(side_effect=AssertionError))
    outcome = Handling(handler, (), Codec("payload"), Codec("result")).run(job, Mock())
    job._host.save.assert_not_called()
    return json.loads("{" + outcome.fields[1:] + "}")


@pytest.mark.parametrize(
    "handler",
    [
        lambda job: job.wait_any(["a", "b"], 1),
        lambda job: job.call("a", "q", 1, timeout=1),
        lambda job: job.restart(2),
    ],
)
def test_job_waits_for_the_upgrade(handler, warnings):
    assert outcome_of(handler) == {"DelaySeconds": 60} and warnings("too old")


def test_send_inside_a_step_makes_the_job_dead():
    fields = outcome_of(lambda job: job.step("ask", job.send, "mails", 1))
    assert fields["Dead"] and fields["Error"].startswith("invalid_step: ") and "too old" in fields["Error"]


def test_wait_has_no_new_field():
    assert outcome_of(lambda job: job.wait_for("a", None)) == {"Wait": {"Kind": "signal", "Name": "a"}}


def test_new_value_of_if_exists_is_explained():
    error = from_fields(400, {"code": "invalid", "detail": "Entries[0].IfExists must be ignore, replace or update."})
    assert isinstance(explain_unknown_field(error), UpgradeError)


@pytest.mark.parametrize(
    "handler",
    [
        lambda job: job.step("a", pytest.fail, on_rollback=("q", 1)),
        lambda job: job.call("a", "q", 1, commit=True),
        lambda job: job.turn_id,
    ],
)
def test_job_waits_for_level_5(handler, warnings):
    assert outcome_of(handler, Workflow=True) == {"DelaySeconds": 60} and warnings("too old")


@pytest.mark.parametrize(
    ("method", "option"),
    [
        ("stop", "force"),
        ("stop", "before_commit"),
        ("cancel", "force"),
        ("cancel", "keep_signals"),
        ("retry", "keep_signals"),
        ("retry", "redo_calls"),
    ],
)
def test_option_of_a_handle_is_not_ignored(serve, method, option):
    def respond(connection):
        requests.append(connection.recv(1 << 16).split()[1])
        connection.sendall(b'HTTP/1.1 200 OK\r\nContent-Length: 11\r\n\r\n{"level":4}')

    requests = []
    with Client(serve(respond), api_key="key") as client, pytest.raises(UpgradeError, match=option):
        getattr(client.queue("jobs").job("1"), method)(**{option: "a" if option == "redo_calls" else True})
    assert requests == [b"/v1/cluster"]
