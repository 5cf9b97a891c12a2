"""The option edition: how it reaches queues and workers."""

import threading
from types import SimpleNamespace
from unittest import mock

import pytest
from conftest import PATIENCE

from fastqueue import App, InvalidError, UpgradeError, Worker, testing
from fastqueue._net._calls import Api


def nothing(job):
    return None


@pytest.fixture
def old_cluster(fastqueue_client, monkeypatch):
    """Returns a function after which the node seems to have level 5. That returns a list for all later writes."""

    def request(api, method, path, *arguments, **options):
        is_celery = threading.current_thread().name == "fastqueue-listener"  # it outlives an earlier test of rpc://
        if method != "GET" and not is_celery and path.startswith(("/v1/queues", "/v1/schedules")):
            writes.append(path)
        response = yield from real(api, method, path, *arguments, **options)
        return response | {"level": 5} if path == "/v1/cluster" else response

    real, writes = Api.request, []
    return lambda: monkeypatch.setattr(Api, "request", request) or writes


@pytest.mark.parametrize("edition", [0, 3, "2", 2.0, True, None])
def test_unknown_edition_is_rejected(edition):
    for define in (
        lambda: App("a", edition=edition),
        lambda: App("a").job(nothing, edition=edition),
        lambda: Worker(edition=edition),
        lambda: Worker().add(App("a").remote("b"), nothing, edition=edition),
        lambda: testing.run(nothing, 1, edition=edition),
    ):
        with pytest.raises(InvalidError, match="edition must be 1 or 2"):
            define()


def test_sync_moves_each_job_type_in_both_directions(fastqueue_client):
    def declare(**options):
        app = App("shop", **options)
        return app, [app.job(nothing, name="new"), app.job(nothing, name="old", edition=1)]

    app, jobs = declare(edition=2)
    app.topic("paid")
    assert [one.get("edition") for one in app.export()["queues"]] == [None, 2, None]
    app.sync()
    assert [one.queue.details()["edition"] for one in jobs] == [2, 1]
    assert declare()[0].sync() == ["update queue shop.new: edition: 2 -> 1"]
    assert declare()[0].sync() == []
    assert app.sync() == ["update queue shop.new: edition: 1 -> 2"]


def test_old_cluster_gets_no_write(old_cluster):
    app, writes = App("shop", edition=2), old_cluster()
    new = app.job(nothing, name="new")
    for create in (new.send, lambda: app.work(until_empty=True)):
        with pytest.raises(UpgradeError, match="too old for edition 2"):
            create()
    app = App("shop")
    app.job(nothing, name="old")
    app.job(nothing, name="new", edition=2)
    with pytest.raises(UpgradeError, match="too old for edition 2"):
        app.sync()
    assert not writes


def test_existing_queue_of_an_old_cluster_goes_on(old_cluster, warnings):
    App("shop").job(nothing).send()
    app, writes = App("shop", edition=2), old_cluster()
    handle = app.job(nothing).send()
    app.work(until_empty=True)
    assert handle.status().state == "done" and warnings("too old for edition 2") and not writes


@pytest.mark.parametrize(
    ("of_queue", "of_worker", "options", "count"),
    [
        (1, {}, {}, 0),
        (2, {}, {}, 1),
        (1, {"edition": 2}, {}, 1),
        (2, {"edition": 2}, {}, 0),
        (1, {"edition": 2}, {"edition": 1}, 0),
        (1, {"edition": 2}, {"processes": 1}, 1),
    ],
)
def test_mismatch_is_reported_once(queue, warnings, monkeypatch, of_queue, of_worker, options, count):
    monkeypatch.setenv("FASTQUEUE_STRICT", "1")
    queue.update(edition=of_queue)
    handles = queue.send_many([1, 2])
    Worker(until_empty=True, **of_worker).add(queue, repr, **options).run()
    assert all(one.result(PATIENCE) for one in handles) and len(warnings("edition_mismatch")) == count


@pytest.mark.parametrize("kind", [mock.Mock, mock.MagicMock])
def test_step_that_returns_a_mock_ends(kind):
    app, bank = App("mocked", edition=2), kind()

    @app.job
    def pay(job):
        job.step("charge", bank.charge, 5)

    assert testing.run(pay, None).error is None
    bank.charge.assert_called_once_with(5)


def test_model_may_dump_a_dict_with_attributes():
    class Dotted(dict):
        __getattr__ = dict.__getitem__

    model = SimpleNamespace(model_dump=lambda **_: Dotted(a=1))
    assert testing.run(lambda job: job.step("load", lambda: model), None).result == {"a": 1}
