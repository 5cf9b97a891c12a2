"""Tasks and workers at the limits of a quota or a queue."""

import json
import urllib.request

import pytest
from conftest import PATIENCE, ended, eventually, http, notes

from fastqueue import FastQueueError, QueueFullError


@pytest.fixture
def set_quota(cluster, site):
    login = {"username": "admin", "password": "password of the tests"}
    headers = {"Authorization": "Bearer " + http(cluster.urls[0] + "/v1/auth/login", login)["access_token"]}

    def set_quota(**fields):
        url = f"{cluster.urls[0]}/v1/quotas/{site.prefix}"
        request = urllib.request.Request(url, json.dumps(fields).encode(), headers, method="PATCH")
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=PATIENCE).close()

    return set_quota


def test_retries_results_and_failures_need_no_room(site, cases, set_quota):
    with site.using(max_attempts=2):
        results = [cases.flaky.enqueue(1), cases.flaky.enqueue(2), cases.echo.enqueue("x" * 1000)]
    site.queue.update(max_length=1)
    set_quota(full=True)
    with pytest.raises(QueueFullError):
        cases.echo.enqueue()
    site.worker(max_attempts=2)
    assert [ended(result).status for result in results] == ["SUCCESSFUL", "FAILED", "SUCCESSFUL"]


def test_tasks_end_on_low_disks(site, cases, cluster):
    """Low disks delete results, so the queue shows what has become of the tasks."""

    def is_rejected():
        try:
            cases.echo.enqueue()
        except FastQueueError as error:
            return error.code == "disk_low"
        return False

    with site.using(max_attempts=2):
        cases.flaky.enqueue(1)
        cases.echo.enqueue("x" * 100_000, notes=site.prefix)
        failing = cases.flaky.enqueue(2)
    try:
        cluster.restart("1000000GiB")  # no disk is that large
        eventually(is_rejected)
        site.worker(max_attempts=2)
        assert ended(failing).status == "FAILED"
        eventually(lambda: site.queue.details()["message_count"] == 1)
        assert notes(site.prefix) == ["x" * 100_000]
    finally:
        cluster.restart("1MiB")
        eventually(lambda: not is_rejected())


def test_worker_drains_a_backlog_above_max_bytes(site, cases, set_quota):
    for i in range(5):
        cases.echo.enqueue(i, notes=site.prefix)
    set_quota(max_bytes=100)
    assert site.worker("--until-empty").wait(PATIENCE) == 0
    assert sorted(notes(site.prefix)) == [0, 1, 2, 3, 4]


def test_worker_starts_at_max_objects(site, cases, set_quota):
    first = cases.echo.enqueue(1)
    set_quota(max_objects=1)
    worker = site.worker()
    assert ended(first).return_value == 1
    set_quota(max_objects=0)
    assert ended(cases.echo.using(queue_name="mail").enqueue(2)).return_value == 2
    worker.terminate()
    assert worker.wait(PATIENCE) == 0
