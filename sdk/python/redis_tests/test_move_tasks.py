"""python -m fastqueue.celery move-tasks"""

import json
import os
import pty
import random
import signal
import socket
import subprocess
import sys
import threading
import time
from datetime import UTC, datetime, timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from celery import chord
from celery.exceptions import TaskRevokedError
from conftest import PASSWORD, PATIENCE, Gate, eventually, kill
from kombu import Exchange, Queue

HELD = "celery.moving-to-fastqueue"


def test_a_worker_runs_the_moved_tasks(shop):
    app = shop.app(shop.url, shop.url)
    add, total = app.tasks["add"], app.tasks["total"]
    results = [
        add.apply_async(("ü", "x" * 2_000_000), compression="gzip", link=app.tasks["note"].si("linked"), ignore_result=True),
        add.apply_async((1, 2), compression="zlib"),
        add.apply_async((2, 2), serializer="pickle"),
        add.apply_async((2, 3), countdown=2, expires=3600),
        (add.s(1, 2) | add.s(3)).delay(),
        chord([add.s(1, 2), add.s(2, 2)], total.s()).delay(),
    ][1:]
    expired = add.apply_async((0, 0), expires=datetime.now(UTC) + timedelta(milliseconds=100))
    revoked = add.apply_async((0, 0))
    (shop.folder / "revoked.json").write_text(json.dumps({"a": [], "b": [revoked.id]}))

    assert "Tasks moved: 9." in shop.move("--revoked", shop.folder / "revoked.json")
    assert not list(shop.redis.scan_iter(_type="list"))
    shop.worker(result_backend=shop.url)
    assert [result.get(PATIENCE) for result in results] == [3, 4, 5, 6, 7]
    for result in (expired, revoked):
        with pytest.raises(TaskRevokedError):
            result.get(PATIENCE)
    eventually(lambda: shop.notes() == ["linked"])


def test_keeps_order_priority_and_eta_with_the_options_of_redis(shop):
    options = {"sep": ":", "priority_steps": list(range(10)), "global_keyprefix": "shop_", "redis_priorities": True}
    shop.settings["broker_transport_options"] = options
    eta = datetime.now(UTC) + timedelta(days=1)
    for id, priority in [("last", 9), ("second-a", 4), ("first", 0), ("second-b", 4)]:
        shop.send(id, priority=priority)
    shop.send("later", eta=eta)
    shop.send("mail", queue="mail", priority=2)

    assert 'The list "shop_mail:2" stays in Redis (length 1)' in shop.move()
    assert shop.receive_all("shop_celery") == ["first", "second-a", "second-b", "last"]
    (later,) = shop.call("/v1/queue/shop_celery", {"Action": "PeekMessage", "Filter": {"State": "delayed"}})["Messages"]
    assert abs(datetime.fromisoformat(later["Until"]) - eta) < timedelta(minutes=5)
    assert list(shop.redis.scan_iter(_type="list")) == [b"shop_mail:2"]


def test_fails_if_a_named_queue_has_a_list_for_other_priority_steps(shop):
    shop.settings["broker_transport_options"] = {"priority_steps": list(range(10))}
    shop.send("a", priority=5)
    assert "priority_steps" in shop.move(settings={"broker_transport_options": {}}, code=1)
    assert "celery to celery" in shop.move()
    assert shop.receive_all() == ["a"]


def test_warns_that_priorities_are_reversed(shop):
    shop.send("a", priority=6)
    assert "redis_priorities" in shop.move()
    assert shop.receive_all() == ["a"]


def test_twenty_kills_lose_and_repeat_nothing(shop):
    shop.call("/v1/queues", {"name": "celery", "max_length": 1_000_000})
    ids, chance, kills_with_batch = [], random.Random(1), 0
    for round in range(20):
        ids += shop.fill(f"{round}-", max(1, 1200 - shop.redis.llen("celery")))
        gate = Gate(shop, holds_responses=round % 2 == 1)
        process = shop.begin("move-tasks", shop.url, "celery", FASTQUEUE_URL=gate.url)
        assert gate.reached.wait(PATIENCE)
        if round % 4 > 1:
            gate.opened.set()
            time.sleep(chance.uniform(0, 0.15))
        kill(process)
        kills_with_batch += shop.redis.exists(HELD)
    assert kills_with_batch >= 10
    shop.move()
    assert shop.receive_all() == ids
    assert not list(shop.redis.scan_iter(_type="list"))


def test_shares_the_list_with_a_producer_a_worker_and_a_second_move(shop):
    shop.call("/v1/queues", {"name": "celery"})
    ids, gate = shop.fill("old", 1500), Gate(shop)
    first = shop.begin("move-tasks", shop.url, "celery", FASTQUEUE_URL=gate.url)
    assert gate.reached.wait(PATIENCE)
    taken = [json.loads(task)["headers"]["id"] for task in shop.redis.rpop("celery", 100)]
    shop.move()
    late, other_gate = shop.fill("late", 1200), Gate(shop)
    other = shop.begin("move-tasks", shop.url, "celery", FASTQUEUE_URL=other_gate.url)
    assert other_gate.reached.wait(PATIENCE)
    kill(other)  # the first move must not mistake this batch for its own
    gate.opened.set()
    assert "Tasks left in the queue celery in Redis: 200." in shop.finish(first, code=1)
    shop.move()
    assert shop.receive_all() == [id for id in ids + late if id not in taken]


def test_sigterm_returns_the_batch_to_its_queue(shop):
    ids, gate = shop.fill("a", 600), Gate(shop)
    process = shop.begin("move-tasks", shop.url, "celery", FASTQUEUE_URL=gate.url)
    assert gate.reached.wait(PATIENCE)
    process.send_signal(signal.SIGTERM)
    assert "Interrupted" in shop.finish(process, code=1)
    assert shop.ids_in_redis() == ids


def test_bad_tasks_stay_and_block_no_other(shop):
    shop.call("/v1/queues", {"name": "celery", "max_message_bytes": 100_000})
    shop.send("huge", text="x" * 1_100_000)
    shop.send("a")
    shop.redis.lpush("celery", b"\xff", b"", b"[1]", b'{"headers": null}')
    shop.send("over-the-limit-of-the-queue", text="x" * 200_000)
    shop.send("bad-eta")
    shop.redis.lset("celery", 0, shop.redis.lindex("celery", 0).replace(b'"eta": null', b'"eta": "soon"'))
    ids = shop.fill("b", 600)
    bad = [task for task in shop.redis.lrange("celery", 600, -1) if b'"id": "a"' not in task]

    for moved in (601, 0):
        output = shop.move(code=1)
        assert f"Tasks moved: {moved}." in output and "Tasks left in the queue celery in Redis: 7." in output
        assert output.count("stays in the queue celery") == 7 and output.count("An unreadable message") == 4
        assert "note[huge] stays in the queue celery in Redis. The message has" in output
        assert shop.redis.lrange("celery", 0, -1) == bad
    assert shop.receive_all() == ["a", *ids]


def test_a_task_that_fails_its_whole_batch_blocks_no_other(shop):
    class SmallProxy(BaseHTTPRequestHandler):
        def do_POST(self):
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            is_small = len(body) < 50_000
            response = json.dumps(shop.call(self.path, json.loads(body or "null"))).encode() if is_small else b""
            self.send_response(200 if is_small else 413)
            self.send_header("Content-Length", str(len(response)))
            self.send_header("Connection", "close")
            self.end_headers()
            self.wfile.write(response)

        do_GET = do_POST

    proxy = shop.stack.enter_context(ThreadingHTTPServer(("127.0.0.1", 0), SmallProxy))
    threading.Thread(target=proxy.serve_forever, daemon=True).start()
    shop.stack.callback(proxy.shutdown)
    shop.call("/v1/queues", {"name": "celery"})
    shop.send("large", text="x" * 60_000)
    ids = shop.fill("a", 200)
    assert "too large for the proxy" in shop.move(FASTQUEUE_URL=f"http://127.0.0.1:{proxy.server_port}", code=1)
    assert shop.receive_all() == ids
    assert shop.ids_in_redis() == ["large"]


def test_a_revoked_task_of_protocol_1_stays(shop):
    shop.settings["task_protocol"] = 1
    shop.send("revoked", "wanted")
    (shop.folder / "revoked.json").write_text('{"a": ["revoked"]}')
    assert "It is revoked" in shop.move("--revoked", shop.folder / "revoked.json", code=1)
    shop.worker()
    eventually(lambda: shop.notes() == ["wanted"])


def test_dry_run_finds_large_tasks_and_changes_nothing(shop):
    shop.fill("a", 250)
    assert "Tasks that would move: 250." in shop.move("--dry-run")
    shop.send("huge", text="я" * 600_000)
    before = shop.snapshot()
    output = shop.move("--dry-run", code=1)
    assert "note[huge]" in output and "celery: 251 of 251" in output and "\r" not in output
    assert shop.snapshot() == before
    assert not shop.call("/v1/queues")["queues"]


def test_unacked_tasks_move_only_after_the_workers_have_exited(shop):
    shop.settings["broker_transport_options"] = {"global_keyprefix": "shop_"}
    shop.app(shop.url).tasks["note"].apply_async(("running", str(shop.folder / "gate")), task_id="running")
    shop.send("prefetched-1", "prefetched-2")
    worker = shop.worker(broker_url=shop.url, result_backend=None)
    eventually(lambda: shop.redis.hlen("shop_unacked") == 3 and shop.notes())
    assert "A worker still uses Redis" in shop.move("--unacked", code=1)
    assert shop.redis.hlen("shop_unacked") == 3 and worker.poll() is None

    kill(worker)
    assert "Old workers hold tasks of the queue celery: 3." in shop.move(code=1)
    shop.send("waiting")
    assert "Tasks that would move: 4." in shop.move("--unacked", "--dry-run")
    assert shop.redis.hlen("shop_unacked") == 3
    shop.move("--unacked")
    assert shop.receive_all("shop_celery") == ["running", "prefetched-1", "prefetched-2", "waiting"]
    assert not shop.redis.exists("shop_unacked", "shop_unacked_index")


def test_unacked_tasks_follow_the_bindings_in_redis(shop):
    channel = shop.stack.enter_context(shop.app(shop.url).connection()).default_channel
    for id, name, exchange in [("a", "celery", "orders"), ("b", "other", "mails"), ("c", "third", "gone")]:
        shop.send(id, queue=Queue(name, Exchange(exchange, "topic"), "order.*"), exchange=exchange, routing_key="order.new")
        assert channel.basic_get(name)
    channel.qos._delivered.clear()  # as after a kill
    shop.redis.delete("_kombu.binding.gone")
    output = shop.move("--unacked", code=1)
    assert 'The exchange "gone" leads to 0 queues' in output and "tasks of the queue other: 1." in output
    assert shop.receive_all() == ["a"]
    assert shop.redis.hlen("unacked") == 2


def test_a_full_queue_stops_the_move_in_order(shop):
    shop.call("/v1/queues", {"name": "celery", "max_length": 10})
    ids = shop.fill("a", 700)
    output = shop.move(code=1)
    assert "queue_full" in output and "(queue celery)" in output and "Tasks moved: 10." in output
    assert shop.receive_all() == ids[:10]
    assert shop.ids_in_redis() == ids[10:]


def test_works_when_redis_is_out_of_memory(shop):
    ids = shop.fill("a", 600)
    shop.redis.lpush("celery", "unreadable")
    shop.redis.config_set("maxmemory", 1)
    assert "Tasks moved: 600." in shop.move(code=1)
    assert shop.receive_all() == ids
    assert shop.redis.lrange("celery", 0, -1) == [b"unreadable"]


def test_mistakes_get_clear_errors_and_move_nothing(shop):
    shop.send("a")
    before = shop.snapshot()
    closed = shop.stack.enter_context(socket.socket())
    closed.bind(("127.0.0.1", 0))
    nobody = f"127.0.0.1:{closed.getsockname()[1]}"
    token = shop.node._call("none", "POST", "/v1/auth/login", {"username": "admin", "password": shop.node.admin_password})["access_token"]
    key = shop.node._call(token, "POST", "/v1/auth/api-keys", {"name": "weak", "can": ["send other"]})["key"]
    (shop.folder / "empty").touch()

    assert "broker is not FastQueue" in shop.move(settings={"broker_url": shop.url}, code=2)
    assert "Error: FastQueue: 403" in shop.move(FASTQUEUE_API_KEY=key, code=1)
    assert "Error: FastQueue: " in shop.move(settings={"broker_url": f"fastqueue://:{PASSWORD}@{nobody}"}, code=1)
    assert "--revoked needs" in shop.move("--revoked", shop.folder / "empty", code=2)
    assert "No such command" in shop.run(shop.url, code=2)
    assert "Cannot load the application" in shop.run("--app", "missing", "move-tasks", shop.url, "celery", code=2)
    for url, code, text in [
        (f"redis://:{PASSWORD}@{nobody}/0", 1, "Error: Redis: "),
        (shop.url.replace(PASSWORD, PASSWORD + "x"), 1, "Error: Redis: "),
        (shop.url.replace(PASSWORD, PASSWORD + "/x"), 2, "REDIS_URL is not valid"),
        (nobody, 2, "REDIS_URL must look like"),
    ]:
        assert text in shop.run("move-tasks", url, "celery", code=code)
        assert text in shop.run("move-results", url, code=code)
    assert shop.snapshot() == before


def test_names_the_missing_package(shop):
    program = "import sys; sys.modules['redis'] = None; from fastqueue.celery.__main__ import main; main()"
    process = shop.start([sys.executable, "-c", program, "-A", "moving_app", "move-results", shop.url], output=subprocess.PIPE)
    assert 'pip install "celery[redis]"' in shop.finish(process, code=1)


def test_a_terminal_gets_a_progress_bar(shop):
    shop.send("a", "b")
    screen, terminal = pty.openpty()
    assert shop.begin("move-tasks", shop.url, "celery", output=terminal).wait(PATIENCE) == 0
    os.close(terminal)
    with open(screen, "rb", buffering=0) as file:
        assert b"###]  2/2" in file.read(10_000)
