"""The sizes, groups and pauses of batches. Most tests play the node and the runner."""

from unittest.mock import Mock

import pytest
import test_slots
from conftest import PATIENCE

from fastqueue import App, Message, RetryAfter, testing
from fastqueue._engine import _batch_slots, _pauses, _slots
from fastqueue._engine._runners import waiting_in

process = test_slots.process


class Backlog:
    """Always has more jobs than the worker has room for."""

    def __init__(self, process, **options):
        def handle(jobs):
            self.sizes.append(len(jobs))
            if error := self.error(jobs):
                raise error

        handling = App("a").batch(**{"name": "a", "size": 100, "wait": 60, **options})(handle)._handling(())
        self.slots = _batch_slots.BatchSlots(handling, Mock(write=process.writes.append), "jobs", 1, 30, 10, Mock(), lambda: False)
        self.slots.runner = Mock(starts_at_once=1)
        self.writes = process.writes

    def deliver(self, count, attempt=1, group=None, **marks):
        system = {"ApproximateReceiveCount": attempt, "MessageGroupId": group}
        message = {"MessageId": "1", "ReceiptHandle": "1", "Body": "1", "SystemAttributes": system, **marks}
        self.slots.deliver([dict(message) for _ in range(count)], _slots.time.monotonic(), 0)

    def run(self, calls, error=lambda jobs: None, **delivery):
        """Returns the size of each call."""
        self.sizes, self.error = [], error
        for _ in range(calls):
            self.deliver(max(self.slots.room()[0], 0), **delivery)
            self.confirm()
            first = self.slots.take(is_woken=False)
            self.slots.finish(first, self.slots.run(waiting_in(None), first), takes_next=True)
            self.confirm()
        return self.sizes

    def confirm(self):
        while self.writes:
            self.writes.pop(0).done(None)


@pytest.fixture
def backlog(process, monkeypatch):
    for name in ("time", "gate"):
        monkeypatch.setattr(_batch_slots, name, getattr(_slots, name))
    return lambda **options: Backlog(process, **options)


def test_batches_are_full_soon_after_an_outage(backlog):
    sizes = backlog().run(30, attempt=5)
    assert sizes[:4] == [1] * 4 and sizes[-1] == 100


def test_failure_makes_retries_small_again(backlog):
    jobs = backlog()
    jobs.run(30, attempt=5)
    assert jobs.run(3, lambda jobs: OSError(), attempt=5) == [100, 1, 1]


def test_hang_makes_retries_small_again(backlog, process):
    jobs = backlog()
    jobs.run(30, attempt=5)
    jobs.deliver(100, attempt=5)
    jobs.slots.take(is_woken=False)
    for _ in range(2):
        process.wait(jobs.slots, 10)
    jobs.confirm()
    assert jobs.run(1, attempt=5) == [1]


def test_last_attempt_stays_alone(backlog):
    assert set(backlog().run(12, attempt=5, Confirm=True)) == {1}


def test_batch_above_a_token_limit_shrinks(backlog, process):
    jobs = backlog()
    for size in [100] * 5 + [50] * 5 + [25] * 4 + [50]:
        assert jobs.run(1, lambda jobs: len(jobs) > 30 and RetryAfter(2)) == [size]
        process.now += 2


def test_limit_of_requests_keeps_batches_full(backlog, process):
    jobs = backlog()
    for _ in range(6):
        assert jobs.run(1) + jobs.run(11, lambda jobs: RetryAfter(2)) == [100] * 12
        process.now += 2


def test_each_batch_has_one_group(backlog, process):
    jobs, groups = backlog(size=4, by_group=True), []
    for group in ["a", "b", None, "a", "b", "a", "a"]:
        jobs.deliver(1, group=group)
    jobs.sizes, jobs.error = [], lambda batch: groups.append([job.group for job in batch])
    for _ in range(8):
        while first := jobs.slots.take(is_woken=False):
            jobs.slots.finish(first, jobs.slots.run(waiting_in(None), first), takes_next=True)
        process.wait(jobs.slots, 10)
        jobs.confirm()
    assert groups == [["a"] * 4, ["b"] * 2, [None]]


def test_many_groups_neither_wait_for_room_nor_pile_up(backlog):
    jobs, served = backlog(size=4, by_group=True), []
    jobs.sizes, jobs.error, groups = [], lambda batch: served.append(int(batch[0].group)), iter(range(999))
    for _ in range(20):
        while jobs.slots.room()[0] > 0:
            jobs.deliver(1, group=str(next(groups)))
        assert jobs.slots.held <= 9
        first = jobs.slots.take(is_woken=False)
        jobs.slots.finish(first, jobs.slots.run(waiting_in(None), first), takes_next=True)
        jobs.confirm()
    assert served == list(range(20))


@pytest.mark.parametrize(("by_group", "served"), [(False, "a"), (True, "ac")])
def test_group_pause_spares_the_other_groups(fastqueue_client, by_group, served):
    app, done = App("shop"), set()

    @app.batch(size=3, wait=0.2, by_group=by_group)
    def export(jobs):
        for job in sorted(jobs, key=lambda job: job.group):
            if job.group == "b":
                raise RetryAfter(600, pause="group")
            done.add(job.group)

    export.send_many([Message(1, group=group) for group in "abc"])
    app.work(until_empty=True)
    assert done == set(served)


def test_batches_form_by_group_after_a_pause_of_several_groups(fastqueue_client):
    app, batches = App("shop"), []

    @app.batch(size=3, wait=0.2)
    def export(jobs):
        batches.append({job.group for job in jobs})
        if "b" in batches[-1]:
            raise RetryAfter(1, pause="group")

    first, _, last = export.send_many([Message(1, group=group) for group in "abc"])
    with testing.working(app):
        first.result(PATIENCE), last.result(PATIENCE)
    assert batches[0] == set("abc") and {"c"} in batches


def test_pauses_are_logged_once_a_minute(backlog, process, monkeypatch, caplog):
    monkeypatch.setattr(_pauses, "time", _slots.time)
    caplog.set_level("INFO", "fastqueue")
    jobs = backlog(size=2)
    jobs.run(2, lambda batch: RetryAfter(7, pause="group"), group="ada")
    process.now += 60
    jobs.run(2, lambda batch: RetryAfter(9, pause="queue"))
    logged = [one.getMessage() for one in caplog.records if one.levelname == "INFO"]
    assert logged == ['Job 1 in jobs pauses its group "ada" for 7 s', "Job 1 in jobs pauses the queue for 9 s"]
