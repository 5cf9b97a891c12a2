import re
from datetime import UTC, datetime

import pytest

from fastqueue import FastQueueError, Message
from fastqueue._message import _FIELDS
from fastqueue._option_names import OPTIONS


def test_each_option_has_its_name():
    assert [OPTIONS.get(field) for field in _FIELDS.values()] == list(_FIELDS)


def test_errors_name_the_options_of_the_library(fastqueue_client):
    plain = fastqueue_client.queue("plain", text=True).create(retention=60)
    fifo = fastqueue_client.queue("fifo").create(fifo=True)
    wrong = []
    for call, wanted in [
        (lambda: plain.send("a").result(5), "with keep, or"),
        (lambda: plain.send("a", keep=10**10), "^keep must"),
        (lambda: plain.send("a", priority=10), "^priority must"),
        (lambda: plain.send("a", set="a b"), "^set must"),
        (lambda: plain.send("a", key="\n"), "^key must"),
        (lambda: plain.send("a", delay=1, at=datetime.now(UTC)), "^at must not be given with delay"),
        (lambda: plain.send("a", delay=600), "^delay or the seconds until at"),
        (lambda: plain.send("a", attributes={str(i): "a" for i in range(11)}), "^attributes"),
        (lambda: plain.send(""), "^data must"),
        (lambda: plain.send_many(["a", Message("b", priority=10)]), "priority of message 2"),
        (lambda: plain.schedule("s", "* * * * *", "a", priority=10), "schedule s: priority must"),
        (lambda: plain.create_set("s", "a", key="k"), "^key must"),
        (lambda: plain.job("?").status(), "^id must"),
        (lambda: plain.job(key="k").status(), "has this key"),
        (lambda: fifo.send(1), "needs a group"),
        (lambda: fifo.send(1, group="g", priority=1), "have priority, delay or at"),
        (lambda: fastqueue_client.queue("MessageBody").schedule("s", "* * * * *", 1), "no queue MessageBody"),
    ]:
        with pytest.raises(FastQueueError) as error:
            call()
        if not re.search(wanted, error.value.detail):
            wrong.append(error.value.detail)
    assert not wrong, "\n".join(wrong)
