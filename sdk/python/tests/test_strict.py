"""Warnings about mistakes, and the errors that they become in strict mode."""

import asyncio
import enum
import re
import subprocess
import sys
from contextlib import suppress
from decimal import Decimal

import pytest
from pydantic import BaseModel

from fastqueue import App, GiveUp, InvalidError, Job, RetryAfter, testing

Verdict = enum.Enum("Verdict", ["FRAUD"])
cart = App("a").remote("cart", dict)


class Patch(BaseModel):
    name: str | None = None
    email: str | None = None


def test_warning_names_each_place_once(warnings):
    with testing.recording() as sent:
        for _ in range(2):
            cart.send({"price": Decimal(1)})
            cart.send({"price": Decimal(1)})
    first, second = (int(re.search(r" \[value_changes at .*test_strict.py:(\d+)]$", one)[1]) for one in warnings())
    assert (second - first, len(sent)) == (1, 4)


def test_error_comes_each_time_before_the_send_unless_silenced(monkeypatch, warnings):
    monkeypatch.setenv("FASTQUEUE_STRICT", "1")
    with testing.recording() as sent:
        for _ in range(2):
            with pytest.raises(InvalidError, match="value_changes at"):
                cart.send({"price": Decimal(1)})
        monkeypatch.setenv("FASTQUEUE_SILENCE", "shared_key, value_changes")
        cart.send({"price": Decimal(2)})
    assert sent.of(cart) == [{"price": "2"}] and not warnings()


@pytest.mark.parametrize(
    "err",
    [
        lambda job: job.send(cart, {1: 1}),
        lambda job: job.call("call", cart, {1: 1}),
        lambda job: job.step("ask", job.send, cart, {1: 1}, attempts=1),
        lambda job: job.step("price", Decimal),
    ],
)
def test_error_uses_all_attempts_and_rolls_nothing_back(fastqueue_client, monkeypatch, err):
    def handle(job):
        job.step("pay", int, on_rollback=(cart, {}))
        attempts.append(job.attempt)
        err(job)

    monkeypatch.setenv("FASTQUEUE_STRICT", "1")
    cart.queue.create()
    queue, attempts = fastqueue_client.queue("orders").create(max_attempts=2, retry_delay=0), []
    job = queue.send(1)
    queue.work(handle, until_empty=True)
    assert (job.status().state, job.status().rollback, attempts) == ("dead", "held", [1, 2])
    assert re.search(r"\[\w+ at .*test_strict.py:\d+]", job.status().reason)


@pytest.mark.parametrize(
    ("value", "warns"), [(Decimal(1), True), (Verdict.FRAUD, True), ({7: 20}, True), ([Patch()], True), ({"a": (1, 2.5)}, False)]
)
def test_untyped_step_value_that_changes(warnings, value, warns):
    async def handle(job):
        await asyncio.gather(*(job.step_async(name, lambda: value) for name in "ab"))

    assert testing.run(handle, 1).error is None
    place = f"[step_value_changes at {__file__}:{handle.__code__.co_firstlineno}]"
    assert [one.endswith(place) and "result=" in one for one in warnings()] == [True] * warns


def test_unset_fields_matter_only_to_a_job_that_asks_for_them(monkeypatch, warnings):
    monkeypatch.setenv("FASTQUEUE_STRICT", "1")
    app, patch = App("a"), Patch(name="Ada")

    @app.job
    def update(job: Job[Patch]):
        return job.data.model_dump(exclude_unset=True)

    @app.job
    def greet(job: Job[Patch]):
        return job.data.name

    assert testing.run(greet, patch).result == "Ada"
    assert testing.run(update, patch.model_dump(exclude_unset=True)).result == {"name": "Ada"} and not warnings()
    with pytest.raises(InvalidError, match="unset_fields"):
        testing.run(update, patch)


def test_module_that_runs_again_replaces_its_jobs(warnings):
    app, source = App("a"), "app.job(lambda job: 1, name='mail', max_attempts={})\n"
    for attempts in 1, 2:
        exec(source.format(attempts), {"__name__": "mail", "app": app})
    assert app.export()["queues"][0]["max_attempts"] == 2 and warnings("declared_twice")
    for module, times in ("other", 1), ("mail", 2):
        with pytest.raises(InvalidError, match="another name"):
            exec(source.format(3) * times, {"__name__": module, "app": app})


def test_job_that_is_declared_too_late(fastqueue_client, warnings):
    app = App("a")
    app.job(lambda job: 1, name="early")
    with testing.working(app):
        app.job(lambda job: 1, name="late")
    app.job(lambda job: 1, name="afterwards")
    assert [one.split()[0] for one in warnings("declared_late")] == ["a.late"]


@pytest.mark.parametrize("is_async", [False, True])
@pytest.mark.parametrize(
    ("error", "is_last", "fails"),
    [
        (RetryAfter(9, pause="queue"), True, True),
        (RetryAfter(9, "busy", pause="queue"), False, True),
        (RetryAfter(9, "busy", pause="queue"), True, False),
        (GiveUp("obsolete"), False, False),
        (ValueError(), False, False),
    ],
)
def test_middleware_that_swallows_a_retry(is_async, error, is_last, fails):
    def handle(job):
        raise error

    async def handle_async(job):
        raise error

    swallow = [lambda job: suppress(Exception)]
    run = testing.run(handle_async if is_async else handle, 1, middleware=swallow, last_attempt=is_last)
    assert run.pause == ("queue" if isinstance(error, RetryAfter) else None)
    assert str(run.error).startswith("swallowed_retry: ") if fails else run.error is None


def test_forks_that_share_a_temporary_subscriber(fastqueue_client):
    program = """
import os, sys, fastqueue
client = fastqueue.Client()
own = client.queue("own").create(topics=[client.queue("changed").create(topic=True)], delete_when_idle=60)
def consume(name):
    print(name, file=sys.stderr)
    fastqueue.Worker().add(own, lambda job: None)
def in_fork(name):
    if not os.fork():
        consume(name)
        os._exit(0)
    os.wait()
in_fork("first")
consume("replacement")
in_fork("second")
"""
    *names, warning = subprocess.check_output([sys.executable, "-c", program], stderr=subprocess.STDOUT, text=True).splitlines()
    assert names == ["first", "replacement", "second"] and "[forked_subscriber" in warning
