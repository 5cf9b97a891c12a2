"""The schedules that a queue has for its customers."""

from datetime import tzinfo
from typing import Any
from urllib.parse import urlencode

from ._databases._transactions import check_send
from ._message import SendOptions, entry, zone_name
from ._net._calls import IN_DOUBT, Call
from ._operations import QueueCalls
from ._pages import Fields, Pages, condition, conditions
from ._status import CustomerSchedule


def schedule_for[In](queue: QueueCalls[In, Any], id: str, cron: str, data: In, time_zone: str | tzinfo, options: SendOptions) -> Call[None]:
    check_send(queue.name, "schedule_for")
    message = entry(queue._payloads.encode(data), queue._options(data, options, for_customer=True))
    fields: Fields = {**conditions(id=id, cron=cron, time_zone=zone_name(time_zone, cron)), "message": message}
    if queue._recording is not None:
        queue._recording._add(queue, {"Action": "schedule", **fields})
    else:
        yield from _request(queue, "POST", {}, fields, expect="id")


def unschedule_for(queue: QueueCalls[Any, Any], id: str) -> Call[bool]:
    check_send(queue.name, "unschedule_for")
    query = {"id": condition("id", id)}
    if queue._recording is not None:
        queue._recording._add(queue, {"Action": "unschedule", **query})
        return True
    response = yield from _request(queue, "DELETE", query, expect="existed")
    return bool(response.get("existed")) or IN_DOUBT in response  # an attempt without a response may have deleted it


def schedules(queue: QueueCalls[Any, Any], id: str, group: str) -> Pages[CustomerSchedule]:
    return Pages(
        queue._api,
        conditions(id=id, group=group),
        lambda query: _request(queue, "GET", query, effect="none", expect="schedules"),
        lambda page: [CustomerSchedule._of(one, queue._payloads.is_text) for one in page["schedules"]],
    )


def _request(queue: QueueCalls[Any, Any], method: str, query: Fields, fields: Fields | None = None, **options: Any) -> Call[Fields]:
    path = f"/v1/queues/{queue.name}/schedules?{urlencode(query)}".removesuffix("?")
    return queue._with_queue(lambda: queue._api.request(method, path, fields, **options))
