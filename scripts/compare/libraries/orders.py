"""Makes the payloads of app_loads.py: orders with times, fractions, lists, quotes and text beyond ASCII."""

import json
import random
from datetime import UTC, datetime, timedelta
from functools import cache
from typing import Any

ADJECTIVES = "oak", "stainless", "größer", "crème", "防水", '27"', "cordless", "hand-made"
NOUNS = "desk lamp", "monitor", "kettle", "Rucksack", "théière", "雨傘", "chair, set of 4", "cable 2 m"


@cache
def orders(count: int, size: int) -> list[dict[str, Any]]:
    """Returns the same orders in each run. Their JSON has about that size on average, and differs by up to a fifth."""
    chance = random.Random(size)
    catalog = [
        {
            "sku": f"{chance.getrandbits(32):08X}",
            "name": f"{chance.choice(ADJECTIVES)} {chance.choice(NOUNS)}",
            "quantity": chance.randint(1, 12),
            "price": round(chance.uniform(1, 500), 2),
            "discount": chance.choice([0.0, 0.0, 0.1, chance.random() / 2]),
            "tags": chance.sample(["gift", "sale", "fragile", "bulky"], chance.randint(0, 2)),
        }
        for _ in range(5_000)
    ]
    items = size * len(catalog) / len(as_json(catalog))
    return [
        {
            "id": number,
            "customer": f"customer-{chance.randrange(100_000)}@example.com",
            "placed": f"{datetime(2026, 1, 1, tzinfo=UTC) + timedelta(seconds=chance.randrange(30_000_000)):%Y-%m-%dT%H:%M:%SZ}",
            "items": chance.choices(catalog, k=max(1, int(items * chance.uniform(0.8, 1.2)))),
        }
        for number in range(count)
    ]


def as_json(value: object) -> bytes:
    return json.dumps(value, ensure_ascii=False, separators=(",", ":")).encode()


@cache
def orders_file(count: int, size: int) -> bytes:
    return as_json(orders(count, size))
