"""Copies queues from Amazon SQS to FastQueue, and drains or moves their messages. docs/sqs.md has the steps."""

import json
import os
import sys
import time
from collections.abc import Iterator
from typing import Any

import boto3

QUIET_SECONDS = 120
SETTINGS = [
    "VisibilityTimeout",
    "MessageRetentionPeriod",
    "DelaySeconds",
    "MaximumMessageSize",
    "ReceiveMessageWaitTimeSeconds",
    "FifoQueue",
    "ContentBasedDeduplication",
    "DeduplicationScope",
    "FifoThroughputLimit",
]
COUNTS = ["ApproximateNumberOfMessages", "ApproximateNumberOfMessagesDelayed", "ApproximateNumberOfMessagesNotVisible"]

amazon = boto3.client("sqs")


def connect() -> Any:
    with open("shop.env") as file:
        key = dict(line.strip().split("=", 1) for line in file if "=" in line)
    return boto3.client(
        "sqs",
        endpoint_url=os.environ["FASTQUEUE_URL"].split(",")[0],
        verify=os.environ.get("FASTQUEUE_CA_FILE"),
        aws_access_key_id=key["AWS_ACCESS_KEY_ID"],
        aws_secret_access_key=key["AWS_SECRET_ACCESS_KEY"],
    )


def url(side: Any, name: str) -> Any:
    return side.get_queue_url(QueueName=name)["QueueUrl"]


def attributes(side: Any, name: str) -> Any:
    return side.get_queue_attributes(QueueUrl=url(side, name), AttributeNames=["All"])["Attributes"]


def create(name: str) -> None:
    old = attributes(amazon, name)
    settings = {setting: old[setting] for setting in SETTINGS if setting in old}
    if "RedrivePolicy" in old:
        policy = json.loads(old["RedrivePolicy"])
        failed = policy["deadLetterTargetArn"].split(":")[-1]
        create(failed)
        settings["RedrivePolicy"] = json.dumps(policy | {"deadLetterTargetArn": attributes(fastqueue, failed)["QueueArn"]})
    tags = amazon.list_queue_tags(QueueUrl=url(amazon, name)).get("Tags", {})
    fastqueue.create_queue(QueueName=name, Attributes=settings, tags=tags)
    print("created", name)


def until_empty(names: list[str]) -> Iterator[None]:
    """Yields until the queues have been empty for a while."""
    last_seen = time.monotonic()
    while True:
        left = sum(int(found[count]) for found in (attributes(amazon, name) for name in names) for count in COUNTS)
        print(left, "messages are left", flush=True)
        if left:
            last_seen = time.monotonic()
        elif time.monotonic() - last_seen > QUIET_SECONDS:
            return
        yield


def move(name: str) -> None:
    source, target = url(amazon, name), url(fastqueue, name)
    if source == target:
        sys.exit("Your AWS settings lead to FastQueue instead of Amazon. Unset AWS_ENDPOINT_URL.")
    while messages := amazon.receive_message(
        QueueUrl=source,
        MaxNumberOfMessages=10,
        WaitTimeSeconds=1,
        VisibilityTimeout=300,
        MessageAttributeNames=["All"],
        MessageSystemAttributeNames=["All"],
    ).get("Messages"):
        for message in messages:
            options: dict[str, Any]
            options = {"MessageDeduplicationId": message["MessageId"]} if name.endswith(".fifo") else {"DelaySeconds": 0}
            if group := message["Attributes"].get("MessageGroupId"):
                options["MessageGroupId"] = group
            fastqueue.send_message(
                QueueUrl=target, MessageBody=message["Body"], MessageAttributes=message.get("MessageAttributes", {}), **options
            )
            amazon.delete_message(QueueUrl=source, ReceiptHandle=message["ReceiptHandle"])


match sys.argv[1:]:
    case ["create", *names] if names:
        fastqueue = connect()
        for name in names:
            create(name)
    case ["wait", *names] if names:
        for _ in until_empty(names):
            time.sleep(2)
    case ["move", *names] if names:
        fastqueue = connect()
        for _ in until_empty(names):
            for name in names:
                move(name)
    case _:
        sys.exit("usage: python leave_sqs.py create|wait|move QUEUE...")
