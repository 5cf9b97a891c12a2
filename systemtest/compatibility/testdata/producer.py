"""With "old", it makes calls of version 0.3. With "new", each new option must fail without an effect."""

import sys
from collections.abc import Callable
from functools import partial
from typing import Any

from fastqueue import Client, Message, UpgradeError

client = Client()
queue = client.queue("jobs").create(max_attempts=3, keep_finished=60)
queue.send(1, key="k", group="g", delay=5)
if sys.argv[1] == "old":
    members = queue.create_set("s", "last", priority=1)
    queue.send_many([2, Message(3, keep=5)], set=members.name)
    members.seal()
    members.delete()
    queue.job(key="k").status()
    queue.job(key="k").cancel()
    queue.schedule("nightly", "0 2 1 1 *", 4, key="n")
    queue.unschedule("nightly")
else:
    before = queue.details()
    calls: list[Callable[[], object]] = [
        lambda: queue.send(2, key="k", if_exists="replace"),
        lambda: queue.send_many([*range(1000), Message(2, key="k", if_exists="ignore")]),
        lambda: queue.schedule("nightly", "0 2 1 1 *", 4, key="k", if_exists="update"),
        queue.job(key="k", ended=True).status,
        queue.job(key="k", ended=True).cancel,
        lambda: client.find("k"),
    ]
    setting: Any
    for setting in {"max_per_period": 5}, {"max_per_period_per_group": 5}, {"rate_period": 5}, {"fresh_attempts": True}:
        calls.append(partial(client.queue("new").create, **setting))
        calls.append(partial(queue.update, max_attempts=9, **setting))
    for setting in {"topic": True}, {"topics": ["paid"]}, {"delete_when_idle": 60}:
        calls.append(partial(client.queue("new").create, **setting))
    for setting in {"topics": ["paid"]}, {"remove_subscribers": ["new"]}:
        calls.append(partial(queue.update, max_attempts=9, **setting))
    for number, call in enumerate(calls):
        try:
            call()
            sys.exit(f"call {number} has succeeded")
        except UpgradeError as error:
            assert error.outcome == "not_applied", error
    assert [queue.details()[name] for name in ("message_count", "max_attempts")] == [before["message_count"], 3]
    assert not client.queue("new").delete()
    assert not queue.unschedule("nightly")
queue.delete()
