"""The programs of a shop that leaves Amazon SQS. Each function is one moment of the move."""

import json
import os
import sys
from pathlib import Path
from typing import Any

import boto3
from celery import Celery

app = Celery("shop", broker=os.environ["AWS_ENDPOINT_URL"].replace("http:", "sqs:"))
if app.conf.broker_url.startswith("sqs:"):
    app.conf.broker_transport_options = {"is_secure": False, "wait_time_seconds": 1}

amazon = boto3.client("sqs")
ATTRIBUTES = {"kind": {"DataType": "String", "StringValue": "grün"}, "raw": {"DataType": "Binary", "BinaryValue": b"\0\1"}}
SETTINGS = {
    "orders-failed": {"MessageRetentionPeriod": "1209600"},
    "orders": {"VisibilityTimeout": "600", "DelaySeconds": "1", "MaximumMessageSize": "2048", "ReceiveMessageWaitTimeSeconds": "2"},
    "payments.fifo": {"FifoQueue": "true", "ContentBasedDeduplication": "true"},
}


@app.task
def note(text: str) -> None:
    with open("runs", "a") as runs:
        print(text, file=runs)


def fastqueue() -> Any:
    id, secret = (line.split("=", 1)[1] for line in Path("shop.env").read_text().split())
    return boto3.client("sqs", endpoint_url=os.environ["FASTQUEUE_URL"], aws_access_key_id=id, aws_secret_access_key=secret)


def url(side: Any, name: str) -> Any:
    return side.get_queue_url(QueueName=name)["QueueUrl"]


def attributes(side: Any, name: str) -> Any:
    return side.get_queue_attributes(QueueUrl=url(side, name), AttributeNames=["All"])["Attributes"]


def send(side: Any, name: str, *bodies: str, **options: Any) -> None:
    for body in bodies:
        side.send_message(QueueUrl=url(side, name), MessageBody=body, MessageAttributes=ATTRIBUTES, **options)


def receive(side: Any, name: str, **options: Any) -> Any:
    return side.receive_message(QueueUrl=url(side, name), WaitTimeSeconds=1, MessageAttributeNames=["All"], **options).get("Messages", [])


def consume(side: Any, name: str, count: int) -> list[str]:
    bodies: list[str] = []
    while len(bodies) < count:
        for message in receive(side, name):
            assert message["MessageAttributes"] == ATTRIBUTES, message
            side.delete_message(QueueUrl=url(side, name), ReceiptHandle=message["ReceiptHandle"])
            bodies.append(message["Body"])
    return bodies


def fill() -> None:
    for name, settings in SETTINGS.items():
        amazon.create_queue(QueueName=name, Attributes=settings, tags={"team": "shop"})
    policy = {"deadLetterTargetArn": attributes(amazon, "orders-failed")["QueueArn"], "maxReceiveCount": 2}
    amazon.set_queue_attributes(QueueUrl=url(amazon, "orders"), Attributes={"RedrivePolicy": json.dumps(policy)})
    send(amazon, "orders", "poison", DelaySeconds=0)
    while attributes(amazon, "orders-failed")["ApproximateNumberOfMessages"] == "0":
        receive(amazon, "orders", VisibilityTimeout=1)
    send(amazon, "orders", "in-flight", DelaySeconds=0)
    Path("receipt").write_text(receive(amazon, "orders")[0]["ReceiptHandle"])
    send(amazon, "payments.fifo", "1", "2", MessageGroupId="ada")


def switch() -> None:
    new = fastqueue()
    for name, settings in SETTINGS.items():
        assert settings.items() <= attributes(new, name).items(), name
        assert new.list_queue_tags(QueueUrl=url(new, name))["Tags"] == {"team": "shop"}
    assert attributes(new, "orders")["RedrivePolicy"] == attributes(amazon, "orders")["RedrivePolicy"]
    send(new, "payments.fifo", "3", MessageGroupId="ada")
    assert not receive(new, "payments.fifo")
    assert consume(amazon, "payments.fifo", 2) == ["1", "2"]


def finish_in_flight() -> None:
    send(amazon, "orders", "delayed", DelaySeconds=900)
    amazon.delete_message(QueueUrl=url(amazon, "orders"), ReceiptHandle=Path("receipt").read_text())


def redrive() -> None:
    new = fastqueue()
    assert consume(new, "payments.fifo", 1) == ["3"]
    source, target = (attributes(new, name)["QueueArn"] for name in ("orders-failed", "orders"))
    new.start_message_move_task(SourceArn=source, DestinationArn=target)
    assert consume(new, "orders", 1) == ["poison"]


def fill_again() -> None:
    """One message is delayed, and one is in flight at a consumer that has stopped."""
    send(amazon, "orders", "abandoned", DelaySeconds=0)
    assert receive(amazon, "orders", VisibilityTimeout=8)
    send(amazon, "orders", "late", DelaySeconds=8)
    for number in range(25):
        send(amazon, "payments.fifo", "the same body", MessageGroupId="bob", MessageDeduplicationId=str(number))
        send(amazon, "payments.fifo", f"ada {number}", MessageGroupId="ada")


def check_moved() -> None:
    new = fastqueue()
    assert sorted(consume(new, "orders", 2)) == ["abandoned", "late"]
    assert attributes(new, "payments.fifo")["ApproximateNumberOfMessages"] == "50"
    assert [body for body in consume(new, "payments.fifo", 50) if "ada" in body] == [f"ada {number}" for number in range(25)]


def send_too_large() -> None:
    amazon.set_queue_attributes(QueueUrl=url(amazon, "orders"), Attributes={"MaximumMessageSize": "8192"})
    send(amazon, "orders", "x" * 4096, DelaySeconds=0)


if __name__ == "__main__":
    globals()[sys.argv[1]]()
