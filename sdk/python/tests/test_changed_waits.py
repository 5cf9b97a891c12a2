"""Stops and timeouts that were recorded under other code."""

from contextlib import suppress

import pytest
from test_step_tries import FakeWorker

from fastqueue import App, SignalTimeout, Stopped, testing
from fastqueue._steps._call_items import item_hash


def record(kind, name, **fields):
    return {"Kind": kind, "Name": name, **fields}


CHARGE, REFUND, SIGNAL = record("step", "charge"), record("step", "refund"), record("signal", "yes")
STOP = record("stop", "cool off", Ends="sleep")
STOP_OF_TWO = record("stop", "no", Ends="signal", OtherNames=["yes"])
TIMEOUT_OF_TWO = record("timeout", "no", OtherNames=["yes"])


def replay(handler, *records, **fields):
    worker = FakeWorker()
    return worker.run(handler, Steps=list(records), **fields), worker.events


def is_held_at(end, fields, events):
    error = fields.get("Error", "")
    return not events and error.startswith("code_changed: ") and f'the {end["Kind"]} "{end["Name"]}"' in error


def order(wait, before=lambda job: None):
    def handle(job):
        job.step("charge", str)
        before(job)
        try:
            wait(job)
        except Stopped, SignalTimeout:
            job.step("refund", str)
            raise
        job.step("ship", str)

    return handle


def approval(job, **options):
    return job.wait_for("yes", 1, **options)


@pytest.mark.parametrize("wait", [approval, lambda job: job.wait("pack", 1), lambda job: job.call("pack", "q", 1)])
@pytest.mark.parametrize("records", [[STOP], [record("call", "old"), record("stop", "old", Ends="call")]])
def test_removed_wait_holds_the_job(wait, records):
    assert is_held_at(records[-1], *replay(order(wait), CHARGE, *records))


@pytest.mark.parametrize("wait", [approval, lambda job: job.wait("pack", 1), lambda job: job.call("pack", "q", 1)])
@pytest.mark.parametrize("records", [[STOP], [record("call", "old"), record("stop", "old", Ends="call")]])
def test_removed_wait_before_the_newest_record_holds_nothing(wait, records):
    fields, events = replay(order(wait), *records, CHARGE)
    assert "Wait" in fields and not events


def widened(job, **options):
    return job.wait_any(["maybe", "yes", "no"], 1, **options)


@pytest.mark.parametrize("later", [[], [SIGNAL], [REFUND, SIGNAL]])
def test_wait_with_an_added_name_gets_the_stop(later):
    assert replay(order(widened), CHARGE, STOP_OF_TWO, *later)[0] == {"Stopped": True}


def test_stop_stays_at_its_place(warnings):
    assert "Wait" in replay(order(widened), CHARGE, STOP_OF_TWO, SystemAttributes={"DeadLetterQueueSource": "q"})[0]
    assert not warnings()
    assert is_held_at(STOP_OF_TWO, *replay(order(lambda job: widened(job, stoppable=False)), CHARGE, STOP_OF_TWO))
    assert is_held_at(STOP_OF_TWO, *replay(order(widened), CHARGE, record("step", "reserve"), STOP_OF_TWO))
    assert is_held_at(TIMEOUT_OF_TWO, *replay(order(widened), CHARGE, TIMEOUT_OF_TWO))
    assert is_held_at(STOP_OF_TWO, *replay(order(lambda job: job.wait_any(["maybe", "no"], 1)), CHARGE, STOP_OF_TWO))
    handler = order(lambda job: job.wait_any(["no", "yes"], 1), before=widened)
    assert replay(handler, CHARGE, SIGNAL, STOP_OF_TWO)[1] == ["Step refund"]


@pytest.mark.parametrize(
    ("wait", "stop"), [(lambda job: job.wait("cool off", 1), STOP), (lambda job: job.wait_any(["no", "yes"], 1), STOP_OF_TWO)]
)
def test_inserted_wait_does_not_skip_the_refund(wait, stop):
    handler = order(wait, before=approval)
    assert is_held_at(stop, *replay(handler, CHARGE, stop))
    assert replay(handler, CHARGE, stop, SIGNAL) == ({"Stopped": True}, ["Step refund"])


def test_order_of_names_does_not_matter():
    fields, events = replay(order(lambda job: job.wait_any(["yes", "no"], 1)), CHARGE, TIMEOUT_OF_TWO)
    assert (fields["FailedStep"], events) == ("no", ["Step refund"])
    handler = order(lambda job: job.wait_any(["no", "yes"], 1), before=lambda job: job.wait_any(["yes", "no"], 1))
    assert replay(handler, CHARGE, SIGNAL, TIMEOUT_OF_TWO)[1] == ["Step refund"]


@pytest.mark.parametrize(("items", "direction"), [([0, 1, 2], 1), ([2, 1, 0], -1), ([9, 0, 1], 1)])
def test_stopped_call_has_results(items, direction):
    def trip(job):
        try:
            job.call_many("book", App("a").remote("book", int, str), items)
        except Stopped as stop:
            seen.extend(getattr(one, "reason", one).partition(":")[0] for one in stop.results)

    seen, ends = [], [{"Value": '"hotel"'}, {"Error": "cancelled"}, {"Value": "7"}]
    children = [record("child", "book", Index=i, MessageId="1", **end) for i, end in enumerate(ends)]
    replay(trip, record("call", "book", Hashes=list(map(item_hash, "012"))), *children, record("stop", "book", Ends="call"))
    assert seen[::direction] == ["hotel", "cancelled", "invalid_result"]


def test_answer_comes_after_the_reminder():
    def review(job):
        with suppress(SignalTimeout):
            return approval(job)
        return ["reminder", approval(job)]

    assert testing.run(review, 1, signals=[("yes", testing.TIMED_OUT), ("yes", "ada")]).result == ["reminder", "ada"]
