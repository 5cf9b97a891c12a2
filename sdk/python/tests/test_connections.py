"""What only Python can do to the connections of a client. systemtest/producers checks their bounds."""

import asyncio
import gc
import os
import threading

import pytest
from conftest import PATIENCE

from fastqueue import AsyncClient
from fastqueue._net._lanes import WIDTH


@pytest.mark.filterwarnings("ignore::ResourceWarning")
@pytest.mark.parametrize("in_threads", [False, True])
def test_old_event_loops_keep_no_files(queue, in_threads):
    jobs = AsyncClient().queue("jobs")

    def send():
        asyncio.new_event_loop().run_until_complete(jobs.send(1))

    gc.collect()
    before = len(os.listdir("/dev/fd"))
    for _ in range(10):
        if in_threads:
            thread = threading.Thread(target=send)
            thread.start()
            thread.join()
        else:
            send()
    asyncio.run(jobs.send(1))
    gc.collect()
    assert len(os.listdir("/dev/fd")) < before + 5


def test_cancelled_calls_leave_their_lane(queue):
    async def main():
        jobs = AsyncClient().queue("jobs")
        calls = [asyncio.create_task(jobs.details()) for _ in range(3 * WIDTH)]
        for part in (calls[:WIDTH], calls[WIDTH:]):  # the second part has just got its turn, or still waits
            await asyncio.sleep(0)
            for call in part:
                call.cancel()
        await asyncio.wait(calls)
        await asyncio.wait_for(jobs.send(1), PATIENCE)

    asyncio.run(main())
