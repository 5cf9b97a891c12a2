import pytest
from test_changed_waits import record, replay

from fastqueue._steps._call_items import item_hash


@pytest.mark.parametrize(("saved", "items", "count"), [("12", [3, 4], 1), ("12", [1, 4], 0), ("1", [2], 0)])
def test_call_without_any_saved_item_is_only_a_warning(saved, items, count, warnings, monkeypatch):
    monkeypatch.setenv("FASTQUEUE_STRICT", "1")
    call = record("call", "summaries", Hashes=list(map(item_hash, saved)), Children=list(saved))
    children = [record("child", "summaries", Index=i) for i in range(len(saved))]
    for _ in range(2):
        assert replay(lambda job: job.call_many("summaries", "q", items), call, *children)[0] == {}
    assert len(warnings("call_items_changed")) == count
