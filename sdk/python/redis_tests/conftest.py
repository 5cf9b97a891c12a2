"""These tests need the package redis, and the programs fastqueue and redis-server in the PATH. systemtest/libraries runs them."""

import contextlib
import json
import os
import signal
import socket
import subprocess
import sys
import threading
import time
from pathlib import Path

import pytest
from celery.result import AsyncResult
from moving_app import make
from redis import Redis, RedisError

import fastqueue.celery  # noqa: F401

PATIENCE = 120  # seconds; only a failing test waits that long
PASSWORD = "s3cretword"

AsyncResult.__del__ = lambda _: None  # it would try to reach the Redis of an earlier test


def eventually(is_true):
    deadline = time.monotonic() + PATIENCE
    while not is_true():
        assert time.monotonic() < deadline
        time.sleep(0.02)


def kill(process):
    if process.returncode is None:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()


class Shop:
    """An application with an empty Redis and an empty node."""

    def __init__(self, node, folder, stack):
        self.node, self.folder, self.stack, self.settings = node, folder, stack, {}
        with socket.create_server(("127.0.0.1", 0)) as probe:
            port = probe.getsockname()[1]
        self.url = f"redis://:{PASSWORD}@127.0.0.1:{port}/2"
        self.start(["redis-server", "--bind", "127.0.0.1", "--port", str(port), "--save", "", "--dir", folder, "--requirepass", PASSWORD])
        self.redis = stack.enter_context(Redis.from_url(self.url))
        eventually(self._has_redis)

    def _has_redis(self):
        with contextlib.suppress(RedisError):
            return self.redis.ping()

    def start(self, line, settings=None, output=None, **env):
        settings = {"broker_url": "fastqueue://", "result_backend": "fastqueue://"} | self.settings | (settings or {})
        env = os.environ | {"SETTINGS": json.dumps(settings), "NOTES": str(self.folder / "notes"), "C_FORCE_ROOT": "1"} | env
        env.pop("PYTHONDONTWRITEBYTECODE", None)  # or else each process compiles Celery
        options = {"stdout": output, "stderr": output and subprocess.STDOUT, "text": True, "process_group": 0}
        process = self.stack.enter_context(subprocess.Popen(line, cwd=Path(__file__).parent, env=env, **options))
        self.stack.callback(kill, process)
        return process

    def begin(self, *arguments, output=subprocess.PIPE, **options):
        return self.start([sys.executable, "-m", "fastqueue.celery", "--app", "moving_app", *arguments], output=output, **options)

    def finish(self, process, code=0):
        output = process.communicate(timeout=PATIENCE)[0]
        assert process.returncode == code, output
        assert PASSWORD not in output and "Traceback" not in output
        return output

    def run(self, *arguments, code=0, **options):
        return self.finish(self.begin(*arguments, **options), code)

    def move(self, *flags, **options):
        return self.run("move-tasks", self.url, "celery", *flags, **options)

    def worker(self, **settings):
        program = "import fastqueue.celery, celery.__main__; celery.__main__.main()"
        return self.start([sys.executable, "-c", program, "--quiet", "--app", "moving_app", "worker", "--concurrency", "1"], settings)

    def app(self, broker, backend=None):
        app = self.stack.enter_context(make(broker_url=broker, result_backend=backend, **self.settings))
        self.stack.callback(lambda: app.pool.force_close_all())
        return app

    def send(self, *ids, text="", **options):
        app = self.app(self.url)
        for id in ids:
            app.tasks["note"].apply_async((text or id,), task_id=id, **options)

    def fill(self, prefix, count):
        """Pushes copies of a real task, which is much faster than to send each one. Returns their IDs."""
        self.send("THE-ID", queue="sample")
        sample, ids = self.redis.rpop("sample"), [f"{prefix}{number}" for number in range(count)]
        self.redis.lpush("celery", *(sample.replace(b"THE-ID", id.encode()) for id in ids))
        return ids

    def call(self, path, fields=None):
        return self.node._call(self.node.api_key, "POST" if fields else "GET", path, fields)

    def receive_all(self, queue="celery"):
        """Returns the IDs of the ready tasks, in the order in which a worker gets them."""
        ids, fields = [], {"Action": "ReceiveMessage", "MaxNumberOfMessages": 1000, "VisibilityTimeout": 3600}
        while messages := self.call(f"/v1/queue/{queue}", fields)["Messages"]:
            ids += [json.loads(message["Body"])["id"] for message in messages]
        return ids

    def ids_in_redis(self, key="celery"):
        return [json.loads(task)["headers"]["id"] for task in reversed(self.redis.lrange(key, 0, -1))]

    def snapshot(self):
        return {key: self.redis.dump(key) for key in self.redis.scan_iter()}

    def notes(self):
        return path.read_text().split() if (path := self.folder / "notes").exists() else []


class Gate:
    """A proxy for the node that holds up requests to send, or their responses, until it is opened."""

    def __init__(self, shop, holds_responses=False):
        self.reached, self.opened = threading.Event(), threading.Event()
        self._listener = shop.stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        self._node, self._holds_responses = ("127.0.0.1", int(shop.node.url.rpartition(":")[2])), holds_responses
        self.url = f"http://127.0.0.1:{self._listener.getsockname()[1]}"
        shop.stack.callback(self._listener.shutdown, socket.SHUT_RDWR)
        shop.stack.callback(self.opened.set)
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=(self._listener.accept()[0],), daemon=True).start()

    def _serve(self, client):
        with client, socket.create_connection(self._node) as node:
            responses = threading.Thread(target=self._copy, args=(node, client, self._holds_responses and b'"Successful"'), daemon=True)
            responses.start()
            self._copy(client, node, not self._holds_responses and b"SendMessageBatch")
            responses.join()

    def _copy(self, source, target, mark):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                if mark and mark in data:
                    self.reached.set()
                    self.opened.wait()
                target.sendall(data)
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)


@pytest.fixture
def shop(fastqueue_client, fastqueue_node, tmp_path):
    with contextlib.ExitStack() as stack:
        yield Shop(fastqueue_node, tmp_path, stack)
