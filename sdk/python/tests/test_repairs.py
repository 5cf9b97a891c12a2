"""Retries and cancels that keep confirmed sends, or repeat a call."""

from contextlib import suppress

import pytest
from conftest import PATIENCE

from fastqueue import App, GiveUp, JobFailedError, SignalTimeout
from fastqueue.testing import working


@pytest.mark.parametrize(("keep", "items"), [(True, [0.5, 3]), (False, [3])])
def test_retry_keeps_a_message_that_did_not_fit(connect, queue, keep, items, warnings):
    def corrected(job):
        read = []
        with suppress(SignalTimeout):
            while True:
                read.append(job.wait_for("message", 0))
        return read

    handle = connect().queue("jobs").send_many([1, 0.5, 3], key="ada", if_exists="signal")[0]
    queue.work(lambda job: job.wait_for("message", 0, result=int), until_empty=True)
    assert "keep_signals" in handle.status().reason
    handle.retry(keep_signals=keep)
    with working(queue, corrected):
        assert handle.result(PATIENCE) == items
    assert bool(warnings("signal_dropped")) != keep


@pytest.mark.parametrize(("keep", "items"), [(True, [3, 4]), (False, [])])
def test_cancel_passes_unread_sends_on(queue, keep, items, warnings):
    handle, seen = queue.send_many([1, 0, 3], key="ada", if_exists="signal")[0], []
    queue.work(lambda job: 1 / job.wait_for("message", 0), until_empty=True)
    queue.send(4, key="ada", if_exists="signal")
    assert handle.cancel(keep_signals=keep)
    queue.work(lambda job: seen.append(job.data), until_empty=True)
    assert seen == items and bool(warnings("sends_dropped")) != keep


def test_retry_repeats_a_successful_call(fastqueue_client):
    app, prices = App("shop"), [100, 1000]
    render = app.job(lambda job: f"invoice over {job.data}", name="render")

    @app.job
    def bill(job):
        invoice = job.call("render", render, price := job.step("price", prices.pop))
        if price > 500:
            raise GiveUp("over the limit")
        return invoice

    with working(app):
        with pytest.raises(JobFailedError):
            (handle := bill.send(1)).result(PATIENCE)
        handle.retry(redo="price", redo_calls=["render"])
        assert handle.result(PATIENCE) == "invoice over 100"
