"""A generated value of a generated type arrives unchanged, or its sender is told."""

import enum
import math
import random
import struct
from collections import Counter
from dataclasses import make_dataclass
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from typing import Any, TypedDict
from uuid import UUID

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
    Size: lambda r: r.choice(list(Size)),
}


def generate(r, depth):
    """Returns a type and a value of it."""
    if depth == 0:
        kind = r.choice(list(SCALARS))
        return kind, SCALARS[kind](r)
    (a, x), (b, y) = generate(r, depth - 1), generate(r, r.randrange(depth))
    match r.randrange(8):
        case 0:
            return list[a | None], [x, None]
        case 1:
            return a | b, r.choice([x, y])
        case 2:
            return dict[str, a], {r.choice(TEXTS): x}
        case 3:
            return dict[str, Any], {"x": x, r.choice(["y", 1]): y}
        case 4:
            return list[a | b], [x, y]
        case 5:
            return TypedDict("Row", {"x": a}), r.choice([{"x": x}, {"x": x, "y": y}])
        case 6 if depth == 1:
            kind = create_model("Model", __config__=ConfigDict(strict=True), x=(a, ...), y=(b | a, ...))
            return kind, kind.model_construct(x=x, y=y)
    kind = make_dataclass("Record", [("x", a), ("y", b)])
    return kind, kind(x, y)


def test_value_arrives_unchanged_or_the_sender_is_told(caplog):
    client, outcomes, arrived = Client(), Counter(), []
    for seed in range(1000):
        kind, value = generate(random.Random(seed), seed % 4)
        caplog.clear()
        try:
            run = testing.run(lambda job: arrived.append(job.data), value, queue=client.queue(f"seed-{seed}", payload=kind))
        except InvalidError:
            outcomes["rejected"] += 1
            continue
        assert run.error is None, seed
        assert caplog.records or repr(arrived[-1]) == repr(value) or arrived[-1] == value, (seed, kind)
        outcomes["warned" if caplog.records else "unchanged"] += 1
    assert outcomes["unchanged"] > 600 and outcomes["warned"] > 50 and outcomes["rejected"] > 10, outcomes
