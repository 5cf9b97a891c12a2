"""Uses the library as a user's program does. Never adapt it to a later version.

The argument is the program of the node.
"""

import signal
import sys
from typing import assert_type

import fastqueue
from fastqueue import App, Client, Job, Stopped, testing

WAIT = 30


def refund(amount: int, reason: str) -> str:
    return f"refund {amount} {reason}"


def use_app(client: Client) -> None:
    app = App("shop", client=client, max_attempts=1)

    @app.job
    def price(job: Job[str]) -> int:
        return len(job.data)

    @app.job(key=lambda item: item, if_exists="once")
    def checkout(job: Job[str]) -> str:
        amount = assert_type(job.call("price", price, job.data, timeout=3600), int)
        try:
            return job.wait_any(["approve", "reject"], 3600, result=str)[0]
        except Stopped as stop:
            return job.step("refund", refund, amount, stop.reason, result=str, timeout=WAIT)

    assert app.sync()
    lamp, chair = checkout.send("lamp"), checkout.send("chair")
    app.work(until_empty=True)
    checkout.job("lamp").stop("customer")
    chair.signal("reject", "ada")
    app.work(until_empty=True)
    assert assert_type(lamp.result(WAIT), str) == "refund 4 customer"
    assert chair.result(WAIT) == "reject"
    assert checkout.send("lamp").id == lamp.id
    run = testing.run(checkout, "desk", children={"price": [9]}, stop_at="approve", stop_reason="test")
    assert run.result == "refund 9 test"


def add(job: Job[int]) -> int:
    if job.data < 7:
        job.restart(job.data + job.wait_for("message", 3600, result=int))
    return job.data


def use_cart(client: Client) -> None:
    carts = client.queue("carts", payload=int, result=int).create(workflow=True, keep_finished=600)
    sent = [carts.send(amount, key="ada", if_exists="signal") for amount in (1, 2, 4)]
    carts.work(add, until_empty=True)
    assert [one.result(WAIT) for one in sent] == [7, 7, 7]


signal.signal(signal.SIGALRM, lambda *_: sys.exit("the program hangs"))
signal.alarm(4 * WAIT)
with testing.Node(sys.argv[1]) as node, node.client() as client:
    use_app(client)
    use_cart(client)
print(fastqueue.__file__)
