import asyncio
import itertools
import threading
import time
from unittest.mock import Mock

import pytest
from conftest import PATIENCE, eventually

from fastqueue import Client, InvalidError, Worker
from fastqueue._engine._share import Share


@pytest.fixture
def queues(fastqueue_client):
    return [fastqueue_client.queue(name).create() for name in "abc"]


def run(queues, handler, **options):
    worker = Worker(until_empty=True, **options)
    for queue in queues:
        worker.add(queue, handler)
    worker.run()
    return worker


def test_queues_together_use_the_slots_and_no_more(queues):
    together, lock, running, most = threading.Barrier(4), threading.Lock(), set(), []

    def handle(job):
        with lock:
            running.add(job)
            most.append(len(running))
        together.wait(PATIENCE)
        running.remove(job)

    for queue, jobs in zip(queues, (200, 40, 0), strict=True):
        queue.send_many(range(jobs))
    run(queues, handle, concurrency=4)
    assert (max(most), len(most)) == (4, 240)


@pytest.mark.parametrize("own_limit", [1, 2])
def test_queues_share_a_thread_for_each_slot_unless_one_has_a_lower_limit(fastqueue_client, own_limit):
    worker, ran = Worker(concurrency=4, until_empty=True), []

    def handle(job):
        ran.append((job.queue, threading.current_thread(), threading.current_thread().name))
        time.sleep(0.001)

    for number in range(40):
        queue = fastqueue_client.queue(f"q{number}").create()
        queue.send_many(range(4))
        worker.add(queue, handle, concurrency=4 if number else own_limit)
    worker.run()
    own = {thread for queue, thread, _ in ran if queue == "q0"}
    shared = {thread for queue, thread, _ in ran if queue != "q0"}
    assert (len(ran), own & shared) == (160, set())
    assert len(own) <= own_limit and len(shared) <= 4
    assert all(name == f"fastqueue-{queue}" for queue, _, name in ran)


def test_jobs_that_lend_all_slots_leave_a_thread_for_the_full_queue(queues):
    orders, mails, mailed = queues[0], queues[1].update(max_length=1), []
    orders.send_many(range(6))
    mails.send(-1)

    def order(job):
        job.step("mail", job.send, mails, job.data)

    worker = Worker(concurrency=2, order="added")
    worker.add(orders, order).add(mails, lambda job: mailed.append(job.data) or (len(mailed) == 7 and worker.stop()))
    deadline = threading.Timer(PATIENCE, worker.stop)
    deadline.start()
    worker.run()
    deadline.cancel()
    assert sorted(mailed) == list(range(-1, 6))


@pytest.mark.parametrize(("order", "wanted"), [("turns", "acacac"), ("added", "aaaccc")])
def test_order_without_fetching_for_a_slot_that_is_taken(queues, order, wanted, monkeypatch):
    ran, fetched, members, plan = [], [], {}, Share._plan

    def plan_patiently(share, now):
        """Waits for a queue that has jobs, however late a busy machine delivers them."""
        for member, offer in share._offers.items():
            members[member.queue] = member
            if member.queue != "b" and member.delivered < 3 and offer.size > 0:
                offer.since = now
        plan(share, now)

    def handle(job):
        ran.append(job.queue)
        eventually(lambda: members[job.queue].load()[2] == 0)  # a job that has just begun counts as short, which allows a prefetch
        fetched.append(6 - sum(queue.details()["ready"] for queue in queues))

    monkeypatch.setattr(Share, "_plan", plan_patiently)
    for queue in queues[::2]:
        queue.send_many(range(3))
    run(queues, handle, concurrency=1, order=order)
    assert ("".join(ran), fetched) == (wanted, [1, 2, 3, 4, 5, 6])


def test_short_jobs_of_one_queue_do_not_starve_another(queues):
    ran = []
    for queue in queues[:2]:
        queue.send_many(range(3000))
    run(queues, lambda job: ran.append(job.queue), concurrency=2)
    assert len(ran) == 6000 and len(list(itertools.groupby(ran))) > 3


def test_a_queue_fetches_ahead_only_while_the_others_are_empty():
    async def check():
        share = Share(10, True, Mock(), Mock())
        busy = Mock(concurrency=10, held=0, load=lambda: (0, 0, 30), own_room=lambda: (10, 20))
        other = Mock(concurrency=10, held=0, load=lambda: (0, 0, 0), own_room=lambda: (10, 0))
        share.add(busy)
        share.add(other)
        for now in range(4):  # neither fills its offer
            share._plan(now)
        assert share.room(busy) == (10, 20)
        share.deliver(busy, 10)
        share.deliver(other, 10)
        assert share.room(busy) == (10, 0)

    asyncio.run(check())


@pytest.mark.parametrize(("begun", "offer"), [(1, 4), (0, 0)])
def test_a_queue_that_cannot_fill_an_offer_shares_those_of_others_while_its_jobs_begin(begun, offer):
    async def check():
        share = Share(4, True, Mock(), Mock())
        first, fifo, last = (Mock(concurrency=4, held=0, load=lambda: (0, 0, 0), own_room=lambda: (4, 0)) for _ in range(3))
        for one in fifo, first, last:
            share.add(one)
        share._plan(0)
        share.deliver(fifo, 1)
        fifo.load = lambda: (0, 0, begun)
        share.begin(fifo, 0)
        assert [share.room(one)[0] for one in (first, fifo, last)] == [4, offer, 0]
        share.deliver(first, 4)
        share.begin(first, 1)
        share.begin(fifo, 2)  # out of turn, so the next turn is still that of the last queue
        assert [share.room(one)[0] for one in (first, last)] == [0, 4]

    asyncio.run(check())


def test_until_empty_follows_jobs_but_skips_paused_and_delayed_ones(queues, fastqueue_client, key_with):
    paused = fastqueue_client.queue("paused").create(paused=True)
    paused.send(1)
    queues[0].send(1, delay=3600)
    queues[2].send(2)
    client, ran = Client(api_key=key_with("receive *", "send a", "send b")), []

    def handle(job):
        ran.append(job.queue)
        if job.data:
            job.send("ab"[job.data - 1], job.data - 1)

    run([client.queue(name) for name in ("a", "b", "c", "paused")], handle)
    assert ran == ["c", "b", "a"]


@pytest.mark.parametrize(
    "options", [{"concurrency": 0}, {"order": "added"}, {"order": "random"}, {"until_empty": 1}, {"middleware": print}]
)
def test_wrong_option(options):
    with pytest.raises(InvalidError, match=next(iter(options))):
        Worker(**options)
