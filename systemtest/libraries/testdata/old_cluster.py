"""Runs the action that its argument names, and prints the message IDs or the UpgradeError."""

import sys

from fastqueue import Client, UpgradeError

orders = Client().queue("orders")
try:
    match sys.argv[1]:
        case "send":
            print(orders.send("first", priority=5, key="order-1", attributes={"shop": "north"}).id)
            print(*(job.id for job in orders.send_many(["second", "third"])))
        case "keep":
            print(orders.send("kept", keep=3600).id)
        case "work":
            orders.work(lambda job: print(job.id))
except UpgradeError as error:
    print("UpgradeError:", error)
