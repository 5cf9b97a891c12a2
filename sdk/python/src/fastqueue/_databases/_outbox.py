"""Inserts a job, or a signal, stop or cancel, into the table that "fastqueue relay" reads."""

import json
import re
import sys
from collections.abc import Callable
from importlib import import_module
from typing import Any

from .. import _tracing
from .._errors import invalid
from .._net._calls import Api
from .._operations import QueueCalls
from ._on_commit import in_transaction, send_on_commit
from ._transactions import check_send

TABLE = "fastqueue_outbox"
_COLUMNS = {"body": "MessageBody", "message_group": "MessageGroupId", "priority": "Priority", "delay_seconds": "DelaySeconds"}


def send_to_outbox(queue: QueueCalls[Any, Any], fields: dict[str, Any], database: Any, table: str) -> None:
    if hasattr(database, "run_sync"):
        raise invalid(f"With an {type(database).__name__}, use await send_to_outbox_async(...).")
    if "Set" in fields:
        raise invalid("A job from the outbox cannot join a set, which may be sealed by then. Use send.")
    if not isinstance(table, str) or not re.fullmatch(r"[\w -]{1,63}(\.[\w -]{1,63})?", table):
        raise invalid(f"table must be TABLE or SCHEMA.TABLE, as for the relay, but is {table!r}.")
    longest = max(len(fields.get(name, "").encode()) for name in ("MessageGroupId", "MessageDeduplicationId"))
    if longest > 128 or abs(fields.get("Priority", 0)) > 9:
        raise invalid("A key or group can have up to 128 bytes, and a priority must be from -9 to 9.")
    if Api.instead_of_write:  # the command check only replays jobs
        return
    if queue._recording is None:
        if isinstance(database, str) and not in_transaction(database):
            check_send(queue.name, fields.get("Action"))  # the transaction can be that of another database
        _insert(queue.name, fields, database, table.replace(".", '"."'))
    elif hasattr(database, "dialect"):  # a Connection does not report its commit
        queue._recording._add(queue, fields)
    else:
        send_on_commit(queue, fields, database, awaits_others=False)


async def insert_async(insert: Callable[[Any], None], database: Any, blocking_name: str) -> None:
    """Calls insert with the blocking form of a database, in a place where it may block."""
    if isinstance(database, str):
        await import_module("asgiref.sync").sync_to_async(insert)(database)
    elif hasattr(database, "run_sync"):
        await database.run_sync(insert)
    else:
        raise invalid(f"A {type(database).__name__} is not async. Use {blocking_name}.")


def _insert(queue: str, fields: dict[str, Any], database: Any, table: str) -> None:
    row: dict[str, Any] = {"queue": queue}
    if "Action" in fields:  # its group is a part of the key, and stays in the options
        row["body"] = fields.pop("MessageBody")
    else:
        _tracing.inject([fields])
        row |= {column: fields.pop(field, None) for column, field in _COLUMNS.items()}
    attributes = fields.pop("MessageAttributes", {})
    row["attributes"] = json.dumps(attributes | {"fastqueue.options": fields})
    insert = f'INSERT INTO "{table}" ({", ".join(row)}) VALUES'
    if isinstance(database, str):
        with sys.modules["django.db"].connections[database].cursor() as cursor:
            cursor.execute(f"{insert} ({', '.join(['%s'] * len(row))})", list(row.values()))
    else:
        database.execute(sys.modules["sqlalchemy"].text(f"{insert} (:{', :'.join(row)})"), row)
