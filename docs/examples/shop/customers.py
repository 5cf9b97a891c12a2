"""Sends the jobs of some customers, and prints how their orders end."""

import time

from fastqueue import JobFailedError

from shop import DAY, Order, export, fulfil, index, remind, renew

remind.send_many(["cart-1", "cart-2"])
for version in range(1, 13):
    index.send(f"lamp v{version}")
time.sleep(2 * DAY.total_seconds())
remind.job("cart-1").cancel()  # this one is paid

for number, item in enumerate(["tea", "coffee", "cocoa", "truffles"], start=1):
    renew.send(Order(f"box-{number}", 20, [item]))
export.send_many(["paid", "shipped"], group="order-4711")

orders = [
    Order("order-4711", 2000, ["sofa", "lamp"]),
    Order("order-4712", 3000, ["bed"]),  # is never approved
    Order("order-4713", 900, ["piano"]),  # cannot be shipped
    Order("order-4714", 30, ["fireworks"]),  # gets no label
]
fulfil.send_many(orders)
fulfil.job("order-4711").signal("approval", {"by": "ada"})
print(len(orders), "orders placed")
for order in orders:
    job = fulfil.job(order.id)
    try:
        print(order.id, job.result(timeout=120))
    except JobFailedError:
        print(order.id, "refunded" if job.status().rolled_back else "failed")
