"""Needs no node."""

from pathlib import Path

import pytest
from fastqueue import testing

from shop import Order, fulfil


def test_order_without_approval_is_refunded(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    run = testing.run(fulfil, Order("order-1", 2000, ["sofa"]))
    assert run.rolled_back
    assert [job.queue for job in run.compensations] == ["shop.pay_back"]
    assert Path("ledger.txt").read_text() == "charge order-1\n"
