"""What a worker sets up in each of its processes."""

import asyncio
import logging
import subprocess
import sys
from contextlib import asynccontextmanager, contextmanager

import pytest
from conftest import PATIENCE

from fastqueue import App, InvalidError, add_job_fields, testing

JOBS = """
import asyncio, contextlib, logging, sys
from fastqueue import App
@contextlib.asynccontextmanager
async def lifespan(app):
    app.loop, task = asyncio.get_running_loop(), asyncio.current_task()
    yield
    print("closed", task is asyncio.current_task(), file=sys.stderr)
app = App("a", lifespan=lifespan)
@app.job(processes=1)
async def render(job):
    logging.warning("rendering")
    return [app.loop is asyncio.get_running_loop(), "entry" in sys.modules]
"""
ENTRY = """
import fastqueue, logging
fastqueue.add_job_to_logs()
logging.basicConfig(format="%(job_id)s %(job_queue)s %(job_attempt)s %(job_group)s %(message)s")
logging.warning("starting", extra={"job_id": "own"})
from jobs import app
"""


def test_lifespan_closes_after_the_drain(fastqueue_client, monkeypatch, caplog):
    @contextmanager
    def lifespan(app):
        events.append(app.name)
        yield
        events.append("closed")

    app, events = App("a", lifespan=lifespan), []

    @app.job
    def stops(job):
        worker.stop()
        events.append(add_job_fields(None, "info", {}))
        raise ValueError("no template")

    job, worker = stops.send(), app.worker(handle_signals=False)
    for name in list(logging.root.manager.loggerDict):  # as dictConfig does
        monkeypatch.setattr(logging.getLogger(name), "disabled", True)
    worker.run()
    assert events == ["a", {"job_id": job.id, "job_queue": "a.stops", "job_attempt": 1}, "closed"]
    assert "no template" in caplog.text and add_job_fields(None, "info", {}) == {}


def test_logger_that_is_disabled_by_name_stays_silent(fastqueue_client, caplog, monkeypatch):
    app = App("a")

    @app.job
    def stops(job):
        worker.stop()
        raise ValueError("private")

    stops.send()
    worker = app.worker(handle_signals=False)
    monkeypatch.setattr(logging.getLogger("fastqueue"), "disabled", True)
    worker.run()
    assert "private" not in caplog.text


def test_async_test_shares_its_loop(fastqueue_client):
    @asynccontextmanager
    async def lifespan(app):
        await asyncio.sleep(0.02)
        loops.append(asyncio.get_running_loop())
        yield
        loops.clear()

    app, loops = App("a", lifespan=lifespan), []

    @app.job
    async def query(job):
        fields = await job.step_async("log", asyncio.to_thread, add_job_fields, None, "info", {}, timeout=PATIENCE)
        return loops == [asyncio.get_running_loop()] and fields["job_id"] == job.id

    async def test():
        async with testing.working(app):
            assert loops == [asyncio.get_running_loop()]
            assert await (await query.send_async()).result(PATIENCE)
        assert not loops

    asyncio.run(test())


def test_lifespan_that_fails_costs_no_attempt(fastqueue_client):
    async def lifespan(app):
        raise OSError("no database")
        yield

    with pytest.raises(InvalidError, match="@asynccontextmanager"):
        App("a", lifespan=lifespan)
    app = App("a", lifespan=asynccontextmanager(lifespan))
    job = app.job(lambda job: 1, name="mail").send()
    with pytest.raises(InvalidError, match=r"takes no job.*no database"), testing.working(app):
        pytest.fail("the block must not begin")
    assert (job.status().state, job.status().attempts) == ("ready", 0)


@pytest.mark.parametrize("flags", [[], ["--import-in-children", "--reload"]])
def test_child_process(fastqueue_client, tmp_path, flags):
    (tmp_path / "jobs.py").write_text(JOBS)
    (tmp_path / "entry.py").write_text(ENTRY)
    job = fastqueue_client.queue("a.render").create().send(1, keep=600, group="ada")
    command = [sys.executable, "-m", "fastqueue", "work", "entry:app", *flags]
    with subprocess.Popen(command, cwd=tmp_path, stderr=subprocess.PIPE, text=True) as worker:
        try:
            assert job.result(PATIENCE) == [True, bool(flags)]
        finally:
            worker.terminate()
            print(log := worker.communicate(timeout=PATIENCE)[1])
    assert (log.count("closed True"), log.count("do not import")) == (2, not flags)
    assert f"{job.id} a.render 1 ada rendering" in log and "own - - - starting" in log
