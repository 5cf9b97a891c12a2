import json
import signal
import subprocess
from pathlib import Path
from unittest import mock

import pytest
from conftest import PATIENCE, ended, eventually, notes
from django.core import checks
from django.db import transaction
from django.tasks import task
from django.tasks.exceptions import InvalidTask
from django.test import modify_settings, override_settings

from fastqueue import AuthError, JobFailedError, QueueFullError
from fastqueue.django._cluster import Cluster


def fastqueue(*arguments):
    return subprocess.run(["fastqueue", *arguments], check=True, stdout=subprocess.PIPE, text=True).stdout


def test_failed_task_is_a_dead_letter_that_can_be_retried(site, cases):
    site.queue.create()  # without a limit of attempts
    worker = site.worker(stderr=subprocess.PIPE)
    assert "--deduplication-window 7d" in worker.stderr.readline()
    result = ended(cases.needs_file.enqueue(site.prefix))
    (error,) = result.errors
    assert (result.status, result.attempts, error.exception_class) == ("FAILED", 1, FileNotFoundError)
    assert error.traceback.startswith("Traceback") and "in needs_file" in error.traceback
    assert result.started_at <= result.finished_at and "task_finished FAILED" in notes(result.id)
    listed = fastqueue("peek", site.queue.name, "--state", "dead", "--attribute", "task=shop.cases.needs_file")
    assert "builtins.FileNotFoundError" in listed and "shop.cases.needs_file" in listed

    Path(site.prefix).write_text("repaired")
    fastqueue("return", site.queue.name, result.id.rpartition(":")[2])
    assert (ended(result).return_value, result.attempts, len(result.errors)) == ("repaired", 2, 1)


def test_max_attempts(site, cases):
    site.queue.create(retry_delay=0)
    site.worker(max_attempts=3)
    healed, failed, busy = cases.flaky.enqueue(2), cases.flaky.enqueue(3), cases.misbehave.enqueue("retry")
    assert (ended(healed).return_value, healed.attempts) == (["builtins.KeyError"] * 2, 3)
    assert len(set(healed.worker_ids)) == 1
    assert (ended(failed).status, [error.exception_class for error in failed.errors]) == ("FAILED", [KeyError] * 3)
    assert sorted(notes(failed.id)) == ["task_enqueued READY", "task_finished FAILED"] + ["task_started RUNNING"] * 3
    assert (ended(busy).status, busy.attempts) == ("FAILED", 3)


def test_bad_results_and_errors(site, cases):
    site.queue.create(retry_delay=0)
    site.worker(max_attempts=2)
    for how, kind, text, attempts in [
        ("object", "TypeError", "return value cannot be JSON", 1),
        ("nan", "ValueError", "cannot be JSON", 1),
        ("large", "ValueError", "too large", 1),
        ("give up", "GiveUp", "no use", 1),
        ("long error", "ValueError", "in misbehave", 2),
        ("exit", "SystemExit", "SystemExit: 3", 2),
    ]:
        result = ended(cases.misbehave.enqueue(how))
        assert (result.status, result.errors[-1].exception_class.__name__, result.attempts) == ("FAILED", kind, attempts), how
        assert text in result.errors[-1].traceback and "task_finished FAILED" in notes(result.id), how
        assert {error.exception_class.__name__ for error in result.errors} == {kind}, how


def test_time_limit(site, cases):
    site.worker("--time-limit", "1", "--concurrency", "2")
    hung, cancelled = cases.misbehave.enqueue("hang"), cases.sleep_forever.enqueue()
    for result, kind in [(hung, JobFailedError), (cancelled, TimeoutError)]:
        assert (ended(result).status, result.attempts, result.errors[0].exception_class) == ("FAILED", 1, kind)
        assert "time limit" in result.errors[0].traceback


def test_task_that_returns_after_it_has_failed_reports_no_success(site, cases):
    site.worker("--time-limit", "0.1")
    result = ended(cases.wait_for_file.enqueue(site.prefix))
    Path(site.prefix).touch()
    assert eventually(lambda: [note for note in notes(result.id) if "finished" in note]) == ["task_finished FAILED"]


@pytest.mark.parametrize("has_limit", [True, False])
def test_task_that_kills_its_worker_ends(site, cases, has_limit):
    if not has_limit:
        site.queue.create()
    result = cases.misbehave.enqueue("crash")
    for _ in range(3):
        assert site.worker("--visibility-timeout", "2").wait(PATIENCE) == 9
    site.worker()
    assert (ended(result).status, result.errors[0].exception_class) == ("FAILED", JobFailedError)
    assert "lease_expired" in result.errors[0].traceback and notes(result.id).count("task_started RUNNING") == 3


def pause_until_logged(cluster, worker, text):
    try:
        for node in cluster.nodes:
            node.send_signal(signal.SIGSTOP)
        assert any(text in line for line in worker.stderr)
    finally:
        for node in cluster.nodes:
            node.send_signal(signal.SIGCONT)


@pytest.mark.parametrize(("text", "status"), [("7", "SUCCESSFUL"), ("no number", "FAILED")])
def test_running_task_gets_its_new_lease_after_an_outage(site, cases, cluster, text, status):
    site.queue.create(retry_delay=0)
    worker = site.worker("--visibility-timeout", "4", stderr=subprocess.PIPE)
    result = cases.read_when_there.enqueue(site.prefix)
    eventually(lambda: "task_started RUNNING" in notes(result.id))
    pause_until_logged(cluster, worker, "loses its slot")
    eventually(lambda: result.refresh() or result.attempts > 1)
    Path("text").write_text(text)
    Path("text").rename(site.prefix)
    assert ended(result).status == status
    assert sorted(notes(result.id)) == ["task_enqueued READY", f"task_finished {status}", "task_started RUNNING"]
    assert ended(cases.echo.enqueue("next")).return_value == "next"


def test_async_task_that_an_outage_has_cancelled_runs_again(site, cases, cluster):
    site.queue.create(retry_delay=0)
    worker = site.worker("--visibility-timeout", "4", stderr=subprocess.PIPE)
    result = cases.sleep_forever.enqueue()
    eventually(lambda: "task_started RUNNING" in notes(result.id))
    pause_until_logged(cluster, worker, "must end")
    eventually(lambda: notes(result.id).count("task_started RUNNING") >= 2)


def test_celery_task_stays_for_its_own_worker(site, cases):
    envelope = {"task": "add", "args": "(1, 2)", "body": "[[1, 2], {}, {}]", "content-type": "application/json", "properties": {}}
    job = site.queue.create().send(json.dumps(envelope))
    worker = site.worker(stderr=subprocess.PIPE)
    eventually(lambda: job.status().state in ("delayed", "dead"))
    assert job.status().state != "dead" and not job.status().errors
    assert any("has Celery tasks" in line for line in worker.stderr)


def test_cancelled_task(site, cases):
    result = cases.echo.enqueue()
    fastqueue("delete", site.queue.name, result.id.rpartition(":")[2])
    assert (ended(result).status, result.attempts, result.errors[0].traceback) == ("FAILED", 0, "The task is cancelled.")


def test_foreign_messages_are_dead(site, cases):
    Path("outside.py").write_text("open('outside.notes', 'w').write('1')")
    site.queue.create()
    site.worker()
    for body, reason in [
        ("hello", "not JSON"),
        ([1], "not a Django task"),
        ({"task": "shop.cases.echo", "args": "text"}, "not a Django task"),
        ({"task": "shop.cases.echo", "run_after": "soon"}, "not a time"),
        ({"task": "shop.cases.echo", "priority": 1000}, "priority must be"),
        ({"task": "shop.cases.plain"}, "not a Task"),
        ({"task": "shop.cases.gone"}, "current code"),
        ({"task": "shop.gone.echo"}, "No module named"),
        ({"task": "outside.echo"}, "installed app"),
        ({"task": ""}, "unknown"),
    ]:
        job = site.queue.send(body if isinstance(body, str) else json.dumps(body), keep=600)
        with pytest.raises(JobFailedError, match=reason):
            job.result(timeout=PATIENCE)
        assert (job.status().state, job.status().attempts) == ("dead", 1)
    assert notes("plain") == notes("outside") == []
    with pytest.raises(InvalidTask, match="not a Task"):
        task(cases.plain).enqueue()


def test_keys_and_rights(site, cases, cluster):
    sender, receiver = cluster.key("send *"), cluster.key("receive *")
    with site.using(api_key="wrong"), pytest.raises(AuthError, match="FASTQUEUE_API_KEY"):
        cases.echo.enqueue()
    with site.using(api_key=sender), pytest.raises(AuthError, match="fastqueue queue create") as missing:
        cases.echo.enqueue()
    assert "401" in site.failure_of("fastqueue_worker", api_key="wrong")
    assert "fastqueue queue create" in site.failure_of("fastqueue_worker", api_key=receiver)
    fastqueue(*str(missing.value).split('"')[-2].split()[1:])
    assert "403" in site.failure_of("fastqueue_worker", "default", api_key=sender)

    foreign = cases.echo.enqueue()
    with site.using(api_key=receiver):
        assert cases.echo.get_result(foreign.id).status == "READY"
        with pytest.raises(AuthError, match="send"):
            cases.echo.enqueue()
    site.worker("default", api_key=receiver)
    with site.using(api_key=sender):
        assert ended(cases.echo.enqueue("own")).return_value == "own"
        with pytest.raises(AuthError, match="right receive"):
            foreign.refresh()
    eventually(lambda: "task_finished SUCCESSFUL" in notes(foreign.id))


def test_wrong_settings_and_flags(site, cases):
    def found():
        return [message.id for message in checks.run_checks()]

    assert found() == []
    for options in [{"URL": "x"}, {"url": "redis://x"}, {"keep": 0}, {"max_attempts": 0}, {"prefix": "a:"}, {"timeout": "1"}]:
        with site.using(**options):
            assert found() == ["fastqueue.E001"], options
    with modify_settings(INSTALLED_APPS={"remove": "fastqueue.django"}):
        assert found() == ["fastqueue.W001"]
    with override_settings(TASKS={"default": site.tasks()["default"] | {"QUEUES": ["q" * 29]}}):
        assert found() == ["fastqueue.W002"]
    assert "and not other" in site.failure_of("fastqueue_worker", "other")
    assert "concurrency must be" in site.failure_of("fastqueue_worker", "--concurrency", "0")
    assert "'other' doesn't exist" in site.failure_of("fastqueue_worker", "--backend", "other")


def test_task_of_a_commit_waits_for_room(site, cases):
    site.worker()
    full = QueueFullError("full", code="queue_full")
    with mock.patch.object(Cluster, "creating", side_effect=full), transaction.atomic():
        result = cases.welcome.enqueue(cases.User.objects.create_user("committed").pk)
    eventually(lambda: notes(result.id))


def test_last_attempt_pauses_the_queue(site, cases):
    site.worker()
    assert ended(cases.misbehave.enqueue("pause")).status == "FAILED"
    assert "pause" in site.queue.details()
