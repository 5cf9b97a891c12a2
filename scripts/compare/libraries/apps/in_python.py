"""The application in Python. See ../contender.py."""

import os
import threading
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime

import common
from fastqueue import App, Client, Job

client = Client()
app = App("shop", client=client, labels=["group"], max_schedules=1_000_000) if "FEATURES" in os.environ else App("shop", client=client)


def handle(job: Job[common.Order]) -> None:
    common.handle(job.data)


first, *_ = [app.job(handle, name=f"t{number}") for number in range(int(os.environ["TYPES"]))]

if "FEATURES" in os.environ:

    @app.job
    def build(job: Job[int]) -> None:
        for line in range(1, job.data + 1):
            job.output(f"compiling module {line}\n")


def schedule(group: str, count: str, callers: str) -> int:
    def save(number: int) -> None:
        order = common.Order(id=number, customer=group, placed=datetime.now(UTC), items=[])
        first.schedule_for(f"{group}-{number}", f"{number % 60} {number % 24} 29 2 *", order, time_zone="Europe/Berlin", group=group)

    with ThreadPoolExecutor(int(callers)) as pool:
        return len(list((map if callers == "1" else pool.map)(save, range(int(count)))))


def erase(group: str) -> int:
    erased = client.erase(group=group)
    return erased.jobs + erased.schedules


def serve() -> None:
    try:
        common.serve(
            ready=lambda: 0,
            read=common.read,
            send=lambda: len(first.send_many(common.orders)),
            work=common.work,
            follow=lambda lines: "".join(chunk.text for chunk in build.send(int(lines)).output()).rsplit(maxsplit=1)[1],
            search=lambda group: sum(1 for _ in client.jobs(group=group)),
            count=lambda group: client.count(group=group).total,
            schedule=schedule,
            schedules=lambda group: sum(1 for _ in first.schedules(group=group)),
            erase=erase,
        )
    finally:
        os.close(1)  # ends the wait for an answer


app.sync()
threading.Thread(target=serve).start()
app.work()
