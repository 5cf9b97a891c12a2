"""A project that is built from the code blocks of a guide, and its processes."""

import os
import re
import signal
import subprocess
import time
from contextlib import suppress
from pathlib import Path

PATIENCE = 90  # seconds; only a failing test waits that long
HERE = Path(__file__).parent


def eventually(look):
    deadline = time.monotonic() + PATIENCE
    while not look():
        assert time.monotonic() < deadline
        time.sleep(0.2)


def addition(name):
    return (HERE / "additions" / name).read_text()


class Guide:
    def __init__(self, page):
        text = (HERE.parents[2] / page).read_text()
        self.commands = [block.strip() for block in re.findall(r"```sh\n(.*?)```", text, re.DOTALL)]
        self.files = dict(re.findall(r"```python\n# (\S+\.py)\n(.*?)```", text, re.DOTALL))
        assert len(self.files) == text.count("```python")


class Process(subprocess.Popen):
    def __init__(self, script, log, **options):
        self._log = log
        with log.open("w") as output:
            command = ["bash", "-eo", "pipefail", "-c", script]
            super().__init__(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, start_new_session=True, **options)

    def output(self):
        return self._log.read_text()

    def wait_for(self, text):
        eventually(lambda: text in self.output() or self.poll() is not None)
        assert text in self.output()

    def stop(self):
        assert self.poll() is None
        self.terminate()
        return self.wait(PATIENCE)


class Project:
    def __init__(self, folder, env):
        self.folder, self.env, self.processes = folder, env, []

    def write(self, name, code, mode="w"):
        (self.folder / name).parent.mkdir(exist_ok=True)
        with (self.folder / name).open(mode) as file:
            file.write(code)

    def append(self, name, code):
        self.write(name, code + "\n", "a")

    def replace(self, name, old, new):
        code = (self.folder / name).read_text()
        assert old in code
        self.write(name, code.replace(old, new))

    def _spawn(self, script):
        log = self.folder / f"{len(self.processes)}.log"
        self.processes.append(Process(script, log, cwd=self.folder, env=self.env))
        return self.processes[-1]

    def start(self, command):
        return self._spawn("exec " + command)

    def run(self, script, exit_code=0):
        process = self._spawn(script)
        assert process.wait(PATIENCE) == exit_code
        return process.output()

    def output(self):
        return "\n".join(f"$ {process.args[-1]}\n{process.output()}" for process in self.processes)

    def close(self):
        for process in self.processes:
            if process.returncode is None:
                with suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
                process.wait()
        print(self.output())  # pytest shows it after a failure
