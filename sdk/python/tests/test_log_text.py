"""A producer's text cannot forge a line in a worker's log, or steer its terminal."""

import pytest
from conftest import PATIENCE

from fastqueue import GiveUp, JobFailedError
from fastqueue.testing import working


def fail(queue, handler, data):
    with working(queue, handler), pytest.raises(JobFailedError):
        queue.send(data).result(PATIENCE)


@pytest.mark.parametrize("kind", [GiveUp, ValueError, lambda text: ExceptionGroup("all", [ValueError(text)])])
def test_text_of_an_error_is_escaped(queue, caplog, kind):
    def handle(job):
        raise kind(job.data)

    fail(queue, handle, "a\x1b[2J\r\u202e\nFORGED")
    assert "FORGED" in caplog.text
    assert not [one for one in ("\x1b[2J", "\r", "\u202e", "\nFORGED") if one in caplog.text]


def test_usual_error_keeps_its_template_and_traceback(queue, caplog):
    fail(queue, lambda job: 1 / job.data, 0)
    (record,) = [one for one in caplog.records if one.exc_info]
    assert "%s" in record.msg
    assert "\nTraceback (most recent call last):\n  File" in caplog.text and "\nZeroDivisionError: " in caplog.text
