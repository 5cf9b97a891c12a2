import os
import re
import signal
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

from conftest import PATIENCE


def test_programs_with_a_client(fastqueue_client, tmp_path, monkeypatch):
    text = (Path(__file__).parent / "testdata/client_programs.txt").read_text()
    programs = re.findall(r"```python\n(# (\w+\.py)\n.*?)```(?:\n```text\n(.*?)```)?", text, re.DOTALL)
    assert len(programs) == text.count("```python")
    for code, name, _ in programs:
        (tmp_path / name).write_text(code)

    @contextmanager
    def start(*arguments):
        with subprocess.Popen([sys.executable, *arguments], cwd=tmp_path, env=os.environ, stdout=subprocess.PIPE, text=True) as program:
            try:
                yield program
            finally:
                program.kill()

    def run(*arguments):
        with start(*arguments) as program:
            printed = program.communicate(timeout=PATIENCE)[0]
        assert program.returncode == 0, printed
        return printed

    outputs = {name: output for _, name, output in programs}
    senders = {"worker.py": "send.py", "process_worker.py": "send.py", "async_worker.py": "async_send.py"}
    assert {*senders, *senders.values(), "jobs.py", "test_jobs.py"} == set(outputs)
    run("-m", "pytest", "test_jobs.py")
    for name, sender in senders.items():  # one at a time, so that each must run the jobs
        with start(name) as worker:
            assert run(sender) == outputs[sender], name
            worker.send_signal(signal.SIGTERM)
            worker.communicate(timeout=PATIENCE)
        assert worker.returncode == 0, name
