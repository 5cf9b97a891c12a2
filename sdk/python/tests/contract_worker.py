"""The program for systemtest/contract, which describes what it does. Its first argument is "thread", "async" or "process"."""

import asyncio
import contextlib
import http.client
import itertools
import os
import re
import signal
import subprocess
import sys
import time
from urllib.parse import urlsplit

from contract_flow import Flow, at_once
from contract_program import Program

from fastqueue import App, Client, GiveUp, Job, JobCancelled, RetryAfter, Worker
from fastqueue._engine import _share

style, names = sys.argv[1:3]
slots, visibility, time_limit, drain_time = map(int, sys.argv[3:7])
flags = sys.argv[7:]
worker_pid = int(os.environ.setdefault("CONTRACT_WORKER", str(os.getpid())))
client = Client()
queues = [client.queue(name, text=True) for name in names.split(",")]


def say(text):
    os.write(1, f"{text}\n".encode())


def ask(url, scope, how):
    with contextlib.closing(http.client.HTTPConnection(urlsplit(url).netloc)) as api:
        api.request("GET", "/")
        response = api.getresponse()
    if response.status == 429:
        reason = None if how == "snooze" else RuntimeError("limited")
        error = RetryAfter(int(response.headers["Retry-After"]), reason, pause=scope)
        raise ExceptionGroup("both", [OSError("other"), error]) if how == "nested" else error


def steps(job, name, action, argument):
    """Yields the seconds of each pause, and returns the result."""
    match action:
        case "give-up":
            raise GiveUp(argument)
        case "snooze":
            raise RetryAfter(1)
        case "ask":
            ask(*argument.split())
        case "restart":
            job.restart(argument)
        case "progress":
            job.progress(argument)
        case "fail":
            raise RuntimeError(argument)
        case "panic":
            return {}[name]
        case "crash":
            os.kill(worker_pid, signal.SIGKILL)
            time.sleep(100)  # a child process ends with its worker
        case "sleep":
            yield int(argument)
        case "spawn":
            child = subprocess.Popen(["sleep", argument])
            say(f"child {name} {child.pid}")
            if child.wait():
                raise RuntimeError("the child has failed")
        case "wait":
            while not os.path.exists(argument):
                yield 0.05
        case "block":
            time.sleep(int(argument))
        case "result":
            return argument
        case "large":
            return "x" * int(argument)
        case "binary":
            return "\ud800"
        case "follow":
            job.send(queues[0], f"{name}-next ok")
            return argument
        case "continue":
            job.send(queues[0], f"{name}-next ok", key=name)
        case "send":
            to, count = argument.split()
            for i in range(int(count)):
                job.send(client.queue(to, text=True), f"{name}-{i + 1} ok")
        case "history":
            count = len(job.failures)
            error = re.search(r"failure-\d+", job.failures[-1].error if count else "")
            say(f"history {name} {str(job.last_attempt).lower()} {count} {job.died_in or '-'} {error[0] if error else '-'}")
            raise RuntimeError(f"failure-{count + 1}")
        case "report":
            for i in itertools.takewhile(lambda _: not os.path.exists(argument), itertools.count(1)):
                job.progress(str(i))
                yield 0.001
            job.progress("last")
            say(f"reported {name}")
            yield 600
        case "output":
            job.output(argument + "\n")
        case "spill":
            job.output(argument + "\n")
            raise RuntimeError(argument)
        case "chatter":
            for i in itertools.takewhile(lambda _: not os.path.exists(argument), itertools.count(1)):
                job.output(f"{i}\n")
                yield 0.01
            job.output("last\n")
        case "flood":
            for _ in range(int(argument)):
                job.output("€" * 341 + "\n")
            job.output("last\n")
        case "linger" | "persist":
            yield 600
        case _:
            assert action == "ok"
    return None


def words(job):
    return [*job.data.partition("\n")[0].split(" ", 2), ""][:3]


def in_thread(job):
    name, action, argument = words(job)
    say(f"begin {name} {os.getpid()}")
    return run_in_thread(job, name, action, argument)


def run_in_thread(job, name, action, argument):
    if action == "flow":
        return Flow(job, name, client, act_in_thread).run_in_thread(argument)
    if action == "program":
        return at_once(Program(job, client, is_async=False).run())
    return act_in_thread(job, name, action, argument)


def act_in_thread(job, name, action, argument):
    pauses = steps(job, name, action, argument)
    try:
        while True:
            job.sleep(next(pauses))
    except StopIteration as end:
        return end.value
    except JobCancelled:
        say(f"told {name}")
        if action not in ("linger", "persist"):
            raise
    time.sleep(int(argument))
    return leave(name, action)


def leave(name: str, action: str) -> None:
    say(f"left {name}")
    if action == "linger":
        raise RuntimeError("the job was told to end")


async def hang(seconds):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.sleep(0.1)


async def in_loop(job):
    name, action, argument = words(job)
    say(f"begin {name} {os.getpid()}")
    return await run_in_loop(job, name, action, argument)


async def run_in_loop(job, name, action, argument):
    if action == "flow":
        return await Flow(job, name, client, act_in_loop).run_in_loop(argument)
    if action == "program":
        return await Program(job, client, is_async=True).run()
    return await act_in_loop(job, name, action, argument)


async def act_in_loop(job, name, action, argument):
    if action == "hang":
        return await hang(int(argument))
    pauses = steps(job, name, action, argument)
    try:
        while True:
            await asyncio.sleep(next(pauses))
    except StopIteration as end:
        return end.value
    except asyncio.CancelledError:
        say(f"told {name}")
        if action not in ("linger", "persist"):
            raise
    await hang(int(argument))
    return leave(name, action)


async def batch(jobs: list[Job[str]]):
    async def run(*what):
        return await run_in_loop(*what) if style == "async" else run_in_thread(*what)

    say("batch " + " ".join(words(job)[0] for job in jobs))
    results = []
    for job in jobs:
        name, action, argument = words(job)
        if action == "raise":
            action, _, argument = argument.partition(" ")
            results.append(await run(job, name, action, argument))
        elif action != "omit":
            try:
                results.append(await run(job, name, action, argument))
            except Exception as error:
                results.append(error)
    return results


def batch_in_thread(jobs: list[Job[str]]):
    return at_once(batch(jobs))


def work_in_batches(options):
    app_name, name = names.split(".")
    app = App(app_name)
    declare = app.batch(name=name, size=int(flags[1]), wait=int(flags[2]) / 1000, **options)
    declare(batch if style == "async" else batch_in_thread)
    app.work()


if __name__ == "__main__":
    size = {"processes" if style == "process" else "concurrency": slots or 1}
    times = {"visibility_timeout": visibility, "time_limit": time_limit, "drain_time": drain_time}
    options = {name: value for name, value in times.items() if value} | ({} if "shared" in flags else size)
    if "batch" in flags:
        sys.exit(work_in_batches(options))
    options["keep_slot"] = "keep-slot" in flags
    if "long-turns" in flags:
        _share._SOON *= 40
    order = "added" if "in-order" in flags else "turns"
    worker = Worker(**(size if "shared" in flags else {}), order=order, until_empty="until-empty" in flags)
    for queue in queues:
        worker.add(queue, in_loop if style == "async" else in_thread, **options)
    worker.run()
