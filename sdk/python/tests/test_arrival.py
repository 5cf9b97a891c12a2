import json
import math
import re
from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime, time
from decimal import Decimal
from typing import Annotated, Any, TypedDict
from uuid import UUID
from zoneinfo import ZoneInfo

import pytest
from conftest import PATIENCE
from pydantic import AfterValidator, BaseModel, Field, PlainSerializer, SecretStr, create_model, field_serializer

from fastqueue import App, InvalidError, JobFailedError, testing
from fastqueue._values._codec import Codec
from fastqueue.testing import working

ID = UUID(int=7)


@dataclass
class Mail:
    to: str


@dataclass
class Reply(Mail):
    thread: int = 0


class User(BaseModel, extra="ignore"):
    name: str


class Admin(User):
    level: int


class Open(BaseModel, extra="allow"):
    cache: int = Field(0, exclude=True)


class Sparse(BaseModel):
    balance: int = Field(0, exclude_if=lambda balance: balance <= 0)


class Row(TypedDict):
    id: UUID
    code: Decimal | str


@dataclass
class Stamped:
    stamp: int = field(init=False, default_factory=iter(range(99)).__next__)


def in_model(hint, value, **config):
    model = create_model("Model", x=(hint, ...), __config__=config)
    return model, model(x=value)


@pytest.mark.parametrize(
    ("kind", "value", "reason"),
    [
        (*in_model(dict[str, Any], {"a": SecretStr("hush")}), "payload.x.a would arrive as asterisks"),
        (*in_model(set[SecretStr], {"hush"}), "payload.x would arrive with another value"),
        (*in_model(Decimal | str, "00710"), "payload.x would arrive as Decimal"),
        (Open, Open(token=SecretStr("hush")), "payload.token would arrive as asterisks"),
        (list[Row], [{"id": ID, "code": "00710"}], "payload[0].code would arrive as Decimal"),
        (dict, {"id": ID, "a": in_model(SecretStr, "hush")[1]}, "payload.a would arrive as asterisks"),
        (dict[str, Decimal | str], {1: "00710"}, "payload[1] would not arrive"),
        (dict, {1: "a", "1": "b"}, "payload[1] would not arrive"),
        (Row, {"more": 1, "id": ID, "code": "00710"}, "payload.code would arrive as Decimal"),
        (*in_model(Annotated[int, AfterValidator(lambda n: n * 100)], 1), "payload.x would arrive with another value"),
        (*in_model(float | None, math.nan), "payload.x would not arrive"),
        (float | None, math.inf, "cannot be JSON"),
        (list[int], iter(["a"]), "payload would not arrive"),
        (list[User], iter([1]), "payload would not arrive"),
        (set[str], [SecretStr("hush")], "payload would arrive as asterisks"),
        (str | UUID, ID, "payload would arrive as str"),
        (Mail | dict, {"to": "a"}, "payload would arrive as Mail"),
        (float, 2**53 + 1, "payload would arrive with another value"),
        (Stamped, Stamped(), "payload.stamp would arrive with another value"),
        (list[str | UUID] | dict[str, Any], [ID], "payload[0] would arrive as str"),
        (datetime | str, "2030-01-01T00:00:00.000Z", "payload would arrive as datetime"),
        (UUID | str, ID.hex, "payload would arrive as UUID"),
        (*in_model(datetime, datetime(2030, 1, 1), ser_json_temporal="seconds"), "payload.x would arrive with another value"),
        (*in_model(datetime, datetime(1971, 1, 1, tzinfo=ZoneInfo("Africa/Monrovia"))), "payload.x would arrive with another value"),
        (Sparse, Sparse(balance=-5), "payload.balance would arrive as its default"),
    ],
)
def test_changed_value_is_rejected(kind, value, reason):
    with pytest.raises(InvalidError, match=re.escape(reason)) as rejected:
        Codec("payload", kind).encode(value)
    assert "hush" not in str(rejected.value)


@pytest.mark.parametrize(
    ("kind", "value"),
    [
        (Mail, Reply("a", 710)),
        (Mail | None, {"to": "a", "thread": 710}),
        (list[User], [Admin(name="a", level=710)]),
        (User, {"name": "a", "level": 710}),
        (Row, {"id": ID, "code": "x", "more": 710}),
    ],
)
def test_only_a_remote_job_gets_undeclared_fields(kind, value):
    assert "710" not in Codec("payload", kind).encode(value)
    assert "710" in App("a").remote("other", kind)._payloads.encode(value)


def test_decimal_can_be_a_number_of_another_language():
    read = Codec("payload", list[Decimal]).decode("[19.90, 7, 0.12345678901234567890123]")
    assert list(map(str, read)) == ["19.90", "7", "0.12345678901234567890123"]
    model, _ = in_model(dict[int, tuple[Decimal, float]], {})
    assert (
        repr(Codec("payload", model).decode('{"x": {"1": [0.12345678901234567890, 1.50]}}').x[1])
        == "(Decimal('0.12345678901234567890'), 1.5)"
    )
    assert repr(Codec("payload", Decimal | float).decode("1.5")) == "1.5"


@pytest.mark.parametrize(
    ("kind", "value"),
    [
        (Mail | None, {"to": "a"}),
        (User, {"name": "a"}),
        (Row, {"id": str(ID), "code": Decimal("NaN")}),
        (Mail, Mail(ID)),
        (Mail | Reply, Reply("a", 1)),
        (Sequence[float], (1, 2.5)),
        (set[UUID], {ID}),
        (Open, Open(cache=1, more=[1])),
        (datetime, datetime(2030, 10, 27, 2, 30, tzinfo=ZoneInfo("Europe/Berlin"))),  # that hour comes twice
        in_model(Annotated[SecretStr, PlainSerializer(lambda secret: secret.get_secret_value())], "a"),
    ],
)
def test_equal_value_or_conversion_to_the_declared_type_passes(kind, value):
    assert json.loads(Codec("payload", kind).encode(value)) == json.loads(Codec("payload").encode(value))


@pytest.mark.parametrize("kind", [int | float, float | int])
def test_number_keeps_its_type_in_a_union(kind):
    codec = Codec("payload", kind)
    assert [repr(codec.decode(codec.encode(number))) for number in (2, 2.0)] == ["2", "2.0"]


def test_result_has_its_declared_type(queue, fastqueue_client):
    typed, optional = (fastqueue_client.queue("jobs", result=kind) for kind in (str, str | None))
    with working(typed, lambda job: job.data):
        assert typed.send("").result(PATIENCE) == ""
        with pytest.raises(JobFailedError, match="invalid_result: result: Input should be a valid string"):
            typed.send(None).result(PATIENCE)
    with working(optional, lambda job: None):
        job = optional.send(1)
        assert job.result(PATIENCE) is None
    with pytest.raises(InvalidError, match="result: Input should be a valid string"):
        typed.job(job.id).result(0)


def test_text_stays_text(queue, fastqueue_client):
    def handle(job):
        if job.data != "a":
            return job.data
        job.send(job.queue, "b", key="text")
        job.send(job.queue, [1], key="list")
        return ""

    text = fastqueue_client.queue("jobs", text=True)
    with working(text, handle):
        results = [job.result(PATIENCE) for job in (text.send("a"), text.job(key="text"), text.job(key="list"))]
    assert results == ["", "b", "[1]"]


def test_only_spaces_can_surround_a_payload():
    codec = Codec("payload")
    assert [codec.decode(text) for text in ("[1]", " [1]", "[1]\r\n", "\ufeff[1]")] == [[1]] * 4
    with pytest.raises(InvalidError, match="not JSON"):
        codec.decode("[1][2]")


LOOSE = {"total": Decimal("9.5"), "id": ID, "at": datetime(2030, 1, 1, tzinfo=UTC), "more": [{1: Mail("a")}, (1, {2})]}


@pytest.mark.parametrize("what", ["payload", "result"])
@pytest.mark.parametrize(
    ("kind", "value"),
    [(dict, LOOSE), (dict, {1: ID}), (dict[str, Any] | list[str] | None, LOOSE), (list, [LOOSE]), in_model(dict[str, object], LOOSE)],
)
def test_untyped_parts_are_plain_json(what, kind, value):
    assert Codec(what, kind).encode(value) == Codec(what).encode(value)


class Rounded(BaseModel):
    amount: Decimal
    at: Annotated[datetime, PlainSerializer(lambda at: at.isoformat(timespec="seconds"))]

    @field_serializer("amount")
    def in_cents(self, amount):
        return f"{amount:.2f}"


def test_own_serializer_can_round():
    text = Codec("payload", Rounded).encode(Rounded(amount=Decimal(10) / 3, at=datetime(2030, 1, 1, microsecond=7)))
    assert json.loads(text) == {"amount": "3.33", "at": "2030-01-01T00:00:00"}


class InCents(BaseModel):
    amount: int

    @field_serializer("amount")
    def _cents(self, amount):
        return amount * 100


def test_own_serializer_cannot_change_the_unit():
    with pytest.raises(InvalidError, match="another value"):
        Codec("payload", InCents).encode(InCents(amount=5))


BERLIN = ZoneInfo("Europe/Berlin")
TWICE = datetime(2030, 10, 27, 2, 30, fold=1, tzinfo=BERLIN)


@dataclass(frozen=True)
class Meeting:
    at: tuple[datetime, ...]
    daily: time
    rooms: dict[datetime, set[datetime]]


MEETING = Meeting((TWICE,), time(9, tzinfo=BERLIN), {TWICE: {TWICE}})


@pytest.mark.parametrize(("kind", "value"), [(Meeting, MEETING), (time, MEETING.daily), in_model(list[datetime], [TWICE])])
def test_payload_and_step_keep_a_zone(fastqueue_client, kind, value):
    def plan(job):
        def load():
            return value

        load.__annotations__ = {"return": kind}
        return [repr(one) for one in (job.data, job.step("hinted", load), job.step("typed", lambda: value, result=kind))]

    queue = fastqueue_client.queue("jobs", payload=kind).create(max_attempts=1, keep_finished=60)
    with working(queue, plan):
        assert queue.send(value).result(PATIENCE) == [repr(value)] * 3


def test_model_can_convert_a_time_to_utc_in_the_hour_that_comes_twice():
    model, value = in_model(datetime, TWICE, ser_json_temporal="seconds")
    codec = Codec("payload", model)
    assert codec.decode(codec.encode(value)).x == TWICE.astimezone(UTC)


def test_time_with_a_zone_is_refused_where_it_would_arrive_naive():
    with testing.recording(), pytest.raises(InvalidError, match="without its time zone"):
        App("a").remote("plan", time).send(MEETING.daily, key="k", if_exists="signal")
    with pytest.raises(InvalidError, match="without its time zone"):
        Codec("result", Meeting).encode(MEETING)
