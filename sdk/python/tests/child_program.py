"""A worker with child processes for test_processes.py. Its argument has the options of work as JSON."""

import asyncio
import contextlib
import contextvars
import ctypes
import json
import logging
import os
import signal
import subprocess
import sys
import time
from dataclasses import dataclass

from opentelemetry import trace

from fastqueue import Client, GiveUp, RetryAfter
from fastqueue._engine._slots import Slots


@dataclass
class Order:
    action: str
    argument: str = ""


queue = Client().queue("jobs", payload=Order)
current = contextvars.ContextVar("current")
loops = []


@contextlib.contextmanager
def remember(job):
    current.set(job.id)
    yield


async def in_loop():
    loops.append(asyncio.get_running_loop())
    await asyncio.sleep(0)
    return [len(loops), len(set(loops))]


def start_family():
    """Prints the IDs of this process, of a child, and on Linux of one that has left the process group."""
    family = [subprocess.Popen(["sleep", "100"], start_new_session=leaves) for leaves in {False, sys.platform == "linux"}]
    print(os.getpid(), *(one.pid for one in family))


def handle(job):
    match job.data.action:
        case "everything":
            print("printed")
            logging.getLogger("shop").info("order %d", 17)
            job.send("receipts", {"order": 17})
            return [current.get() == job.id, f"{trace.get_current_span().get_span_context().trace_id:x}"]
        case "async":
            return in_loop()
        case "give up":
            raise GiveUp("no such user")
        case "retry":
            raise RetryAfter(3600, "slow down")
        case "raise":
            raise ValueError("no paper")
        case "litter":
            found = [os.getcwd(), signal.alarm(100)]
            os.chdir("/")
            return found
        case "orphan":
            raise GiveUp(subprocess.getoutput("sleep 100 >/dev/null 2>&1 & echo $!"))
        case "exit":
            os._exit(3)
        case "kill":
            os.kill(os.getpid(), signal.SIGKILL)
        case "hang":
            job.progress("first")
            job.progress("hanging")
            start_family()
            time.sleep(100)
        case "lose the keeper":
            os.kill(os.getppid(), signal.SIGKILL)
            time.sleep(100)
        case "hold the GIL":
            start_family()
            job.progress("begun")
            ctypes.PyDLL(None).sleep(100)
        case "sleep":
            print("sleeping")
            job.progress("begun")
            try:
                job.sleep(float(job.data.argument))
            finally:
                print("cleaned up")
    return os.getpid()


def end_jobs_only_after_progress():
    """On a busy machine, a short time limit could kill a child before it has printed what the test waits for."""
    end = Slots._end
    Slots._end = lambda slots, lease, *rest: lease.job._progress and end(slots, lease, *rest)


if __name__ == "__main__":
    options = json.loads(sys.argv[1])
    if options.pop("waits_for_progress", False):
        end_jobs_only_after_progress()
    logging.basicConfig(level=logging.INFO, format="log of %(name)s: %(message)s")
    queue.work(handle, middleware=[remember], **options)
