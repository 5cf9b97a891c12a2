"""A Pydantic model arrives with the fields unset that its sender has not set."""

from dataclasses import dataclass
from datetime import datetime
from typing import Generic, TypeVar
from uuid import UUID, uuid4
from zoneinfo import ZoneInfo

import pytest
from conftest import PATIENCE
from pydantic import BaseModel, Field

from fastqueue import App, InvalidError, Job, testing
from fastqueue._values._codec import Codec

Content = TypeVar("Content")


class Patch(BaseModel):
    id: UUID = Field(default_factory=uuid4)
    name: str | None = None
    email: str | None = None


def declare():
    app = App("a")

    @app.job
    def update(job: Job[list[Patch]]):
        return [[str(one.id), one.model_dump(exclude_unset=True), job.attributes] for one in job.data]

    return app, update


@pytest.mark.parametrize("count", [1, 500])
def test_payload_keeps_unset_fields_and_generated_defaults(fastqueue_client, count):
    app, update = declare()
    parent = app.job(lambda job: job.call("update", update, patches), name="parent")
    patches = [Patch(name="Ada"), Patch(email=None)] * count
    expected = [[str(patches[0].id), {"name": "Ada"}, {}], [str(patches[1].id), {"email": None}, {}]] * count
    with testing.working(app):
        assert update.send(patches).result(PATIENCE) == parent.send().result(PATIENCE) == expected
    assert testing.run(update, patches).result == expected


def test_dict_sets_only_its_keys():
    assert testing.run(declare()[1], [{"name": "Ada"}]).result[0][1] == {"name": "Ada"}


def test_names_of_another_body_count_for_nothing(fastqueue_client):
    app, update = declare()
    stale = {"fastqueue.meta": update._payloads.encode([Patch()]).packed()}
    with testing.working(app):
        for attributes in stale, {"fastqueue.meta": "superjson?"}, {"fastqueue.meta": "{}"}:
            job = fastqueue_client.queue("a.update").send([{"email": "a@example.org"}], attributes=attributes)
            assert job.result(PATIENCE)[0][1] == {"email": "a@example.org"}


def test_recording_shows_only_the_senders_attributes():
    _, update = declare()
    with testing.recording() as sent:
        update.send([Patch(name="Ada")])
        with pytest.raises(InvalidError, match="Send fewer attributes"):
            update.send([Patch()], attributes={f"a{i}": "x" for i in range(10)})
    assert sent[0].options == {} and sent[0].data[0].model_fields_set == {"name"}


@pytest.mark.parametrize("result", [Patch, None])
def test_step_keeps_unset_fields(result):
    def load() -> Patch:
        return Patch(name="Ada")

    assert testing.run(lambda job: job.step("load", load, result=result).model_dump(exclude_unset=True), 1).result == {"name": "Ada"}


def test_restart_keeps_the_unset_fields_of_its_new_payload(fastqueue_client):
    @App("a").job
    def update(job: Job[Patch]):
        return job.restart(Patch(email="a@example.org")) if job.data.name else job.data.model_dump(exclude_unset=True)

    with testing.working(update):
        assert update.send(Patch(name="Ada")).result(PATIENCE) == {"email": "a@example.org"}
    assert testing.run(update, Patch(name="Ada")).result == {"email": "a@example.org"}


def test_restart_drops_the_notes_of_its_old_payload():
    cleared = Patch(id=uuid4(), name=None, email=None)

    def update(job: Job[Patch]):
        return job.restart(cleared) if job.data.name else [sorted(job.data.model_fields_set), job.attributes]

    assert testing.run(App("a").job(update), Patch(name="Ada"), attributes={"a": "b"}).result == [["email", "id", "name"], {"a": "b"}]


@dataclass
class Box(Generic[Content]):
    content: Content


class Shift(BaseModel):
    begins: datetime
    patch: Patch


class Plan(BaseModel):
    names: Box[list[str]]
    times: Box[list[datetime]]
    early: list[Shift]
    late: dict[str, Shift]  # the second use makes Shift a reference in the schema


def test_notes_reach_through_generic_and_repeated_classes():
    begins = datetime(2027, 3, 1, tzinfo=ZoneInfo("Europe/Berlin"))
    shift = Shift(begins=begins, patch=Patch(name="Ada"))
    codec = Codec("payload", Plan)
    plan = codec.decode(codec.encode(Plan(names=Box(["Ada"]), times=Box([begins]), early=[shift], late={"Ada": shift})))
    assert plan.times.content[0].tzinfo is begins.tzinfo
    for one in plan.early[0], plan.late["Ada"]:
        assert (one.begins.tzinfo, one.patch.model_fields_set) == (begins.tzinfo, {"name"})
