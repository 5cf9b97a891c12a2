"""A Celery application that knows nothing of FastQueue. Like many packaged ones, it reads settings from its environment."""

import os

from celery import Celery

app = Celery("vendor")
app.conf.broker_transport = os.environ.get("VENDOR_TRANSPORT")


@app.task
def add(a: int, b: int) -> int:
    return a + b
