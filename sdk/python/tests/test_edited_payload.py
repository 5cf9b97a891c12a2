"""An operator's edit of a payload changes only the fields that it touches."""

import json
from datetime import datetime, time, timedelta
from decimal import Decimal
from uuid import UUID, uuid4
from zoneinfo import ZoneInfo

import pytest
from pydantic import BaseModel, Field, model_validator

from fastqueue._values._codec import Codec
from fastqueue._values._notes import Noted, with_notes
from fastqueue._values._step_value import encode_step_value

BERLIN = ZoneInfo("Europe/Berlin")
DUE = datetime(2027, 1, 31, 9, tzinfo=BERLIN)


class Address(BaseModel):
    city: str = "Berlin"
    floor: int | None = None
    cache_key: UUID = Field(default_factory=uuid4, exclude=True)


class Patch(BaseModel):
    zip: str
    due: datetime | None
    daily: time | None = None
    email: str | None = Field(None, alias="mail")
    id: UUID = Field(default_factory=uuid4)
    price: Decimal = Decimal("9.50")
    tags: set[str] = {"a", "b", "c"}
    address: Address = Field(default_factory=Address)


def edited(**changes):
    """Returns what a handler gets after an edit, which also formats the JSON in another way."""
    codec = Codec("payload", list[Patch])
    sent = codec.encode([Patch(zip="1O115", due=DUE, daily=time(9, tzinfo=BERLIN))])
    body = json.dumps([json.loads(sent)[0] | changes], indent=2, sort_keys=True)
    return codec.decode(with_notes(body, sent.packed()))[0]


def test_other_fields_keep_their_zones_and_stay_unset():
    patch = edited(zip="10115", tags=["c", "b", "a"])
    assert patch.model_dump(exclude_unset=True) == {"zip": "10115", "due": DUE, "daily": time(9, tzinfo=BERLIN)}
    assert patch.due.tzinfo is patch.daily.tzinfo is BERLIN


@pytest.mark.parametrize(
    ("key", "value"),
    [("mail", "a@example.org"), ("id", str(UUID(int=1))), ("price", "9.60"), ("tags", ["a"]), ("address", {"city": "Bonn"})],
)
def test_edited_field_becomes_set(key, value):
    dump = edited(**{key: value}).model_dump(mode="json", by_alias=True, exclude_unset=True, exclude={"zip", "due", "daily"})
    assert dump == {key: value}


def test_edit_inside_an_unset_model_leaves_its_other_fields_unset():
    assert edited(address={"city": "Berlin", "floor": 3}).model_dump(exclude_unset=True)["address"] == {"floor": 3}


@pytest.mark.parametrize(
    ("due", "has_zone"),
    [
        ("2027-07-01T09:00:00+02:00", True),
        ("2027-10-31T02:30:00+02:00", True),
        ("2027-10-31T02:30:00+01:00", True),  # This hour comes twice.
        ("2027-07-01T09:00:00+01:00", False),
        ("2027-01-31T09:00:00+00:00", False),
        ("2027-01-31T09:00:00", False),
    ],
)
def test_edited_time_arrives_as_typed(due, has_zone):
    arrived = edited(due=due).due
    assert (arrived.isoformat(), arrived.tzinfo is BERLIN) == (due, has_zone)


def test_edit_can_remove_a_time():
    patch = edited(due=None, daily=None)
    assert patch.due is patch.daily is None


def test_reader_with_other_defaults_and_more_fields_finds_the_same_fields_unset():
    class NewAddress(Address):
        street: str = ""

    class NewPatch(Patch):
        price: Decimal = Decimal(12)
        address: NewAddress = NewAddress()

    sent = Codec("payload", Patch).encode(Patch(zip="10115", due=None))
    assert Codec("payload", NewPatch).decode(with_notes(str(sent), sent.packed())).model_fields_set == {"zip", "due"}


def test_reader_with_other_types_and_fewer_fields_finds_the_same_fields_unset():
    class OldAddress(BaseModel):
        city: str = "Berlin"

    class OldPatch(Patch):
        price: float = 0
        tags: list[str] = []
        address: OldAddress = OldAddress()

    sent = Codec("payload", Patch).encode(Patch(zip="10115", due=None))
    assert Codec("payload", OldPatch).decode(with_notes(str(sent), sent.packed())).model_fields_set == {"zip", "due"}


def test_field_that_the_validator_of_a_reader_fills_is_set():
    class NewPatch(Patch):
        @model_validator(mode="before")
        @classmethod
        def add_mail(cls, fields):
            return fields | {"mail": f"{fields['zip']}@example.org"}

    sent = Codec("payload", Patch).encode(Patch(zip="10115", due=None))
    assert Codec("payload", NewPatch).decode(with_notes(str(sent), sent.packed())).model_fields_set == {"zip", "due", "email"}


def test_types_of_a_step_apply_only_to_their_own_value():
    saved = encode_step_value(timedelta(1), None)
    assert isinstance(with_notes(str(saved), saved.packed()), Noted)
    assert not isinstance(with_notes('"other"', saved.packed()), Noted)
