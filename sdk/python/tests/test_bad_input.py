import json
import re
import subprocess
from datetime import datetime

import pytest
from conftest import PATIENCE

from fastqueue import AuthError, Client, FastQueueError, InvalidError, NotFoundError, UnavailableError, UpgradeError, Worker
from fastqueue.testing import Node, working

circular = []
circular.append(circular)


@pytest.fixture(params=["send", "work"])
def use(request):
    return lambda queue: queue.send(1) if request.param == "send" else queue.work(print)


@pytest.mark.parametrize(
    "url", ["127.0.0.1:9080", "ftp://127.0.0.1", "http://", "http://127.0.0.1:99999", "http://127.0.0.1,", "http://a..b"]
)
def test_wrong_url(url):
    with pytest.raises(InvalidError, match="Set FASTQUEUE_URL"):
        Client(url)


def test_errors_show_no_secret(fastqueue_client):
    for attempt in (lambda: Client("http://ada:secret@127.0.0.1"), lambda: Client(api_key="secret\nmore").queue("jobs").send(1)):
        with pytest.raises(InvalidError, match="FASTQUEUE_API_KEY") as error:
            attempt()
        assert "secret" not in str(error.value)


@pytest.mark.parametrize(
    ("data", "options", "text"),
    [
        (b"bytes", {}, "JSON has no bytes"),
        (float("nan"), {}, "cannot be JSON"),
        (circular, {}, "cannot be JSON"),
        ("\ud800", {}, "not UTF-8"),
        ("x" * (1 << 20), {}, "Store the data elsewhere"),
        (1, {"prority": 1}, 'no option "prority". The options are delay'),
        (1, {"priority": 10}, "priority"),
        (1, {"priority": "5"}, "priority must be a whole number"),
        (1, {"delay": -1}, "delay must be a number of seconds"),
        (1, {"at": datetime(2030, 1, 1)}, "time zone"),
        (1, {"key": 17}, "key must be a str"),
        (1, {"attributes": {"n": 1}}, "attributes must be"),
    ],
    ids=lambda value: str(value)[:20].encode("unicode_escape").decode(),
)
def test_wrong_message(queue, data, options, text):
    with pytest.raises(InvalidError, match=re.escape(text)):
        queue.send(data, **options)
    assert queue.details()["message_count"] == 0


@pytest.mark.parametrize("options", [{"concurrency": 0}, {"concurency": 2}, {"visibility_timeout": 1}, {"time_limit": "1m"}])
def test_wrong_option_of_a_worker(options):
    with pytest.raises(InvalidError, match=next(iter(options))):
        Worker().add(Client().queue("jobs"), print, **options)


def test_wrong_names(fastqueue_client):
    for name in ("", "a/b", "..", "a b", None):
        with pytest.raises(InvalidError, match="name of a queue"):
            fastqueue_client.queue(name)
    with pytest.raises(InvalidError, match="max_atempts"):
        fastqueue_client.queue("jobs").create(max_atempts=3)


def test_wrong_or_missing_key(queue, use, key_with, monkeypatch):
    with pytest.raises(AuthError, match=r"401 unauthenticated.*FASTQUEUE_API_KEY"):
        use(Client(api_key="fqk_wrong").queue("jobs"))
    with pytest.raises(AuthError, match=r"403 forbidden.*(send|receive) jobs"):
        use(Client(api_key=key_with("look jobs")).queue("jobs"))
    with pytest.raises(InvalidError, match="Cannot read the API key"):
        use(Client(api_key_file="missing").queue("jobs"))
    monkeypatch.delenv("FASTQUEUE_API_KEY")
    with pytest.raises(InvalidError, match="api-key create"):
        use(Client().queue("jobs"))


@pytest.mark.parametrize("name", ["timeout", "retry_timeout"])
@pytest.mark.parametrize("value", ["30", None, -1])
def test_wrong_timeout(name, value):
    with pytest.raises(InvalidError, match="must be numbers of seconds"):
        Client(**{name: value})


def test_missing_queue(fastqueue_client, use):
    with pytest.raises(NotFoundError, match=r"queue_not_found.*queue\.create\(\)"):
        use(fastqueue_client.queue("missing"))


def test_no_node(no_node, use):
    with pytest.raises(UnavailableError, match=f"No response from {no_node}.*FASTQUEUE_URL") as error:
        use(Client(no_node, api_key="key", retry_timeout=0.1).queue("jobs"))
    assert error.value.outcome == "not_applied"


def test_node_that_never_responds(connect, serve):
    url = serve(lambda connection: [None for _ in iter(lambda: connection.recv(999), b"")])
    with pytest.raises(UnavailableError) as error:
        connect(url, timeout=0.1, retry_timeout=0).queue("jobs").send(1)
    assert error.value.code == "no_response"


def responding(response):
    def respond(connection):
        connection.recv(1 << 16)
        connection.sendall(response)
        connection.recv(1)

    return respond


def http(status, body):
    return f"HTTP/1.1 {status} X\r\nConnection: close\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()


@pytest.mark.parametrize(
    "response", [http(200, "<html>"), http(200, "{}"), http(404, "no"), http(301, ""), b"-ERR unknown command\r\n\r\n"]
)
def test_other_program(serve, use, response):
    with pytest.raises(InvalidError, match="FASTQUEUE_URL"):
        use(Client(serve(responding(response)), api_key="key", retry_timeout=PATIENCE).queue("jobs"))


def test_unfinished_upgrade_has_its_own_error(serve):
    url = serve(responding(http(409, json.dumps({"code": "upgrade_unfinished", "detail": "No.", "request_id": "1"}))))
    with pytest.raises(UpgradeError):
        Client(url, api_key="key").queue("jobs").work(print)


def test_https_to_a_plain_node(fastqueue_node, use):
    with pytest.raises(InvalidError, match="http://"):
        use(Client(fastqueue_node.url.replace("http", "https"), api_key="key", retry_timeout=PATIENCE).queue("jobs"))


def test_certificates(tmp_path, monkeypatch):
    for name in ("right", "wrong"):
        command = (
            f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={name} -keyout {name}.key -out {name}.pem"
        )
        subprocess.run([*command.split(), "-addext", "subjectAltName=IP:127.0.0.1"], cwd=tmp_path, check=True, capture_output=True)
    with Node(flags=["--tls-cert", str(tmp_path / "right.pem"), "--tls-key", str(tmp_path / "right.key")]) as node:
        monkeypatch.setenv("FASTQUEUE_URL", node.url.replace("http", "https"))
        monkeypatch.setenv("FASTQUEUE_API_KEY", node.api_key)
        queue = Client(ca_file=tmp_path / "right.pem").queue("jobs").create()
        with working(queue, lambda job: job.data):
            assert queue.send(1, keep=60).result(PATIENCE) == 1
        for file, text in (("wrong.pem", "not trusted.*FASTQUEUE_CA_FILE"), ("right.key", "as a CA file"), ("missing", "as a CA file")):
            other = Client(ca_file=tmp_path / file, retry_timeout=PATIENCE).queue("jobs")
            for use in (other.send, other.work):
                with pytest.raises(FastQueueError, match=text):
                    use(print if use == other.work else 1)


def test_missing_program():
    with pytest.raises(InvalidError, match="PATH"):
        Node("fastqueue-missing")


@pytest.mark.parametrize("page", [http(502, ""), b"HTTP/1.0 503 No\r\n\r\n<html>", b"HTTP/1.1 503\r\n\r\n"])
def test_worker_waits_once_a_proxy_has_responded(serve, page):
    responses = [page, b"", b"", http(401, json.dumps({"code": "unauthenticated", "detail": "No.", "request_id": "1"}))]

    def respond(connection):
        connection.recv(1 << 16)
        connection.sendall(responses.pop(0))

    with pytest.raises(AuthError):
        Client(serve(respond), api_key="key", retry_timeout=0).queue("jobs").work(print)


def test_url_can_end_with_v1(queue, fastqueue_node):
    same = Client(fastqueue_node.url + "/v1/").queue("jobs")
    with working(same, lambda job: job.data):
        assert same.send(1).result(PATIENCE) == 1


def test_duplicate_of_a_job_that_is_gone(fastqueue_client):
    queue = fastqueue_client.queue("jobs").create()
    queue.send(1, key="a").cancel()
    with pytest.raises(NotFoundError, match="deduplication_window"):
        queue.send(1, key="a").status()
