"""The App of app_test.go, written as the manual of the latest release says."""

import os
import signal
import sys

from fastqueue import App, Dead, GiveUp, Job

name, action = sys.argv[1:]
app = App(name)
paid = app.topic("paid", str)


def say(line: str) -> None:
    os.write(1, f"{line}\n".encode())  # print would mix the lines of two threads


@app.job(max_leased_per_group=2)
def price(job: Job[str]) -> int:
    say(f"price {job.data}")
    return len(job.data)


@app.job
def alert(job: Job[Dead[str]]) -> None:
    say(f"alert {job.data.payload}")


@app.job(key=lambda item: item, if_exists="once", on_dead=alert)
def checkout(job: Job[str]) -> str:
    if job.data == "broken":
        raise GiveUp("sold out")
    job.step("charge", say, f"charge {job.data}")
    amount = job.call("price", price, job.data)
    approver = job.wait_for("approval", 3600, result=str)
    job.send(paid, job.data)
    return f"{amount} {approver}"


if action != "prune":

    @app.job(on=[paid])
    def mail(job: Job[str]) -> None:
        say(f"mail {job.data}")

    @app.job(cron="15 2 29 2 *", time_zone="Europe/Berlin")
    def report(job: Job[None]) -> None:
        pass


signal.alarm(120)
if action == "work":
    app.work(until_empty=True)
elif action == "send":
    for item in "lamp", "broken":
        say(checkout.send(item).id)
else:
    for change in app.sync(prune=action == "prune"):
        say(change)
