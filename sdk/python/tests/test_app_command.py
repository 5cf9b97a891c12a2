"""python -m fastqueue, and programs with an App."""

import json
import re
import subprocess
import sys
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from pathlib import Path

import pytest
from conftest import PATIENCE, eventually

from fastqueue._app._command import main
from fastqueue.testing import _free_address

JOBS = """
import os, time
from fastqueue import App
app = App("a")
print("imported")
@app.job(max_attempts=1)
def slow(job):
    print("begun", flush=True)
    while not os.path.exists("released"):
        time.sleep(0.02)
    return ["first", job.attempt]
"""


@pytest.fixture(autouse=True)
def folder(fastqueue_client, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("jobs.py").write_text(JOBS)


def python(*arguments):
    return subprocess.check_output([sys.executable, *arguments], text=True, timeout=PATIENCE)


@contextmanager
def work(*flags):
    command = [sys.executable, "-m", "fastqueue", "work", "jobs:app", *flags]
    with open("log", "w") as log, subprocess.Popen(command, stdout=log, stderr=log) as worker:
        try:
            yield worker
            assert worker.wait(PATIENCE) == 0
        finally:
            worker.kill()
            print(Path("log").read_text())


def await_log(text, times=1):
    eventually(lambda: Path("log").read_text().count(text) >= times)


def probe(port, path):
    with closing(HTTPConnection(f"127.0.0.1:{port}", timeout=PATIENCE)) as connection:
        connection.request("GET", path)
        return connection.getresponse().status


@pytest.fixture
def port():
    return _free_address().partition(":")[2]


@pytest.mark.parametrize(
    ("arguments", "text"),
    [
        ("work absent:app", "no module absent.*PYTHONPATH"),
        ("work jobs.py", "write shop.jobs:app"),
        ("sync jobs:slow", 'no App named "slow"'),
        ("export broken:app", "Cannot import broken"),
        ("work jobs:app --only slow,slw", 'Did you mean "a.slow"'),
        ("work jobs:app --health-port 70000", "65,535"),
        ("work jobs:app --health-port {taken}", "Cannot open the health port"),
        ("work jobs:app --reload", r"fastqueue\[reload\]"),
    ],
)
def test_bad_input(arguments, text, monkeypatch, tmp_path, fastqueue_node):
    Path("broken.py").write_text("import absent")
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setitem(sys.modules, "watchfiles", None)
    monkeypatch.setattr(sys, "argv", ["fastqueue", *arguments.format(taken=fastqueue_node.url.split(":")[2]).split()])
    with pytest.raises(SystemExit, match=text):
        main()
    sys.modules.pop("jobs", None)


def test_export_prints_only_json(monkeypatch, no_node):
    monkeypatch.setenv("FASTQUEUE_URL", no_node)
    assert json.loads(python("-m", "fastqueue", "export", "jobs:app"))["queues"][0]["name"] == "a.slow"


def test_worker_without_a_node(monkeypatch, no_node, port):
    monkeypatch.setenv("FASTQUEUE_URL", no_node)
    with work("--health-port", port) as worker:
        for text in no_node, "FASTQUEUE_URL", "fastqueue dev":
            await_log(text)
        assert [probe(port, path) for path in ("/health", "/ready", "/")] == [200, 503, 404]
        worker.terminate()


def test_worker_keeps_trying_and_is_ready_until_it_drains(fastqueue_client, port, lossy, monkeypatch):
    monkeypatch.setenv("FASTQUEUE_URL", lossy(b'"changes"')[0])
    with work("--health-port", port) as worker:
        await_log("keeps trying")
        await_log("Working on a.slow")
        assert probe(port, "/ready") == 200
        sent = fastqueue_client.queue("a.slow").send(None)
        await_log("begun")
        worker.terminate()
        await_log("Stopping")
        assert (probe(port, "/health"), probe(port, "/ready")) == (200, 503)
        Path("released").touch()
    assert sent.status().state == "done"


def test_probes_fail_while_the_event_loop_is_blocked(fastqueue_client, port):
    impatient = "from fastqueue._app import _work\n_work._BLOCKED_SECONDS = 0.5"
    Path("jobs.py").write_text(JOBS.replace("def slow", "async def slow") + impatient)
    with work("--health-port", port) as worker:
        await_log("Working on")
        fastqueue_client.queue("a.slow").send(None)
        await_log("begun")
        eventually(lambda: probe(port, "/health") == probe(port, "/ready") == 503)
        await_log("blocked for a minute")
        Path("released").touch()
        eventually(lambda: probe(port, "/health") == 200)
        worker.terminate()


def test_subprocess_of_a_test_without_the_fixture(monkeypatch, capfd):
    with monkeypatch.context() as patch, pytest.raises(subprocess.CalledProcessError):
        patch.delenv("PYTEST_FASTQUEUE")
        python("-m", "fastqueue", "sync", "jobs:app")
    assert "fastqueue_client" in capfd.readouterr().err


def test_reload_survives_a_syntax_error_and_uses_no_attempt(fastqueue_client):
    queue = fastqueue_client.queue("a.slow")
    with work("--reload") as worker:
        await_log("Working on")
        sent = queue.send(None)
        await_log("begun")
        Path("jobs.py").write_text(JOBS + "def")
        await_log("SyntaxError")
        await_log("Save a file")
        assert sent.status().state == "ready"
        Path("released").touch()
        Path("jobs.py").write_text(JOBS.replace("first", "second").replace("attempts=1", "attempts=2"))
        assert sent.result(PATIENCE) == ["second", 1] and queue.details()["max_attempts"] == 2
        worker.terminate()


def test_reload_works_after_a_refused_sync(fastqueue_client):
    assert python("-m", "fastqueue", "sync", "jobs:app") == "imported\ncreate queue a.slow\n"
    fastqueue_client.queue("a.slow").send(None)
    Path("jobs.py").write_text(JOBS.replace("def slow", "def renamed"))
    with work("--reload") as worker:
        await_log("starts without a sync")
        await_log("Working on a.renamed")
        worker.terminate()


def test_script_with_a_fork_and_child_processes():
    Path("script.py").write_text("""
from __future__ import annotations
import dataclasses, os
from fastqueue import App, Job
app = App("a")
@app.job(processes=1, key=lambda doc: doc.id, if_exists="once")
def where(job: Job[Doc]) -> Doc:
    return Doc(os.getpid())
@dataclasses.dataclass
class Doc:
    id: int
if __name__ == "__main__":
    where.send(Doc(1))
    if not os.fork():
        where.send(Doc(2))
        os._exit(0)
    os.wait()
    app.work(until_empty=True)
    print([where.job(key).result(1).id != os.getpid() for key in (1, 2)])
""")
    assert python("script.py") == "[True, True]\n"


def test_guide():
    guide = (Path(__file__).parents[3] / "docs/python.md").read_text()
    programs = re.findall(r"```python\n(# (\w+\.py).*?)```(?:\n```text\n(.*?)```)?", guide, re.DOTALL)
    assert len(programs) == guide.count("```python")

    def save(blocks):
        for file in {name for _, name, _ in blocks}:
            Path(file).write_text("".join(code for code, name, _ in blocks if name == file))

    save(programs[:2])
    with work() as worker:
        assert python("send.py") == programs[1][2]
        worker.terminate()

    save(programs)
    assert python("plain.py") == programs[-1][2]
    assert "3 passed" in python("-m", "pytest", "test_jobs.py")
    assert "create schedule shop.report\n" in python("-m", "fastqueue", "sync", "jobs:app", "--prune")
    reader = """
from jobs import *
order = Order("17", [])
for job_type in pack, invoice, checkout:
    job_type.send(order)
assert invoice.send(order).duplicate
app.work(until_empty=True)
assert invoice.job("17").status().state == "done"
"""
    printed = python("-c", reader)
    assert "empty order" in printed and "receipt for" in printed
