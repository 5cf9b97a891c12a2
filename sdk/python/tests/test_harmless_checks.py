"""A check for a mistake must neither change a correct program nor warn about it."""

import enum
import subprocess
import sys
from collections import defaultdict
from dataclasses import dataclass
from datetime import date, datetime, time
from typing import Annotated
from uuid import uuid4

import pytest
from conftest import PATIENCE
from pydantic import BaseModel, Field, PlainSerializer, PlainValidator, field_validator, model_validator

from fastqueue import App, Job, Worker, testing

calls = []


@pytest.fixture(autouse=True)
def _forget_calls():
    calls.clear()


def python(program):
    return subprocess.check_output([sys.executable, "-c", program], text=True, timeout=3 * PATIENCE)


class Patch(BaseModel):
    name: str = ""

    @field_validator("name")
    @classmethod
    def note(cls, name):
        calls.append(name)
        return name


def test_job_that_asks_for_unset_fields_runs_no_more_validators():
    app, patch, counts = App("a"), Patch(name="Ada"), []

    @app.job
    def update(job: Job[Patch]):
        return job.data.model_dump(exclude_unset=True)

    for target in update, app.remote("other", Patch):
        calls.clear()
        with testing.recording():
            target.send(patch)
        counts.append(len(calls))
    assert counts[0] == counts[1] > 0


@dataclass
class Compared:
    def __eq__(self, other):
        if not isinstance(other, type):  # inspect.signature compares with classes
            calls.append(other)
        return isinstance(other, Compared)

    def __hash__(self):
        return 0

    def __call__(self, job):
        pass


def test_step_value_is_not_compared(warnings):
    assert testing.run(lambda job: job.step("s", lambda: [Compared()]), 1).result == [{}]
    assert not calls and warnings("value[0] would arrive")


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


def test_handlers_are_not_compared(queue, warnings):
    Worker().add(queue, Compared()).add(queue, Compared())
    assert not calls and not warnings()


def test_annotation_is_not_evaluated(queue, warnings):
    def handle(job: "Job[Annotated[Patch, calls.append(1)]]"):
        pass

    Worker().add(queue, handle)
    assert not calls and warnings("expects a Patch")


class Status(enum.Enum):
    PAID = "paid"

    def __eq__(self, other):
        return self.value == getattr(other, "value", other)

    def __hash__(self):
        return hash(self.value)


@pytest.mark.parametrize("value", [{"id": uuid4()}, defaultdict(int, a=1), enum.StrEnum("Size", "S").S, (Status.PAID,)])
def test_step_value_that_keeps_its_meaning(monkeypatch, value):
    monkeypatch.setenv("FASTQUEUE_STRICT", "1")
    assert testing.run(lambda job: job.step("s", lambda: value), 1).error is None


@pytest.mark.parametrize("value", [datetime(2030, 1, 1), date(2030, 1, 1), time(7)])
def test_time_that_the_handler_converts_back(monkeypatch, value):
    monkeypatch.setenv("FASTQUEUE_STRICT", "1")
    run = testing.run(lambda job: value.fromisoformat(job.step("s", lambda: value)) == value, 1)
    assert (run.error, run.result) == (None, True)


class Aliased(BaseModel):
    title: str = Field(validation_alias="name")


class ByName(BaseModel, populate_by_name=True):
    name: str = Field(alias="title")


class Converted(BaseModel):
    title: str

    @model_validator(mode="before")
    @classmethod
    def convert(cls, data):
        return {"title": data["name"]}


@pytest.mark.parametrize("reader", [Aliased, ByName, Converted])
def test_subscriber_that_maps_the_fields_itself(warnings, reader):
    app = App("a")

    @app.job(on=[app.topic("changed", Patch)])
    def index(job: Job[reader]):
        pass

    app.export()
    assert not warnings()


def test_entry_module_without_setup(fastqueue_client, tmp_path, monkeypatch):
    monkeypatch.setenv("FASTQUEUE_STRICT", "1")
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
    with subprocess.Popen([sys.executable, "-m", "fastqueue", "work", "entry:app"], cwd=tmp_path) as worker:
        try:
            assert job.result(PATIENCE) == "done"
        finally:
            worker.terminate()
