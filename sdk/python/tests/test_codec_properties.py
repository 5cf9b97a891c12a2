"""A random value of a random type passes through a payload, a step and a result unchanged, or is refused before the effect."""

import enum
import json
import math
import os
import random
import struct
from collections import Counter
from dataclasses import is_dataclass, make_dataclass
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from functools import partial
from typing import Any, TypedDict
from uuid import UUID

import pytest
from pydantic import ConfigDict, create_model

from fastqueue import Client, InvalidError, testing

Size = enum.Enum("Size", {"SMALL": "s", "LARGE": 2})
TEXTS = ["", "s", "00710", "1e3", "2030-01-02", "null", '"\\\0\u2028', "ä€😀", "\ud800", str(UUID(int=7))]


def moment(r):
    zone = r.choice([None, timezone(timedelta(minutes=15 * r.randint(-48, 56)))])
    return datetime(1900, 1, 1, tzinfo=zone) + timedelta(minutes=r.getrandbits(27), microseconds=r.choice([0, r.getrandbits(25)]))


SCALARS = {
    str: lambda r: r.choice(TEXTS),
    int: lambda r: r.choice([1, -1]) * r.getrandbits(r.choice([2, 53, 64, 100])),
    float: lambda r: r.choice([2.0, 0.1, math.inf, struct.unpack("d", r.randbytes(8))[0]]),
    bool: lambda r: r.random() < 0.5,
    Decimal: lambda r: Decimal(f"{r.getrandbits(r.choice([8, 90]))}0e{r.randint(-30, 5)}"),
    UUID: lambda r: UUID(int=r.getrandbits(128)),
    date: lambda r: moment(r).date(),
    datetime: moment,
    timedelta: lambda r: timedelta(microseconds=r.getrandbits(50) - 2**49),
    bytes: lambda r: r.randbytes(r.randrange(5)),
    Size: lambda r: r.choice(list(Size)),
}


def generate(r, depth, untyped):
    """Returns a type and a value of it. `untyped` makes the parts that have the type Any."""
    if depth == 0:
        kind = r.choice(list(SCALARS))
        return kind, SCALARS[kind](r)
    (a, x), (b, y) = generate(r, depth - 1, untyped), generate(r, r.randrange(depth), untyped)
    match r.randrange(11):
        case 0:
            return list[a | None], [x, None]
        case 1:
            return a | b, r.choice([x, y])
        case 2:
            return dict[str, a], {r.choice(TEXTS): x}
        case 3:
            return dict[str, Any], {"x": untyped(x), "y": untyped({r.choice(["y", 1]): y})}
        case 4:
            return list[a | b], [x, y]
        case 5:
            return TypedDict("Row", {"x": a}), {"x": x}
        case 7:
            return tuple[a, b], (x, y)
        case 8:
            key, one = generate(r, 0, untyped)
            return r.choice([(dict[key, a], {one: x}), (set[key], {one})])
        case 6 if depth == 1:
            kind = create_model(f"Model{r.getrandbits(32)}", __config__=ConfigDict(strict=True), x=(a, ...), y=(r.choice([b, b | a]), ...))
            return kind, kind.model_construct(x=x, y=y)
    kind = make_dataclass(f"Record{r.getrandbits(32)}", [("x", a), ("y", b)])
    return kind, kind(x, y)


def as_json(value):
    """The untyped parts of a payload or result are JSON by contract."""
    return json.loads(json.dumps(value, default=repr, skipkeys=True))


def cases(untyped=lambda value: value):
    first = int(os.environ.get("CHECK_SEED", "1")) * 1000
    return ((seed, *generate(random.Random(seed), seed % 4, untyped)) for seed in range(first, first + 500))


def as_lists(value):
    """Where its type also allows a list, a tuple can become one. test_types.py covers declared tuples."""
    if is_dataclass(value):
        return type(value), as_lists(vars(value))
    if isinstance(value, dict):
        return {key: as_lists(part) for key, part in value.items()}
    return list(map(as_lists, value)) if isinstance(value, list | tuple) else value


def test_typed_value_comes_back_equal_or_is_not_sent():
    client, outcomes, seen = Client(), Counter(), []

    def handle(job, kind):
        seen[:] = job.data, job.step("typed", lambda: job.data, result=kind)
        return seen[1]

    for seed, kind, value in cases(as_json):
        try:
            run = testing.run(partial(handle, kind=kind), value, queue=client.queue("jobs", payload=kind, result=kind))
        except InvalidError:
            outcomes["refused"] += 1
            continue
        assert run.error is None and as_lists([*seen, run.result]) == as_lists([value] * 3), (seed, kind)
        outcomes["equal"] += 1
    assert outcomes["equal"] > 300 and outcomes["refused"] > 10, outcomes


@pytest.mark.parametrize("declared_in", [None, "return", "result"])
def test_step_value_comes_back_equal_or_cannot_be_read(declared_in):
    outcomes, seen = Counter(), []
    for seed, kind, value in cases():

        def load(value=value):
            return value

        def handle(job, load=load, result=kind if declared_in == "result" else None):
            seen.append(job.step("s", load, result=result))

        load.__annotations__ = {"return": kind} if declared_in == "return" else {}
        assert testing.run(handle, None).error is None, (seed, kind)
        try:
            assert seen[-1] == value or (declared_in == "result" and as_lists(seen[-1]) == as_lists(value)), (seed, kind)
            outcomes["equal"] += 1
        except InvalidError:
            outcomes["unreadable"] += 1
    assert outcomes["equal"] > (350 if declared_in else 200) and outcomes["unreadable"] > 10, outcomes
