"""Opens the WebSocket of the stream, and explains why that fails."""

import logging
import re

from websockets.asyncio.client import connect
from websockets.exceptions import ConnectionClosed, InvalidMessage, InvalidStatus, WebSocketException
from websockets.typing import Subprotocol

from .._errors import FastQueueError, InvalidError, from_fields, from_response
from .._settings import Address, Settings
from ._frames import RAW_BODIES
from ._socket import Connection, open_socket

_quiet = logging.Logger("fastqueue.websockets", logging.WARNING)  # its debug log would show the API key


class _Connect(connect):
    def process_redirect(self, exc: Exception) -> Exception | str:
        return exc  # the key must not go to another address


async def open_stream(settings: Settings, address: Address, session: str, authorization: str, features: str) -> Connection:
    received = bytearray()

    class Recording(Connection):
        """Keeps the response, because websockets cannot read all error pages, such as those of HTTP/1.0."""

        def data_received(self, data: bytes) -> None:
            if self.response is None:
                received.extend(data)
            super().data_received(data)

    try:
        socket = await _Connect(
            f"ws{address.url.removeprefix('http')}/v1/stream?session={session}",
            subprotocols=[Subprotocol("fastqueue.v1")],
            additional_headers={"Authorization": authorization, "FastQueue-Features": f"{features}, {RAW_BODIES}"},
            ssl=settings.tls if address.is_tls else None,
            open_timeout=None,
            close_timeout=1,
            ping_interval=None,
            compression=None,
            proxy=None,
            max_size=64 << 20,
            logger=_quiet,
            create_connection=Recording,
            sock=await open_socket(address),
        )
        assert isinstance(socket, Connection)
        return socket
    except InvalidStatus as refusal:
        response = refusal.response
        error = from_response(
            address.url, response.status_code, bytes(response.body), next(iter(response.headers.get_all("Retry-After")), None)
        )
    except InvalidMessage as cause:
        if isinstance(cause.__cause__, EOFError | OSError):
            raise address.failure(cause.__cause__, was_sent=False) from None
        if not (status := re.match(rb"HTTP/1\.\d (\d{3})", bytes(received))):
            raise InvalidError(f"{address.url} does not speak HTTP. Check the port in FASTQUEUE_URL.", code="bad_response") from None
        error = from_response(address.url, int(status[1]), bytes(received).partition(b"\r\n\r\n")[2], None)
    except (OSError, WebSocketException) as cause:
        raise address.failure(cause, was_sent=False) from None
    error.outcome = "not_applied"
    if error.status == 426:
        raise InvalidError(f"Workers need WebSockets. Let the proxy at {address.url} pass the header Upgrade.", code=error.code, status=426)
    raise error


def end_of_stream(address: Address, closed: ConnectionClosed) -> FastQueueError:
    """The outcome says what has become of the operations without a result."""
    if closed.rcvd and closed.rcvd.code > 4000:
        code, _, detail = closed.rcvd.reason.partition(": ")
        return from_fields(closed.rcvd.code - 4000, {"code": code, "detail": detail})
    return address.failure(ConnectionError("the stream has ended"), was_sent=True)
