"""Reloaded modules, middleware that swallows a retry, and forked subscribers."""

import subprocess
import sys
from contextlib import suppress

import pytest

from fastqueue import App, GiveUp, InvalidError, RetryAfter, testing


def test_module_that_runs_again_replaces_its_jobs(warnings):
    app, source = App("a"), "app.job(lambda job: 1, name='mail', max_attempts={})\n"
    for attempts in 1, 2:
        exec(source.format(attempts), {"__name__": "mail", "app": app})
    assert app.export()["queues"][0]["max_attempts"] == 2 and not warnings()
    for module, times in ("other", 1), ("mail", 2):
        with pytest.raises(InvalidError, match="another name"):
            exec(source.format(3) * times, {"__name__": module, "app": app})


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
    assert names == ["first", "replacement", "second"] and "only one gets each event" in warning
