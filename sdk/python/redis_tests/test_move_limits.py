"""A move that would fill a quota or a queue."""

import pytest
from conftest import PATIENCE, Gate

QUOTA = 100_000
TEXT = "x" * 5000
WEEK = 7 * 86400


@pytest.fixture
def as_admin(shop):
    login = {"username": "admin", "password": shop.node.admin_password}
    token = shop.node._call("none", "POST", "/v1/auth/login", login)["access_token"]
    return lambda *request: shop.node._call(token, *request)


@pytest.fixture
def set_quota(as_admin):
    """Limits the queues whose names begin with "c". Returns the bytes in use."""
    yield lambda max_bytes=QUOTA: as_admin("PATCH", "/v1/quotas/c", {"max_bytes": max_bytes})["open_bytes"]
    as_admin("DELETE", "/v1/quotas/c", None)


def ids(count, prefix="a"):
    return [f"{prefix}{number}" for number in range(count)]


def send_live(shop):
    shop.node.client().queue("celery").create().send("live")


@pytest.mark.parametrize(("countdown", "dry_code"), [(WEEK, 1), (None, 0)])
def test_leaves_room_for_producers(shop, set_quota, countdown, dry_code):
    set_quota()
    shop.send(*ids(30), text=TEXT, countdown=countdown)
    assert 'do not fit into the quota "c"' in shop.move("--dry-run", code=dry_code)
    for _ in range(2):
        output = shop.move(code=1)
        assert "queue_full" in output and "room for producers" in output
        assert 0.8 * QUOTA < set_quota() <= 0.9 * QUOTA
    left = shop.ids_in_redis()
    assert left == ids(30)[-len(left) :]
    send_live(shop)
    set_quota(10 * QUOTA)
    assert "quota" not in shop.move()
    assert shop.call("/v1/queues/celery")["message_count"] == 31


def test_adds_up_all_queues_and_what_the_quota_holds(shop, set_quota, as_admin):
    set_quota()
    shop.send(*ids(5), text=TEXT, countdown=WEEK)
    shop.move()
    shop.send(*ids(5, "b"), text=TEXT, countdown=WEEK)
    shop.send(*ids(5, "c"), text=TEXT, countdown=WEEK, queue="cards")
    shop.send(*ids(30, "d"), text=TEXT, countdown=WEEK, queue="unlimited")
    key = as_admin("POST", "/v1/auth/api-keys", {"name": "producer", "can": ["send celery", "send cards"]})["key"]
    assert "quota" not in shop.move("unlimited", "--dry-run")
    assert "do not fit" in shop.move("cards", "--dry-run", code=1, FASTQUEUE_API_KEY=key)


def test_counts_unacknowledged_tasks(shop, set_quota):
    set_quota()
    channel = shop.stack.enter_context(shop.app(shop.url).connection()).default_channel
    shop.send(*ids(30), text=TEXT, countdown=WEEK)
    assert all(channel.basic_get("celery") for _ in range(30))
    channel.qos._delivered.clear()  # as after a kill
    assert "do not fit" in shop.move("--unacked", "--dry-run", code=1)
    assert "room for producers" in shop.move("--unacked", code=1)


def test_tasks_that_barely_fit_move_with_a_warning(shop, set_quota):
    shop.send(*ids(30), text=TEXT, countdown=WEEK)
    shop.move()
    size = set_quota(10 * QUOTA)
    shop.send(*ids(30, "b"), text=TEXT, countdown=WEEK)
    set_quota(int(2.05 * size))
    assert "leave little room" in shop.move("--dry-run")
    output = shop.move()
    assert "leave little room" in output and "Tasks moved: 30." in output


def test_goes_on_if_workers_make_room(shop, set_quota):
    set_quota()
    shop.call("/v1/queues", {"name": "celery"})
    shop.send(*ids(20), text=TEXT)
    gate = Gate(shop, holds_responses=True)
    process = shop.begin("move-tasks", shop.url, "celery", FASTQUEUE_URL=gate.url)
    assert gate.reached.wait(PATIENCE)
    for message in shop.call("/v1/queue/celery", {"Action": "ReceiveMessage", "MaxNumberOfMessages": 20})["Messages"]:
        shop.call("/v1/queue/celery", {"Action": "DeleteMessage", "ReceiptHandle": message["ReceiptHandle"]})
    gate.opened.set()
    output = shop.finish(process)
    assert "do not fit" in output and "Tasks moved: 20." in output


@pytest.mark.parametrize(("countdown", "dry_code"), [(WEEK, 1), (None, 0)])
def test_warns_of_max_length(shop, countdown, dry_code):
    shop.call("/v1/queues", {"name": "celery", "max_length": 10})
    shop.send(*ids(11), countdown=countdown)
    assert "do not fit into the max_length of celery" in shop.move("--dry-run", code=dry_code)
    assert "do not fit into the max_length of celery" in shop.move(code=1)


def test_says_that_a_key_cannot_read_the_limits(shop, as_admin):
    key = as_admin("POST", "/v1/auth/api-keys", {"name": "weak", "can": ["send other"]})["key"]
    shop.send("a")
    assert "The limits of the queue celery are not checked" in shop.move("--dry-run", FASTQUEUE_API_KEY=key)


def store_results(shop, count):
    old = shop.app(shop.url, shop.url).backend
    for id in ids(count):
        old.store_result(id, TEXT, "SUCCESS")


def test_results_leave_room_for_producers(shop, set_quota):
    set_quota()
    store_results(shop, 30)
    assert 'do not fit into the quota "c"' in shop.run("move-results", shop.url, "--dry-run", code=1)
    assert "room for producers" in shop.run("move-results", shop.url, code=1)
    assert 0.8 * QUOTA < set_quota() < 0.92 * QUOTA
    send_live(shop)


def test_copied_results_count_once(shop, set_quota):
    set_quota()
    store_results(shop, 13)
    for flags in [(), ("--dry-run",), ()]:
        assert "quota" not in shop.run("move-results", shop.url, *flags)


def test_results_that_a_quota_may_delete_always_fit(shop, set_quota):
    shop.settings = {"result_backend_transport_options": {"trim_results": True}}
    set_quota()
    store_results(shop, 30)
    assert "quota" not in shop.run("move-results", shop.url, "--dry-run")
