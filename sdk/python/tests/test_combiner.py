"""Sends that overlap in an event loop share requests."""

import asyncio
import json
import re
from collections.abc import Awaitable, Callable, Iterator
from contextlib import closing, suppress
from typing import Any

import pytest
from conftest import PATIENCE

from fastqueue import App, AsyncClient, FastQueueError, Job, Queue, UnavailableError


async def read_message(reader: asyncio.StreamReader) -> tuple[bytes, bytes]:
    head = await reader.readuntil(b"\r\n\r\n")
    length = re.search(rb"Content-Length: (\d+)", head)
    return head, await (reader.readexactly(int(length[1])) if length else reader.readuntil(b"\r\n0\r\n\r\n"))


class Scene:
    """A client behind a proxy that records sends, and can hold them."""

    def __init__(self, runner: asyncio.Runner, node_url: str, queue: Queue[Any, Any]) -> None:
        self._runner, self._queue, self.node_url = runner, queue, node_url
        self.requests: list[bytes] = []
        self.sizes: list[int] = []
        self.is_mock = False
        self.batch_actions: list[str] = []  # "lose" or a status, for each attempt of a batch
        self._handlers: list[object] = []  # asyncio drops a handler whose client has gone, and its connection stays open
        self.open = asyncio.Event()
        self.open.set()
        self.server = self.run(asyncio.start_server(self._serve, "127.0.0.1", 0))
        self.url = f"http://127.0.0.1:{self.server.sockets[0].getsockname()[1]}"
        self.client = AsyncClient(self.url)
        self.connect(self.url)

    def connect(self, url: str, retry_timeout: float = PATIENCE) -> None:
        self.run(self.client.close())
        self.client = AsyncClient(url, timeout=2 * PATIENCE, retry_timeout=retry_timeout)
        self.run(self.client.queue("jobs").details())

    def run(self, call: Awaitable[Any]) -> Any:
        return self._runner.run(asyncio.wait_for(call, PATIENCE))

    def start(self, data: object, **options: Any) -> asyncio.Task[Any]:
        return self._runner.get_loop().create_task(self.client.queue("jobs").send(data, **options))

    def burst(self, count: int) -> list[asyncio.Task[Any]]:
        return [self.start(i) for i in range(count)]

    def errors(self, sends: list[asyncio.Task[Any]]) -> list[Any]:
        self.run(asyncio.wait(sends))
        return [send.exception() for send in sends if not send.cancelled() and send.exception()]

    def until(self, is_true: Callable[[], bool]) -> None:
        async def poll() -> None:
            while not is_true():
                await asyncio.sleep(0.01)

        self.run(poll())

    def stored(self) -> dict[str, Any]:
        jobs: dict[str, Any] = {}
        self._queue.work(lambda job: jobs.update({job.id: job.data}), until_empty=True)
        return jobs

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._handlers.append(asyncio.current_task())
        with closing(writer), suppress(OSError, EOFError, asyncio.CancelledError):
            while response := await self._respond(*await read_message(reader)):
                writer.write(response.replace(b"X-Request-Id", b"Other") if self.is_mock else response)

    async def _respond(self, head: bytes, body: bytes) -> bytes:
        action = ""
        if body:
            self.sizes.append(len(json.loads(body)["Entries"]))
            if self.sizes[-1] > 1:
                action = dict(enumerate(self.batch_actions)).get(self.requests.count(head + body), "")
            self.requests.append(head + body)
        await self.open.wait()
        if action.isdigit():
            return f"HTTP/1.1 {action} No\r\nContent-Length: 0\r\n\r\n".encode()
        reader, writer = await asyncio.open_connection("127.0.0.1", int(self.node_url.rpartition(":")[2]))
        with closing(writer):
            writer.write(head + body)
            response = b"".join(await read_message(reader))
        return b"" if action == "lose" else response


@pytest.fixture
def scene(fastqueue_node: Any, queue: Queue[Any, Any], monkeypatch: pytest.MonkeyPatch) -> Iterator[Scene]:
    """Sends stay in the line for as long as a test needs. systemtest/producers checks that they leave."""
    monkeypatch.setattr("fastqueue._net._combiner._LONGEST_WAIT", 2 * PATIENCE, raising=False)
    with asyncio.Runner() as runner:
        scene = Scene(runner, fastqueue_node.url, queue)
        with closing(scene.server):
            yield scene
        for _ in range(10):  # A connection that the proxy has just accepted is closed only if its handler begins.
            runner.run(asyncio.sleep(0))


def fields_of(errors: list[FastQueueError]) -> list[object]:
    return [(type(error), error.code, error.status, error.outcome, str(error)) for error in errors]


def test_sends_share_requests_and_get_their_own_jobs(scene: Scene) -> None:
    sends = scene.burst(16)
    scene.run(scene.client.close())
    assert not scene.errors(sends)
    assert sorted(scene.sizes) == [1, 1, 1, 1, 4, 8]
    assert scene.stored() == {send.result().id: i for i, send in enumerate(sends)}
    scene.run(scene.start(1))
    assert scene.requests[-1].endswith(b'\n{"Action":"SendMessageBatch","Entries":[{"Id":"0","MessageBody":"1"}]}')


@pytest.mark.parametrize("is_mock", [False, True])
def test_new_client_combines_a_burst_unless_it_talks_to_a_mock(scene: Scene, is_mock: bool) -> None:
    scene.run(scene.client.close())
    scene.client, scene.is_mock = AsyncClient(scene.url), is_mock
    assert not scene.errors(scene.burst(200))
    assert max(scene.sizes) == (1 if is_mock else 100)


@pytest.mark.parametrize("options", [{"priority": 99}, {"set": "missing"}])
def test_bad_send_fails_alone_like_a_single_one(scene: Scene, options: dict[str, Any]) -> None:
    errors = scene.errors([*scene.burst(15), scene.start(15, **options)])
    assert max(scene.sizes) == 8
    assert fields_of(errors) == fields_of(scene.errors([scene.start(15, **options)]))
    assert sorted(scene.stored().values()) == list(range(15))


def test_full_queue_rejects_only_the_sends_without_room(scene: Scene, queue: Queue[Any, Any]) -> None:
    queue.update(max_length=10)
    assert fields_of(scene.errors(scene.burst(16))) == 6 * fields_of(scene.errors(scene.burst(1)))
    scene.batch_actions = ["lose"]
    assert [error.outcome for error in scene.errors(scene.burst(8))] == 4 * ["not_applied"] + 4 * ["unknown"]


def test_doubt_remains_after_the_last_success_of_a_batch(scene: Scene) -> None:
    scene.batch_actions = ["lose"]
    errors = scene.errors([*scene.burst(5), scene.start(5, set="missing"), scene.start(6), scene.start(7, set="missing")])
    assert sorted(scene.sizes) == [1, 1, 1, 1, 4, 4]
    assert [error.outcome for error in errors] == ["not_applied", "unknown"]


def test_retry_repeats_the_batch(scene: Scene) -> None:
    scene.batch_actions = ["lose"]
    assert not scene.errors(scene.burst(16))
    assert sorted(scene.sizes) == [1, 1, 1, 1, 4, 4, 8, 8]
    assert len(scene.stored()) == 16


def test_bad_send_fails_alone_after_a_lost_response(scene: Scene) -> None:
    scene.batch_actions = ["lose"]
    errors = scene.errors([*scene.burst(7), scene.start(7, priority=99)])
    assert scene.sizes.count(4) == 2
    assert fields_of(errors) == fields_of(scene.errors([scene.start(7, priority=99)]))
    assert sorted(scene.stored().values()) == list(range(7))


@pytest.mark.parametrize("status", ["400", "413", "502"])
def test_batch_that_may_be_stored_is_not_sent_again_in_parts(scene: Scene, status: str) -> None:
    scene.connect(scene.url, retry_timeout=0.3)
    scene.batch_actions = ["lose"] + 100 * [status]
    errors = set(scene.errors(scene.burst(8)))
    assert [(type(error), error.outcome) for error in errors] == 4 * [(UnavailableError, "unknown")]
    assert len(scene.stored()) == 8


def test_batches_are_small_and_a_lower_limit_fails_no_send(scene: Scene) -> None:
    scene.batch_actions = ["413"]
    assert not scene.errors([scene.start("x" * 16_000) for _ in range(32)])
    assert max(scene.sizes) == 7


def test_cancelled_send_ends_alone(scene: Scene) -> None:
    scene.open.clear()
    sends = scene.burst(10)
    scene.until(lambda: sum(scene.sizes) == 8)
    in_batch, in_line = sends[4], sends[8]
    in_batch.cancel()
    in_line.cancel()
    scene.run(asyncio.wait([in_batch, in_line]))
    scene.open.set()
    assert not scene.errors(sends)
    assert sum(send.cancelled() for send in sends) == 2
    assert sorted(scene.stored().values()) == [0, 1, 2, 3, 4, 5, 6, 7, 9]


@pytest.mark.parametrize("cancelled", [4, 8], ids=["in a batch", "in the line"])
def test_cancelled_send_leaves_a_frozen_node(scene: Scene, cancelled: int) -> None:
    scene.connect(f"{scene.url},{scene.node_url}")
    scene.open.clear()
    sends = scene.burst(9)
    scene.until(lambda: sum(scene.sizes) == 8)
    sends[cancelled].cancel()
    assert not scene.errors(scene.burst(1))
    for send in sends:
        send.cancel()
    scene.until(lambda: not any("_Line" in repr(task) for task in asyncio.all_tasks()))
    assert len(scene.stored()) == 1


def shared_requests(sends: list[asyncio.Task[Any]]) -> list[asyncio.Task[Any]]:
    """Returns the library's own tasks, as a graceful shutdown finds them."""
    tasks = [task for task in asyncio.all_tasks(sends[0].get_loop()) if task not in sends and "Scene." not in repr(task)]
    assert tasks
    return tasks


@pytest.mark.parametrize("gives_up", [False, True])
def test_shutdown_that_awaits_all_tasks_gets_no_error_of_a_batch(scene: Scene, gives_up: bool) -> None:
    scene.open.clear()
    sends = [*scene.burst(7), scene.start(7, priority=99)]
    scene.until(lambda: sum(scene.sizes) == 8)
    shutdown = asyncio.gather(*shared_requests(sends))
    if gives_up:
        for send in sends:
            send.cancel()
    else:
        scene.open.set()
    scene.run(shutdown)
    assert len(scene.errors(sends)) == (0 if gives_up else 1)


@pytest.mark.parametrize("actions", [[], ["", "403"], ["lose", "403"]])
def test_shutdown_that_cancels_other_tasks_fails_no_send(scene: Scene, actions: list[str]) -> None:
    scene.batch_actions = actions
    scene.open.clear()
    sends = scene.burst(16)
    scene.until(lambda: sum(scene.sizes) == 16)
    for task in shared_requests(sends):
        task.cancel()
    scene.open.set()
    assert not scene.errors(sends)
    assert scene.sizes.count(1) == 4
    assert scene.stored() == {send.result().id: i for i, send in enumerate(sends)}


def test_line_leaves_hanging_requests_during_an_outage(scene: Scene, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("fastqueue._net._combiner._LONGEST_WAIT", 0.25, raising=False)
    scene.open.clear()
    sends = scene.burst(6)
    scene.run(asyncio.sleep(0))
    scene.client._api.hears_node = False
    scene.until(lambda: sum(scene.sizes) == 6)
    scene.open.set()
    assert not scene.errors(sends)


@pytest.mark.usefixtures("fastqueue_client")
def test_app_creates_the_queue_of_combined_sends() -> None:
    @App("shop").job()
    def mail(job: Job[int]) -> None: ...

    async def burst() -> set[str | None]:
        return {job.id for job in await asyncio.gather(*map(mail.send_async, range(16)))}

    mail.send(0)
    mail.queue.delete()
    assert len(asyncio.run(burst())) == 16
