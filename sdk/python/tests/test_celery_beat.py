"""Celery beat at a limit, as a process of its own and within a worker."""

import contextlib
import os
import signal
import subprocess
import sys

import pytest
from conftest import eventually

PROGRAM = """
import os
from celery import Celery, signals
import fastqueue.celery

app = Celery("ads", broker="fastqueue:///ads", backend="fastqueue:///ads")
app.conf.beat_schedule = {"often": {"task": "remind", "schedule": 0.05, "args": ["x" * 1000]}}

@signals.after_task_publish.connect
def mark_as_sent(headers, **_):
    if "MARKS" in os.environ:
        app.backend.store_result(headers["id"], None, "SENT")
"""
ALONE = ("beat",)
EMBEDDED = ("worker", "--beat", "--queues", "other", "--concurrency", "1")
QUOTA = 20_000


@pytest.fixture
def tasks(fastqueue_client):
    return fastqueue_client.queue("ads.celery").create()


@pytest.fixture
def set_quota(as_admin):
    yield lambda **fields: as_admin("PATCH", "/v1/quotas/ads.", fields)
    if as_admin("GET", "/v1/quotas", None)["quotas"]:
        as_admin("DELETE", "/v1/quotas/ads.", None)


@pytest.fixture
def run_beat(fastqueue_node, tmp_path):
    """Runs beat until it has dropped three runs, which also shows that it does not wait."""

    def run(words, **env):
        (tmp_path / "planned.py").write_text(PROGRAM)
        log = tmp_path / "log"
        env = {**os.environ, **fastqueue_node.env, "C_FORCE_ROOT": "1", **env}
        env.pop("PYTHONDONTWRITEBYTECODE", None)  # or else each process compiles Celery
        command = [sys.executable, "-m", "celery", "--app", "planned", *words, "--logfile", log]
        log.touch()
        with subprocess.Popen(command, cwd=tmp_path, env=env, process_group=0) as process:
            try:
                eventually(lambda: log.read_text().count("Message Error: Couldn't apply scheduled task") >= 3)
            finally:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)

    return run


@pytest.mark.parametrize("words", [ALONE, EMBEDDED])
def test_fills_a_quota_twice(tasks, set_quota, run_beat, words):
    set_quota(max_bytes=QUOTA)
    run_beat(words)
    details = tasks.details()
    one_task = details["bytes"] / details["ready"]
    assert 2 * QUOTA <= details["bytes"] < 2 * QUOTA + one_task + 100


@pytest.mark.parametrize("words", [ALONE, EMBEDDED])
def test_keeps_to_max_length(tasks, run_beat, words):
    tasks.update(max_length=3)
    run_beat(words)
    assert tasks.details()["ready"] == 3


def test_does_not_wait_to_store_a_state(tasks, fastqueue_client, run_beat):
    results = fastqueue_client.queue("ads.celery.results").create(max_length=1, deduplication_window=0)
    tasks.update(max_length=3)
    run_beat(ALONE, MARKS="1")
    assert (tasks.details()["ready"], results.details()["delayed"]) == (3, 1)


def test_needs_the_permission_of_workers(tasks, key_with, set_quota, run_beat):
    set_quota(max_bytes=QUOTA)
    run_beat(ALONE, FASTQUEUE_API_KEY=key_with("send ads.*"))
    assert QUOTA <= tasks.details()["bytes"] < 1.5 * QUOTA
