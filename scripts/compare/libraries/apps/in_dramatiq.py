"""The application with Dramatiq. Pydantic writes and parses the JSON, which is faster than passing it a dict. See ../contender.py."""

import os

import common
import dramatiq
from dramatiq.brokers.redis import RedisBroker

broker = RedisBroker(host="127.0.0.1", port=int(os.environ["REDIS_PORT"]))
handle = dramatiq.actor(
    lambda text: common.handle(common.Order.model_validate_json(text)), actor_name="t0", queue_name="jobs", broker=broker
)
workers: list[dramatiq.Worker] = []


def work(jobs: str) -> int:
    workers.append(dramatiq.Worker(broker, worker_threads=10, worker_timeout=100))
    workers[0].start()
    return common.work(jobs)


def read(file: str) -> int:
    if workers:
        workers.pop().stop()
    return common.read(file)


common.serve(ready=lambda: 0, read=read, send=lambda: len([handle.send(order.model_dump_json()) for order in common.orders]), work=work)
