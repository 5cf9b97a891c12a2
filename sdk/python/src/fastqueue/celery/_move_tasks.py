"""Moves tasks from Redis to the broker of an application."""

import hashlib
from collections import Counter
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import Any

import click
from kombu.utils import json

from .._client import Queue
from .._errors import FastQueueError, InvalidError, NotFoundError, QueueFullError
from .._message import size
from .._operations import _batches
from .._reason import headline
from . import _cluster
from ._channel import Channel
from ._move_limits import JOB_BYTES, Limits
from ._move_report import Report, shown
from ._redis_broker import RedisBroker, TaskList
from ._transport import Transport

Entry = dict[str, Any]

_LONG_AGO = "2000-01-01T00:00:00+00:00"
_LONG_DELAY = 300  # seconds, after which a task is unlikely to run during the move


class _EntryChannel(Channel):
    """Prepares a task as for any producer, but leaves the send to the caller, which has a whole batch."""

    entry: Entry

    def _route(self, message: dict[str, Any], entry: Entry, *_: Any, **__: Any) -> None:
        self.entry = entry


def move(app: Any, redis_url: str, queues: list[str], revoked: set[str], takes_unacked: bool, report: Report) -> None:
    connection = app.connection_for_write()
    if not issubclass(connection.get_transport_cls(), Transport):
        raise click.UsageError("The application's broker is not FastQueue. Change it, or set CELERY_BROKER_URL=fastqueue://.")
    old = RedisBroker(redis_url, app.conf)
    connection.transport.cluster.check()
    if takes_unacked and old.has_workers(app.conf.control_exchange):
        raise click.ClickException("A worker still uses Redis. Stop all old workers, or leave out --unacked.")

    limits = Limits(report)
    for queue in queues:
        limits.read(connection.transport.cluster.queue(queue))
    mover = _Mover(old, connection.transport, revoked, limits, report)
    mover.handle_unacked(queues, takes_unacked)
    for queue in queues:
        mover.measure_queue(queue)
    limits.warn()
    for queue in queues:
        mover.move_queue(queue)
    if not report.moved and report.is_complete:
        report.note(old.explain_empty(queues))
    if mover.has_seen_priority and not connection.transport_options.get("redis_priorities"):
        report.note('Some tasks have a priority. FastQueue runs 9 first, unless you set the transport option "redis_priorities".')
    own_keys = {key for queue in queues for tasks in old.lists_of(queue) for key in tasks.keys}
    for key, length in old.all_lists():
        if key in own_keys:
            continue
        if any(old.is_for_priority(queue, key) for queue in queues):
            report.problem(f'The list {shown(key)} stays in Redis (length {length}). Set "priority_steps" and "sep" as its producer did.')
        else:
            report.note(f"The list {shown(key)} stays in Redis (length {length}). If it has tasks, name its queue.")


class _Mover:
    def __init__(self, old: RedisBroker, transport: Transport, revoked: set[str], limits: Limits, report: Report) -> None:
        self.has_seen_priority = False
        self._old = old
        self._cluster = transport.cluster
        self._channel = _EntryChannel(transport)
        self._revoked = revoked
        self._limits = limits
        self._report = report

    def handle_unacked(self, queues: list[str], takes_them: bool) -> None:
        """Returns the tasks of killed workers to their lists in Redis, from where they move like all others."""
        left = Counter[str]()
        for tag, record in self._old.unacked():
            try:
                queue, priority, task = self._old.read_unacked(record)
            except (ValueError, TypeError) as error:
                self._report.problem(f"The unacknowledged task with the tag {shown(tag)} stays in Redis. {headline(error)}")
                continue
            if not takes_them or queue not in queues:
                left[queue] += 1
            elif self._report.is_dry_run:
                self._report.moved += len(self._convert_all(queue, [task]))
                self._measure(queue, [task])
            else:
                self._old.restore(tag, queue, priority, task)
        for queue, count in left.items():
            say = self._report.problem if queue in queues else self._report.note
            say(f"Old workers hold tasks of the queue {queue}: {count}. If any are left after all workers have exited, add --unacked.")

    def measure_queue(self, queue: str) -> None:
        lists = self._old.lists_of(queue)
        if self._limits.may_apply(self._cluster.queue(queue), sum(tasks.length() for tasks in lists)):
            self._measure(queue, (task for tasks in lists for batch in tasks.peek() for task in batch))

    def _measure(self, queue: str, tasks: Iterable[bytes]) -> None:
        target = self._cluster.queue(queue)
        for task in tasks:
            with suppress(Exception):  # the move reports such a task
                entry = self._convert(queue, task)
                self._limits.plan(target, 1, _size(entry), entry.get("DelaySeconds", 0) > _LONG_DELAY)

    def move_queue(self, queue: str) -> None:
        lists = self._old.lists_of(queue)
        with self._report.progress(f"{queue} to {self._cluster.queue(queue).name}", sum(tasks.length() for tasks in lists)) as advance:
            for tasks in lists:
                (self._check_list if self._report.is_dry_run else self._move_list)(queue, tasks, advance)
        if not self._report.is_dry_run and (left := sum(tasks.length() for tasks in lists)):
            self._report.problem(f"Tasks left in the queue {queue} in Redis: {left}. They were rejected, or have just arrived.")

    def _check_list(self, queue: str, tasks: TaskList, advance: Callable[[int], None]) -> None:
        for batch in tasks.peek():
            self._report.moved += len(self._convert_all(queue, batch))
            advance(len(batch))

    def _move_list(self, queue: str, tasks: TaskList, advance: Callable[[int], None]) -> None:
        """Takes at most as many tasks as the list has at first, so it ends despite busy producers and rejected tasks."""
        remaining, rejected_count = tasks.length(), 0
        while remaining > 0 and (batch := tasks.take(remaining)):
            confirmed: set[bytes] = set()
            put_back = tasks.put_first
            try:
                self._store(queue, batch, confirmed)
                put_back = tasks.put_last  # behind the tasks that can still move
            finally:
                tasks.delete([task for task in batch if task in confirmed])
                put_back(rejected := [task for task in batch if task not in confirmed])
            rejected_count += len(rejected)
            remaining = min(remaining - len(batch), tasks.length() - rejected_count)
            advance(len(batch))

    def _store(self, queue: str, batch: list[bytes], confirmed: set[bytes]) -> None:
        """Adds to `confirmed` what FastQueue has. Raises an error that is not the fault of one task, such as a full queue."""
        target, entries = self._cluster.queue(queue), self._convert_all(queue, batch)
        tasks = iter(entries)
        portions = self._limits.portions(target, list(entries.values()), _size)
        for part in (part for portion in portions for part in _batches(portion)):
            obstacle = None
            for error in _send(target, part):
                task = next(tasks)
                if error is None:
                    confirmed.add(task)
                    self._report.moved += 1
                elif isinstance(error, InvalidError):
                    self._reject(queue, task, error)
                else:
                    obstacle = error
            if obstacle:
                obstacle.detail = f"{obstacle.detail} (queue {target.name})"
                raise obstacle

    def _convert_all(self, queue: str, batch: list[bytes]) -> dict[bytes, Entry]:
        entries = {}
        for task in batch:
            try:
                entries[task] = self._convert(queue, task)
            except Exception as error:  # a list can hold anything
                self._reject(queue, task, error)
        return entries

    def _convert(self, queue: str, task: bytes) -> Entry:
        """The body stays as it is, so no serializer runs, and a compressed task stays small."""
        message = json.loads(task)
        headers, properties = message["headers"], message["properties"]
        message["body"] = self._old.channel.decode_body(message["body"], properties.pop("body_encoding", None))
        properties.pop("delivery_tag", None)
        if headers.get("id") in self._revoked:
            headers["expires"] = _LONG_AGO  # a worker revokes an expired task
        elif "id" not in headers and properties.get("correlation_id") in self._revoked:
            raise ValueError("It is revoked, and a task of protocol 1 cannot be marked as such.")
        self.has_seen_priority |= bool(properties.get("priority"))
        self._channel.basic_publish(message, "", queue)
        key = "redis:" + hashlib.sha256(queue.encode() + task).hexdigest()[:32]
        return self._channel.entry | {"MessageDeduplicationId": key, "IfExists": "once"}

    def _reject(self, queue: str, task: bytes, error: Exception) -> None:
        try:
            name = "The task {task}[{id}]".format_map(json.loads(task)["headers"])
        except Exception:
            name = f"An unreadable message of {len(task)} bytes"
        reason = str(error) if isinstance(error, FastQueueError) else headline(error)
        self._report.problem(f"{name} stays in the queue {queue} in Redis. {reason}")


def _size(entry: Entry) -> int:
    return JOB_BYTES + size(entry)


def _send(queue: Queue[str, str], entries: list[Entry]) -> list[FastQueueError | None]:
    """Returns the error of each entry. A rejected one is sent alone, as by a producer, which also creates a missing queue."""
    if len(entries) == 1:
        try:
            _cluster.store(queue, entries[0], {})
        except (InvalidError, QueueFullError) as error:
            return [error]
        return [None]
    try:
        errors = [sent if isinstance(sent, FastQueueError) else None for sent in queue._api.run(queue._send_batch(entries))]
    except InvalidError, NotFoundError:  # one invalid entry fails its whole batch
        half = len(entries) // 2
        return _send(queue, entries[:half]) + _send(queue, entries[half:])
    return [_send(queue, [one])[0] if isinstance(error, InvalidError) else error for one, error in zip(entries, errors, strict=True)]
