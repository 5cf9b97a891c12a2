"""The value of a step comes back with its types, in the first run and in a replay."""

import enum
from collections import Counter, OrderedDict, defaultdict
from dataclasses import dataclass
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from functools import partial
from typing import Any, NamedTuple
from unittest import mock
from uuid import UUID
from zoneinfo import ZoneInfo

import pytest
from pydantic import BaseModel, Field

from fastqueue import App, InvalidError, JobFailedError, testing


@pytest.mark.parametrize("kind", [mock.Mock, mock.MagicMock])
def test_step_that_returns_a_mock_ends(kind):
    app, bank = App("mocked"), kind()

    @app.job
    def pay(job):
        job.step("charge", bank.charge, 5)

    assert testing.run(pay, None).error is None
    bank.charge.assert_called_once_with(5)


def returned(function, **options):
    seen = []
    run = testing.run(lambda job: seen.append(job.step("s", function, **options)), 1)
    assert run.error is None and len(seen) == 2
    return seen[1]


VALUE = {
    "price": Decimal("9.50"),
    "look-alike": ["9.50", {"$type": "Decimal"}],
    7: (UUID(int=7), b"\xff", {1}, frozenset([(1, None)])),
    (date.min, 2.5): [time(7), timedelta(days=-1, microseconds=1), datetime(2030, 1, 1, tzinfo=UTC)],
    None: datetime(2030, 10, 27, 2, 30, fold=1, tzinfo=ZoneInfo("Europe/Berlin")),
    "frozendict": [frozendict(a=Decimal("1.0"), b=frozendict({1: (2,)}))],
    "dicts": [Counter("aab"), OrderedDict(b=1), defaultdict(list, a=[1]), time(9, tzinfo=ZoneInfo("Europe/Berlin"))],
    Decimal(1): [{"n": Decimal(n), "m": None if n % 3 else (n,)} for n in range(5000)],
}


def test_types_outlast_a_wait_and_stay_out_of_the_json(queue):
    def handle(job):
        seen.append(repr(job.step("s", lambda: VALUE)))
        job.wait("pause", 0)

    seen, job = [], queue.send(1)
    queue.work(handle, until_empty=True)
    assert seen == [repr(VALUE)] * 2 and job.status().steps[0].value["price"] == "9.50"


@dataclass
class Doc:
    price: Decimal


@dataclass
class Draft(Doc):
    author: str = ""


class Place(NamedTuple):
    x: int


Size = enum.StrEnum("Size", "S")


def test_classes_come_from_the_return_hint():
    def load(price) -> "list[tuple[Doc, Place, Size]]":
        return [(Doc(price), Place(1), Size.S)]

    assert repr(returned(partial(load, Decimal(1)))) == repr(load(Decimal(1)))
    assert returned(partial(lambda: Doc(Decimal(1))), result=Doc) == Doc(Decimal(1))


@dataclass
class Charge:
    id: UUID
    raw: dict[str, Any]


class Reply(BaseModel):
    raw: Any
    token: str = Field("", exclude=True)


RAW = {"amount": Decimal("9.50"), "lines": {1: [{date.min}]}, "at": VALUE[None]}


@pytest.mark.parametrize(
    ("kind", "value"),
    [(dict[str, Any], RAW), (dict[str, Any], {"a": b"\xff"}), (Charge, Charge(UUID(int=7), RAW)), (Reply, Reply(raw=RAW))],
)
def test_parts_under_any_keep_their_types(kind, value):
    def load():
        return value

    assert repr(returned(load, result=kind)) == repr(value)
    load.__annotations__ = {"return": kind}
    assert repr(returned(load)) == repr(value)


def test_notes_leave_out_an_excluded_field():
    assert returned(lambda: Reply(raw=RAW, token="secret"), result=Reply).model_dump() == {"raw": RAW}
    assert returned(lambda: Reply(raw=RAW, token="secret"), result=Reply).token == ""


def test_wrong_hint_changes_no_value():
    def price() -> int:
        return Decimal("9.50")

    def load() -> Doc:
        return Draft(Decimal(1), "Ada")

    assert repr(returned(price)) == "Decimal('9.50')"
    with pytest.raises(InvalidError, match=r"class Draft.*result="):
        returned(load).author  # noqa: B018


@pytest.mark.parametrize("value", [defaultdict(int, a=1), Size.S, Place(1)])
def test_subclass_without_a_hint_comes_back_equal(value):
    assert returned(lambda: value) == value


def test_keys_with_the_same_text_are_not_saved():
    with pytest.raises(InvalidError, match="was not saved"):
        len(returned(lambda: {1: "a", "1": "b"}))


def test_class_without_a_hint_is_saved_for_corrected_code(queue):
    loads, job = [], queue.send(1)

    def handle(job, **options):
        return str(job.step("s", lambda: loads.append(1) or Doc(Decimal("9.50")), **options).price)

    queue.work(handle, until_empty=True)
    with pytest.raises(JobFailedError, match="result=TYPE"):
        job.result(0)
    job.retry()
    queue.work(partial(handle, result=Doc), until_empty=True)
    assert (job.result(0), loads) == ("9.50", [1])


def test_record_without_types_reads_as_plain_json(queue):
    def load() -> Doc:
        raise AssertionError

    job = queue.send(1)
    queue.work(lambda job: [job.step("s", lambda: {"price": "9.50"}), job.wait_for("go", None)], until_empty=True)
    job.signal("go")
    queue.work(lambda job: [job.step("s", load), job.wait_for("go", None)][0], until_empty=True)
    assert job.result(0) == {"price": "9.50"}


def test_only_the_member_without_a_type_fails():
    value = returned(lambda: {"id": UUID(int=7), "row": Doc(Decimal(1)), "all": {Color.RED}})
    assert value["id"] == UUID(int=7)
    for name, kind in ("row", "Doc"), ("all", "Color"):
        with pytest.raises(InvalidError, match=f"class {kind}.*result="):
            bool(value[name])


Color = enum.Enum("Color", "RED")


class Cat(BaseModel):
    name: str


class Dog(BaseModel):
    name: str


class Owner(BaseModel):
    pet: Cat | Dog


class Aliased(BaseModel):
    user_id: int = Field(serialization_alias="userId")


def corrected(queue, value, result):
    """Saves a step without a type, and reads it with one."""
    job, seen = queue.send(1), []
    queue.work(lambda job: [job.step("s", lambda: value), job.wait_for("go", None)], until_empty=True)
    job.signal("go")
    queue.work(lambda job: [seen.append(job.step("s", pytest.fail, result=result)), job.wait_for("go", None)], until_empty=True)
    return seen[0]


@pytest.mark.parametrize(
    ("kind", "value"), [(Cat | Dog, Dog(name="a")), (list[Cat | Dog], [Dog(name="a"), Cat(name="b")]), (Aliased, Aliased(user_id=1))]
)
def test_advice_works_for_this_job_and_for_new_ones(queue, kind, value):
    def load():
        return value

    assert corrected(queue, value, kind) == returned(load, result=kind) == value
    load.__annotations__ = {"return": kind}
    assert returned(load) == value


def test_class_that_would_change_comes_back_only_as_json(queue):
    owner = Owner(pet=Dog(name="a"))
    with pytest.raises(InvalidError, match=r"Literal.*result=object"):
        bool(corrected(queue, owner, Owner))
    assert corrected(queue, owner, object) == {"pet": {"name": "a"}}
