"""The options edition and workflow have no effect, and cannot ask for other rules."""

import pytest

from fastqueue import App, Client, InvalidError, Worker, testing


def nothing(job):
    return None


def nothing_in_a_batch(jobs):
    return None


def places_of_settings(queue, **option):
    return [
        lambda: App("a", **option),
        lambda: App("a").job(nothing, **option),
        lambda: App("a").batch(size=2, **option)(nothing_in_a_batch),
        lambda: queue.create(**option),
        lambda: queue.update(**option),
    ]


def places_of_edition(queue, edition):
    return [
        *places_of_settings(queue, edition=edition),
        lambda: Worker(edition=edition),
        lambda: Worker().add(queue, nothing, edition=edition),
        lambda: queue.work(nothing, until_empty=True, edition=edition),
        lambda: testing.run(nothing, 1, edition=edition),
        lambda: testing.run_batch(App("a").batch(size=2)(nothing_in_a_batch), [1], edition=edition),
    ]


@pytest.mark.parametrize("edition", [1, 0, 3, "2", 2.0, True, None])
def test_other_edition_is_rejected_before_a_request(no_node, edition):
    for use in places_of_edition(Client(no_node, api_key="key").queue("jobs"), edition):
        with pytest.raises(InvalidError, match=r'edition.*remove the option, and see "Upgrade from 0\.7"'):
            use()


def test_workflow_cannot_be_turned_off(no_node):
    for use in places_of_settings(Client(no_node, api_key="key").queue("jobs"), workflow=False):
        with pytest.raises(InvalidError, match="workflow=False no longer exists: remove the option"):
            use()


def test_values_that_always_apply_are_accepted(queue, warnings):
    job = queue.send(1)
    for use in *places_of_edition(queue, 2), *places_of_settings(queue, workflow=True):
        use()
    assert job.status().state == "done" and not warnings()


def test_options_change_neither_an_export_nor_a_sync(fastqueue_client):
    plain, named = App("shop"), App("shop", edition=2, workflow=True)
    for app in plain, named:
        app.job(nothing)
    assert named.export() == plain.export() and not plain.export()["queues"][0].keys() & {"edition", "workflow"}
    assert (named.sync(), plain.sync(), named.sync()) == (["create queue shop.nothing"], [], [])
