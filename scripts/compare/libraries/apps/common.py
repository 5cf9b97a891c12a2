"""What the two programs in Python share. See ../contender.py."""

import os
import sys
import time
from collections.abc import Callable
from datetime import datetime
from pathlib import Path

from pydantic import BaseModel, TypeAdapter


class Item(BaseModel):
    sku: str
    name: str
    quantity: int
    price: float
    discount: float
    tags: list[str]


class Order(BaseModel):
    id: int
    customer: str
    placed: datetime
    items: list[Item]


JOB_SECONDS = int(os.environ["JOB_MS"]) / 1000

orders: list[Order] = []
ran: dict[int, int] = {}


def handle(order: Order) -> None:
    if JOB_SECONDS:
        time.sleep(JOB_SECONDS)
    ran[order.id] = len(order.items)


def read(file: str) -> int:
    orders[:] = TypeAdapter(list[Order]).validate_json(Path(file).read_bytes())
    return len(orders)


def work(jobs: str) -> int:
    orders.clear()  # or else each full garbage collection would visit them
    while len(ran) < int(jobs):
        time.sleep(0.005)
    items = sum(ran.values())
    ran.clear()
    return items


def serve(**commands: Callable[..., object]) -> None:
    for line in sys.stdin:
        name, *arguments = line.split()
        print(commands[name](*arguments), flush=True)
