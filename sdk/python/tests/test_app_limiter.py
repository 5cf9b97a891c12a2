"""How an App declares, creates and changes limiters."""

from datetime import timedelta

import pytest

from fastqueue import App, AuthError, Client, InvalidError, NotFoundError, testing


def echo(job):
    return job.data


def declare(limit=2, api_key=None, **options):
    app = App("a", client=Client(api_key=api_key), max_attempts=3, max_per_second=99)
    job = app.job(echo, **options)
    return app, job, app.limiter("api", max_leased=limit)


def test_declarations_need_no_node():
    app = App("a", max_attempts=3)
    api = app.limiter("api", max_per_period=5, rate_period=timedelta(minutes=1))
    job = app.job(echo, limited_by=api)
    assert testing.run(job, 7).result == 7
    with testing.recording() as sent:
        job.send(1)
    assert len(sent) == 1
    limiter, member = app.export()["queues"]
    assert limiter == {"name": "a.api", "app": "a/python", "limiter": True, "max_per_period": 5, "rate_period": 60}
    assert member["limited_by"] == "a.api"
    for problem, wrong in {
        "declared twice": lambda: app.limiter("echo"),
        'no option "max_attempts"': lambda: app.limiter("b", max_attempts=1),
        "max_leased must be": lambda: app.limiter("b", max_leased=-1),
        'no option "limiter"': lambda: app.job(echo, name="b", limiter=True),
        'limited_by="chat.provider"': lambda: app.limiter("chat.provider"),
        "is a job or topic": lambda: app.job(echo, name="b", limited_by=job),
    }.items():
        with pytest.raises(InvalidError, match=problem):
            wrong()


def test_sender_creates_the_limiter_first(fastqueue_client, key_with, warnings):
    _, job, api = declare(limited_by="a.api")
    handle = job.send(7)
    assert job.queue.details()["limited_by"] == "a.api"
    assert api.queue.details().items() >= {"limiter": True, "max_leased": 2, "max_per_second": 0}.items()
    declare(api_key=key_with("receive a.echo"), limited_by="a.api")[0].work(until_empty=True)
    assert handle.result(timeout=0) == 7 and not warnings("a.api")


def assert_all_fail(app, job, error, text):
    for request in app.sync, job.send, lambda: app.work(until_empty=True):
        with pytest.raises(error, match=text):
            request()


def test_wrong_limiter_is_an_error(fastqueue_client, key_with):
    fastqueue_client.queue("apis.foreign").create(limiter=True)
    fastqueue_client.queue("apis.plain").create()
    assert_all_fail(*declare(limited_by="apis.missing")[:2], NotFoundError, "apis.missing")
    assert_all_fail(*declare(limited_by="apis.plain")[:2], InvalidError, "apis.plain")
    assert_all_fail(*declare(api_key=key_with("manage a.*"), limited_by="apis.foreign")[:2], AuthError, "apis.foreign")


def test_plain_create(fastqueue_client, warnings):
    api = fastqueue_client.queue("api").create(limiter=True, max_leased=1)
    assert fastqueue_client.queue("member").create(limited_by=api).details()["limited_by"] == "api"
    fastqueue_client.queue("other").create().create(limited_by=api)
    assert warnings('limited_by: "" -> "api"')


def test_short_name_of_a_limiter(fastqueue_client):
    with pytest.raises(NotFoundError, match="full name") as caught:
        declare(limited_by="api")[0].sync()
    assert "queue.create" not in str(caught.value)


@pytest.mark.parametrize(
    ("limits", "batch", "warns"),
    [
        ({"max_leased": 5}, {}, True),
        ({"max_leased_per_group": 1}, {"by_group": True}, True),
        ({"max_leased_per_group": 1}, {}, False),
        ({"max_per_second": 24}, {}, True),
        ({"max_per_second": 24}, {"wait": 1}, False),
    ],
)
def test_batch_that_cannot_fill(fastqueue_client, warnings, limits, batch, warns):
    app = App("a")
    own, foreign = app.limiter("api", **limits), fastqueue_client.queue("apis.foreign").create(limiter=True, **limits)
    for name, limiter in ("one", own), ("two", foreign):
        app.batch(size=20, name=name, limited_by=limiter, **batch)(lambda jobs: None)
    app.work(until_empty=True)
    assert len(warnings("Lower the size")) == 2 * warns
