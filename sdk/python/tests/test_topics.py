from datetime import timedelta

import pytest
from conftest import unwrapped

from fastqueue import AuthError, ConflictError, InvalidError, NotFoundError, QueueFullError, testing


def test_each_subscriber_gets_a_copy_with_its_topic(connect, fastqueue_client):
    client = connect()
    paid = client.queue("paid").create(topic=True)
    paid.send("unheard")
    assert paid.details()["subscribers"] == []
    invoices = client.queue("invoices").create(topics=[unwrapped(paid)], keep_finished=60)
    client.queue("cache").create(topics=("paid",), delete_when_idle=timedelta(minutes=10))
    paid.send(17)
    invoices.send(18)
    seen = []
    for name in "invoices", "cache":
        fastqueue_client.queue(name).work(seen.append, until_empty=True)
    assert [(job.queue, job.data, job.topic) for job in seen] == [("invoices", 17, "paid"), ("invoices", 18, None), ("cache", 17, "paid")]
    assert invoices.job(seen[0].id).status().topic == "paid"
    subscribers = [{"queue": "cache", "blocking": False, "temporary": True}, {"queue": "invoices", "blocking": True, "temporary": False}]
    assert {"published": 2, "unheard": 1, "subscribers": subscribers}.items() <= paid.details().items()
    assert client.queue("cache").details()["delete_when_idle"] == 600


def test_only_a_subscriber_of_a_manager_blocks(connect, key_with):
    paid = connect().queue("paid").create(topic=True)
    with pytest.raises(AuthError, match="receive"):
        connect(api_key=key_with("manage guest")).queue("guest").create(topics=["paid"])
    guest = connect(api_key=key_with("manage guest", "receive paid")).queue("guest").create(topics=["paid"], max_length=1)
    own = connect().queue("own").create(topics=["paid"], max_length=11)
    paid.send_many(range(11))
    with pytest.raises(QueueFullError, match="subscriber own"):
        paid.send(11)
    assert {"blocks_topics": [], "missed": 1}.items() <= guest.details().items()
    own.update(topics=["paid"], nonblocking_topics=["paid"])
    assert own.details()["blocks_topics"] == []
    with pytest.raises(ConflictError, match="remove_subscribers"):
        paid.delete()
    paid.update(remove_subscribers=[unwrapped(own)])
    guest.update(topics=[])
    assert paid.delete() and own.details()["message_count"] == 11


def test_create_fails_if_jobs_would_be_lost(connect, key_with, caplog):
    client = connect()
    for name in "a", "b", "c", "a":
        client.queue(name).create(topic=True)
    for creator in client, client, connect(api_key=key_with("receive jobs")):
        creator.queue("jobs").create(topics=["b", "a", "b"])
    assert not caplog.text
    for creator in client, connect(api_key=key_with("receive jobs")):
        with pytest.raises(ConflictError, match=r'subscribe to c: update its topics to \["a", "b", "c"\]'):
            creator.queue("jobs").create(topics=["a", "c"])
        with pytest.raises(ConflictError, match="topic: false, which cannot change"):
            creator.queue("jobs").create(topic=True)
    assert client.queue("jobs").create(topics=["a"]).details()["topics"] == ["a", "b"]
    assert 'topics: ["a", "b"] -> ["a"]' in caplog.text


def test_mistakes_are_explained(fastqueue_client):
    paid, jobs = fastqueue_client.queue("paid").create(topic=True), fastqueue_client.queue("jobs")
    for topics in "paid", paid, [1], True:
        with pytest.raises(InvalidError, match="topics must be a list"):
            jobs.create(topics=topics)
    with pytest.raises(InvalidError, match='no option "remove_subscribers"'):
        jobs.create(remove_subscribers=["a"])
    with pytest.raises(NotFoundError, match=r"topic payd does not exist\. [^.]*\.$"):
        jobs.create(topics=["payd"])
    with pytest.raises(InvalidError, match="paid is a topic"):
        paid.work(print)
    with pytest.raises(InvalidError, match="cannot have if_exists, keep or set"):
        paid.send(1, keep=60)


def test_reset_deletes_topics_and_temporary_queues(fastqueue_client, fastqueue_node):
    settings = {"a": {"topic": True}, "b": {"topics": ["a"]}, "c": {"topics": ["a"], "delete_when_idle": 600}}
    queues = [fastqueue_client.queue(name).create(**given) for name, given in settings.items()]
    fastqueue_node.reset()
    assert not any(queue.delete() for queue in queues)


def test_a_test_gives_the_topic():
    assert testing.run(lambda job: job.topic, 1, topic="paid").result == "paid"
    assert testing.run(lambda job: job.topic, 1).result is None
