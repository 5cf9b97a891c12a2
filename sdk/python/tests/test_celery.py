"""Celery with a real worker and one node. systemtest/libraries has the tests with failing nodes."""

import contextlib
import json
import os
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from celery import chain, chord, group
from celery.exceptions import TimeoutError as CeleryTimeoutError
from celery_app import make
from conftest import PATIENCE, eventually
from kombu.exceptions import EncodeError, OperationalError

from fastqueue import AuthError, InvalidError


@contextlib.contextmanager
def worker(node, prefix, *flags, **env):
    command = [sys.executable, "-m", "celery", "--quiet", "--app", "celery_app", "worker", *flags]
    env = {**os.environ, **node.env, "PREFIX": prefix, "C_FORCE_ROOT": "1", **env}
    env.pop("PYTHONDONTWRITEBYTECODE", None)  # or else each worker compiles Celery
    with subprocess.Popen(command, cwd=Path(__file__).parent, env=env, process_group=0) as process:
        try:
            yield process
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)


@pytest.fixture(scope="module")
def node(fastqueue_node):
    fastqueue_node.reset()  # An earlier file can have left tasks in queues with the same names.
    with pytest.MonkeyPatch.context() as patch:
        for name, value in fastqueue_node.env.items():
            patch.setenv(name, value)
        yield fastqueue_node


@pytest.fixture(scope="module")
def app(node):
    with worker(node, "shop", "--concurrency", "2"), make("shop") as app:
        assert app.tasks["add"].delay(1, 2).get(PATIENCE) == 3
        yield app


def action(node, queue, **fields):
    api = node.client()._api
    return api.run(api.request("POST", f"/v1/queue/{queue}", fields))


def dead_letters(node, text):
    return action(node, "shop.celery", Action="PeekMessage", Filter={"State": "dead", "Text": text}, MaxNumberOfMessages=10)["Messages"]


def dead_letter(node, text):
    eventually(lambda: dead_letters(node, text))
    (message,) = dead_letters(node, text)
    return message, message["Failures"][-1]["Error"]


def test_retries_chains_groups_and_chords(app, node):
    add, total = app.tasks["add"], app.tasks["total"]
    results = [
        app.tasks["third_time"].delay(),
        chain(add.s(1, 2), add.s(3), add.s(4)).delay(),
        group(add.s(i, i) for i in range(3)).delay(),
        chord((add.s(i, i) for i in range(10)), total.s()).delay(),
    ]
    assert [result.get(PATIENCE) for result in results] == [2, 10, [0, 2, 4], 90]
    eventually(lambda: not action(node, "shop.celery", Action="PeekMessage", Filter={"Text": results[0].id})["Messages"])  # no dead letter
    results[2].save()
    assert app.GroupResult.restore(results[2].id).get(PATIENCE) == [0, 2, 4]
    results[2].delete()
    assert app.GroupResult.restore(results[2].id) is None
    results[0].forget()
    assert app.AsyncResult(results[0].id).state == "PENDING"
    with pytest.raises(TypeError):
        chain(add.s(1, "x"), add.s(3)).delay().get(PATIENCE)


def test_countdown_waits_on_the_server(app, node):
    sent, soon, later = time.time(), app.tasks["now"].apply_async(countdown=1.2), app.tasks["add"].apply_async((7, "ü"), countdown=3600)
    (message,) = action(node, "shop.celery", Action="PeekMessage", Filter={"Attributes": {"id": later.id}})["Messages"]
    assert message["State"] == "delayed"
    assert list(json.loads(message["Body"]).items())[:2] == [("task", "add"), ("args", "(7, 'ü')")]
    assert soon.get(PATIENCE) >= sent + 1.2
    with pytest.raises(CeleryTimeoutError):
        later.get(0.05)


def test_eta_without_a_time_zone_is_utc(node):
    eta = datetime.now(UTC).replace(tzinfo=None) + timedelta(hours=1)
    with pytest.MonkeyPatch.context() as patch, make("zone") as app:
        patch.setenv("TZ", "WEST+8")
        time.tzset()
        app.tasks["now"].apply_async(eta=eta)
    time.tzset()
    (message,) = action(node, "zone.celery", Action="PeekMessage", Filter={"State": "delayed"})["Messages"]
    assert abs(datetime.fromisoformat(message["Until"]) - eta.replace(tzinfo=UTC)) < timedelta(minutes=10)


def test_threads_share_the_backend(app):
    with ThreadPoolExecutor() as threads:
        assert threads.submit(lambda: app.backend).result() is app.backend


def test_consumer_without_room_gets_a_turn_to_acknowledge(node):
    with make("full") as app, app.connection_for_read() as connection:
        app.tasks["now"].delay()
        received = []
        with app.amqp.TaskConsumer(connection, on_message=received.append, prefetch_count=1):
            for _ in range(2):
                connection.drain_events(timeout=PATIENCE)
        assert len(received) == 1


@pytest.mark.parametrize("name", ["read", "read_late"])
def test_failed_task_is_a_dead_letter_that_can_be_retried(app, node, name, tmp_path):
    result = app.tasks[name].delay(str(tmp_path / "file"))
    with pytest.raises(FileNotFoundError):
        result.get(PATIENCE)
    for is_repaired in (False, True):
        message, reason = dead_letter(node, result.id)
        assert reason.startswith("FileNotFoundError: [Errno 2]")
        assert "in read" in reason
        if is_repaired:
            (tmp_path / "file").write_text("found")
        action(node, "shop.celery", Action="ReturnMessage", MessageId=message["MessageId"])
    eventually(lambda: app.AsyncResult(result.id).state == "SUCCESS")
    assert app.AsyncResult(result.id).get() == "found"
    assert not dead_letters(node, result.id)


def test_queue_has_unlimited_attempts_and_the_backoff_of_the_api(app, node):
    app.tasks["add"].delay(1, 2)
    details = node.client().queue("shop.celery").details()
    assert (details["max_attempts"], details["max_retry_delay"]) == (0, 300)


def test_dead_letter_that_is_edited_and_sent_again_runs(app, node):
    result = app.tasks["add"].delay(20, "oops")
    body = dead_letter(node, result.id)[0]["Body"]
    node.client().queue("shop.celery", text=True).send(body.replace(r"\"oops\"", "1"))
    eventually(lambda: app.AsyncResult(result.id).result == 21)


def test_dead_letter_in_another_queue_can_be_retried(app, node, tmp_path):
    api, dead = node.client()._api, node.client().queue("shop.dead").create()
    api.run(api.request("PATCH", "/v1/queues/shop.celery", {"dead_letter_queue": dead.name}))
    result = app.tasks["read"].delay(str(tmp_path / "file"))
    eventually(lambda: dead.details()["message_count"])
    api.run(api.request("PATCH", "/v1/queues/shop.celery", {"dead_letter_queue": ""}))
    (tmp_path / "file").write_text("found")
    (message,) = action(node, dead.name, Action="PeekMessage", Filter={"Text": result.id})["Messages"]
    action(node, dead.name, Action="ReturnMessage", MessageId=message["MessageId"], Queue="shop.celery")
    eventually(lambda: app.AsyncResult(result.id).result == "found")


def test_other_ends_of_a_task(app, node):
    quiet = [app.tasks["read_expected"].delay("missing"), app.tasks["ends"].delay("ignore")]
    assert dead_letter(node, app.tasks["ends"].delay("reject").id)[1].startswith("Reject: ")
    assert dead_letter(node, app.send_task("unknown").id)[1] == "NotRegistered: the worker has no task 'unknown'"
    for result in quiet:
        eventually(lambda id=result.id: not action(node, "shop.celery", Action="PeekMessage", Filter={"Text": id})["Messages"])


def test_long_task_keeps_its_lease_and_shows_its_state(app, node, tmp_path):
    result = app.tasks["until"].delay(str(tmp_path / "go"))
    eventually(lambda: app.AsyncResult(result.id).info == {"step": 2})
    held = {"Action": "PeekMessage", "Filter": {"Text": result.id}}
    first_end = action(node, "shop.celery", **held)["Messages"][0]["Until"]
    eventually(lambda: action(node, "shop.celery", **held)["Messages"][0].get("Renewed", "") >= first_end)
    (tmp_path / "go").touch()
    result.get(PATIENCE)
    assert (tmp_path / "go.runs").read_text() == "x"


def test_serializers_that_produce_bytes(app):
    assert app.tasks["total"].apply_async(({1, 2},), serializer="pickle", compression="zlib").get(PATIENCE) == 3
    with make("pickled", result_serializer="pickle") as other:
        other.backend.store_result("é" * 200, b"\xff", "SUCCESS")
        other.backend.mark_as_failure("é" * 200, ValueError())
        assert other.AsyncResult("é" * 200).get(PATIENCE) == b"\xff"


def test_what_is_too_large_fails_clearly(app):
    for fails in (False, True):
        with pytest.raises(EncodeError, match="limit is 1048576"):
            app.tasks["large"].delay(fails).get(PATIENCE)
    with pytest.raises(InvalidError, match="Store the data elsewhere"):
        app.tasks["add"].delay("x" * (1 << 20), "")


def test_message_that_is_no_task_is_a_dead_letter(app, node):
    later = app.tasks["add"].apply_async((1, 2), countdown=3600)
    good = json.loads(action(node, "shop.celery", Action="PeekMessage", Filter={"Text": later.id})["Messages"][0]["Body"])
    bodies = {
        "plain text": "not from Celery",
        '["a list"]': "not from Celery",
        json.dumps(good | {"body": "{broken"}): "DecodeError",
        json.dumps(good | {"content-type": "text/other"}): "ContentDisallowed",
        json.dumps(good | {"headers": {"compression": "application/x-gzip"}}): "invalid_payload",
        json.dumps({name: value for name, value in good.items() if name != "id"}): "invalid_payload: KeyError",
        json.dumps({name: value for name, value in good.items() if name != "task"}): "",
    }
    for job, reason in zip(node.client().queue("shop.celery", text=True).send_many(bodies.keys()), bodies.values(), strict=True):
        eventually(lambda job=job: job.status().state == "dead")
        assert reason in job.status().errors[0]
    assert app.tasks["add"].delay(2, 2).get(PATIENCE) == 4


def test_priorities_and_a_graceful_stop(node, tmp_path):
    with make("solo") as app, make("solo") as redis_like:
        redis_like.conf.broker_transport_options = {"redis_priorities": True}
        last = redis_like.tasks["now"].apply_async(priority=5)
        results = [last, *(app.tasks["now"].apply_async(priority=priority) for priority in (None, 3, 200))]
        with worker(node, "solo", "--concurrency", "1") as process:
            times = [result.get(PATIENCE) for result in results]
            assert times == sorted(times, reverse=True)
            running, waiting = (app.tasks["until"].delay(str(tmp_path / name)) for name in ("first", "second"))
            queue = node.client().queue("solo.celery")
            eventually(lambda: running.state == "PROGRESS" and queue.details()["leased"] == 2)
            process.send_signal(signal.SIGTERM)
            (tmp_path / "second").touch()
            (tmp_path / "first").touch()
            assert process.wait(PATIENCE) == 0
        assert running.state == "SUCCESS"
        assert (queue.details()["leased"], queue.details()["ready"]) == (0, int(waiting.state != "SUCCESS"))


def test_keys_and_rights(node, key_with, no_node):
    def send(key):
        with make("rights") as app:
            app.conf.broker_url = ";".join(url.replace("http://", f"fastqueue://:{key}@") + "/rights" for url in (no_node, node.url))
            assert key not in app.connection_for_write().as_uri()
            return app.tasks["add"].delay(1, 2)

    with pytest.raises(AuthError, match="401"):
        send("fqk_wrong")
    with pytest.raises(AuthError, match=r"fastqueue queue create rights\.celery --max-length"):
        send(key_with("send rights.*"))
    queue = node.client().queue("rights.celery").create()
    send(key_with("send rights.*"))
    assert queue.details()["ready"] == 1


def test_results_need_keys_that_stay(node):
    node.client().queue("window.celery.results").create()
    with make("window") as app, pytest.raises(InvalidError, match="--deduplication-window 0"):
        app.backend.mark_as_done("id", 1)


def test_what_cannot_work_says_so(node, no_node):
    with make("other") as app:
        with pytest.raises(InvalidError, match="routing key"):
            app.tasks["now"].apply_async(exchange="nowhere", routing_key="x", exchange_type="topic")
        app.tasks["now"].delay()
        assert app.control.purge() == 1
    with make("other") as app, pytest.raises(OperationalError, match="No response"):
        app.conf.update(broker_url=no_node.replace("http", "fastqueue"), broker_transport_options={"retry_timeout": 0})
        app.tasks["now"].delay()


@pytest.mark.parametrize("nodes", ["127.0.0.1:1,127.0.0.1:2", "127.0.0.1:1;127.0.0.1:2"])
def test_wrong_list_of_nodes_is_explained(nodes):
    with make("list", result_backend=f"fastqueue://{nodes}") as app, pytest.raises(InvalidError, match="n1;fastqueue://n2"):
        app.AsyncResult("id").forget()


def test_settings_can_be_text(node):
    options = {"lease_time": "2", "retry_timeout": "1.5", "redis_priorities": "False", "keep_failed": "false"}
    settings = {"result_expires": "3600", "broker_transport_options": options, "result_backend_transport_options": {"trim_results": "0"}}
    with make("text", **settings) as app:
        failing = app.tasks["add"].apply_async((1, "x"), priority=5)
        assert action(node, "text.celery", Action="PeekMessage", Filter={"State": "ready"})["Messages"][0]["Priority"] == 5
        with worker(node, "text", "--pool", "solo", SETTINGS=json.dumps(settings)):
            assert isinstance(failing.get(PATIENCE, propagate=False), TypeError)
            eventually(lambda: node.client().queue("text.celery").details()["message_count"] == 0)
    results = node.client().queue("text.celery.results").details()
    assert (results["retention"], results["delayed"]) == (3600, 1)
    with make("text", broker_transport_options={"keep_failed": "maybe"}) as app, pytest.raises(InvalidError, match="True or False"):
        app.tasks["now"].delay()


def test_query_of_a_redis_url_is_explained():
    url = "fastqueues://127.0.0.1:1?ssl_cert_reqs=required"
    with make("query", result_backend=url) as app, pytest.raises(InvalidError, match=r'Remove "\?".*ca_file'):
        app.AsyncResult("id").forget()


def test_settings_of_redis_without_an_effect_get_a_warning(node, caplog):
    with make("unused", broker_use_ssl={"ssl_ca_certs": "ca.pem"}, result_backend_transport_options={"master_name": "x"}) as app:
        app.tasks["now"].delay()
    assert "broker_use_ssl has no effect" in caplog.text and '"master_name" has no effect' in caplog.text


@pytest.mark.parametrize("setting", ["broker_url", "result_backend"])
def test_tls_scheme_without_tls_warns_once_and_works_as_in_0_3(node, setting, caplog, monkeypatch):
    monkeypatch.setattr("fastqueue.celery._cluster._warned", set())
    for _ in range(2):
        with make("clear", **{setting: "fastqueues:///clear"}) as app:
            assert app.tasks["now"].delay().state == "PENDING"
    assert caplog.text.count(f"{node.url} is not encrypted") == 1


@pytest.mark.parametrize(("url", "scheme"), [("fastqueues://", "https"), ("fastqueue://", "http")])
def test_scheme_that_fits_the_variable_gets_no_warning(url, scheme, no_node, caplog, monkeypatch):
    monkeypatch.setenv("FASTQUEUE_URL", no_node.replace("http", scheme))
    with make("fits", result_backend=url) as app:
        assert app.backend.url == url
    assert "not encrypted" not in caplog.text


@pytest.mark.parametrize("host", ["queue.test", "127.0.0.1.test", "localhost.test", "192.0.2.1"])
@pytest.mark.parametrize("url", ["fastqueues://", "fastqueues://localhost;fastqueue://{host}"])
def test_tls_scheme_refuses_plain_text_beyond_loopback(host, url, monkeypatch):
    """Neither call connects to a host."""
    monkeypatch.setenv("FASTQUEUE_URL", f"https://localhost,http://{host}")
    url = url.format(host=host)
    with make("clear", broker_url=url, result_backend=url) as app:
        for use in (lambda: app.backend, lambda: app.connection().transport.cluster):
            with pytest.raises(InvalidError, match=f"http://{host}.* is not encrypted"):
                use()


@pytest.mark.parametrize("host", ["LOCALHOST", "127.0.0.2", "[::1]", "[::ffff:127.0.0.1]"])
def test_tls_scheme_accepts_plain_text_on_loopback(host, monkeypatch):
    monkeypatch.setenv("FASTQUEUE_URL", f"http://{host}")
    with make("clear", result_backend="fastqueues://") as app:
        assert app.backend.url == "fastqueues://"
