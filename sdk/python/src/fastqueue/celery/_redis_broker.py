"""The keys in which kombu keeps tasks in Redis.

Producers push to the left end of a list, and workers pop from the right end. The move takes a batch
from the right end, too, and holds it in a second list until FastQueue has confirmed it. So no old
worker runs a task that is on its way, and a killed move leaves its batch for the next one.
Tasks leave the second list by value and never by position, because two moves can share it.
"""

import json
import re
from collections.abc import Iterator
from typing import Any

import click
from kombu import Connection
from redis import Redis  # type: ignore[import-not-found, unused-ignore]

from ._move_report import BAD_URL
from ._redis_databases import explain_empty

_BATCH_TASKS, _BATCH_BYTES = 500, 1 << 20
_PAGE = 100
_TIMEOUTS = {"socket_connect_timeout": 10, "socket_timeout": 60}

# Each script writes the new copy of a task before it deletes the old one, because Redis has no rollback.
# Its first write changes nothing. After that write, a Redis at its maxmemory accepts the others.
_TAKE = """
redis.call('LTRIM', KEYS[2], 0, -1)
if redis.call('EXISTS', KEYS[2]) == 0 then
    local bytes = 0
    for _ = 1, tonumber(ARGV[1]) do
        local task = redis.call('RPOPLPUSH', KEYS[1], KEYS[2])
        bytes = bytes + #(task or '')
        if not task or bytes >= tonumber(ARGV[2]) then break end
    end
end
return redis.call('LRANGE', KEYS[2], 0, -1)
"""
_RELEASE = """
redis.call('LTRIM', KEYS[2], 0, -1)
local held = {}
for _, task in ipairs(redis.call('LRANGE', KEYS[2], 0, -1)) do held[task] = true end
for i = 2, #ARGV do
    if held[ARGV[i]] then
        if ARGV[1] ~= '' then redis.call(ARGV[1], KEYS[1], ARGV[i]) end
        redis.call('LREM', KEYS[2], -1, ARGV[i])
    end
end
"""
_RESTORE = """
redis.call('LTRIM', KEYS[1], 0, -1)
if redis.call('HEXISTS', KEYS[2], ARGV[1]) == 1 then
    redis.call('RPUSH', KEYS[1], ARGV[2])
    redis.call('HDEL', KEYS[2], ARGV[1])
    redis.call('ZREM', KEYS[3], ARGV[1])
end
"""


class TaskList:
    """The tasks of one queue and priority step. Batches begin with the oldest task."""

    def __init__(self, client: Any, key: bytes) -> None:
        self._client = client
        self.keys = (key, key + b".moving-to-fastqueue")

    def length(self) -> int:
        return int(self._client.eval("return redis.call('LLEN', KEYS[1]) + redis.call('LLEN', KEYS[2])", 2, *self.keys))

    def peek(self) -> Iterator[list[bytes]]:
        for key in reversed(self.keys):
            for start in range(0, self._client.llen(key), _PAGE):
                yield self._client.lrange(key, -start - _PAGE, -start - 1)[::-1]

    def take(self, most: int) -> list[bytes]:
        """Returns the batch that is held already, or else a new one."""
        return list(reversed(self._client.eval(_TAKE, 2, *self.keys, min(most, _BATCH_TASKS), _BATCH_BYTES)))

    def delete(self, tasks: list[bytes]) -> None:
        self._client.eval(_RELEASE, 2, *self.keys, "", *tasks)

    def put_last(self, tasks: list[bytes]) -> None:
        self._client.eval(_RELEASE, 2, *self.keys, "LPUSH", *tasks)

    def put_first(self, tasks: list[bytes]) -> None:
        self._client.eval(_RELEASE, 2, *self.keys, "RPUSH", *reversed(tasks))


class RedisBroker:
    """Kombu's channel reads the URL and the options, such as sep, priority_steps and global_keyprefix."""

    def __init__(self, url: str, settings: Any) -> None:
        options = _TIMEOUTS | settings.broker_transport_options
        try:
            transport = Connection(url, transport_options=options, ssl=settings.broker_use_ssl).transport
            self.channel = transport.create_channel(transport)
        except ValueError, TypeError:
            raise click.UsageError(BAD_URL) from None
        self._client = Redis(connection_pool=self.channel.pool)  # the channel's client adds the prefix to only some commands
        self._unacked = (self._key(self.channel.unacked_key), self._key(self.channel.unacked_index_key))

    def _key(self, name: str) -> bytes:
        return f"{self.channel.global_keyprefix or ''}{name}".encode()

    def lists_of(self, queue: str) -> list[TaskList]:
        names = dict.fromkeys(self.channel._q_for_pri(queue, step) for step in self.channel.priority_steps)
        return [TaskList(self._client, self._key(name)) for name in names]

    def is_for_priority(self, queue: str, key: bytes) -> bool:
        """Reports whether a list has the name of a queue's list for any priority step, with our separator or kombu's default."""
        separators = b"|".join(re.escape(one.encode()) for one in (self.channel.sep, type(self.channel).sep))
        return bool(re.fullmatch(re.escape(self._key(queue)) + b"(%s)[0-9]+" % separators, key))

    def all_lists(self) -> Iterator[tuple[bytes, int]]:
        for key in self._client.scan_iter(count=1000, _type="list"):
            yield key, self._client.llen(key)

    def explain_empty(self, queues: list[str]) -> str:
        keys = [key for queue in queues for tasks in self.lists_of(queue) for key in tasks.keys]
        return explain_empty(self._client, f"tasks for {', '.join(queues)}", lambda other: bool(other.exists(*keys)))

    def has_workers(self, control_exchange: str) -> bool:
        """Sends a ping that asks for no reply. Redis counts its receivers, even those that are too busy to read it."""
        exchange = f"{control_exchange}.pidbox"
        ping = self.channel.prepare_message(json.dumps({"method": "ping", "arguments": {}}), 0, "application/json", "utf-8")
        self.channel._inplace_augment_message(ping, exchange, "")
        return bool(self._client.publish(self._key(self.channel._get_publish_topic(exchange, "")), json.dumps(ping)))

    def unacked(self) -> Iterator[tuple[bytes, bytes]]:
        """Yields the delivery tags and records of the tasks that workers hold, from the newest one."""
        records, index = self._unacked
        for end in range(self._client.zcard(index), 0, -_PAGE):
            for tag in reversed(self._client.zrange(index, max(end - _PAGE, 0), end - 1)):
                if record := self._client.hget(records, tag):
                    yield tag, record

    def read_unacked(self, record: bytes) -> tuple[str, int, bytes]:
        """Returns the queue, the priority and the task."""
        message, exchange, routing_key = json.loads(record)
        bindings = self.channel.get_table(exchange) if exchange else [(routing_key, "", routing_key)]
        queues = {queue for key, pattern, queue in bindings if key == routing_key or (pattern and re.match(pattern, routing_key))}
        if len(queues) != 1:
            raise ValueError(f'The exchange "{exchange}" leads to {len(queues)} queues instead of one.')
        return queues.pop(), self.channel._get_message_priority(message), json.dumps(message).encode()

    def restore(self, tag: bytes, queue: str, priority: int, task: bytes) -> None:
        """Makes an unacknowledged task the next one of its queue. Kombu's own method drops a task that it cannot route."""
        self._client.eval(_RESTORE, 3, self._key(self.channel._q_for_pri(queue, priority)), *self._unacked, tag, task)
