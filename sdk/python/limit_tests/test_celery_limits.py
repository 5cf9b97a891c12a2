"""Real Celery workers at each limit. Each test has its own node. TestSystemCeleryAtEveryLimit runs them."""

import contextlib
import json
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest
from celery import chord, group
from kombu.exceptions import OperationalError
from limited_app import make

from fastqueue.testing import Node

PATIENCE = int(os.environ.get("PATIENCE", "90"))  # seconds; only a failing test waits that long
PROGRAM = os.environ.get("PROGRAM", "fastqueue")
QUOTA = 100_000


def eventually(is_true):
    deadline = time.monotonic() + PATIENCE
    while not is_true():
        assert time.monotonic() < deadline
        time.sleep(0.1)


class Team:
    """The producers, the worker and the operator of the prefix "ads."."""

    def __init__(self, node, stack, log, settings):
        self.node, self._stack, self._log, self._settings = node, stack, log, settings
        self.client = stack.enter_context(node.client())
        self.queue = self.client.queue("ads.celery").create()
        self.app = stack.enter_context(make("ads", **settings))
        self.tasks = self.app.tasks
        login = {"username": "admin", "password": node.admin_password}
        self._token = node._call("none", "POST", "/v1/auth/login", login)["access_token"]

    def quota(self, **fields):
        return self.node._call(self._token, "PATCH", "/v1/quotas/ads.", fields)

    def fill(self, quotas):
        self.client.queue("ads.clicks").create().send("x" * quotas * QUOTA)
        self.quota(max_bytes=QUOTA)

    def restart_with_low_disk(self):
        """No disk is as large as this reserve, so the node rejects sends."""
        old = self.node._process
        old.kill()
        old.wait()
        command = [*old.args, "--disk-reserve", "1000000GiB"]
        self.node._process = subprocess.Popen(command, env={"FASTQUEUE_CONFIG": os.devnull})
        eventually(self.rejects_producers)

    def rejects_producers(self):
        try:
            self.tasks["add"].delay(0, 0)
        except OperationalError as error:
            return error.__cause__.status in (429, 507)
        return False

    def start_worker(self, *flags):
        command = [sys.executable, "-m", "celery", "--app", "limited_app", "worker", "--concurrency", "2", *flags]
        env = {**os.environ, "PREFIX": "ads", "SETTINGS": json.dumps(self._settings), "C_FORCE_ROOT": "1"}
        env.pop("PYTHONDONTWRITEBYTECODE", None)  # or else each worker compiles Celery
        with self._log.open("a") as log:
            worker = subprocess.Popen(command, cwd=Path(__file__).parent, env=env, process_group=0, stdout=log, stderr=log)

        @self._stack.callback
        def kill():
            with contextlib.suppress(ProcessLookupError):
                os.killpg(worker.pid, signal.SIGKILL)
            worker.wait()
            print(self._log.read_text())

        return worker

    def await_log(self, text):
        eventually(lambda: text in self._log.read_text())

    def send_every_kind(self):
        """Returns a function that waits for the right end of all these tasks."""
        add, total = self.tasks["add"], self.tasks["total"]
        callback, errback = add.s(10), self.tasks["text"].si(1)
        expected = [
            (self.tasks["flaky"].delay(), 2),
            ((add.s(1, 2) | add.s(3) | add.s(4)).delay(), 10),
            (chord([add.s(i, i) for i in range(4)], total.s()).delay(), 12),
            ((add.s(1, 1) | group(add.s(1), add.s(2)) | total.s()).delay(), 7),
            (self.tasks["replaced"].delay(), 8),
            (callback.freeze(), 13),
            (errback.freeze(), "x"),
        ]
        add.apply_async((1, 2), link=callback)
        failed = add.apply_async((1, "x"), link_error=errback)
        expired = add.apply_async((1, 2), expires=0.001)

        def check():
            assert [result.get(PATIENCE) for result, _ in expected] == [value for _, value in expected]
            eventually(lambda: (failed.state, expired.state, self.queue.details()["dead"]) == ("FAILURE", "REVOKED", 1))

        return check


@pytest.fixture
def start(monkeypatch, tmp_path):
    with contextlib.ExitStack() as stack:

        def start(program=PROGRAM, **settings):
            node = stack.enter_context(Node(program))
            for name, value in node.env.items():
                monkeypatch.setenv(name, value)
            return Team(node, stack, tmp_path / "worker.log", settings)

        yield start


LIMITS = {
    "full": lambda team: team.quota(full=True),
    "max_bytes": lambda team: team.fill(4),
    "max_length": lambda team: team.queue.update(max_length=30),
    "disk": Team.restart_with_low_disk,
}


@pytest.mark.parametrize(("pool", "acks_late"), [("prefork", False), ("threads", True)])
@pytest.mark.parametrize("limit", LIMITS)
def test_accepted_work_ends_at_a_limit(start, limit, pool, acks_late):
    team = start(task_acks_late=acks_late)
    check, producer = team.send_every_kind(), team.tasks["produces"].delay()
    for _ in range(30):  # these keep the queue at its max_length
        team.tasks["add"].apply_async((0, 0), countdown=3600)
    LIMITS[limit](team)
    assert team.rejects_producers()
    team.start_worker("--pool", pool)
    check()
    assert producer.get(PATIENCE) == "rejected"


def test_worker_waits_beyond_five_quotas(start):
    team = start(task_soft_time_limit=2)
    check = team.send_every_kind()
    team.fill(5)
    team.start_worker()
    team.await_log("waits for room")
    eventually(lambda: team.queue.details().get("blocked_by"))
    team.await_log("Soft time limit")
    team.quota(max_bytes=2 * QUOTA)
    check()
    assert not team.queue.details().get("blocked_by")


def test_dead_letters_need_no_room(start):
    team = start(result_backend=None)
    for b in ["x", 1] * 10:
        team.tasks["add"].delay(1, b)
    team.fill(5)
    worker = team.start_worker("--loglevel", "INFO")
    eventually(lambda: team._log.read_text().count("succeeded in") == 10)
    eventually(lambda: team.queue.details()["dead"] == 10)
    worker.terminate()
    assert worker.wait(PATIENCE) == 0
    assert team.queue.details()["message_count"] == 10


def test_worker_starts_at_max_objects(start):
    team = start()
    first = team.tasks["add"].delay(1, 2)
    team.quota(max_objects=1)
    team.start_worker("--queues", "missing,celery")
    team.await_log("waits for room in ads.celery.results")
    team.quota(max_objects=0)
    assert first.get(PATIENCE) == 3
    assert team.tasks["add"].apply_async((2, 2), queue="missing").get(PATIENCE) == 4
    eventually(lambda: team.app.control.ping(limit=1))


def test_remote_control_and_rpc_results_pass_a_quota(start):
    team = start(result_backend="rpc://")
    team.queue.update(paused=True)
    revoked, other = team.tasks["add"].delay(1, 2), team.tasks["flaky"].delay()
    team.fill(3)
    team.quota(full=True)
    team.start_worker()
    eventually(lambda: team.app.control.ping(limit=1))
    assert team.app.control.revoke(revoked.id, reply=True, limit=1, timeout=PATIENCE)
    team.queue.update(paused=False)
    assert other.get(PATIENCE) == 2
    eventually(lambda: revoked.state == "REVOKED")


def test_results_give_way_with_the_option(start):
    team = start(result_backend_transport_options={"trim_results": True}, task_track_started=True)
    team.quota(max_bytes=10 * QUOTA)
    team.start_worker()
    ids = []
    for _ in range(30):
        result = team.tasks["text"].delay(50_000)
        assert len(result.get(PATIENCE)) == 50_000
        ids.append(result.id)
    eventually(lambda: team.app.AsyncResult(ids[0]).state == "PENDING")
    team.send_every_kind()()


def test_trimmable_results_are_replaced_and_forgotten_like_others(start):
    backend = start(result_backend_transport_options={"trim_results": True}).app.backend
    for stored in ("FAILURE", "REVOKED", "STARTED", "FAILURE", "SUCCESS"):
        backend.store_result("id", None, stored)
        assert backend._get_task_meta_for("id")["status"] == stored
    backend.store_result("id", None, "FAILURE")
    assert backend.get_state("id") == "SUCCESS"
    backend.forget("id")
    assert backend.get_state("id") == "PENDING"


def test_fan_out_passes_the_max_length_of_its_own_queue(start):
    team = start(task_acks_late=True)
    add = team.tasks["add"]
    parts = (add.s(0, 0) | group(add.s(i) for i in range(30))).delay()
    team.queue.update(max_length=5)
    team.start_worker("--concurrency", "1")
    assert parts.get(PATIENCE) == list(range(30))
    assert not team.queue.details()["dead"]


ONE_SLOT = ("--concurrency", "1", "--prefetch-multiplier", "1", "--loglevel", "INFO")
POOLS = [("prefork", False), ("prefork", True), ("threads", False), ("solo", True)]


def successes(team):
    return team._log.read_text().count("succeeded in")


def fan_out(team, queue, **options):
    """Sends a task whose ten next tasks do not fit into that queue together."""
    team.client.queue(f"ads.{queue}").create().update(max_length=3)
    add = team.tasks["add"]
    return (add.s(0, 0).set(**options) | group(add.s(i).set(queue=queue) for i in range(10))).delay()


@pytest.mark.parametrize(("pool", "acks_late"), POOLS)
def test_only_slot_makes_the_room_for_which_its_task_waits(start, pool, acks_late):
    team = start(task_acks_late=acks_late)
    parts = fan_out(team, "parts")
    team.start_worker("--pool", pool, "--queues", "celery,parts", *ONE_SLOT)
    assert parts.get(PATIENCE) == list(range(10))
    eventually(lambda: (successes(team), team.queue.details()["message_count"]) == (11, 0))
    assert not team.queue.details()["dead"]


@pytest.mark.parametrize("stall_seconds", ["20", "0"])
def test_fan_out_does_not_fill_the_quota_while_another_slot_makes_room(start, monkeypatch, stall_seconds):
    monkeypatch.setenv("STALL_SECONDS", stall_seconds)
    team = start(task_acks_late=True)
    lengths = group(team.tasks["slow_length"].s() for _ in range(30))
    parts = (team.tasks["text"].s(40_000) | lengths).delay()
    team.queue.update(max_length=3)
    team.quota(max_bytes=QUOTA)
    team.start_worker()
    assert parts.get(PATIENCE) == [40_000] * 30
    assert 'quota "' not in team._log.read_text()


def test_overflow_leaves_room_for_results(start):
    team = start()
    lengths = group(team.tasks["slow_length"].s() for _ in range(30))
    (team.tasks["text"].s(40_000) | lengths).delay()
    team.queue.update(max_length=1)
    team.quota(max_bytes=QUOTA)
    team.start_worker(*ONE_SLOT)
    eventually(lambda: team.queue.details()["message_count"] > 2)
    time.sleep(8)  # the wait has stalled again
    assert team.queue.details()["message_count"] - 1 <= 2 * QUOTA // 40_000  # without the running task that sends them
    assert 'quota "' not in team._log.read_text()


TWO_SLOTS = ("--prefetch-multiplier", "1", "--loglevel", "INFO")
PARALLEL_POOLS = ["prefork", "threads"]


@pytest.mark.parametrize("pool", PARALLEL_POOLS)
def test_fan_out_keeps_max_length_while_another_slot_is_slow(start, tmp_path, pool):
    team = start(task_acks_late=True)
    queue = team.client.queue("ads.parts").create().update(max_length=3)
    slow = team.tasks["wait_for_file"].si(path=str(tmp_path / "go")).set(queue="parts")
    parts = (team.tasks["add"].s(0, 0) | group(slow.clone() for _ in range(12))).delay()
    team.start_worker("--pool", pool, "--queues", "celery,parts", *TWO_SLOTS)
    team.await_log("waits for room")
    time.sleep(8)  # longer than a stall
    assert queue.details()["message_count"] == 6
    (tmp_path / "go").touch()
    assert parts.get(PATIENCE) == [None] * 12


@pytest.mark.parametrize("pool", PARALLEL_POOLS)
def test_worker_overflows_when_all_slots_wait(start, pool):
    team = start(task_acks_late=True)
    groups = [fan_out(team, "parts") for _ in range(2)]
    queue = team.client.queue("ads.parts").update(paused=True)
    team.start_worker("--pool", pool, "--queues", "celery,parts", *TWO_SLOTS)
    eventually(lambda: queue.details()["message_count"] >= 10)
    queue.update(paused=False)
    assert [parts.get(PATIENCE) for parts in groups] == [list(range(10))] * 2


def start_busy_worker(team, path):
    """Starts a worker of the queue "parts" whose only slot is taken until that file exists."""
    team.tasks["wait_for_file"].apply_async(kwargs={"path": str(path)}, queue="parts")
    team.start_worker("--queues", "parts", "--hostname", "busy", *ONE_SLOT)
    team.await_log("] received")


@pytest.mark.parametrize("is_stopped", [False, True])
def test_fan_out_leaves_the_quota_to_producers_while_another_worker_is_slow(start, tmp_path, is_stopped):
    team = start(task_acks_late=True)
    start_busy_worker(team, tmp_path / "go")
    team.client.queue("ads.parts").update(max_length=2)
    team.quota(max_bytes=4 * QUOTA)
    large = team.tasks["wait_for_file"].s(path=str(tmp_path / "go")).set(queue="parts")
    parts = (team.tasks["text"].s(40_000) | group(large.clone() for _ in range(12))).delay()
    worker = team.start_worker("--queues", "celery,parts", *ONE_SLOT)
    team.await_log("waits for room")
    if is_stopped:
        worker.terminate()
    time.sleep(13)  # longer than a stall and the time alone
    assert not team.rejects_producers()
    (tmp_path / "go").touch()
    assert parts.get(PATIENCE) == [None] * 12


def test_only_worker_finishes_its_group_under_a_quota_before_it_stops(start):
    team = start()
    team.quota(max_bytes=QUOTA)
    fan_out(team, "parts")
    worker = team.start_worker("--queues", "celery,parts", *ONE_SLOT)
    team.await_log("waits for room")
    worker.terminate()
    assert worker.wait(PATIENCE) == 0
    assert team.client.queue("ads.parts").details()["message_count"] == 10


@pytest.mark.parametrize(("max_bytes", "shared_stall_seconds"), [(0, "3600"), (QUOTA, "5")])
def test_two_stalled_workers_make_room(start, monkeypatch, max_bytes, shared_stall_seconds):
    monkeypatch.setenv("SHARED_STALL_SECONDS", shared_stall_seconds)
    team = start(task_acks_late=True)
    team.quota(max_bytes=max_bytes)
    groups = [fan_out(team, "parts") for _ in range(2)]
    queue = team.client.queue("ads.parts").update(paused=True)
    for name in "ab":
        team.start_worker("--queues", "celery,parts", "--hostname", name, *ONE_SLOT)
    eventually(lambda: team._log.read_text().count("waits for room") >= 2)
    queue.update(paused=False)
    assert [parts.get(PATIENCE) for parts in groups] == [list(range(10))] * 2


def test_main_process_overflows_because_it_blocks_all_slots(start):
    team = start(task_acks_late=True)
    result = team.tasks["crash"].delay()
    for _ in range(4):
        team.tasks["add"].delay(1, 1)
    team.queue.update(max_length=1)
    team.start_worker(*ONE_SLOT)
    assert result.get(PATIENCE) is None
    assert "waits for room" in team._log.read_text()


def fill_parts(team):
    """Uses up the room of workers, so that not even the first next task of fan_out fits."""
    for _ in range(6):
        team.tasks["text"].apply_async([1], queue="parts")


@pytest.mark.parametrize("pool", ["prefork", "threads", "solo"])
def test_shutdown_requeues_a_waiting_task_with_acks_late(start, pool):
    team = start(task_acks_late=True)
    team.queue.update(max_attempts=1)
    fill_parts(team)
    parts = fan_out(team, "parts")
    worker = team.start_worker("--pool", pool, *ONE_SLOT)
    team.await_log("waits for room")
    worker.terminate()
    assert worker.wait(PATIENCE) == 0
    assert (team.queue.details()["ready"], parts.parent.state, successes(team)) == (1, "PENDING", 0)
    team.start_worker("--queues", "celery,parts")
    assert parts.get(PATIENCE) == list(range(10))


def test_remote_shutdown_requeues_the_task_of_a_recycled_process(start):
    team = start(task_acks_late=True)
    team.tasks["add"].delay(1, 2)
    fill_parts(team)
    fan_out(team, "parts")
    worker = team.start_worker(*ONE_SLOT, "--max-tasks-per-child", "1")
    team.await_log("waits for room")
    team.app.control.shutdown()
    assert worker.wait(PATIENCE) == 0
    assert team.queue.details()["ready"] == 1


@pytest.mark.parametrize(("acks_late", "expires"), [(False, None), (True, 3600)])
def test_shutdown_waits_for_a_task_that_might_not_run_again(start, acks_late, expires):
    team = start(task_acks_late=acks_late)
    fill_parts(team)
    parts = fan_out(team, "parts", expires=expires)
    worker = team.start_worker(*ONE_SLOT)
    team.await_log("waits for room")
    worker.terminate()
    with pytest.raises(subprocess.TimeoutExpired):
        worker.wait(8)
    assert successes(team) == 0
    team.client.queue("ads.parts").update(max_length=100)
    assert worker.wait(PATIENCE) == 0
    assert (team.queue.details()["message_count"], parts.parent.state) == (0, "SUCCESS")
    assert team.client.queue("ads.parts").details()["ready"] == 6 + 10


@pytest.mark.parametrize(("pool", "sender"), [("prefork", "group"), ("threads", "task"), ("solo", "thread")])
def test_shutdown_waits_for_a_task_that_has_sent_another(start, pool, sender):
    team = start(task_acks_late=True)
    if sender == "group":
        fan_out(team, "parts")
    else:
        fill_parts(team)
        team.client.queue("ads.parts").update(max_length=3)
        (team.tasks["notifies"].s(sender == "thread") | team.tasks["text"].si(1).set(queue="parts")).delay()
    worker = team.start_worker("--pool", pool, *ONE_SLOT)
    team.await_log("waits for room")
    worker.terminate()
    with pytest.raises(subprocess.TimeoutExpired):
        worker.wait(8)
    parts = team.client.queue("ads.parts").update(max_length=100)
    assert worker.wait(PATIENCE) == 0
    assert (team.queue.details()["message_count"], parts.details()["ready"]) == (0, 10 if sender == "group" else 7)


@pytest.mark.parametrize("acks_late", [False, True])
def test_task_succeeds_only_after_its_result_is_stored(start, acks_late):
    team = start(task_acks_late=acks_late)
    results = [team.tasks["add"].delay(1, i) for i in range(3)]
    team.fill(5)
    team.start_worker(*ONE_SLOT)
    team.await_log("waits for room")
    time.sleep(8)  # the wait has stalled
    assert (successes(team), team.queue.details()["message_count"]) == (0, 3)
    team.quota(max_bytes=0)
    assert [result.get(PATIENCE) for result in results] == [1, 2, 3]
    assert "returns to its queue" not in team._log.read_text()


def test_retry_at_a_quota_does_not_repeat_its_task(start):
    team = start(task_acks_late=True)
    result = team.tasks["flaky"].delay()
    team.fill(5)
    team.start_worker(*ONE_SLOT)
    team.await_log("waits for room")
    time.sleep(8)  # the wait has stalled
    team.quota(max_bytes=0)
    assert result.get(PATIENCE) == 2
    assert team._log.read_text().count("] received") == 3
