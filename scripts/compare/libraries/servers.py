"""Starts Redis, PostgreSQL and FastQueue on free loopback ports, each with one queue "jobs"."""

import json
import os
import secrets
import shutil
import signal
import socket
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

import psycopg
import redis

from processes import TIMEOUT_SECONDS, Failure, Process, started, wait_for_success, wait_until


@dataclass(frozen=True)
class Server:
    processes: list[Process]
    variables: dict[str, str]  # tell a contender where the server is
    jobs_left: Callable[[], int]  # counts ready and leased jobs


@contextmanager
def redis_server(appendfsync: str, directory: Path) -> Iterator[Server]:
    (port,) = free_ports(1)
    command = f"redis-server --bind 127.0.0.1 --port {port} --appendonly yes --appendfsync {appendfsync}".split()
    with started([*command, "--save", ""], directory, {}) as process, redis.Redis("127.0.0.1", port) as client:

        def jobs_left() -> int:
            counts = client.pipeline()
            counts.llen("bull:jobs:wait").llen("bull:jobs:active")  # BullMQ
            counts.llen("jobs").hlen("unacked")  # Celery
            counts.hlen("dramatiq:jobs.msgs")
            return int(sum(counts.execute()))

        wait_until("Redis listens", lambda: listens(port), [process])
        yield Server([process], {"REDIS_PORT": str(port)}, jobs_left)


@contextmanager
def postgres_server(count_left: str, directory: Path) -> Iterator[Server]:
    """It has the default settings, which include fsync and synchronous_commit. count_left is a query."""
    (port,) = free_ports(1)
    user = "nobody" if os.geteuid() == 0 else None  # PostgreSQL does not run as root
    (directory / "postgres").mkdir()
    password = secrets.token_hex()
    (directory / "password").write_text(password)
    if user:
        directory.chmod(0o711)
        shutil.chown(directory / "postgres", user)
        shutil.chown(directory / "password", user)
    (directory / "password").chmod(0o600)
    create = "initdb -D postgres -U compare --pwfile password -A scram-sha-256 -E UTF8 --no-locale"
    with started(create.split(), directory, {}, user) as process:
        wait_for_success(process)
    url = f"postgresql://compare:{password}@127.0.0.1:{port}/postgres"
    with started(["postgres", "-D", "postgres", "-h", "127.0.0.1", "-p", str(port), "-k", ""], directory, {}, user) as process:
        try:
            wait_until("PostgreSQL is ready", lambda: accepts(url), [process])
            with psycopg.connect(url, autocommit=True) as connection:
                yield Server([process], {"POSTGRES_URL": url}, lambda: int(connection.execute(count_left).fetchall()[0][0]))
        finally:
            process.send_signal(signal.SIGQUIT)  # its children have process groups of their own
            process.wait(TIMEOUT_SECONDS)


def accepts(url: str) -> bool:
    try:
        psycopg.connect(url).close()
    except psycopg.OperationalError:
        return False
    return True


@contextmanager
def fastqueue_server(nodes: int, directory: Path) -> Iterator[Server]:
    ports = free_ports(2 * nodes)
    http_ports, peers = ports[:nodes], [f"127.0.0.1:{port}" for port in ports[nodes:]]
    password = secrets.token_hex()
    variables = {"FASTQUEUE_ADMIN_PASSWORD": password, "FASTQUEUE_JOIN_TOKEN": secrets.token_hex()}
    with ExitStack() as stack:
        processes = []
        for node, (port, peer) in enumerate(zip(http_ports, peers, strict=True)):
            command = f"fastqueue serve --node-name node{node} --data-dir node{node} --http-addr 127.0.0.1:{port} --cluster-addr {peer}"
            processes.append(stack.enter_context(started([*command.split(), "--peers", ",".join(peers)], directory, variables)))
        wait_until("FastQueue is ready", lambda: all(map(is_ready, http_ports)), processes)

        connection = stack.enter_context(closing(HTTPConnection("127.0.0.1", http_ports[0], timeout=TIMEOUT_SECONDS)))
        login = call(connection, "/v1/auth/login", {}, {"username": "admin", "password": password})
        admin = {"Authorization": "Bearer " + login["access_token"]}
        key = call(connection, "/v1/auth/api-keys", admin, {"name": "compare", "can": ["manage *"]})["key"]
        call(connection, "/v1/queues", admin, {"name": "jobs", "max_length": 100_000_000})
        yield Server(
            processes,
            {"FASTQUEUE_URL": ",".join(f"http://127.0.0.1:{port}" for port in http_ports), "FASTQUEUE_API_KEY": key},
            lambda: int(call(connection, "/v1/queues/jobs", {"X-API-Key": key})["message_count"]),
        )


def call(connection: HTTPConnection, path: str, headers: dict[str, str], body: object = None) -> Any:
    connection.request("POST" if body else "GET", path, json.dumps(body).encode() if body else None, headers)
    response = connection.getresponse()
    if response.status >= 300:
        raise Failure(f"{path}: {response.status} {response.read().decode()}")
    return json.load(response)


def is_ready(port: int) -> bool:
    try:
        with closing(HTTPConnection("127.0.0.1", port, timeout=TIMEOUT_SECONDS)) as connection:
            call(connection, "/readyz", {})
    except OSError, Failure:
        return False
    return True


def listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def free_ports(count: int) -> list[int]:
    with ExitStack() as stack:
        return [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]
