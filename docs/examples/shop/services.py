"""Stand-ins for the bank and the carrier. Each effect is a line in ledger.txt."""

import time


def record(effect: str) -> None:
    with open("ledger.txt", "a") as ledger:
        ledger.write(effect + "\n")


def charge(order_id: str) -> str:
    record(f"charge {order_id}")  # a real bank gets the ID as its idempotency key
    return f"payment-{order_id}"


def ship(order_id: str, labels: list[str]) -> None:
    record(f"call carrier for {order_id}")
    if "label-piano" in labels:
        raise OSError("no_truck")
    time.sleep(2)
    record(f"ship {order_id} with {' '.join(labels)}")
