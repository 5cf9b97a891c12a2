"""Waits for one of several signals, and sends that become signals."""

from contextlib import suppress

import pytest
from conftest import PATIENCE, eventually

from fastqueue import InvalidError, Message, SignalTimeout, testing
from fastqueue.testing import working


def test_wait_any_takes_the_oldest_signal(queue):
    def handle(job):
        return [job.wait_any(["yes", "no", "yes"], None, result=int) for _ in range(4)]

    signals = [["no", 1], ["yes", 2], ["no", 3], ["no", 4]]
    assert testing.run(handle, 1, signals=signals).result == signals
    job = queue.send(1)
    for signal in signals[:3]:
        job.signal(*signal)
    with working(queue, handle):
        eventually(lambda: job.status().waiting)
        assert job.status().waiting.other_names == ("no",)
        job.signal(*signals[3])
        assert job.result(PATIENCE) == signals


def test_wait_any_leaves_the_timeout_of_another_name():
    def handle(job):
        if not job.has("remind"):
            with suppress(SignalTimeout):
                job.wait_for("no", 1)
        job.step("remind", str)
        return job.wait_any(["yes", "no"], 1)

    assert testing.run(handle, 1, signals={"yes": 1}).result == ["yes", 1]
    assert testing.run(handle, 1).error.name == "yes"


@pytest.mark.parametrize("names", [[], "yes", {"yes", "no"}, None, ["yes", ""], [["yes"]], list("abcdefghijklmnopq")])
def test_bad_names_make_the_job_dead(names):
    assert testing.run(lambda job: job.wait_any(names, 1), 1).error.reason.startswith("invalid_step: ")


@pytest.mark.parametrize("text", [False, True])
@pytest.mark.parametrize("reads", [0, 1, 3])
def test_each_message_is_read_once(fastqueue_client, text, reads):
    carts, seen, items = fastqueue_client.queue("carts", text=text).create(), [], ["a", "17", '"c"', "d e"]
    assert [carts.send(item, key="cart", if_exists="signal", attributes={"a": "b"}).duplicate for item in items] == [
        False,
        True,
        True,
        True,
    ]
    carts.work(lambda job: seen.extend([job.data, *(job.wait_for("message", None) for _ in range(reads))]), until_empty=True)
    assert (seen, carts.details()["dead"]) == (items, 0)


def test_once_counts_a_job_that_is_done(queue):
    first = queue.send(1, key="order", if_exists="once")
    queue.work(lambda job: None, until_empty=True)
    assert queue.send(2, key="order", if_exists="once").id == first.id


def test_one_key_for_different_payloads_is_refused(queue):
    for if_exists in (None, "ignore", "once"):
        with pytest.raises(InvalidError, match="one key to different payloads"):
            queue.send_many([1, 1, 2], key="k", if_exists=if_exists)
    assert queue.details()["message_count"] == 0
    for if_exists in ("replace", "update", "signal"):
        queue.send_many([1, 2], key=if_exists, if_exists=if_exists)
    queue.send_many([1, 1, Message(2, key="own"), Message(3, group="other")], key="k")
