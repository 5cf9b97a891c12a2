"""Many queues with ten shared slots, in virtual time. The tests play the node, the stream and the runners."""

import asyncio
import math
from collections import deque
from types import SimpleNamespace

import pytest

from fastqueue._engine import _gate, _saves, _share, _slots

SLOTS = 10
RECEIVE_MS = 4


class Queue:
    """A queue with its subscription. Like a node, it receives for the credit that it knew at the start of the receive."""

    starts_at_once = 1

    def __init__(self, worker, number, jobs):
        self.worker, self.number, self.ready = worker, number, jobs
        self.pushed = self.credit = self.asked = self.due_ms = 0
        self.slots = _slots.Slots(self, f"q{number}", SLOTS, 30, math.inf, print, bool, worker.share)
        self.slots.runner = self

    def wake(self, times=0):
        self.worker.woken.extend([self] * times)

    def write(self, write):
        self.ready += write.action == "ReturnMessage"
        self.worker.returned += write.action == "ReturnMessage"
        self.worker.written.append(write)

    def receive(self, now_ms):
        if self.asked and self.ready and now_ms >= self.due_ms:
            count, self.asked = min(self.asked, self.ready), 0
            if self.pushed + count <= self.credit:
                self.ready, self.pushed = self.ready - count, self.pushed + count
                self.slots.deliver([{"MessageId": "id", "ReceiptHandle": "handle"} for _ in range(count)], now_ms / 1000)

    def set_credit(self, now_ms):
        self.credit = self.pushed + sum(self.slots.room())
        if not 0 < self.asked <= self.credit - self.pushed:
            self.asked, self.due_ms = max(self.credit - self.pushed, 0), now_ms + RECEIVE_MS


class Simulation:
    def __init__(self):
        self.now_ms = self.returned = self.most_waiting = 0
        self.woken, self.written, self.order = deque(), [], []

    async def _run(self, jobs, job_ms, takes_turns, begun):
        self.share = _share.Share(SLOTS, takes_turns, bool, bool)
        queues = [Queue(self, number, count) for number, count in enumerate(jobs)]
        running = deque()
        while len(self.order) < begun and self.now_ms < 20_000:
            while running and running[0][0] <= self.now_ms:
                _, queue, lease = running.popleft()
                queue.slots.finish(lease, _slots.Outcome("DeleteMessage", ""), takes_next=False)
            for queue in queues:
                queue.receive(self.now_ms)
                if self.now_ms % 100 == 0:
                    queue.slots.check(self.now_ms / 1000)
            while self.woken:
                if lease := (queue := self.woken.popleft()).slots.take(is_woken=True):
                    running.append((self.now_ms + job_ms(len(self.order)), queue, lease))
                    self.order.append(queue.number)
            running = deque(sorted(running, key=lambda one: one[0]))
            assert len(running) <= SLOTS
            self.most_waiting = max(self.most_waiting, sum(queue.pushed for queue in queues) - len(self.order) - self.returned)
            while self.written:
                self.written.pop().done(None)
            for queue in queues:
                queue.set_credit(self.now_ms)
            await asyncio.sleep(0)
            self.now_ms += 1

    def run(self, jobs, job_ms, takes_turns=True, begun=None):
        """Returns the time at which all jobs have begun, or the given number."""
        asyncio.run(self._run(jobs, job_ms if callable(job_ms) else lambda _: job_ms, takes_turns, begun or sum(jobs)))
        return self.now_ms


@pytest.fixture
def worker(monkeypatch):
    simulation = Simulation()
    for module in (_gate, _saves, _share, _slots):
        monkeypatch.setattr(module, "time", SimpleNamespace(monotonic=lambda: simulation.now_ms / 1000))
    monkeypatch.setattr(_slots, "gate", _gate.Gate())
    monkeypatch.setattr(_slots.Slots, "_heartbeat", lambda *_: None)
    return simulation


@pytest.mark.parametrize("jobs", [[5] * 200, [10] * 100, [200] * 5, [1000] + [0] * 199], ids=["200", "100", "5", "one of 200"])
def test_short_jobs_keep_the_slots_busy_and_begin_soon(worker, jobs):
    assert worker.run(jobs, job_ms=5) < 750  # 500 without any pause
    assert (worker.returned, worker.most_waiting <= 400) == (0, True)


@pytest.mark.parametrize("takes_turns", [True, False])
def test_new_worker_finds_the_job_of_its_last_queue(worker, takes_turns):
    assert worker.run([0] * 199 + [1], job_ms=5, takes_turns=takes_turns) < (250 if takes_turns else 400)


def test_long_jobs_take_turns_and_none_is_fetched_in_vain(worker):
    worker.run([100] * 5, job_ms=lambda number: 200 + number * 7 % 50, begun=100)
    assert (worker.most_waiting, worker.returned) == (0, 0)
    assert min(map(worker.order.count, range(5))) >= 10


def test_jobs_that_a_search_has_fetched_in_vain_go_back_once(worker):
    worker.run([0] * 20 + [100] * 20, job_ms=lambda number: 1000 + number * 7 % 50, begun=30)
    assert 0 < worker.returned <= 20 * SLOTS
    assert worker.returned == worker.most_waiting


def test_added_order_holds_for_short_jobs(worker):
    worker.run([0, 0, 0, 0, 300, 300], job_ms=20, takes_turns=False)
    assert worker.order == [4] * 300 + [5] * 300
