"""Jobs whose bodies cross the stream without JSON escaping."""

import contextlib
import json
import socket
import threading

import pytest
from test_stream import scripted  # noqa: F401
from websockets.exceptions import ConnectionClosed

from fastqueue import Client
from fastqueue._net._frames import parse_frame
from fastqueue.testing import working

STARTS = ["\ufeff", "\0", "größe 😀 \u2028", '{"a":"\\ud800"}\n', '"BodyRange":[0,1]']
BODIES = [start + "x" * size for start in STARTS for size in (0, 300)] + ["x" * 255, "x" * 256, "€" * ((1 << 20) // 3)]


def binary(*ranges, bodies=b"abcd"):
    text = json.dumps({"Time": 1, "Messages": [{"BodyRange": one} for one in ranges]}).encode()
    return len(text).to_bytes(4) + text + bodies


@pytest.mark.parametrize("has_feature", [True, False])
def test_bodies_arrive_unchanged(fastqueue_client, fastqueue_node, serve, has_feature):
    from_node, received = bytearray(), []

    def upstream(client, node):
        with contextlib.suppress(OSError):
            while data := client.recv(1 << 16):
                node.sendall(data if has_feature else data.replace(b"raw-bodies", b"unknown"))
            node.shutdown(socket.SHUT_RDWR)

    def forward(client):
        with socket.create_connection(("127.0.0.1", int(fastqueue_node.url.rpartition(":")[2]))) as node:
            threading.Thread(target=upstream, args=(client, node), daemon=True).start()
            while data := node.recv(1 << 16):
                from_node.extend(data)
                client.sendall(data)

    fastqueue_client.queue("jobs", text=True).create().send_many(BODIES)
    queue = Client(serve(forward), api_key=fastqueue_node.api_key).queue("jobs", text=True)
    queue.work(lambda job: received.append(job.data), concurrency=8, until_empty=True, handle_signals=False)
    assert sorted(received) == sorted(BODIES)
    assert (b'","BodyRange":[0,' in from_node) == has_feature


def test_ranges_name_the_bodies():
    assert parse_frame(binary([0, 1], [2, 4]))["Messages"] == [{"Body": "a"}, {"Body": "cd"}]


@pytest.mark.parametrize(
    "frame",
    [b"", b"\0\0", b"\0\0\0\3{}", b"\0\0\0\1{", binary([0, 5]), binary([-1, 1]), binary([1, 1]), binary([1]), binary([0, 2], [1, 3])],
)
def test_malformed_frame_is_rejected(frame):
    with pytest.raises(ValueError, match=r"binary frame|Expecting|unpack"):
        parse_frame(frame)


@pytest.mark.parametrize("frame", ["{", binary([0, 5])])
def test_malformed_frame_ends_the_connection(scripted, frame):  # noqa: F811
    queue, connection = scripted
    with pytest.raises(ValueError, match=r"binary frame|Expecting"), working(queue, print, drain_time=0):
        node = connection()
        node.hears("Subscribe")
        node.socket.send(frame)
        with pytest.raises(ConnectionClosed):
            node.hears("DeleteMessage")
