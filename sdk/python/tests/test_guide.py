import os
import re
import signal
import subprocess
import sys
from pathlib import Path

from conftest import PATIENCE


def test_programs_of_the_guide(fastqueue_client, tmp_path):
    guide = (Path(__file__).parents[3] / "docs/python.md").read_text()
    guide = re.sub(r"(?s)## Inside a web server.*?\n## ", "## ", guide)  # systemtest/libraries runs those
    programs = re.findall(r"```python\n(# (\w+\.py)\n.*?)```(?:\n```text\n(.*?)```)?", guide, re.DOTALL)
    assert len(programs) == guide.count("```python")
    for code, name, _ in programs:
        (tmp_path / name).write_text(code)

    def start(*arguments):
        return subprocess.Popen([sys.executable, *arguments], cwd=tmp_path, env=os.environ, stdout=subprocess.PIPE, text=True)

    workers = []
    try:
        for _, name, output in programs:
            if name.endswith("worker.py"):
                workers.append(start(name))
                continue
            with start(*(["-m", "pytest", name] if name.startswith("test_") else [name])) as program:
                printed = program.communicate(timeout=PATIENCE)[0]
            assert program.returncode == 0, printed
            assert name.startswith("test_") or printed == output, name
        plain, timed, mixed = workers
        plain.send_signal(signal.SIGTERM)
        assert plain.wait(PATIENCE) == 0
        job = fastqueue_client.queue("resize").send({"name": "b.png"}, keep=60)  # only the timed worker is left for it
        assert job.result(timeout=PATIENCE) == "100-b.png"
        for worker in timed, mixed:
            worker.send_signal(signal.SIGTERM)
            assert worker.wait(PATIENCE) == 0
        assert f"job {job.id} took " in timed.stdout.read()
    finally:
        for worker in workers:
            worker.kill()
            worker.communicate()
