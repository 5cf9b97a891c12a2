"""Sends tasks in four waves, and checks their results. Wave N waits for the file "waveN". The file "sent" gets the expected runs."""

import time
from pathlib import Path

from celery import chain, chord, group
from tasks import add, nap, now, third_time, total

LONG = 35  # seconds; a lease lasts 30
PATIENCE = 600
names, expected = [], []


def name(kind):
    names.append(f"{kind}-{len(names)}")
    return names[-1]


def send_one_of_each():
    retried = name("retried")
    names[-1:] = [f"{retried}/{retries}" for retries in range(3)]
    expected.append((third_time.delay(retried), 2))
    expected.append((chain(add.s(1, 2, name("chain")), add.s(3, name("chain")), add.s(4, name("chain"))).delay(), 10))
    expected.append((group([add.s(i, i, name("group")) for i in range(3)]).delay(), [0, 2, 4]))
    expected.append((chord([add.s(i, i, name("chord")) for i in range(10)], total.s(name("sum"))).delay(), 90))


def send_plain(count, kind, priority=None):
    expected.extend((add.apply_async((i, 1, name(kind)), priority=priority), i + 1) for i in range(count))


for kind, priority in ("low", None), ("middle", 4), ("high", 9):  # no worker runs yet
    send_plain(100, kind, priority)
print("wave 0 is sent", flush=True)

countdowns = []
for wave in 1, 2, 3:
    while not Path(f"wave{wave}").exists():
        time.sleep(0.05)
    countdowns.append((time.time() + LONG, now.apply_async((name("countdown"),), countdown=LONG)))
    expected.append((nap.delay(LONG, name("long")), LONG))
    for _ in range(10):
        send_one_of_each()
        send_plain(304, "plain")

for result, value in expected:
    assert result.get(PATIENCE) == value, result
for earliest, result in countdowns:
    assert result.get(PATIENCE) >= earliest, result
Path("sent").write_text("\n".join(names))
