"""The loads of compare_apps.py. Each one yields its operations with their results, and leaves no open job behind."""

from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from math import ceil
from typing import Any

from fastqueue import Message

from contender import Contender
from measure import Result
from orders import orders, orders_file

Results = Iterator[tuple[str, Result]]
Load = Callable[[Contender, float], Results]  # the number scales it

WARM_UP = 0.2  # the scale of a first run, which does not count


def items_of(sent: list[dict[str, Any]]) -> int:
    return sum(len(order["items"]) for order in sent)


def burst(types: int, app: Contender, scale: float) -> Results:
    """The worker is idle when another process sends the jobs, with one request for each job type."""
    client, sent = app.client, orders(ceil(1_000 * scale), 200)
    assert client

    def send_and_wait() -> None:
        with ThreadPoolExecutor(16) as senders:
            list(senders.map(lambda n: client.queue(f"shop.t{n}").send_many(sent[n::types]), range(min(types, len(sent)))))
        app.ask(f"work {len(sent)}", items_of(sent))

    yield f"{types} job type{'s' * (types > 1)}", app.timed(len(sent), send_and_wait)
    app.wait_until_empty()


def payloads(app: Contender, scale: float) -> Results:
    for name, size, jobs in ("200 B", 200, app.row.jobs), ("40 KB", 40_000, 250), ("200 KB", 200_000, 50):
        count = ceil(jobs * scale)
        (app.directory / "orders.json").write_bytes(orders_file(count, size))
        app.ask("read orders.json", count)
        app.pause(True)
        sent = app.timed(count, partial(app.ask, "send", count))
        ran = app.timed(count, partial(work, app, count, items_of(orders(count, size))))
        app.wait_until_empty()
        yield f"{name}, sent", sent
        yield f"{name}, sent and run", in_turn(sent, ran)


def work(app: Contender, jobs: int, items: int) -> None:
    app.pause(False)
    app.ask(f"work {jobs}", items)


def in_turn(first: Result, second: Result) -> Result:
    return Result(
        1 / (1 / first.jobs_per_second + 1 / second.jobs_per_second),
        first.client_cpu_seconds + second.client_cpu_seconds,
        first.server_cpu_seconds + second.server_cpu_seconds,
    )


def features(app: Contender, scale: float) -> Results:
    """There are many small customers with ten jobs each, and a large one. The row says how many small ones."""
    calls, large = ceil(app.row.jobs * scale), ceil(10_000 * scale)
    small = [f"c{number}" for number in range(calls)]

    def each(commands: list[str], expected: int, operations: int = 1) -> Result:
        def ask_all() -> None:
            for command in commands:
                app.ask(command, expected)

        return app.timed(len(commands) * operations, ask_all)

    lines = ceil(200_000 * scale)
    yield "jobs with 10 lines of output, followed", each(["follow 10"] * calls, 10)
    yield "thousands of lines of one job, followed", each([f"follow {lines}"], lines, ceil(lines / 1_000))

    assert app.client
    app.pause(True)
    groups = ["large"] * large + small * 10
    app.client.queue("shop.t0").send_many(Message(order, group=groups[order["id"]]) for order in orders(len(groups), 200))
    yield "searches for 10 jobs", each([f"search {group}" for group in small], 10)
    yield "jobs of a search for 10,000", each(["search large"], large, large)
    yield "counts of 10 jobs", each([f"count {group}" for group in small], 10)
    yield "counts of 10,000 jobs", each(["count large"] * 5, large)

    schedules = calls * 10
    yield "schedules saved in a loop", each([f"schedule {group} 1 1" for group in small], 1)
    yield "schedules saved by 32 callers", each([f"schedule large {schedules} 32"], schedules, schedules)
    yield "lists of 1 schedule", each([f"schedules {group}" for group in small], 1)
    yield "schedules of a long list", each(["schedules large"] * 5, schedules, schedules)

    yield "erasures of 10 jobs and 1 schedule", each([f"erase {group}" for group in small], 11)
    yield "jobs and schedules of a large erasure", each(["erase large"], large + schedules, large + schedules)
    app.wait_until_empty()
