import asyncio
import importlib.util
import math
import sys
from datetime import timedelta

import pytest
from conftest import PATIENCE

import fastqueue
from fastqueue import GiveUp, InvalidError, Job, JobFailedError, RetryAfter
from fastqueue._outcome import after_error
from fastqueue._reason import describe
from fastqueue.testing import working


def caused(error, cause):
    error.__cause__ = cause
    return error


def during(error, context):
    error.__context__ = context
    return error


def group(*errors):
    return BaseExceptionGroup("several", errors)


def outcome(error):
    return after_error(Job("jobs", {"MessageId": "1", "SystemAttributes": {}}), error).fields


@pytest.mark.parametrize(
    ("error", "lines"),
    [
        (group(group(ValueError("full")), OSError("late")), ["ValueError: full", "and OSError: late"]),
        (group(asyncio.CancelledError(), ValueError("full")), ["ValueError: full", "and CancelledError"]),
        (caused(RuntimeError("failed"), group(OSError("late"))), ["OSError: late", "raised as RuntimeError: failed"]),
        (caused(RuntimeError("no_mail: x"), OSError("late")), ["RuntimeError: no_mail: x", "caused by OSError: late"]),
        (caused(TimeoutError(), asyncio.CancelledError("x")), ["TimeoutError", "caused by CancelledError: x"]),
        (during(KeyError(1), OSError("late")), ["KeyError: 1", "while handling OSError: late"]),
        (caused(during(KeyError(1), OSError("secret")), None), ["KeyError: 1"]),
    ],
)
def test_reason_begins_with_the_real_error(error, lines):
    assert describe(error).splitlines() == lines


def test_reason_ends_with_the_raised_group():
    with pytest.raises(ExceptionGroup) as raised:
        raise group(*map(ValueError, range(9)))
    assert describe(raised.value).splitlines()[-1].startswith("raised as ExceptionGroup: several")


def test_reason_of_endless_errors_is_short():
    circle, chain = ValueError("a"), ValueError("root")
    caused(circle, caused(ValueError("b"), circle))
    for i in range(2000):
        chain = caused(RuntimeError(i), chain)
    for error in (circle, chain, group(*[ValueError(f"{i}é" * 999) for i in range(99)])):
        assert describe(error).startswith("ValueError")
        assert len(describe(error).encode()) <= 4096


@pytest.mark.parametrize(
    ("error", "same"),
    [
        (group(GiveUp("gone"), group(GiveUp("gone"))), GiveUp("gone")),
        (caused(RuntimeError(), GiveUp("gone")), GiveUp("gone")),
        (caused(RuntimeError(), RetryAfter(5)), RetryAfter(5)),
        (caused(RetryAfter(5), GiveUp("gone")), RetryAfter(5)),
        (group(RetryAfter(5, "busy"), RetryAfter(9)), RetryAfter(9, "busy")),
        (group(RetryAfter(5), OSError("late")), RetryAfter(5, "OSError: late")),
    ],
)
def test_wrapped_decision_counts(error, same):
    assert outcome(error) == outcome(same)


def test_give_up_wins_over_other_errors_but_is_no_decision():
    error = group(RetryAfter(5), OSError(), group(GiveUp("gone")))
    assert outcome(error) == outcome(GiveUp("gone")) + ',"Technical":true'


def test_handled_or_foreign_give_up_does_not_count():
    assert "Dead" not in outcome(during(OSError(), GiveUp("gone")))
    assert "Dead" not in outcome(type("GiveUp", (Exception,), {"reason": "gone"})())


def test_decisions_of_a_second_copy_count(monkeypatch):
    spec = importlib.util.spec_from_file_location("vendored", fastqueue.__file__)
    monkeypatch.setitem(sys.modules, "vendored", importlib.util.module_from_spec(spec))
    copy = importlib.import_module("vendored._endings")
    assert outcome(type("Gone", (copy.GiveUp,), {})("gone")) == outcome(GiveUp("gone"))
    assert outcome(copy.RetryAfter(5)) == outcome(RetryAfter(5))


def test_retry_in_the_past_means_now():
    for delay in (-0.001, -3, timedelta(days=-1)):
        assert outcome(RetryAfter(delay)) == outcome(RetryAfter(0))
    for delay in (math.nan, "1", False):
        with pytest.raises(InvalidError):
            RetryAfter(delay)


def test_status_has_the_reason_from_a_task_group(queue):
    async def step():
        raise ValueError("mailbox_full")

    async def handle(job):
        async with asyncio.TaskGroup() as steps:
            steps.create_task(step())

    job = queue.send(1)
    assert job.status().reason is None
    with working(queue, handle), pytest.raises(JobFailedError, match=r"dead: ValueError: mailbox_full\n.*in step"):
        job.result(PATIENCE)
    assert [job.status().reason] == job.status().errors
