"""Stand-ins for the bank and the carrier. Each effect is a line in ledger.txt."""

import time

from fastqueue import GiveUp


def record(effect: str) -> None:
    with open("ledger.txt", "a") as ledger:
        ledger.write(effect + "\n")


def charge(order_id: str, key: str) -> None:
    record(f"charge {order_id}")  # a real bank gets the key as its idempotency key


def ship(order_id: str, labels: list[str]) -> None:
    record(f"call carrier for {order_id}")
    if "label-piano" in labels:
        raise GiveUp("too_heavy")  # nothing has shipped, so the order can roll back
    time.sleep(2)
    record(f"ship {order_id} with {' '.join(labels)}")
