"""The action "flow" of contract_worker.py. Its coroutines never pause in a thread, so both kinds of handlers share them."""

import asyncio
import contextlib
import json
import os
import threading
import time
from typing import Any

from fastqueue import ChildFailed, SignalTimeout, StepFailed

KINDS = {StepFailed: "step", SignalTimeout: "timeout", ChildFailed: "child"}


def at_once(coroutine):
    try:
        coroutine.send(None)
    except StopIteration as end:
        return end.value
    raise AssertionError("the coroutine has paused")


def compact(value):
    return json.dumps(value, separators=(",", ":"))


class Flow:
    def __init__(self, job, name, client, act):
        self.job, self.name, self.client, self.act = job, name, client, act
        self.is_async = False
        self.tasks = []

    def say(self, event, *words):
        os.write(1, " ".join([event, self.name, *words]).encode() + b"\n")

    def run_in_thread(self, text):
        at_once(self.run(json.loads(text)))
        self.say("end")

    async def run_in_loop(self, text):
        self.is_async = True
        await self.run(json.loads(text))
        self.say("end")

    async def run(self, operations):
        for one in operations or ():
            if isinstance(one, dict):
                await getattr(self, "op_" + one["op"])(one)
            else:
                acting = self.act(self.job, self.name, *one.partition(" ")[::2])
                if self.is_async:
                    await acting

    async def op_step(self, op):
        async def function():
            self.say("run", op["name"], compact(self.job.last_attempt))
            await self.run(op.get("do"))
            if "special" in op:
                return object()
            return "x" * op["size"] if "size" in op else op.get("value")

        options = {"attempts": op.get("attempts"), "timeout": op.get("seconds"), "commit": op.get("commit", False)}
        if "queue" in op:
            options["on_rollback"] = (self.client.queue(op["queue"], text=True), op["name"])
        if self.is_async:
            value = await self.job.step_async(op["name"], function, **options)
        else:
            value = self.job.step(op["name"], lambda: at_once(function()), **options)
        self.say("got", op["name"], compact(len(value) if "size" in op else False if "special" in op else value))

    async def op_wait(self, op):
        self.say("got", op["name"], compact(self.job.wait(op["name"], op["seconds"])))

    async def op_wait_for(self, op):
        self.say("got", op["name"], compact(self.job.wait_for(op["name"], op.get("seconds"))))

    async def op_wait_any(self, op: dict[str, Any]) -> None:
        name, value = self.job.wait_any(op["items"], None)
        self.say("got", name, compact(value))

    async def op_call(self, op):
        self.got(op, [self.job.call(op["name"], self.client.queue(op["queue"], text=True), op["items"][0], group=op.get("group"))])

    async def op_call_many(self, op):
        queue = self.client.queue(op["queue"], text=True)
        self.got(
            op, self.job.call_many(op["name"], queue, op.get("items") or [], return_errors=op.get("errors", False), group=op.get("group"))
        )

    def got(self, op, results):
        self.say("got", op["name"], "[" + ",".join("failed" if isinstance(r, ChildFailed) else r or "null" for r in results) + "]")

    async def op_has(self, op):
        self.say("has", op["name"], compact(self.job.has(op["name"])))

    async def op_try(self, op):
        try:
            await self.run(op.get("do"))
        except tuple(KINDS) as error:
            self.say("caught", KINDS[type(error)], error.name)
            await self.run(op.get("else"))
            if op.get("errors"):
                raise

    async def op_swallow(self, op):
        with contextlib.suppress(BaseException):
            await self.run(op.get("do"))

    async def op_start(self, op):
        if self.is_async:
            self.tasks.append(asyncio.create_task(self.op_swallow(op)))
            await asyncio.sleep(op.get("seconds", 0.3))
        else:
            threading.Thread(target=at_once, args=(self.op_swallow(op),), daemon=True).start()
            time.sleep(op.get("seconds", 0.3))

    async def op_race(self, op: dict[str, Any]) -> None:
        if self.is_async:
            try:
                return await asyncio.wait_for(self.run(op["do"]), op["seconds"])
            except TimeoutError:
                return await self.run(op["else"])
        branch = threading.Thread(target=at_once, args=(self.op_swallow(op),), daemon=True)
        branch.start()
        branch.join(op["seconds"])
        if branch.is_alive():
            await self.run(op["else"])
        return None

    async def op_together(self, op: dict[str, Any]) -> None:
        await asyncio.gather(*(self.run([one]) for one in op["do"]))

    async def op_if(self, op):
        await self.run(op.get("do" if os.path.exists(op["file"]) else "else"))
