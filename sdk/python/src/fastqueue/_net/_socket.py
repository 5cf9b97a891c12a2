"""The sockets of event loops. A forked child must not keep that of a stream, or a node would push jobs to a dead worker."""

import asyncio
import os
import socket
import ssl
import weakref
from collections.abc import Sequence
from functools import partial
from typing import Any

from websockets.asyncio.client import ClientConnection

from .._settings import Address
from .._threads import to_thread
from ._race import OvertakenError, race

_LONGEST_PING = 127  # bytes

_sockets: weakref.WeakSet[socket.socket] = weakref.WeakSet()


class Connection(ClientConnection):
    is_arriving = False
    """Set by bytes that may be a part of a large frame."""

    def data_received(self, data: bytes) -> None:
        if len(data) > _LONGEST_PING:
            self.is_arriving = True
        super().data_received(data)


async def open_socket(address: Address) -> socket.socket:
    """Connects to any IP address of a node. A socket of the event loop would be unknown to us until the end of its TLS handshake."""
    host, port = address.host, address.port
    try:  # this needs no thread
        found = socket.getaddrinfo(host, port, type=socket.SOCK_STREAM, flags=socket.AI_NUMERICHOST)
    except socket.gaierror:
        found = await to_thread(socket.getaddrinfo, host, port, socket.AF_UNSPEC, socket.SOCK_STREAM)
    _, opened = await race([partial(_connect, target) for target in found])
    return opened


async def _connect(target: Any) -> socket.socket:
    family, kind, protocol, _, address = target
    _sockets.add(opened := socket.socket(family, kind, protocol))
    try:
        opened.setblocking(False)
        await asyncio.get_running_loop().sock_connect(opened, address)
    except BaseException:
        opened.close()
        raise
    return opened


async def open_connection(addresses: Sequence[Address], tls: ssl.SSLContext | None) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    """Connects to the first node, unless another one is faster."""
    position, opened = await race([partial(open_socket, address) for address in addresses], ends_with_first=True)
    if position:
        opened.close()
        raise OvertakenError(position)
    return await asyncio.open_connection(sock=opened, ssl=tls, server_hostname=addresses[0].host if tls else None)


def _leave_to_parent() -> None:
    """The numbers stay in use, because their objects can still close them."""
    for inherited in _sockets:
        if inherited.fileno() >= 0:
            with open(os.devnull, "rb") as nothing:
                os.dup2(nothing.fileno(), inherited.fileno(), inheritable=False)
    _sockets.clear()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_leave_to_parent)
