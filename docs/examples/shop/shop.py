"""The jobs in Python. Importing this module makes no request."""

import time
from dataclasses import dataclass
from datetime import timedelta

from fastqueue import App, Dead, Job

from services import charge, record, ship

DAY = timedelta(seconds=1)  # so that you can watch


@dataclass
class Order:
    id: str
    total: int
    items: list[str]


@dataclass
class Payment:
    order_id: str
    key: str


app = App("shop")
renewed = app.topic("renewed", Order)
label = app.remote("label", str, str)  # warehouse.mts runs these two
index = app.remote("index", str, key=lambda change: change.split()[0], debounce=5)


@app.job
def pay_back(job: Job[Payment]) -> None:
    record(f"refund {job.data.order_id}")  # a real bank looks up the key, and blocks it


@app.job(key=lambda order: order.id, if_exists="once")
def fulfil(job: Job[Order]) -> str:
    order = job.data
    payment = Payment(order.id, job.turn_id)
    job.step("charge", charge, order.id, payment.key, on_rollback=(pay_back, payment))
    if order.total > 1000:
        job.wait_for("approval", timeout=3 * DAY)
    printed = job.call_many("labels", label, order.items)
    job.step("ship", ship, order.id, printed, attempts=3, commit=True)
    job.wait("delivery", 7 * DAY)
    job.step("review", record, f"ask for a review of {order.id}")
    return "done"


@app.job(key=str, debounce=14 * DAY)
def remind(job: Job[str]) -> None:
    record(f"remind {job.data}")


@app.job(key=lambda box: box.id, if_exists="once")
def renew(job: Job[Order]) -> None:
    job.step("charge", charge, job.data.id, job.turn_id)
    job.send(renewed, job.data)


@app.job
def refund(job: Job[Dead[Order]]) -> None:
    dead = job.data
    record(f"refund {dead.payload.id}, which died in {dead.queue} of {dead.error.splitlines()[0]}")


@app.job(fifo=True, time_limit=5, processes=1)  # only a child process is sure to end at its time limit
def export(job: Job[str]) -> None:
    if job.data == "paid" and job.attempt == 1:
        time.sleep(9)  # the accounting system hangs
    record(f"export {job.group} {job.data} in attempt {job.attempt}")
