"""The usual response is read without h11. All others must still be read, and must not spoil the connection."""

import pytest

from fastqueue import Client, InvalidError
from fastqueue._net._http import Request, _Exchange
from fastqueue._settings import Address

OK = b"HTTP/1.1 200 OK\r\n"


@pytest.mark.parametrize(
    ("response", "stays_open"),
    [
        (OK + b"Content-Length: 12\r\nDate: today\r\n\r\n{\r\n\r\n      }", True),
        (OK + b"X-Content-Length: 1\r\ncontent-length:12\r\n\r\n{\r\n\r\n      }", True),
        (OK + b"Content-Length: 12\r\nConnection: Close\r\n\r\n{\r\n\r\n      }", False),
        (OK + b"Content-Length: 3\r\nTransfer-Encoding: chunked\r\n\r\nc\r\n{\r\n\r\n      }\r\n0\r\n\r\n", True),
        (b"HTTP/1.0 200 OK\r\nContent-Length: 12\r\n\r\n{\r\n\r\n      }", False),
        (b"HTTP/1.1 100 Continue\r\n\r\n" + OK + b"Content-Length: 12\r\n\r\n{\r\n\r\n      }", True),
    ],
)
def test_response_in_any_two_pieces(response, stays_open):
    for cut in range(1, len(response) + 1):
        exchange = _Exchange(Request(Address.parse("http://node"), "GET", "/", [], b"", 1))
        assert (exchange.feed(response[:cut]) or exchange.feed(response[cut:])) == (200, None, b"{\r\n\r\n      }")
        assert exchange.keeps_connection() == stays_open


def test_path_with_a_control_character(no_node):
    with pytest.raises(InvalidError, match="FASTQUEUE_URL"):
        Client(no_node + "/a\0b", api_key="key").queue("jobs").details()
