"""The driver for systemtest/producers, whose doc.go describes it."""

import asyncio
import json
import os
import sys
import threading
from collections.abc import Awaitable
from contextlib import contextmanager
from datetime import datetime

from fastqueue import AsyncClient, Client, Message, _clock

OPTIONS = {
    "MessageAttributes": "attributes",
    "DelaySeconds": "delay",
    "ReadyAt": "at",
    "Priority": "priority",
    "MessageGroupId": "group",
    "MessageDeduplicationId": "key",
    "IfExists": "if_exists",
    "KeepSeconds": "keep",
    "Set": "set",
}

is_async = sys.argv[1] == "async"
client = (AsyncClient if is_async else Client)(retry_timeout=float(sys.argv[2]))


def message(fields):
    body = fields.pop("MessageBody")
    if "ReadyAt" in fields:
        fields["ReadyAt"] = datetime.fromisoformat(fields["ReadyAt"])
    return Message(body, **{OPTIONS[name]: value for name, value in fields.items()})


def advance(seconds: int) -> Awaitable[None] | None:
    now = _clock.monotonic() + seconds
    _clock.monotonic = lambda: now
    return asyncio.sleep(0) if is_async else None


def begin(call):
    queue = client.queue(call["queue"], text=True)
    messages = [message(fields) for fields in call.get("messages", ())]
    return {
        "create": lambda: queue.create(**call["settings"]),
        "send": lambda: queue.send(messages[0].data, **messages[0].options),
        "batch": lambda: queue.send_many(messages),
        "signal": lambda: queue.job(call["name"]).signal("go", 1),
        "wait": lambda: queue.job(call["name"]).result(),
        "wait_for_set": lambda: client.set(call["name"]).wait(),
        "advance": lambda: advance(call["seconds"]),
    }[call["call"]]()


@contextmanager
def reporting(call):
    result = {"id": call["id"]}
    try:
        yield
    except Exception as error:
        result |= {"error": repr(error), "outcome": getattr(error, "outcome", "")}
    os.write(1, json.dumps(result).encode() + b"\n")


def run(call):
    with reporting(call):
        begin(call)


async def run_async(call):
    with reporting(call):
        await begin(call)


async def main():
    async with asyncio.TaskGroup() as group:
        while line := await asyncio.to_thread(sys.stdin.buffer.readline):
            group.create_task(run_async(json.loads(line)))


if is_async:
    asyncio.run(main())
else:
    for line in sys.stdin.buffer:
        threading.Thread(target=run, args=[json.loads(line)], daemon=True).start()
