"""The queues and the Python handlers. Importing this module makes no request."""

import time
from dataclasses import dataclass
from datetime import timedelta

from fastqueue import ChildFailed, Client, Job, SignalTimeout, StepFailed

from services import charge, record, ship

DAY = timedelta(seconds=1)  # so that you can watch


@dataclass
class Order:
    id: str
    total: int
    items: list[str]


client = Client()
orders = client.queue("shop.orders", payload=Order, result=str)
labels = client.queue("shop.labels", payload=str, result=str)
reminders = client.queue("shop.reminders", payload=str)
subscriptions = client.queue("shop.subscriptions", payload=Order)
teams = [client.queue(f"shop.{team}", payload=Order) for team in ["invoices", "statistics", "boxes"]]
refunds = client.queue("shop.refunds", payload=Order)
index = client.queue("shop.index", payload=str)
exports = client.queue("shop.exports", payload=str)


def fulfil(job: Job[Order]) -> str:
    order = job.data
    payment = job.step("charge", charge, order.id)
    try:
        if order.total > 1000:
            job.wait_for("approval", timeout=3 * DAY)
        printed = job.call_many("labels", labels, order.items)
        job.step("ship", ship, order.id, printed, attempts=3)
    except (SignalTimeout, ChildFailed, StepFailed):
        job.step("refund", record, f"refund {payment}")
        return "refunded"
    job.wait("delivery", 7 * DAY)
    job.step("review", record, f"ask for a review of {order.id}")
    return "done"


def remind(job: Job[str]) -> None:
    record(f"remind {job.data}")


def renew(job: Job[Order]) -> None:
    job.step("charge", charge, job.data.id)
    for team in teams:
        job.send(team, job.data, key=job.data.id)


def refund(job: Job[Order]) -> None:
    if job.attempt == 1:
        raise OSError("bank_timeout")  # to show that a refund has its own attempts
    cause = job.failures[0].error.splitlines()[0]
    record(f"refund {job.data.id}, which died in {job.died_in} of {cause}")


def export(job: Job[str]) -> None:
    if job.data == "paid" and job.attempt == 1:
        time.sleep(9)  # the accounting system hangs
    record(f"export {job.group} {job.data} in attempt {job.attempt}")
