"""A check for a mistake must neither change a correct program nor warn about it."""

import subprocess
import sys
from typing import Annotated

import pytest
from conftest import PATIENCE
from pydantic import BaseModel, PlainSerializer, PlainValidator

from fastqueue import App, testing


def python(program):
    return subprocess.check_output([sys.executable, "-c", program], text=True, timeout=3 * PATIENCE)


class Version:
    def __init__(self, text):
        self.text = text

    def __eq__(self, other):
        raise NotImplementedError

    __hash__ = None


as_text = PlainSerializer(lambda one: getattr(one, "text", one))


class Release(BaseModel):
    version: Annotated[Version, PlainValidator(Version), as_text]


@pytest.mark.parametrize("version", [Version("1"), "1"])
def test_comparison_that_raises_fails_no_send(version):
    remote = App("a").remote("b", Release)
    with testing.recording() as sent:
        remote.send(Release.model_construct(version=version))
    assert len(sent) == 1


def test_entry_module_without_setup(fastqueue_client, tmp_path):
    (tmp_path / "jobs.py").write_text("""
import fastqueue
app = fastqueue.App("a")
@app.job(processes=1)
def render(job):
    return "done"
""")
    (tmp_path / "entry.py").write_text("""
"The worker."
from jobs import app
__all__ = ["app"]
if __name__ == "__main__":
    app.work()
""")
    job = fastqueue_client.queue("a.render").create().send(1, keep=600)
    with subprocess.Popen([sys.executable, "-m", "fastqueue", "work", "entry:app"], cwd=tmp_path, stderr=subprocess.PIPE) as worker:
        try:
            assert job.result(PATIENCE) == "done"
        finally:
            worker.terminate()
        assert b"do not import" not in worker.stderr.read()
