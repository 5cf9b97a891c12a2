import enum
import re
import threading
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from typing import Annotated, Literal, NotRequired, Required, TypedDict
from uuid import UUID, uuid4

import pydantic
import pytest
import typing_extensions
from conftest import PATIENCE

from fastqueue import App, InvalidError, Job, JobFailedError, testing
from fastqueue._values._codec import Codec
from fastqueue.testing import working


class Size(enum.Enum):
    SMALL = "small"


class Tags(TypedDict):
    team: str
    note: NotRequired[str]


class Customer(pydantic.BaseModel, strict=True):
    name: str = pydantic.Field(alias="Name", min_length=1)
    since: datetime


@dataclass
class Order:
    id: UUID
    price: Decimal
    size: Size
    customer: Customer
    tags: Tags
    place: tuple[float, float]
    kind: Literal["a", "b"] = "a"
    parts: list["Order"] = field(default_factory=list)
    paid: datetime | None = None


@dataclass
class Point:
    x: int
    labels: dict[str, list[str]] = field(default_factory=dict)


def test_types_arrive_as_they_were_sent(fastqueue_client):
    queue = fastqueue_client.queue("orders", payload=Order, result=Order).create(keep_finished=60)
    customer = Customer(Name="Ada", since=datetime.now(UTC))
    part = Order(uuid4(), Decimal("0.10"), Size.SMALL, customer, {"team": "x"}, (1.0, 2.5))
    order, seen = (
        Order(uuid4(), Decimal(3), Size.SMALL, customer, {"team": "y", "note": ""}, (0.0, 0.0), "b", [part], datetime.now(UTC)),
        [],
    )
    with working(queue, lambda job: seen.append(job.data) or job.data.parts[0]):
        assert queue.send(order).result(PATIENCE) == part
    assert seen == [order]


@pytest.mark.parametrize(
    ("kind", "body", "reason"),
    [
        (Point, "{}", "payload.x: Field required"),
        (Point, '{"x": true}', "payload.x: Input should be a valid integer"),
        (Point, '{"x": 1.5}', "payload.x: Input should be a valid integer"),
        (Point, '{"x": 1, "labels": {"a": ["b", 2]}}', "payload.labels.a[1]: Input should be a valid string"),
        (Point, "[]", "payload: Input should be an object"),
        (list[UUID], '["x"]', "payload[0]: Input should be a valid UUID"),
        (Decimal, '"x"', "payload: Input should be a valid decimal"),
        (Size | None, '"huge"', "payload: Input should be 'small'"),
        (tuple[int, int], "[1]", "payload[1]: Field required"),
        (Customer, '{"Name": ""}', "at least 1 character"),
        (None, "[" * 100_000, "not JSON"),
    ],
    ids=lambda value: str(value)[:30],
)
def test_invalid_payload_names_its_mistake(kind, body, reason):
    with pytest.raises(InvalidError, match=re.escape(reason)):
        Codec("payload", kind).decode(body)


def test_other_languages_may_add_fields_and_decimals():
    assert Codec("payload", Point).decode('\ufeff{"x": 2.0, "new": 1}') == Point(2)


def test_invalid_payload_is_dead_at_once(fastqueue_client):
    text, runs = fastqueue_client.queue("points", text=True).create(keep_finished=60), []
    plain, wrong, right = text.send_many(["hello", '{"x": "1"}', '{"x": 1}'])
    with working(fastqueue_client.queue("points", payload=Point), runs.append):
        for job, reason in ((plain, r"invalid_payload: The payload is not JSON.*text=True"), (wrong, "invalid_payload: payload.x: Input")):
            with pytest.raises(JobFailedError, match=reason):
                job.result(PATIENCE)
            assert job.status().attempts == 1
        assert right.result(PATIENCE) == ""
    assert len(runs) == 1


def test_producer_checks_its_payload(fastqueue_client):
    queue = fastqueue_client.queue("points", payload=Point).create()
    with pytest.raises(InvalidError, match=r"payload\.x: Input"):
        queue.send_many([Point(1), Point("2")])
    assert queue.details()["message_count"] == 0
    with pytest.raises(InvalidError, match="cannot have the type"):
        fastqueue_client.queue("points", payload=threading.Thread)


@dataclass
class Email:
    to: str


@dataclass
class Sms:
    to: str
    sender: str = "shop"


class Postponed(TypedDict):
    a: "int"
    b: "NotRequired[int]"


def test_union_gives_the_class_with_the_same_fields():
    for kind in (Email | Sms, Sms | Email):
        codec = Codec("payload", kind)
        assert [codec.decode(codec.encode(value)) for value in (Email("a"), Sms("1"))] == [Email("a"), Sms("1")]


def test_postponed_annotations_can_be_optional():
    assert Codec("payload", Postponed).decode('{"a": 1}') == {"a": 1}


class Renamed(pydantic.BaseModel):
    count: int = pydantic.Field(0, serialization_alias="n")


class Login(pydantic.BaseModel):
    password: pydantic.SecretStr


@dataclass
class Letter:
    to: str


@pytest.mark.parametrize(
    ("kind", "value", "reason"),
    [
        (Renamed, Renamed(count=7), "payload.count would arrive as its default"),
        (dict[str, list[Login]], {"a": [Login(password="secret")]}, "payload.a[0].password would arrive as asterisks"),
        (Email | Letter, Letter("a"), "payload would arrive as Email"),
    ],
)
def test_value_that_would_arrive_changed_is_rejected(kind, value, reason):
    with pytest.raises(InvalidError, match=re.escape(reason)):
        Codec("payload", kind).encode(value)


def test_typed_dict_of_typing_extensions():
    class Extended(typing_extensions.TypedDict):
        a: int
        b: NotRequired[int]

    assert Codec("payload", Extended).decode('{"a": 1}') == {"a": 1}
    with pytest.raises(InvalidError, match="a: Field required"):
        Codec("payload", Extended).decode("{}")


def test_annotation_that_cannot_be_resolved():
    class Local(TypedDict):
        a: int

    @dataclass
    class Outer:
        inner: "Local"

    with pytest.raises(InvalidError, match=r"Outer.*Local.*TYPE_CHECKING"):
        Codec("payload", Outer)


class Tree(TypedDict, total=False):
    planted: Required[date]
    branches: list["Tree"]


@dataclass
class Plan:
    every: timedelta
    names: dict[int, str]
    seed: bytes
    tree: Tree


def test_times_keys_bytes_and_nested_typed_dicts():
    plan = Plan(timedelta(days=1, microseconds=5), {7: "a"}, b"\xff", {"planted": date.max, "branches": [{"planted": date.min}]})
    codec = Codec("payload", Plan)
    assert codec.decode(codec.encode(plan)) == plan
    with pytest.raises(InvalidError, match="planted: Field required"):
        Codec("payload", Tree).decode("{}")


def test_constraint_counts_outside_a_model():
    @App("a").job
    def square(job: Job[pydantic.PositiveInt]) -> int:
        return job.data**2

    assert testing.run(square, 2).result == 4
    with pytest.raises(InvalidError, match="greater than 0"):
        testing.run(square, 0)


def test_time_can_have_the_class_of_a_fake_clock_or_be_a_date():
    class FakeTime(datetime):
        pass

    for kind in FakeTime, datetime:
        codec = Codec("payload", list[kind])
        assert codec.decode(codec.encode([kind(2030, 1, 1)])) == codec.decode('["2030-01-01"]') == [datetime(2030, 1, 1)]


def test_error_names_no_value():
    with pytest.raises(InvalidError) as rejected:
        Codec("payload", Point).decode('{"x": "hush"}')
    assert "hush" not in str(rejected.value)


@dataclass
class Due:
    at: datetime
    rate: float


@pytest.mark.parametrize("is_repeated", [False, True])
def test_call_finds_its_items_by_the_hashes_of_their_plain_json(fastqueue_client, is_repeated):
    """An earlier release wrote typed items as the call by a queue's name still does."""
    children = fastqueue_client.queue("children", payload=Due).create(max_attempts=1)
    parents = fastqueue_client.queue("parents").create(keep_finished=60)
    items = [Due(datetime(2030, 1, day, tzinfo=UTC), 1e-7) for day in (1, 2)]
    assert children._payloads.encode(items[0]) != Codec("payload").encode(items[0])
    parent = parents.send(None)
    parents.work(lambda job: job.call_many("all", "children", items), until_empty=True)

    def upgraded(job):
        return job.call_many("all", children, items[::-1])

    if is_repeated:
        children.work(lambda job: 1 // (job.data.at.day - 1) * 2, until_empty=True)
        parents.work(upgraded, until_empty=True)
        parent.retry()
        parents.work(lambda job: job.call_many("all", children, items), until_empty=True)
    children.work(lambda job: job.data.at.day, until_empty=True)
    parents.work(upgraded, until_empty=True)
    assert parent.result(0) == [2, 1]


@pytest.mark.parametrize(("kind", "value"), [(Size | str, Size.SMALL), (str | UUID, str(UUID(int=7))), (Decimal | float | int | str, 2)])
def test_string_goes_to_the_first_type_of_a_union(kind, value):
    codec = Codec("payload", kind)
    assert repr(codec.decode(codec.encode(value))) == repr(value)


@pytest.mark.parametrize("data", [{"type": "s3", "config": "eu"}, {"type": "model", "cls": "Bert"}, {"type": "union"}])
def test_default_or_example_can_look_like_a_part_of_a_schema(data):
    described = Annotated[dict[str, str], pydantic.Field(examples=[data])]
    model = pydantic.create_model("Model", default=(dict[str, str], data), metadata=(described, ...))
    codec = Codec("payload", tuple[model, described])
    value = (model(metadata=data), data)
    assert codec.decode(codec.encode(value)) == value
