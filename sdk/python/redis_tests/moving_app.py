"""An application whose code does not mention FastQueue, like a packaged one. SETTINGS has its settings as JSON."""

import json
import os
import time

from celery import Celery


def make(**settings):
    app = Celery("shop", set_as_current=False)
    app.conf.update(accept_content=["json", "pickle"], **settings)

    @app.task(shared=False, name="add")
    def add(a, b):
        return a + b

    @app.task(shared=False, name="total")
    def total(numbers):
        return sum(numbers)

    @app.task(shared=False, name="note", acks_late=True)
    def note(text, gate=None):
        with open(os.environ["NOTES"], "a") as notes:
            notes.write(f"{text}\n")
        while gate and not os.path.exists(gate):
            time.sleep(0.02)

    return app


app = make(**json.loads(os.environ.get("SETTINGS", "{}")))
