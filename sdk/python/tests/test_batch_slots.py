"""Batches of four in one slot, in virtual time. The tests play the node and the runner."""

import math
from unittest.mock import Mock

import pytest
import test_slots

from fastqueue import App, RetryAfter
from fastqueue._engine import _batch_slots, _slots

process = test_slots.process


@pytest.fixture
def slots(process, monkeypatch):
    for name in ("time", "gate"):
        monkeypatch.setattr(_batch_slots, name, getattr(_slots, name))
    handling = App("a").batch(name="a", size=4, wait=60)(lambda jobs: None)._handling(())
    stream = Mock(write=process.writes.append)
    slots = _batch_slots.BatchSlots(handling, stream, "jobs", 1, 30, math.inf, Mock(), lambda: False)
    slots.runner = Mock(starts_at_once=1)
    return slots


def deliver(slots, ids, *marks):
    common = {"Body": "1", "SystemAttributes": {}, **dict.fromkeys(marks, True)}
    slots.deliver([{"MessageId": id, "ReceiptHandle": id, **common} for id in ids], _slots.time.monotonic(), 0)


def begun(slots):
    first = slots.take(is_woken=False)
    return "".join(job.id for job in first.job._batch.data) if first else ""


def test_open_batch_keeps_its_leases(process, slots):
    deliver(slots, "ab")
    for _ in range(6):
        assert not begun(slots)
        process.wait(slots, 10)
        assert process.written() == ["RenewLease"] * 2
        while process.writes:
            process.writes.pop().done(None)
    assert begun(slots) == "ab"


def test_batch_of_a_suspended_process_does_not_begin(process, slots):
    deliver(slots, "abcd")
    process.now += 16
    assert not begun(slots) and process.written() == ["ReturnMessage"] * 4
    assert slots.room() == (4, 0)


def test_last_attempts_count_only_with_a_slot(process, slots):
    deliver(slots, "abcdefgh", "Confirm")
    assert slots.room() == (0, 0)
    for write, error in zip(process.writes, [None, test_slots.GONE, None, None], strict=True):
        assert not begun(slots)
        write.done(error)
    assert begun(slots) == "acd"
    process.wait(slots, 10)
    assert slots.stop() == 3 and process.written()[4:] == ["ReturnMessage"] * 4


def test_suspected_job_runs_alone(process, slots):
    deliver(slots, "x", "Confirm", "Alone")
    deliver(slots, "abcd")
    process.writes[0].done(None)
    assert [begun(slots), begun(slots)] == ["x", ""]


def test_pause_returns_the_open_batch(process, slots):
    deliver(slots, "abcdef")
    slots.take(is_woken=False).job._request_pauses(RetryAfter(9, pause="queue"))
    process.writes.pop().done(None)
    assert [one.fields["ReceiptHandle"] for one in process.writes if one.fields["NotBegun"]] == ["e", "f"]


@pytest.mark.parametrize("lost", [1, 4])
def test_hung_batch_loses_its_slot_only_with_all_its_jobs(process, slots, lost):
    deliver(slots, "abcdefgh")
    assert begun(slots) == "abcd"
    process.wait(slots, 1)
    slots._stream.heartbeat.call_args.args[1]({"Lost": range(lost)})
    process.wait(slots, 3)
    assert (slots.runner.abandon.call_count, begun(slots)) == ((1, "efgh") if lost == 4 else (0, ""))
