"""Uses the library as a user's program does. Never adapt it to a later version.

The argument is the program of the node.
"""

import signal
import sys
from datetime import timedelta
from typing import assert_type

import fastqueue
from fastqueue import Client, Job, Worker, testing

WAIT = 30


def ship() -> None:
    raise ValueError("sold out")


def use_workflow(client: Client) -> None:
    orders = client.queue("orders", payload=list[str], result=str).create(max_attempts=1)
    prices = client.queue("prices", payload=str, result=int).create(max_attempts=1)
    charges: list[str] = []

    def charge(order: str) -> int:
        charges.append(order)
        return 17

    def fulfil(job: Job[list[str]]) -> str:
        payment = assert_type(job.step("charge", charge, job.id, result=int), int)
        amounts = assert_type(job.call_many("prices", prices, job.data), list[int])
        approver = job.wait_for("approval", timedelta(hours=1), result=str)
        try:
            job.step("ship", ship, attempts=1)
        except fastqueue.StepFailed:
            return f"refund {payment} {amounts} {approver}"
        return "shipped"

    def price(job: Job[str]) -> int:
        assert job.last_attempt
        return len(job.data)

    order = orders.send(["lamp", "chair"], keep=600)
    Worker(until_empty=True).add(orders, fulfil).add(prices, price).run()
    assert order.status().state == "delayed"
    order.signal("approval", "ada")
    orders.work(fulfil, until_empty=True)
    assert order.result(WAIT) == "refund 17 [4, 5] ada"
    assert charges == [order.id]


def use_topic_and_replacement(client: Client) -> None:
    paid = client.queue("paid", payload=str).create(topic=True)
    invoices = client.queue("invoices", payload=str).create(topics=[paid], delete_when_idle=600)
    paid.send("order")
    for data in "old", "new":
        invoices.send(data, key="k", if_exists="replace")
    jobs: list[Job[str]] = []
    invoices.work(jobs.append, until_empty=True)
    assert [(job.data, job.topic) for job in jobs] == [("order", "paid"), ("new", None)]


def review(job: Job[str]) -> str:
    job.wait("pause", 3600)
    return job.wait_for("review", 3600, result=str)


signal.signal(signal.SIGALRM, lambda *_: sys.exit("the program hangs"))
signal.alarm(4 * WAIT)
with testing.Node(sys.argv[1]) as node, node.client() as client:
    use_workflow(client)
    use_topic_and_replacement(client)
assert testing.run(review, "draft", signals={"review": "ada"}).result == "ada"
print(fastqueue.__file__)
