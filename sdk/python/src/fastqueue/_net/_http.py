"""HTTP connections that need no thread, survive a fork, and need not be closed."""

import asyncio
import concurrent.futures
import os
import re
import socket
import threading
import weakref
from collections import defaultdict, deque
from collections.abc import AsyncGenerator, Sequence
from typing import NamedTuple

import h11

from .. import _clock as time
from .._errors import FastQueueError, invalid
from .._settings import Address, Settings
from ._lanes import WIDTH, Lanes
from ._race import OvertakenError, connect
from ._socket import open_connection

_MAX_IDLE = 2 * WIDTH  # connections to one node
_IDLE_SECONDS = 30  # a NAT forgets connections without a word, and so does a function that was frozen
_READ_BYTES = 65536
_TARGET = re.compile("[!-~]+")
_ANY_REQUEST = h11.Request(method="POST", target="/", headers=[("Host", "node")])  # h11 expects a response only after a request


class Request(NamedTuple):
    address: Address
    method: str
    path: str
    headers: list[tuple[str, str]]
    body: bytes
    timeout: float
    others: Sequence[Address] = ()  # they race against a new connection, and the first to win ends the exchange with OvertakenError


class Response(NamedTuple):
    status: int
    retry_after: str | None
    body: bytes


class NodeResponse(Response):
    """A response with the header X-Request-Id."""


class _Exchange:
    """The bytes of one request and its response. h11 would double the CPU time of a call, so it reads only unusual responses."""

    def __init__(self, request: Request) -> None:
        self._address = address = request.address
        self._protocol: h11.Connection | None = None
        self._head: h11.Response | None = None
        self._body = bytearray()
        target = address.path + request.path
        if not _TARGET.fullmatch(target):
            raise invalid(f"{target!r} is not the path of a URL. Check FASTQUEUE_URL.")
        lines = "".join([f"{name}: {value}\r\n" for name, value in request.headers])  # Settings has checked the key
        head = f"{request.method} {target} HTTP/1.1\r\nHost: {address.authority}\r\nContent-Length: {len(request.body)}\r\n{lines}\r\n"
        self.bytes = head.encode() + request.body

    def feed(self, data: bytes) -> Response | None:
        """Returns the response when it is complete. No data means the end of the connection."""
        if not data and self._head is None:
            raise ConnectionError("the connection was closed")
        if self._protocol is None:
            if response := _usual_response(data):
                return response
            self._protocol = h11.Connection(h11.CLIENT)
            self._protocol.send(_ANY_REQUEST)
        self._protocol.receive_data(data)
        try:
            while (event := self._protocol.next_event()) is not h11.NEED_DATA:
                if isinstance(event, h11.Response):
                    self._head = event
                elif isinstance(event, h11.Data):
                    self._body += event.data
                elif isinstance(event, h11.EndOfMessage) and self._head:
                    status, headers = self._head.status_code, dict(self._head.headers)
                    retry_after = headers.get(b"retry-after", b"").decode("latin-1") if status >= 400 else ""
                    kind = NodeResponse if b"x-request-id" in headers else Response
                    return kind(status, retry_after or None, bytes(self._body))
        except h11.RemoteProtocolError as error:
            if self._head is None:
                raise invalid(f"{self._address.url} does not speak HTTP. Check the port in FASTQUEUE_URL.", "bad_response") from None
            raise ConnectionError(str(error)) from None
        return None

    def keeps_connection(self) -> bool:
        return self._protocol is None or self._protocol.their_state is h11.DONE


def _usual_response(data: bytes) -> Response | None:
    """Reads a success that has arrived in one piece, states its length and leaves the connection open."""
    head, end, body = data.partition(b"\r\n\r\n")
    head = head.lower() + b"\r\n"
    is_plain = end and head.startswith(b"http/1.1 200 ") and b"close" not in head and b"transfer-encoding" not in head
    kind = NodeResponse if b"\r\nx-request-id:" in head else Response
    return kind(200, None, body) if is_plain and b"\r\ncontent-length: %d\r\n" % len(body) in head else None


def _close_all(idle: dict[Address, deque[tuple[socket.socket, float]]]) -> None:
    for connections in list(idle.values()):
        while connections:
            connections.pop()[0].close()


class Connections:
    """Blocking connections. Threads share them without a lock, which a fork could leave locked."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._pid = os.getpid()
        self._idle: dict[Address, deque[tuple[socket.socket, float]]] = defaultdict(deque)
        self._lanes = Lanes(concurrent.futures.Future)
        weakref.finalize(self, _close_all, self._idle)

    def lanes(self) -> Lanes:
        """Each request begins with this call."""
        if self._pid != os.getpid():
            self.close()  # only this process's copies
            self._lanes, self._pid = Lanes(concurrent.futures.Future), os.getpid()
        return self._lanes

    def close(self) -> None:
        _close_all(self._idle)

    def exchange(self, request: Request) -> Response | FastQueueError | OvertakenError:
        exchange, connection, was_sent = _Exchange(request), self._reuse(request.address), False
        deadline = time.monotonic() + request.timeout
        try:
            connection = connection or self._connect(request)
            connection.settimeout(request.timeout)
            was_sent = True
            connection.sendall(exchange.bytes)
            while not (response := exchange.feed(connection.recv(_READ_BYTES))):
                connection.settimeout(max(deadline - time.monotonic(), 1e-6))
            if exchange.keeps_connection() and len(idle := self._idle[request.address]) < _MAX_IDLE:
                idle.append((connection, time.time()))
                connection = None
            return response
        except OSError as error:
            return request.address.failure(error, was_sent=was_sent)
        except (FastQueueError, OvertakenError) as error:
            return error
        finally:
            if connection:
                connection.close()

    def _connect(self, request: Request) -> socket.socket:
        address = request.address
        tls = self._settings.tls if address.is_tls else None
        timeout = min(request.timeout, self._settings.timeout)
        connection = connect([address, *request.others], timeout)
        connection.settimeout(timeout)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return tls.wrap_socket(connection, server_hostname=address.host) if tls else connection

    def _reuse(self, address: Address) -> socket.socket | None:
        while True:
            try:
                connection, since = self._idle[address].pop()
            except IndexError:
                return None
            try:
                connection.settimeout(0)
                socket.socket.recv(connection, 1, socket.MSG_PEEK)  # below TLS; anything to read means that the node has closed it
            except BlockingIOError:
                if time.time() - since < _IDLE_SECONDS:
                    return connection
            except OSError:
                pass
            connection.close()


class _LoopConnections:
    """The idle connections of one event loop."""

    def __init__(self) -> None:
        self.idle: dict[Address, list[tuple[asyncio.StreamReader, asyncio.StreamWriter, float]]] = defaultdict(list)
        self.lanes = Lanes(asyncio.get_running_loop().create_future, combines_sends=True)
        self.thread = threading.current_thread()
        self.life = self._live()

    async def _live(self) -> AsyncGenerator[None]:
        """An event loop closes its generators before its end, and so these connections."""
        try:
            yield
        finally:
            self.close()

    def close(self) -> None:
        for connections in self.idle.values():
            while connections:
                _, writer, _ = connections.pop()
                writer.transport.abort()

    def reuse(self, address: Address) -> tuple[asyncio.StreamReader, asyncio.StreamWriter] | None:
        while self.idle[address]:
            reader, writer, since = self.idle[address].pop()
            if not reader.at_eof() and not writer.is_closing() and time.time() - since < _IDLE_SECONDS:
                return reader, writer
            writer.transport.abort()
        return None


class AsyncConnections:
    """Connections for any number of event loops, one after the other or in several threads."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._loops: dict[asyncio.AbstractEventLoop, _LoopConnections] = {}

    async def lanes(self) -> Lanes:
        return (await self._of_loop()).lanes

    async def close(self) -> None:
        (await self._of_loop()).close()

    async def exchange(self, request: Request) -> Response | FastQueueError | OvertakenError:
        own, address = await self._of_loop(), request.address
        exchange, connection, was_sent = _Exchange(request), own.reuse(address), False
        tls = self._settings.tls if address.is_tls else None
        try:
            async with asyncio.timeout(request.timeout):
                if connection is None:
                    async with asyncio.timeout(self._settings.timeout):
                        connection = await open_connection([address, *request.others], tls)
                reader, writer = connection
                was_sent = True
                writer.write(exchange.bytes)
                while not (response := exchange.feed(await reader.read(_READ_BYTES))):
                    pass
            if exchange.keeps_connection() and len(own.idle[address]) < _MAX_IDLE:
                own.idle[address].append((reader, writer, time.time()))
                connection = None
            return response
        except OSError as error:
            return address.failure(error, was_sent=was_sent)
        except (FastQueueError, OvertakenError) as error:
            return error
        finally:
            if connection:
                connection[1].transport.abort()

    async def _of_loop(self) -> _LoopConnections:
        loop = asyncio.get_running_loop()
        if (own := self._loops.get(loop)) is None:
            for other, old in self._loops.copy().items():
                is_left = old.thread is threading.current_thread() or not old.thread.is_alive()
                if other.is_closed() or (is_left and not other.is_running()):
                    self._loops.pop(other, None)  # the garbage collector closes its files
            own = self._loops[loop] = _LoopConnections()
            await anext(own.life)
        return own
