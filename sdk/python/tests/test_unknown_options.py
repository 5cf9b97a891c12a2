"""An unknown option fails before the first request, wherever it is given."""

import pytest

from fastqueue import App, Client, InvalidError, Worker, testing


def nothing(job):
    return None


def nothing_in_a_batch(jobs):
    return None


@pytest.mark.parametrize("option", [{"edition": 2}, {"workflow": True}])
def test_unknown_option_is_rejected(no_node, option):
    queue = Client(no_node, api_key="key").queue("jobs")
    for use in [
        lambda: App("a", **option),
        lambda: App("a").job(nothing, **option),
        lambda: App("a").batch(size=2, **option)(nothing_in_a_batch),
        lambda: queue.create(**option),
        lambda: queue.update(**option),
        lambda: Worker(**option),
        lambda: Worker().add(queue, nothing, **option),
        lambda: queue.work(nothing, until_empty=True, **option),
        lambda: testing.run(nothing, 1, **option),
        lambda: testing.run_batch(App("a").batch(size=2)(nothing_in_a_batch), [1], **option),
    ]:
        with pytest.raises(InvalidError, match=f"no option .?{next(iter(option))}"):
            use()
