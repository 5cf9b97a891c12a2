import asyncio
import re
import signal
import subprocess
from datetime import timedelta
from pathlib import Path

import pytest
from conftest import COMMANDS, GUIDE, PATIENCE, ended, eventually, http, notes
from django.db import transaction
from django.tasks import default_task_backend, task_backends
from django.tasks.exceptions import TaskResultDoesNotExist
from django.test import override_settings
from django.utils import timezone

from fastqueue import Client, InvalidError
from fastqueue.testing import _free_address


def test_guide(site, cases):
    _, work, create = COMMANDS
    subprocess.run(["bash", "-ec", create], check=True)
    worker = site.start("bash", "-c", "exec " + work, stderr=subprocess.PIPE)
    shell = site.start("bash", "-c", "exec " + re.search(r"`(python manage.py shell .*?)`", GUIDE)[1], stdout=subprocess.PIPE)
    assert shell.communicate(timeout=PATIENCE)[0] == re.search(r"```text\n(.*?)```", GUIDE, re.DOTALL)[1]
    scheduled = Client().queue("mail", text=True).send(re.search(r'`(\{"task".*?)`', GUIDE)[1], keep=60)
    assert scheduled.result(timeout=PATIENCE) == f'"Welcome, {cases.User.objects.get(pk=1).username}"'
    worker.send_signal(signal.SIGTERM)
    assert "deduplication-window" not in worker.communicate(timeout=PATIENCE)[1]
    assert worker.returncode == 0


def test_views_with_commit_and_rollback(site, cases, cluster):
    for name in ("default", "mail"):
        Client().queue(site.prefix + name).create(deduplication_window=604800)
    address = _free_address()
    site.manage("runserver", "--noreload", address, api_key=cluster.key("send *"))
    worker = site.worker(api_key=cluster.key("receive *"))
    eventually(lambda: http(f"http://{address}/count/nobody"))

    undone = http(f"http://{address}/register/eve?rollback")["id"]
    result = ended(cases.welcome.get_result(http(f"http://{address}/register/bob")["id"]))
    assert (result.status, result.return_value, result.errors, result.attempts) == ("SUCCESSFUL", "Welcome, bob", [], 1)
    assert result.enqueued_at <= result.started_at == result.last_attempted_at <= result.finished_at
    assert result.worker_ids[0].endswith(f"/{worker.pid}") and len(result.id) < 64
    assert sorted(notes(result.id)) == ["task_enqueued READY", "task_finished SUCCESSFUL", "task_started RUNNING"]
    with pytest.raises(TaskResultDoesNotExist, match="not committed"):
        cases.welcome.get_result(undone)
    assert notes(undone) == []

    counted = http(f"http://{address}/count/bob")["id"]
    assert ended(asyncio.run(cases.count_users.aget_result(counted))).return_value == [1, counted, 1]


def test_savepoints_and_several_databases(site, cases):
    with transaction.atomic():
        with transaction.atomic():
            cases.echo.enqueue("savepoint")
            transaction.set_rollback(True)
        with transaction.atomic("other"):
            cases.echo.enqueue("other database")
            transaction.set_rollback(True, "other")
        with transaction.atomic("other"):
            kept = cases.echo.enqueue("kept")
        with pytest.raises(InvalidError, match="limit"):
            cases.echo.enqueue("x" * (1 << 20))
        with pytest.raises(TypeError):
            cases.echo.enqueue(object())
        with pytest.raises(TaskResultDoesNotExist):
            kept.refresh()
    assert cases.echo.get_result(kept.id).args == ["kept"]
    details = site.queue.details()
    assert (details["message_count"], details["max_length"], details["max_attempts"]) == (1, 100_000_000, 3)
    assert details["max_retry_delay"] == 300


def test_priority_and_run_after(site, cases):
    tomorrow = cases.echo.using(run_after=timezone.now() + timedelta(days=1), priority=100).enqueue("tomorrow", site.prefix)
    results = [cases.echo.using(priority=priority).enqueue(priority, notes=site.prefix) for priority in (-100, 0, 9, 3, 100)]
    site.worker("default")
    assert [ended(result).return_value for result in results] == [-100, 0, 9, 3, 100]
    assert notes(site.prefix) == [9, 100, 3, 0, -100]
    waiting = cases.echo.get_result(tomorrow.id)
    assert (waiting.status, waiting.attempts, waiting.started_at, waiting.task) == ("READY", 0, None, tomorrow.task)
    soon = timezone.now() + timedelta(seconds=1)
    assert ended(cases.clock.using(run_after=soon).enqueue()).return_value >= soon.timestamp() - 0.001
    assert ended(cases.echo.using(run_after=soon - timedelta(days=1)).enqueue()).return_value is None


def test_without_time_zones(site, cases):
    with override_settings(USE_TZ=False, TIME_ZONE="Asia/Tokyo"):
        result = cases.echo.using(run_after=timezone.now() + timedelta(hours=1)).enqueue()
        result.refresh()
        assert abs(result.enqueued_at - timezone.now()) < timedelta(minutes=30)
    assert site.queue.job(result.id.rpartition(":")[2]).status().state == "delayed"


def test_stop_finishes_the_running_task(site, cases):
    worker, result = site.worker(), cases.wait_for_file.enqueue(site.prefix)
    eventually(lambda: "task_started RUNNING" in notes(result.id))
    result.refresh()
    assert (result.status, result.attempts, result.finished_at) == ("RUNNING", 1, None)
    worker.send_signal(signal.SIGTERM)
    Path(site.prefix).touch()
    assert worker.wait(PATIENCE) == 0
    assert (ended(result).status, result.attempts) == ("SUCCESSFUL", 1)


def test_database_connections_are_closed(site, cases):
    site.worker()
    assert [ended(cases.had_connection.enqueue()).return_value for _ in range(3)] == [False] * 3


def test_id_of_another_backend_or_a_guess(site, cases):
    result = cases.echo.enqueue()
    queue, token, number = result.id.split(":")
    guesses = [f"{queue}:{'0' * 20}:{number}", f"{queue}:{token}", f"{queue}:{token}:1-", f"mail:{token}:{number}", f"other:{token}:1"]
    for id in ["", "a" * 32, None, *guesses]:
        with pytest.raises(TaskResultDoesNotExist):
            default_task_backend.get_result(id)
    old = {"BACKEND": "django.tasks.backends.dummy.DummyBackend"}
    with override_settings(TASKS=site.tasks() | {"old": old}):
        earlier = cases.echo.using(backend="old").enqueue()
        with pytest.raises(TaskResultDoesNotExist):
            cases.echo.get_result(earlier.id)
        assert task_backends["old"].get_result(earlier.id).status == "READY"


def test_tasks_run_while_each_node_is_killed(site, cases, cluster):
    site.worker("--concurrency", "4")
    results = [ended(cases.echo.enqueue(0, site.prefix))]
    with site.using(retry_timeout=PATIENCE):
        for i, node in enumerate(cluster.nodes):
            results += [cases.echo.enqueue(len(results) + n, site.prefix) for n in range(20)]
            node.kill()
            node.wait()
            with transaction.atomic():
                results += [cases.echo.enqueue(len(results) + n, site.prefix) for n in range(20)]
            cluster.nodes[i] = cluster.start(i)
        assert [ended(result).return_value for result in results] == list(range(121))
    assert set(notes(site.prefix)) == set(range(121))


def test_worker_ends_when_its_queues_are_empty(site, cases):
    result = cases.echo.enqueue("once")
    assert site.worker("--until-empty").wait(PATIENCE) == 0
    assert cases.echo.get_result(result.id).return_value == "once"
