"""The application of test_celery.py. Its queues have the prefix in PREFIX."""

import ctypes
import json
import os
import signal
import threading
import time

from billiard import current_process
from celery import Celery, signals
from celery.exceptions import Ignore, Reject
from kombu import Queue
from kombu.common import Broadcast

import fastqueue.celery
from fastqueue._net._stream import Stream

fastqueue.celery._access._LOOK_SECONDS = 0.1


class UnprintableError(Exception):
    def __str__(self):
        return self.args[0]  # a number


def wait_at_gate(name, args, kwargs, options, **_):
    """A router that holds up the send of a task until the file in its argument `gate` exists."""
    if gate := (kwargs or {}).get("gate"):
        open(gate + ".reached", "a").close()
        while not os.path.exists(gate):
            time.sleep(0.02)


def write_after_pause(stream, write, write_now=Stream.write):
    """A delete holds up the thread of its connection."""
    if write.action == "DeleteMessage":
        stream._loop.call_soon_threadsafe(time.sleep, 1)
    stream._loop.call_soon_threadsafe(write_now, stream, write)


def die_at_return(stream, write, write_now=Stream.write):
    if write.action == "ReturnMessage":
        os.killpg(0, signal.SIGKILL)
    write_now(stream, write)


def reconnect_at_signal(sender, **_):
    def fail():
        raise fastqueue.UnavailableError("as after a long outage", code="unavailable")

    signal.signal(signal.SIGUSR2, lambda *_: sender.task_consumer.channel.call_soon(fail))


def make(prefix, **settings):
    app = Celery("shop", broker=f"fastqueue:///{prefix}", backend=f"fastqueue:///{prefix}", set_as_current=False)
    app.conf.task_routes = [wait_at_gate]
    app.conf.update({"accept_content": ["json", "pickle"], "broker_transport_options": {"lease_time": 2}} | settings)
    if app.conf.get("has_broadcast"):
        app.conf.task_queues = [Queue("celery"), Broadcast("all")]

    if app.conf.get("dies_before_replacing"):
        fastqueue.celery.Backend._look = lambda *_: os.killpg(0, signal.SIGKILL)
    if app.conf.get("all_short"):  # also on a busy machine
        fastqueue.celery._carry._LONGEST_TASK = fastqueue.celery._earlier_results._VALID_SECONDS = 600
    if app.conf.get("dies_at_return"):
        Stream.write = die_at_return
    if app.conf.get("reconnects"):
        signals.worker_ready.connect(reconnect_at_signal)
    if app.conf.get("slow_deletes"):
        Stream.write = write_after_pause
    if app.conf.get("passes_context"):
        running = threading.local()
        signals.task_prerun.connect(lambda task, **_: setattr(running, "name", task.name), weak=False)
        signals.before_task_publish.connect(lambda headers, **_: headers.update(previous_task=getattr(running, "name", None)), weak=False)

    @app.task(shared=False, name="add")
    def add(a, b):
        return a + b

    @app.task(shared=False, name="total")
    def total(numbers, gate=None):
        return sum(numbers)

    @app.task(shared=False, name="now")
    def now():
        return time.time()

    @app.task(shared=False, name="pool_process")
    def pool_process():
        return os.getpid(), current_process()._target.inq._reader.fileno()

    @app.task(shared=False, name="large")
    def large(fails):
        if fails:
            raise ValueError("x" * (1 << 20))
        return "x" * (1 << 20)

    @app.task(shared=False, name="read")
    def read(path):
        with open(path) as file:
            return file.read()

    app.task(shared=False, name="read_late", acks_late=True)(read.run)
    app.task(shared=False, name="read_expected", throws=(FileNotFoundError,))(read.run)
    app.task(shared=False, name="read_without_throws", throws=None)(read.run)

    @app.task(shared=False, name="unprintable")
    def unprintable():
        raise UnprintableError(404)

    @app.task(shared=False, name="third_time", bind=True)
    def third_time(self):
        if self.request.retries < 2:
            raise self.retry(countdown=0)
        return self.request.retries

    @app.task(shared=False, name="until", bind=True, acks_late=True)
    def until(self, path):
        with open(path + ".runs", "a") as runs:
            runs.write("x")
        for step in (1, 2):
            self.update_state(state="PROGRESS", meta={"step": step})
        while not os.path.exists(path):
            time.sleep(0.02)

    @app.task(shared=False, name="until_once")
    def until_once(path):
        with open(path + ".runs", "a") as runs:
            runs.write("x")
        while not os.path.exists(path):
            time.sleep(0.02)

    @app.task(shared=False, name="requeues_early")
    def requeues_early():
        raise Reject("later", requeue=True)

    @app.task(shared=False, name="until_then", bind=True, acks_late=True)
    def until_then(self, path, how):
        with open(path + ".runs", "a") as runs:
            runs.write(str(self.request.retries))
        while not os.path.exists(path):
            time.sleep(0.02)
        if how == "retry" and not self.request.retries:
            raise self.retry(countdown=0)
        if how == "fail":
            raise ValueError("as asked")

    @app.task(shared=False, name="outlasts_retry", bind=True, acks_late=True)
    def outlasts_retry(self, path):
        if self.request.retries:
            return open(path, "a").close()
        try:
            raise self.retry(countdown=0)
        finally:
            while not os.path.exists(path):
                time.sleep(0.02)

    @app.task(shared=False, name="group_of_retry", bind=True)
    def group_of_retry(self):
        if not self.request.retries:
            raise self.retry(countdown=0)
        return self.request.properties.get("MessageGroupId")

    @app.task(shared=False, name="ends", acks_late=True)
    def ends(how):
        if how == "exit":
            os._exit(1)
        raise Ignore if how == "ignore" else Reject("not for me")

    @app.task(shared=False, name="mark")
    def mark(path, seconds_with_gil=0):
        with open(path, "a") as runs:
            runs.write("x")
        ctypes.PyDLL(None).sleep(seconds_with_gil)

    app.task(shared=False, name="mark_late", acks_late=True)(mark.run)

    @app.task(shared=False, name="note")
    def note(path, number):
        with open(path, "a") as runs:
            runs.write(f"{number} ")
        return number

    @app.task(shared=False, name="stores_success", bind=True)
    def stores_success(self):
        self.update_state(state="SUCCESS", meta="stored")
        return "returned"

    def note_state(task, _value, id, args, _kwargs):
        note(args[0], app.AsyncResult(id).state)

    app.task(shared=False, name="hooked", on_success=note_state)(note.run)

    @app.task(shared=False, name="states")
    def states(_, ids):
        return [app.AsyncResult(id).state for id in ids]

    @app.task(shared=False, name="parent", bind=True)
    def parent(self, _):
        return self.request.parent_id

    @app.task(shared=False, name="previous_task", bind=True)
    def previous_task(self, _):
        return self.request.get("previous_task")

    @app.task(shared=False, name="signals_worker")
    def signals_worker(number):
        time.sleep(0.04)  # the main process reads its start
        os.kill(os.getppid(), number)
        time.sleep(0.01)
        return number

    return app


app = make(os.environ.get("PREFIX", ""), **json.loads(os.environ.get("SETTINGS", "{}")))
