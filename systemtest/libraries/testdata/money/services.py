"""The bank, the carrier and the mail of the checkout, and the model of the batch handler."""

import os
from contextlib import closing
from http import HTTPStatus
from http.client import HTTPConnection
from types import SimpleNamespace

from fastqueue import GiveUp


def post(action: str, order: str, key: str) -> None:
    with closing(HTTPConnection(os.environ["SERVICES"].removeprefix("http://"))) as connection:
        connection.request("POST", f"/{action}/{key}/{order}")
        status = connection.getresponse().status
    if status == HTTPStatus.CONFLICT:
        raise GiveUp("refused")
    if status != HTTPStatus.OK:
        raise OSError("no response")


def mail(order: str) -> None:
    post("mail", order, "-")


def model(texts: list[str]) -> list[list[float]]:
    post("embed", ",".join(texts), "-")
    return [[0.5] for _ in texts]


bank = SimpleNamespace(
    charge=lambda order, key: post("charge", order, key),
    refund=lambda key: post("refund", "-", key),
)
carrier = SimpleNamespace(ship=lambda order, key: post("ship", order, key))
