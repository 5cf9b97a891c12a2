"""Sends the jobs of some customers, and prints how their orders end."""

import time

from shop import DAY, Order, exports, index, orders, reminders, subscriptions

for cart in ["cart-1", "cart-2"]:
    reminders.send(cart, key=cart, if_exists="replace", delay=14 * DAY)
for version in range(1, 13):
    index.send(f"lamp v{version}", key="lamp", if_exists="replace", delay=5)
time.sleep(2 * DAY.total_seconds())
reminders.job(key="cart-1").cancel()  # this one is paid

for number, item in enumerate(["tea", "coffee", "cocoa", "truffles"], start=1):
    subscriptions.send(Order(f"box-{number}", 20, [item]), key=f"box-{number}")
exports.send_many(["paid", "shipped"], group="order-4711")

placed = {
    order.id: orders.send(order, key=order.id)
    for order in [
        Order("order-4711", 2000, ["sofa", "lamp"]),
        Order("order-4712", 3000, ["bed"]),  # is never approved
        Order("order-4713", 900, ["piano"]),  # cannot be shipped
        Order("order-4714", 30, ["fireworks"]),  # gets no label
    ]
}
orders.job(key="order-4711").signal("approval", {"by": "ada"})
print(len(placed), "orders placed")
for order_id, job in placed.items():
    print(order_id, job.result(timeout=120))
