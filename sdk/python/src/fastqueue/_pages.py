"""Reads a list that a node returns page by page."""

from collections.abc import AsyncIterator, Callable, Iterator
from typing import Any

from ._errors import invalid
from ._net._calls import Api, Call
from ._values._codec import utf8_size

Fields = dict[str, Any]

NOT_GIVEN: Any = ...
"""The default of a condition. None cannot be that, because a missing value would then select everything."""


def conditions(**given: object) -> dict[str, str]:
    """Returns those that are given, and rejects one that is empty or no str."""
    return {name: condition(name, value) for name, value in given.items() if value is not NOT_GIVEN}


def condition(name: str, value: object) -> str:
    if not isinstance(value, str) or not utf8_size(value, name):
        raise invalid(f"{name} must be a str that is not empty, but is {value!r:.200}.")
    return value


class Pages[Item]:
    """`request` gets the query for a page, and `items` its response. A page can be empty, and still have a next one."""

    def __init__(self, api: Api, query: Fields, request: Callable[[Fields], Call[Fields]], items: Callable[[Fields], list[Item]]) -> None:
        self._api, self._request, self._items = api, request, items
        self._query: Fields | None = query  # None after the last page

    def __iter__(self) -> Iterator[Item]:
        while self._query is not None:
            yield from self._api.run(self._next(self._query))

    async def __aiter__(self) -> AsyncIterator[Item]:
        while self._query is not None:
            for item in await self._api.run_async(self._next(self._query)):
                yield item

    def all(self) -> Call[list[Item]]:
        items: list[Item] = []
        while self._query is not None:
            items += yield from self._next(self._query)
        return items

    def _next(self, query: Fields) -> Call[list[Item]]:
        page = yield from self._request(query)
        self._query = query | {"after": page["next"]} if page.get("next") else None
        return self._items(page)
