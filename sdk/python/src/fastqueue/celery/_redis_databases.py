"""Explains a move that finds nothing, which often has the wrong database in its URL."""

from collections.abc import Callable
from contextlib import suppress
from typing import Any

from redis import RedisError  # type: ignore[import-not-found, unused-ignore]


def explain_empty(client: Any, what: str, has_some: Callable[[Any], bool]) -> str:
    """`has_some` gets a client for each other database that has keys."""
    own = int(client.connection_pool.connection_kwargs.get("db") or 0)
    text = f"Database {own} of Redis has no {what}."
    with suppress(RedisError), client.client() as other:  # a server or a user may allow only one database
        numbers = [int(name.removeprefix("db")) for name in other.info("keyspace")]
        try:
            for number in numbers:
                if number != own and other.select(number) and has_some(other):
                    text += f" Database {number} has some, so check the number in REDIS_URL."
        finally:
            other.connection.disconnect()  # so that the pool selects its own database again
    return text
