"""When a stalled Celery worker takes its wait for a deadlock. The tests in limit_tests have real workers."""

from types import SimpleNamespace

import pytest

from fastqueue.celery import _room


@pytest.fixture
def is_deadlocked_at(monkeypatch):
    """Returns a function that judges one wait, which began at the time 0."""
    world = SimpleNamespace(now=0, is_alone=False)
    monkeypatch.setattr(_room, "time", SimpleNamespace(monotonic=lambda: world.now))
    monkeypatch.setattr(_room, "_blocks_dispatch", lambda: True)
    monkeypatch.setattr(_room, "_is_only_worker", lambda _: world.is_alone)
    wait = _room._Wait(None)

    def judge(seconds, *, is_alone):
        world.now, world.is_alone = seconds, is_alone
        return wait.is_deadlocked()

    return judge


def test_only_worker_must_stall_and_then_stay_alone(is_deadlocked_at):
    assert [is_deadlocked_at(seconds, is_alone=True) for seconds in (1, 21, 40, 41)] == [False, False, False, True]


def test_restart_of_another_worker_is_no_deadlock(is_deadlocked_at):
    assert not is_deadlocked_at(100, is_alone=True)
    assert not is_deadlocked_at(115, is_alone=False)
    assert not is_deadlocked_at(125, is_alone=True)  # the time alone begins again
    assert is_deadlocked_at(145, is_alone=True)


def test_shared_queue_is_deadlocked_after_an_hour(is_deadlocked_at):
    assert [is_deadlocked_at(seconds, is_alone=False) for seconds in (21, 3600, 3601)] == [False, False, True]
