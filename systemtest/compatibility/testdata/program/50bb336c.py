"""Uses the library as a user's program does. Never adapt it to a later version.

The argument is the program of the node.
"""

import signal
import sys
from typing import assert_type

import fastqueue
from fastqueue import App, Client, Job, RetryAfter, testing

WAIT = 30


def use_rollback(client: Client) -> None:
    app = App("shop", client=client)
    refunded: list[str] = []

    @app.batch(size=10, wait=0.1)
    def refund(jobs: list[Job[str]]) -> None:
        refunded.extend(job.data for job in jobs)

    @app.job
    def checkout(job: Job[str]) -> str:
        job.step("charge", len, job.data, on_rollback=(refund, job.data))
        job.wait_for("approval", 3600)
        job.step("ship", len, job.data, commit=True)
        return job.turn_id

    assert app.sync()
    lamp, chair = checkout.send("lamp"), checkout.send("chair")
    app.work(until_empty=True)
    lamp.stop("customer")
    chair.signal("approval", "ada")
    app.work(until_empty=True)
    assert assert_type(chair.result(WAIT), str) == chair.id
    assert refunded == ["lamp"]
    assert [run.error for run in testing.run_batch(refund, ["desk"])] == [None]


def use_pause(client: Client) -> None:
    calls = client.queue("calls", payload=str).create()
    called: list[str] = []

    def limited(job: Job[str]) -> None:
        called.append(job.data)
        raise RetryAfter(3600, pause="group")

    for group in ("ada", "bob"):
        calls.send(group, group=group)
        calls.work(limited, until_empty=True)
    assert called == ["ada", "bob"]
    assert calls.details()["paused_groups"] == 2


signal.signal(signal.SIGALRM, lambda *_: sys.exit("the program hangs"))
signal.alarm(4 * WAIT)
with testing.Node(sys.argv[1]) as node, node.client() as client:
    use_rollback(client)
    use_pause(client)
print(fastqueue.__file__)
