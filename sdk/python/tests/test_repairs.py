"""Retries, cancels, stops and timeouts lose no work, or say what they lose."""

from contextlib import suppress

import pytest
from conftest import PATIENCE

from fastqueue import App, ConflictError, GiveUp, JobFailedError, SignalTimeout
from fastqueue.testing import working


@pytest.mark.parametrize(("keep", "items"), [(True, [0.5, 3]), (False, [3])])
def test_retry_keeps_a_message_that_did_not_fit(connect, queue, keep, items):
    def corrected(job):
        read = []
        with suppress(SignalTimeout):
            while True:
                read.append(job.wait_for("message", 0))
        return read

    handle = connect().queue("jobs").send_many([1, 0.5, 3], key="ada", if_exists="signal")[0]
    queue.work(lambda job: job.wait_for("message", 0, result=int), until_empty=True)
    assert "--redo" in handle.status().reason
    handle.retry(redo=() if keep else "message")
    with working(queue, corrected):
        assert handle.result(PATIENCE) == items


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


def carrier_down():
    raise OSError("the carrier is down")


@pytest.mark.parametrize("has_option", [True, False])
def test_timeout_of_a_retrying_child_refunds_or_keeps_it_dead(fastqueue_client, fastqueue_node, has_option):
    app, refunds = App("shop", retry_delay=3600), []
    refund = app.job(lambda job: refunds.append(job.data), name="refund")

    @app.job
    def book(job):
        job.step("charge", str, on_rollback=(refund, 7) if has_option else None)
        job.step("ticket", carrier_down)

    trip = app.job(lambda job: job.call("book", book, 1, timeout=600), name="trip")
    with working(app):
        trip.send(1)
        fastqueue_node.advance(601, timeout=PATIENCE)
    assert (refunds, book.queue.details()["dead"]) == ([7] * has_option, int(not has_option))


@pytest.mark.parametrize("has_option", [True, False])
def test_stop_during_retries_refunds_or_warns(fastqueue_client, has_option, warnings):
    app, refunds = App("shop", retry_delay=3600), []
    refund = app.job(lambda job: refunds.append(job.data), name="refund")

    @app.job
    def order(job):
        job.step("charge", str, on_rollback=(refund, 7) if has_option else None)
        job.step("pack", str if job.failures else carrier_down)

    handle = order.send(1)
    app.work(until_empty=True)
    handle.stop()
    app.work(until_empty=True)
    assert (refunds, bool(warnings("stop_ignored"))) == ([7] * has_option, not has_option)


def test_handle_logs_the_warnings_of_a_stop_and_a_signal(queue, warnings):
    def review(job):
        with suppress(Exception):
            job.wait_for("answer", None)
        job.wait_for("reminder", None)

    handle = queue.send("old", key="doc", if_exists="replace")
    for _ in range(2):
        queue.work(review, until_empty=True)
        handle.stop()
    assert len(warnings("already_stopped")) == 1
    for text in "old", "new":
        queue.send(text, key="letter", if_exists="replace")
        queue.work(review, until_empty=True)
    queue.job(key="letter").signal("reminder")
    assert warnings("key_has_two_jobs")


def test_retry_after_a_resend_needs_force(queue):
    def give_up(job):
        raise GiveUp("out_of_stock")

    shipped = []
    first = queue.send("first", key="order", if_exists="ignore")
    queue.work(give_up, until_empty=True)
    queue.send("second", key="order", if_exists="ignore")
    queue.work(lambda job: shipped.append(job.data), until_empty=True)
    with pytest.raises(ConflictError, match="key_taken"):
        first.retry()
    first.retry(force=True)
    queue.work(lambda job: shipped.append(job.data), until_empty=True)
    assert shipped == ["second", "first"]
