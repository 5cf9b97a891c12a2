"""Opens and closes the shared resources of the apps whose jobs a process runs."""

import asyncio
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import AsyncExitStack, ExitStack, asynccontextmanager, contextmanager
from contextvars import Context
from typing import Any

from .._errors import invalid
from .._net._calls import log

_NOT_OPEN = "has not opened, so the worker takes no job"
_NOT_CLOSED = "has failed after the last job"


@contextmanager
def _explained(problem: str) -> Iterator[None]:
    try:
        yield
    except Exception as error:
        log.exception("The lifespan %s", problem)  # nobody may wait for a worker in the background
        raise invalid(f"The lifespan {problem}. Correct its error: {error!r}", "lifespan_failed") from error


class Lifespans:
    """They never see an error of the worker, so the code after a bare yield always runs."""

    def __init__(self, *functions: Callable[[], Any] | None) -> None:
        self.functions = list(filter(None, functions))
        self.for_loop: list[Any] = []

    @contextmanager
    def blocking(self) -> Iterator[None]:
        """Opens the plain ones, and leaves the async ones to in_loop or in_task."""
        stack = ExitStack()
        try:
            with _explained(_NOT_OPEN):
                for function in dict.fromkeys(self.functions):
                    if hasattr(manager := function(), "__aenter__"):
                        self.for_loop.append(manager)
                    else:
                        stack.enter_context(manager)
            yield
        finally:
            with _explained(_NOT_CLOSED):
                stack.close()

    @asynccontextmanager
    async def in_loop(self) -> AsyncIterator[None]:
        stack = AsyncExitStack()
        try:
            with _explained(_NOT_OPEN):
                while self.for_loop:
                    await stack.enter_async_context(self.for_loop.pop(0))
            yield
        finally:
            with _explained(_NOT_CLOSED):
                await stack.aclose()

    @contextmanager
    def in_task(self, loop: asyncio.AbstractEventLoop, context: Context) -> Iterator[None]:
        """For a loop that runs only at times. A task group must end in the task that began it."""
        opened, closing = loop.create_future(), asyncio.Event()

        async def hold() -> None:
            async with self.in_loop():
                opened.set_result(None)
                await closing.wait()

        task = loop.create_task(hold(), context=context)
        loop.run_until_complete(asyncio.wait([task, opened], return_when=asyncio.FIRST_COMPLETED))
        try:
            yield task.result() if task.done() else None
        finally:
            closing.set()
            loop.run_until_complete(task)
