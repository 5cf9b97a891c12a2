"""The workers or the listener of celery_idle.py: with_celery_idle.py WORKERS | listen

Each worker is a thread with the connections, consumers and heartbeat of a real one, because so many processes would need all CPUs.
"""

import sys
import threading
from pathlib import Path

import fastqueue.celery  # noqa: F401
from celery import Celery
from celery.utils.timer2 import Timer
from celery.worker.heartbeat import Heart

app = Celery("compare", broker="fastqueue://")


def work(hostname: str, is_ready: threading.Event) -> None:
    with app.connection() as connection, app.connection() as for_events, app.amqp.TaskConsumer(connection, prefetch_count=8):
        app.control.mailbox.Node(hostname, channel=connection.channel()).listen(callback=lambda *_: None)
        Heart(Timer(), app.events.Dispatcher(for_events, hostname)).start()
        Path(f"ready.{hostname}").touch()
        is_ready.set()
        while True:
            connection.drain_events()


if sys.argv[1] == "listen":
    with app.connection() as connection:
        app.events.Receiver(connection, handlers={"*": lambda event: Path(f"heard.{event['hostname']}").touch()}).capture()
else:
    for number in range(int(sys.argv[1])):
        is_ready = threading.Event()
        threading.Thread(target=work, args=(f"worker{number}@compare", is_ready)).start()
        is_ready.wait()
    threading.Event().wait()
