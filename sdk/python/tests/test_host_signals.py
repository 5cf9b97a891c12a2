"""Workers in an application that has its own signal handlers."""

import asyncio
import signal
import sys

import pytest
from conftest import eventually

from fastqueue import AsyncClient, Worker


@pytest.fixture
def on_sigterm():
    before = signal.getsignal(signal.SIGTERM)
    yield lambda handler: signal.signal(signal.SIGTERM, lambda *_: handler())
    signal.signal(signal.SIGTERM, before)


def test_application_gets_the_signal_after_all_workers(queue, fastqueue_client, on_sigterm, caplog):
    job, states = queue.send(1), []
    fastqueue_client.queue("idle").create()
    on_sigterm(lambda: states.append(job.status().state))

    async def main():
        async def handle(job):
            signal.raise_signal(signal.SIGTERM)
            await idle
            await asyncio.to_thread(eventually, lambda: "signal handler is called only when" in caplog.text)

        idle = asyncio.create_task(AsyncClient().queue("idle").work(handle))
        await AsyncClient().queue("jobs").work(handle)

    asyncio.run(main())
    assert states == ["done"]


def test_handler_that_exits_waits_for_the_jobs(queue, on_sigterm):
    job, worker = queue.send(1), Worker()
    on_sigterm(lambda: sys.exit(3))

    def handle(job):
        signal.raise_signal(signal.SIGTERM)
        eventually(worker._is_stopped)
        job.sleep(0.05)

    with pytest.raises(SystemExit, match="3"):
        worker.add(queue, handle).run()
    assert job.status().state == "done"


def test_signals_can_be_left_to_the_application(queue):
    job, before = queue.send(1), signal.getsignal(signal.SIGTERM)

    async def main():
        async def handle(job):
            task.cancel()
            return signal.getsignal(signal.SIGTERM) is before

        task = asyncio.create_task(AsyncClient().queue("jobs").work(handle, handle_signals=False))
        await asyncio.wait([task])

    asyncio.run(main())
    assert job.result(0) is True
