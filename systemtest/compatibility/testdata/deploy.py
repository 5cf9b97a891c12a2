"""The App of deploy_test.go. Version 1 follows the manual of the latest release."""

import json
import os
import sys

from fastqueue import App, Client, Dead, Job

name, action, version = sys.argv[1:]
app = App(name)


def say(line: str) -> None:
    os.write(1, f"{line}\n".encode())  # print would mix the lines of two threads


def handle(job: Job[str]) -> None:
    say(f"handled {job.data}")


def tick(job: Job[None]) -> None:
    pass


def alert(job: Job[Dead[str]]) -> None:
    pass


if version.startswith("wide"):
    number = int(version.removeprefix("wide"))
    for i in range(200):
        app.job(tick, name=f"job{i}", max_attempts=number, cron=f"0 {number} 29 2 *")
else:
    saved = app.topic("saved", str)
    on_dead = app.job(alert)
    app.job(handle, name="index", key=str, if_exists="once")
    if version == "1":
        provider = app.limiter("provider", max_leased=4)
        embed = app.job(handle, name="embed", on=[saved], limited_by=provider, on_dead=on_dead, max_attempts=7, max_per_second=5)
        app.job(tick, name="report", cron="0 2 29 2 *", time_zone="Europe/Berlin")
    else:
        provider = app.limiter("provider", max_leased=8)
        embed = app.job(handle, name="embed", limited_by=provider, on_dead=on_dead, max_attempts=9, max_leased_per_group=2)
        app.job(tick, name="report")
        app.job(handle, name="audit", on=[saved])
        app.job(tick, name="digest", cron="CRON_TZ=asia/tokyo 0 0 3 29 February *")

if action == "work":
    app.work()
elif action == "send":
    saved.send("event")
    embed.send("job")
elif action == "export":
    say(json.dumps(app.export()))
elif action == "create":
    Client().queue(f"{name}.plain").create()
else:
    for change in app.sync(prune=action == "prune"):
        say(change)
