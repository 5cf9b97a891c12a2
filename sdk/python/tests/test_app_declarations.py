"""What an App does without a node."""

from __future__ import annotations

import pickle
import re
import subprocess
import sys
from dataclasses import dataclass
from datetime import UTC
from pathlib import Path
from uuid import UUID
from zoneinfo import ZoneInfo

import pydantic
import pytest

from fastqueue import App, Dead, InvalidError, Job, testing

early = App("early")


@dataclass
class Folder:
    docs: list[Doc]


@early.job
def first(job: Job[Folder]) -> str:
    return job.data.docs[0].id


@early.job(key=lambda doc: doc.id, debounce=3, group=lambda doc: 7)
async def index(job: Job[Doc]) -> Doc:
    return Doc(f"{job.data.id} {job.key} {job.group}")


@dataclass
class Doc:
    id: str


def handle(job: Job[Doc]) -> None: ...
def without_job(doc: Doc) -> None: ...


@pytest.mark.parametrize(
    ("options", "text"),
    [
        ({"max_attemps": 3}, 'Did you mean "max_attempts"'),
        ({"max_attempts": "3"}, "max_attempts must be int"),
        ({"max_attempts": True}, "max_attempts must be int"),
        ({"name": "a b"}, "letters, digits"),
        ({"name": "a" * 80}, "1 to 80"),
        ({"name": "taken"}, "declared twice"),
        ({"key": str}, "once.*ignore.*replace"),
        ({"key": "id", "debounce": 1}, "a function of the payload"),
        ({"key": str, "if_exists": "skip"}, "if_exists must be"),
        ({"debounce": 1}, "needs key"),
        ({"key": str, "debounce": 1, "if_exists": "once"}, "cannot be combined"),
        ({"on": "a.b"}, "a list of topics"),
        ({"on": [index]}, "no jobs"),
        ({"on": ["a.b"], "group": str}, "app.topic"),
        ({"on_dead": index}, r"Job\[Dead"),
        ({"cron": "* * * * *"}, "cron sends no payload"),
        ({"time_zone": "UTC"}, "needs cron"),
        ({"processes": 2, "concurrency": 3}, "without concurrency"),
        ({"middleware": [handle]}, "contextmanager"),
    ],
)
def test_mistake_fails_at_the_declaration(options, text):
    app = App("docs")
    app.topic("taken")
    with pytest.raises(InvalidError, match=text):
        app.job(**options)(handle)
    assert len(app.export()["queues"]) == 1


def test_habits_from_other_libraries():
    with pytest.raises(InvalidError, match="must take a Job"):
        App("docs").job(without_job)
    with pytest.raises(InvalidError, match="name="):
        App("docs").job("embed")
    with pytest.raises(InvalidError, match=r"Use \.send"):
        index(Doc("a"))


def test_forward_references_and_pickle():
    assert testing.run(index, Doc("a")).result == Doc("a a 7")
    assert testing.run(first, Folder([Doc("a")])).result == "a"
    assert pickle.loads(pickle.dumps(index)) is index


def test_hint_that_never_resolves():
    app = App("docs")

    @app.job
    def lost(job: Job[Missing]): ...  # noqa: F821

    with pytest.raises(InvalidError, match=r"docs\.lost.*Missing.*top level"):
        app.export()


def test_export_has_only_what_is_declared():
    app = App("docs", max_length=5, concurrency=3)
    app.job(handle, key=str, if_exists="once", processes=2, max_attempts=0)
    app.job(lambda job: None, name="nightly", cron="0 2 * * *", tags={"team": "a"})
    app.remote("elsewhere")
    message = {"MessageBody": "null", "MessageDeduplicationId": "cron", "IfExists": "ignore"}
    assert app.export() == {
        "queues": [
            {"name": "docs.handle", "app": "docs/python", "max_length": 5, "max_attempts": 0, "if_exists": "once"},
            {"name": "docs.nightly", "app": "docs/python", "max_length": 5, "tags": {"team": "a"}},
        ],
        "schedules": [{"name": "docs.nightly", "queue": "docs.nightly", "cron": "0 2 * * *", "time_zone": "UTC", "message": message}],
        "remote": ["docs.elsewhere"],
    }


@pytest.mark.parametrize("cron", ["CRON_TZ=Asia/Tokyo 0 2 * * *", "0 2 * * mon Asia/Tokyo", "@daily Asia/Tokyo"])
def test_zone_in_cron_excludes_an_explicit_utc(cron):
    app = App("docs")
    app.job(lambda job: None, name="a", cron=cron)
    app.job(lambda job: None, name="b", cron="0 0 2 * * Monday", time_zone="UTC")
    app.job(lambda job: None, name="c", cron="TZ=Etc/UTC 0 2 * * *", time_zone="UTC")
    app.export()
    app.job(lambda job: None, name="d", cron=cron, time_zone=UTC)
    with pytest.raises(InvalidError, match="zone Asia/Tokyo, but time_zone is UTC"):
        app.export()


def test_time_zone_is_a_name_or_a_zone_info():
    app = App("docs", time_zone=ZoneInfo("Asia/Tokyo"))
    app.job(lambda job: None, name="a", cron="0 2 * * *")
    app.job(lambda job: None, name="b", cron="0 2 * * *", time_zone="Europe/Berlin")
    app.job(lambda job: None, name="c", cron="0 2 * * *", time_zone=UTC)
    assert [one["time_zone"] for one in app.export()["schedules"]] == ["Asia/Tokyo", "Europe/Berlin", "UTC"]


def test_declared_options_apply_to_follow_ups_and_steps():
    def handler(job):
        job.step("ask", job.send, index, Doc("a"))
        job.send(index, Doc("b"), key="own", delay=0)

    assert [one.options for one in testing.run(handler, None).follow_ups] == [
        {"key": "a", "group": "7", "if_exists": "replace", "delay": 3},
        {"key": "own", "group": "7", "if_exists": "replace", "delay": 0},
    ]


def test_values_of_keys():
    job = App("docs").job(lambda job: job.key, name="a", key=lambda data: data, if_exists="once")
    assert testing.run(job, UUID(int=1)).result == str(UUID(int=1))
    assert testing.run(job, 0).result == "0"
    for bad in None, "", True, 1.5:
        with pytest.raises(InvalidError, match=r"key of docs\.a"):
            testing.run(job, bad)


def test_notice_of_a_death():
    @App("docs").job
    def report(job: Job[Dead[Doc]]) -> bool:
        return job.data == notice

    notice = Dead(Doc("a"), "1", "docs.a", "boom")
    assert testing.run(report, notice).result is True


@pytest.mark.filterwarnings("ignore:coroutine")
def test_send_without_await_is_noticed():
    def handler(job):
        index.send_async(Doc("a"))

    assert "send_not_awaited" in str(testing.run(handler, None).error)


def test_no_request_without_the_fixture(monkeypatch, no_node):
    monkeypatch.setenv("FASTQUEUE_URL", no_node)
    for request in lambda: index.send(Doc("a")), early.sync, early.work, index.queue.details:
        with pytest.raises(InvalidError, match="fastqueue_client"):
            request()


def test_name_of_an_app_has_no_dot():
    with pytest.raises(InvalidError, match="dot"):
        App("a.b")


def test_key_of_a_topic_needs_a_window():
    App("a").topic("t", key=str, deduplication_window=60)
    with pytest.raises(InvalidError, match="needs deduplication_window"):
        App("a").topic("t", key=str)


def test_decorator_without_wraps():
    def inner(*args, **kwargs): ...

    App("a").job(inner, name="chosen")
    with pytest.raises(InvalidError, match=r"functools\.wraps"):
        App("a").job(inner)


def test_hints_of_other_parameters_are_not_read():
    @App("a").job
    def with_session(job: Job[Doc], db: Session = None) -> str:  # noqa: F821
        return job.data.id + job.key

    assert testing.run(with_session, Doc("a"), key="k").result == "ak"


def test_run_rejects_shifted_items():
    lists = [["b", "a"]]

    @App("a").job
    def shifting(job):
        job.call_many("c", "child", lists.pop() if lists else ["a", "x"])

    assert "shifted" in str(testing.run(shifting, None, children={"c": [1, 1]}).error)


class Page(pydantic.BaseModel, extra="forbid"):
    id: str
    words: pydantic.Json[list[str]]

    @pydantic.computed_field
    def size(self) -> int:
        return len(self.words)


def test_model_that_cannot_read_its_usual_form():
    @App("a").job
    def measure(job: Job[Page]) -> int:
        return job.data.size

    assert testing.run(measure, Page(id="a", words='["b"]')).result == 1


TYPED = """
from fastqueue import App, Job, testing
app = App("a", max_attempts=3)
App("a", max_atempts=3)  # wrong
ready = app.topic("ready", str)
@app.job
async def size(job: Job[str]) -> int: return 1
@app.job(key=lambda n: n, debounce=1, on_dead=size, concurrency=2)
def text(job: Job[int]) -> str:
    job.send(ready, 1)  # wrong
    job.call("a", size, 1)  # wrong
    return "a" * job.call("a", size, "a")
app.job(on=[ready], time_limit=1.5)
app.job(max_atempts=3)  # wrong
size.send("a").result() + 1
size.send(1)  # wrong
text.send("a")  # wrong
text.send(1).result() + 1  # wrong
app.remote("b", int).send("a")  # wrong
testing.run(size, "a")
async def main() -> int:
    await size.send_async(1)  # wrong
    return await (await size.send_async("a")).result()
"""


def test_type_checker():
    command = [sys.executable, "-m", "mypy", "--config-file=", "--strict", "--cache-dir=.mypy_cache/user", "-c", TYPED]
    printed = subprocess.run(command, cwd=Path(__file__).parents[1], capture_output=True, text=True).stdout
    wrong = {str(number) for number, line in enumerate(TYPED.split("\n"), 1) if "# wrong" in line}
    assert set(re.findall(r":(\d+): error", printed)) == wrong, printed
