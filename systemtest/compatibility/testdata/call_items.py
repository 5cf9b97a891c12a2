"""Two workflows whose calls get other items in each run. It prints a line for each one that goes wrong."""

from collections.abc import Callable
from typing import Any

from fastqueue import Client, Job
from fastqueue.testing import working

client = Client()
parents = client.queue("parents").create(keep_finished=600)
children = client.queue("children").create()


def run(handler: Callable[[Job[Any]], Any]) -> Any:
    with working(parents, handler), working(children, lambda job: job.data):
        return parents.send(0).result(120)


people = ["ada", "bob"]
paid: list[str] = []


def pay(job: Job[Any]) -> None:
    people.reverse()  # as a query without ORDER BY can do
    for position, person in enumerate(job.call_many("payslips", children, people)):
        job.step(f"pay-{position}", paid.append, person)
        job.wait("pause", 0)


run(pay)
if sorted(paid) != sorted(people):
    print("failure: steps that are named by position have paid", *paid)

rows = list(range(10))
done = run(lambda job: job.call_many("claimed", children, (rows.pop(0) for _ in range(2))))
if lost := sorted(set(range(10)) - set(done + rows)):
    print("failure: a generator has lost the rows", *lost)
