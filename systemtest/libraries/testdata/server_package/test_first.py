from fastqueue import Client
from fastqueue.testing import working
from first import app, greet


def test_greet(fastqueue_client: Client) -> None:
    with working(app):
        assert greet.send("Ada").result(timeout=30) == "Hello, Ada!"
