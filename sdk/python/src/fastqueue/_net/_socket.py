"""The sockets of streams. A forked child must not keep one, or a node would push jobs to a dead worker."""

import asyncio
import os
import socket
import ssl
import weakref

from websockets.asyncio.client import ClientConnection

from .._threads import to_thread

_LONGEST_PING = 127  # bytes

_sockets: weakref.WeakSet[socket.socket] = weakref.WeakSet()


class Connection(ClientConnection):
    is_arriving = False
    """Set by bytes that may be a part of a large frame."""

    def data_received(self, data: bytes) -> None:
        if len(data) > _LONGEST_PING:
            self.is_arriving = True
        super().data_received(data)


async def open_socket(host: str, port: int) -> socket.socket:
    """A socket of the event loop would be unknown to us until the end of its TLS handshake."""
    loop, error = asyncio.get_running_loop(), OSError(f"{host} has no address")
    try:  # this needs no thread
        found = socket.getaddrinfo(host, port, type=socket.SOCK_STREAM, flags=socket.AI_NUMERICHOST)
    except socket.gaierror:
        found = await to_thread(socket.getaddrinfo, host, port, socket.AF_UNSPEC, socket.SOCK_STREAM)
    for family, kind, protocol, _, address in found:
        try:
            _sockets.add(opened := socket.socket(family, kind, protocol))
            try:
                opened.setblocking(False)
                await loop.sock_connect(opened, address)
            except BaseException:
                opened.close()
                raise
            return opened
        except OSError as caught:
            error = caught
    raise error


async def open_connection(host: str, port: int, tls: ssl.SSLContext | None) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    """Like that of asyncio, which cannot look up a host name once the main thread has ended."""
    try:
        return await asyncio.open_connection(host, port, ssl=tls)
    except RuntimeError:
        return await asyncio.open_connection(sock=await open_socket(host, port), ssl=tls, server_hostname=host if tls else None)


def _leave_to_parent() -> None:
    """The numbers stay in use, because their objects can still close them."""
    for inherited in _sockets:
        if inherited.fileno() >= 0:
            with open(os.devnull, "rb") as nothing:
                os.dup2(nothing.fileno(), inherited.fileno(), inheritable=False)
    _sockets.clear()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_leave_to_parent)
