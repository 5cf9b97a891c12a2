"""A compensation learns what it undoes."""

from contextlib import suppress
from dataclasses import replace
from datetime import date
from decimal import Decimal

import pytest
from conftest import PATIENCE
from pydantic import BaseModel, Field

from fastqueue import App, Compensates, GiveUp, testing

FEE = {"amount": Decimal("9.50"), 7: (date.min, "9.50")}


class Tax(BaseModel):
    due: Decimal = Field(alias="taxDue")


def book(job):
    if job.data == "car":
        raise GiveUp("sold out")
    return job.data.upper()


def trip(job):
    undo = ("shop.undo", None)
    job.step("hotel", lambda: {"reference": 77}, on_rollback=undo)
    job.step("fee", lambda: FEE, on_rollback=undo)
    job.step("tax", lambda: Tax(taxDue=Decimal("9.50")), result=Tax, on_rollback=undo)
    job.step("note", lambda: None, on_rollback=undo)
    job.call("flight", "shop.book", "flight", on_rollback=undo)
    job.call_many("extras", "shop.book", ["bus", "car"], return_errors=True, on_rollback=undo)
    with suppress(Exception):
        job.step("boat", int, "x", attempts=1, on_rollback=undo)
    raise GiveUp("too late")


def wanted(job_id):
    common = Compensates(queue="shop.trip", job_id=job_id, reason="too late")
    return [
        replace(common, step="hotel", has_value=True, value={"reference": 77}),
        replace(common, step="fee", has_value=True, value=FEE),
        replace(common, step="tax", has_value=True, value={"taxDue": Decimal("9.50")}),
        replace(common, step="note", has_value=True),
        replace(common, step="flight", has_value=True, value="FLIGHT", values=["FLIGHT"]),
        replace(common, step="extras", values=["BUS", None]),
        replace(common, step="boat"),
    ]


def undo(job):
    return repr(job.compensates)


def undo_all(jobs):
    return list(map(undo, jobs))


@pytest.mark.parametrize("kind", ["thread", "process", "batch"])
def test_with_a_node(fastqueue_client, kind):
    app = App("shop")
    app.job(book)
    undoing = app.batch(name="undo", size=5, wait=0)(undo_all) if kind == "batch" else app.job(undo)
    handle, plain = app.job(trip).send(1), undoing.send(1)
    app.work(only=["trip", "book"], until_empty=True)
    sent = [undoing.job(id=one.job_id) for one in handle.status().steps if one.kind == "compensation"]
    assert [one.status().compensates for one in sent] == wanted(handle.id)
    if kind == "process":
        undoing.queue.work(undo, processes=1, until_empty=True)
    else:
        app.work(until_empty=True)
    assert [one.result(PATIENCE) for one in (*sent, plain)] == list(map(repr, [*wanted(handle.id), None]))


def test_without_a_node():
    run = testing.run(App("shop").job(trip), 1, id="7", children={"flight": ["FLIGHT"], "extras": ["BUS", GiveUp("sold out")]})
    assert [one.compensates for one in run.compensations] == wanted("7")
    for one in [*wanted("7"), None]:
        assert testing.run(undo, None, compensates=one).result == repr(one)
