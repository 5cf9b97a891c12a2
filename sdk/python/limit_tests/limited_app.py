"""The application of test_celery_limits.py. Its queues have the prefix in PREFIX."""

import json
import os
import time
from concurrent.futures import ThreadPoolExecutor

from celery import Celery
from kombu.exceptions import OperationalError

import fastqueue.celery

fastqueue.celery._access._LOOK_SECONDS = 0.2
fastqueue.celery._room.STALL_SECONDS = int(os.environ.get("STALL_SECONDS", "2"))
fastqueue.celery._room.SHARED_STALL_SECONDS = int(os.environ.get("SHARED_STALL_SECONDS", "3600"))


def make(prefix, **settings):
    url = os.environ.get("FASTQUEUE_URL", "http://").replace("http", "fastqueue") + f"/{prefix}"  # kombu pools connections by URL
    app = Celery("ads", broker=url, set_as_current=False)
    app.conf.update({"result_backend": url} | settings)

    @app.task(shared=False, name="add")
    def add(a, b):
        return a + b

    @app.task(shared=False, name="total")
    def total(numbers):
        return sum(numbers)

    @app.task(shared=False, name="text")
    def text(size):
        return "x" * size

    @app.task(shared=False, name="slow_length")
    def slow_length(text):
        time.sleep(0.3)
        return len(text)

    @app.task(shared=False, name="wait_for_file")
    def wait_for_file(*_, path):
        while not os.path.exists(path):
            time.sleep(0.1)

    @app.task(
        shared=False,
        name="crash",
        bind=True,
        retry_on_worker_lost=True,
        default_retry_delay=0,
    )
    def crash(self):
        if not self.request.retries:
            os._exit(1)

    @app.task(shared=False, name="flaky", bind=True, autoretry_for=(ConnectionError,), default_retry_delay=0)
    def flaky(self):
        if self.request.retries < 2:
            raise ConnectionError("longer each time " * 50 * self.request.retries)
        return self.request.retries

    @app.task(shared=False, name="replaced", bind=True)
    def replaced(self):
        return self.replace(add.s(4, 4))

    @app.task(shared=False, name="produces")
    def produces():
        try:
            add.s(1, 1).delay()
        except OperationalError:
            return "rejected"
        return "sent"

    @app.task(shared=False, name="notifies")
    def notifies(in_thread):
        send = add.s(1, 1).set(queue="notices").delay
        if in_thread:
            with ThreadPoolExecutor() as threads:
                threads.submit(send).result()
        else:
            send()

    return app


app = make(os.environ.get("PREFIX", ""), **json.loads(os.environ.get("SETTINGS", "{}")))
