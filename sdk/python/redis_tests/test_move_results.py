"""python -m fastqueue.celery move-results"""

import pytest
from celery import chord


@pytest.mark.parametrize(
    "settings",
    [
        {},
        {"result_serializer": "pickle", "result_compression": "gzip"},
        {"result_backend_transport_options": {"global_keyprefix": "shop", "trim_results": True}},
    ],
)
def test_copies_states_and_groups(shop, settings):
    shop.settings = settings
    old, new = shop.app(shop.url, shop.url), shop.app("fastqueue://", "fastqueue://")
    old.backend.store_result("done", {"ü": 1}, "SUCCESS")
    old.backend.store_result("failed", KeyError("x"), "FAILURE", "the traceback")
    old.backend.store_result("running", {"step": 2}, "PROGRESS")
    old.GroupResult("group", [old.AsyncResult("done")]).save()
    shop.redis.set(old.backend.get_key_for_group("finished-chord", ".c"), "done")  # as Celery 5.7 leaves it
    before = shop.snapshot()

    assert "Results that would move: 4." in shop.run("move-results", shop.url, "--dry-run")
    assert not shop.call("/v1/queues")["queues"]
    for _ in range(2):
        assert "Results moved: 4." in shop.run("move-results", shop.url)
    for id in ("done", "failed", "running"):
        assert repr(new.backend.get_task_meta(id)) == repr(old.backend.get_task_meta(id))
    assert [result.id for result in new.GroupResult.restore("group")] == ["done"]
    assert shop.snapshot() == before


def test_a_repeat_keeps_newer_states(shop):
    old, new = shop.app(shop.url, shop.url).backend, shop.app("fastqueue://", "fastqueue://").backend
    for id, in_redis, in_fastqueue in [("a", "STARTED", "REVOKED"), ("b", "REVOKED", "SUCCESS"), ("c", "SUCCESS", "REVOKED")]:
        old.store_result(id, None, in_redis)
        new.store_result(id, None, in_fastqueue)
    shop.run("move-results", shop.url)
    assert [new.get_state(id) for id in "abc"] == ["REVOKED", "SUCCESS", "SUCCESS"]


def test_reports_what_stays_and_copies_the_rest(shop):
    old, new = shop.app(shop.url, shop.url), shop.app("fastqueue://", "fastqueue://")
    old.backend.store_result("huge", "x" * 1_100_000, "SUCCESS")
    shop.redis.mset({"celery-task-meta-broken": b"\xff", "other_celery-task-meta-a": "{}"})
    chord([old.tasks["add"].s(1, 2)] * 2, old.tasks["total"].s()).delay()
    for number in range(300):
        old.backend.store_result(f"id{number}", number, "SUCCESS")

    for flags in (["--dry-run"], []):
        output = shop.run("move-results", shop.url, *flags, code=1)
        assert '"celery-task-meta-huge" stays' in output and '"celery-task-meta-broken" stays' in output
        assert 'File "' not in output
        assert output.count("has not finished") == 1 and "another global_keyprefix" in output
    assert [new.AsyncResult(f"id{number}").result for number in range(300)] == list(range(300))


def test_the_backend_must_be_fastqueue(shop):
    for backend in (shop.url, None):
        assert "result backend is not FastQueue" in shop.run("move-results", shop.url, settings={"result_backend": backend}, code=2)
