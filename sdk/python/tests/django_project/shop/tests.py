"""test_app_django.py runs these."""

import asyncio
import json
import os
import uuid
from contextlib import suppress
from unittest import mock

from asgiref.sync import async_to_sync, sync_to_async
from django.db import connection, connections, transaction
from django.test import TestCase, TransactionTestCase
from site_jobs import paid

from fastqueue import (
    App,
    Client,
    FastQueueError,
    GiveUp,
    InTransactionError,
    InvalidError,
    JobFailedError,
    StepFailed,
    WaitTimeoutError,
    immediately,
    testing,
)
from fastqueue._reason import decision_of
from shop.models import Order

receipt = App("mail").remote("receipt", int, key=str, if_exists="once", group=lambda _: "ada")
ACTIONS = {"signal": ["approval"], "stop": [], "cancel": []}


@App("children").job(processes=1, max_attempts=1)
def create_order(job):
    return Order.objects.create().pk


class InTestTransaction(TestCase):
    def test_async_job_sees_the_rows_of_its_test(self):
        async def count(job):
            return await job.step_async("count", Order.objects.acount)

        Order.objects.create()
        assert testing.run(count, 1).result == 1

    def test_outbox_rejects_what_the_relay_would(self):
        for options in {"priority": 10}, {"key": "é" * 65}, {"group": "g" * 129}:
            with testing.recording(), self.assertRaises(InvalidError):
                receipt.send_to_outbox(1, **options)

    def test_recording_sees_what_would_be_committed(self):
        with testing.recording() as sent:
            receipt.send(1)
            with transaction.atomic():
                receipt.send_on_commit(2)
                receipt.send_to_outbox(3)
                with transaction.atomic():
                    receipt.send_on_commit(4)
                    transaction.set_rollback(True)
                assert sent.of(receipt) == [1]
            assert sent.of(receipt) == [1, 2, 3]
            with self.captureOnCommitCallbacks(execute=True):
                receipt.send_on_commit(5)
        assert sent.of(receipt) == [1, 2, 3, 5]

    def test_each_kind_of_send_is_refused(self):
        advice = "send_on_commit or send_to_outbox.*immediately"
        for send in (
            lambda: receipt.send(1),
            lambda: receipt.send_many([1]),
            lambda: paid.send(1),
            lambda: Client().queue("plain").send(1),
            lambda: asyncio.run(receipt.send_async(1)),
            lambda: async_to_sync(receipt.send_async)(1),
        ):
            with testing.recording() as sent, transaction.atomic(), self.assertRaisesRegex(InTransactionError, advice):
                send()
            assert sent == []
            with testing.recording() as sent, transaction.atomic(), immediately():
                send()
            assert len(sent) == 1
        assert not issubclass(InTransactionError, FastQueueError)

    def test_refused_send_undoes_nothing(self):
        @transaction.atomic
        def save():
            receipt.send(1)

        def in_step(job):
            job.step("charge", int, on_rollback=("refund", 1))
            try:
                job.step("save", save, attempts=1)
            except StepFailed:
                raise AssertionError("the handler would undo the order") from None

        with testing.recording() as sent:
            run = testing.run(in_step, 1)
            assert decision_of(testing.run(lambda job: save(), 1).error).delay is None
        assert isinstance(run.error, GiveUp) and "send_in_transaction" in str(run.error)
        assert not run.rolled_back and sent == [] and "save" not in [step.name for step in run.steps]

    def test_follow_up_goes_with_its_transaction(self):
        def send_all(job):
            with transaction.atomic():
                job.send(receipt, 1)
                with transaction.atomic():
                    job.send(receipt, 2)
                    with immediately():
                        job.send(receipt, 3)
                    transaction.set_rollback(True)

        for handler in send_all, lambda job: job.step("send", send_all, job):
            assert [one.data for one in testing.run(handler, 1).follow_ups] == [1, 3]

    def test_rollback_to_a_savepoint_drops_only_the_later_jobs(self):
        def send_all(send):
            with transaction.atomic():
                send(1)
                savepoint = transaction.savepoint()
                with transaction.atomic():
                    send(2)
                transaction.savepoint_rollback(savepoint)
                send(3)
                transaction.savepoint_rollback(transaction.savepoint())

        with testing.recording() as sent:
            send_all(receipt.send_on_commit)
            assert sent.of(receipt) == [1, 3]
        run = testing.run(lambda job: send_all(lambda data: job.send(receipt, data)), 1)
        assert [one.data for one in run.follow_ups] == [1, 3]

    def test_transaction_belongs_inside_a_step(self):
        def create():
            return Order.objects.create().pk

        def around(job):
            with transaction.atomic():
                job.step("create", self.fail)

        assert "step_in_transaction" in str(testing.run(around, 1).error)
        assert testing.run(lambda job: job.step("create", transaction.atomic(create)), 1).result == Order.objects.get().pk

    def test_outbox_row(self):
        with connection.cursor() as cursor:
            cursor.execute("CREATE TABLE fastqueue_outbox (queue, body, message_group, priority, delay_seconds, attributes)")
            receipt.send_to_outbox(7, delay=5)
            async_to_sync(receipt.send_to_outbox_async)(7, delay=5)
            first, second = cursor.execute("SELECT * FROM fastqueue_outbox").fetchall()
        assert first == second and first[:5] == ("mail.receipt", "7", "ada", None, 5)
        assert json.loads(first[5]) == {"fastqueue.options": {"MessageDeduplicationId": "7", "IfExists": "once"}}

    def test_outbox_row_of_an_action(self):
        with connection.cursor() as cursor, transaction.atomic():
            cursor.execute("CREATE TABLE fastqueue_outbox (queue, body, message_group, priority, delay_seconds, attributes)")
            receipt.job(7).via_outbox().stop("refund")
            async_to_sync(receipt.job_async(7).via_outbox().stop)("refund")
            first, second = cursor.execute("SELECT * FROM fastqueue_outbox").fetchall()
        assert first == second and first[:5] == ("mail.receipt", "refund", None, None, None)
        assert json.loads(first[5]) == {"fastqueue.options": {"MessageDeduplicationId": "7", "Action": "stop"}}

    def test_each_direct_action_is_refused(self):
        app = App("mail")
        remote, own = app.remote("receipt", key=str, if_exists="once"), app.job(lambda job: None, name="own", key=str, if_exists="once")
        blocking = [(handle, lambda method: method) for handle in (remote.job(1), own.job(1), own.queue.job(key="1"))]
        for handle, call in *blocking, (remote.job_async(1), async_to_sync):
            for action, arguments in ACTIONS.items():
                advice = rf'via_outbox\(using="default"\).{action}.*immediately'
                with testing.recording() as sent, transaction.atomic(), self.assertRaisesRegex(InTransactionError, advice):
                    call(getattr(handle, action))(*arguments)
                assert sent.actions == []

    def test_recording_sees_the_actions_that_would_be_committed(self):
        with testing.recording() as sent:
            with transaction.atomic():
                receipt.job(1).via_outbox().signal("approval")
                with transaction.atomic():
                    receipt.job(2).via_outbox().cancel()
                    transaction.set_rollback(True)
                assert sent.actions == []
            assert sent.actions == [testing.RecordedAction("mail.receipt", "1", "signal", "approval")]

    def test_guard_and_binding(self):
        with mock.patch.dict(os.environ):
            del os.environ["PYTEST_FASTQUEUE"], os.environ["PYTEST_CURRENT_TEST"]
            before = dict(os.environ)
            with testing.bound() as node:
                receipt.queue.create(keep_finished=60)
                with self.assertRaisesRegex(WaitTimeoutError, "transaction=True"):
                    receipt.send(1).result(0)
                assert node.client().queue(receipt.name).details()["ready"] == 1
            assert os.environ == before
            with self.assertRaisesRegex(InvalidError, "can be a real cluster"):
                receipt.send(1)


class WithTwoDatabases(TransactionTestCase):
    databases = "__all__"

    def test_send_follows_only_the_database_that_it_names(self):
        with testing.recording() as sent, transaction.atomic():
            with transaction.atomic(using="other"):
                receipt.send_on_commit(1, using="other")
                receipt.send_on_commit(2)
            transaction.set_rollback(True)
        assert sent.of(receipt) == [1]


class WithCommits(TransactionTestCase):
    def test_child_process_uses_the_test_database(self):
        with testing.working(create_order):
            assert create_order.send(1).result(60) == Order.objects.get().pk

    def test_transaction_that_outlasts_its_job_is_rolled_back(self):
        def write(job):
            transaction.set_autocommit(False)
            Order.objects.create()
            getattr(transaction, job.data, int)()

        async def in_loop(job):
            await sync_to_async(write)(job)

        async def in_step(job):
            await job.step_async("write", in_loop, job)

        for commits, handler in enumerate([write, in_loop, in_step], 1):
            job = App("a").job(handler, name=handler.__name__, concurrency=1, max_attempts=1)
            with testing.working(job):
                with self.assertRaisesRegex(JobFailedError, "autocommit_off"):
                    job.send("nothing").result(60)
                for end in "commit", "rollback":
                    job.send(end).result(60)
            assert Order.objects.count() == commits

    def test_transaction_without_atomic_refuses_a_send_until_its_commit(self):
        transaction.set_autocommit(False)
        self.addCleanup(transaction.set_autocommit, True)
        with testing.recording() as sent:
            Order.objects.create()
            self.assertRaises(InTransactionError, receipt.send, 1)
            transaction.commit()
            receipt.send(2)
        assert sent.of(receipt) == [2]

    def test_publish_discovers_its_subscribers(self):
        paid.send(1)
        assert Client().queue("shop.label").details()["ready"] == 1

    def test_failed_send_skips_no_other(self):
        works = App("a").job(lambda job: None, name="works")
        with self.assertLogs("fastqueue", "ERROR") as logs, transaction.atomic():
            works.send_on_commit(77, key="late", if_exists="once", set="absent")
            works.send_on_commit(1)
            transaction.on_commit(lambda: works.send(2))
        works.send_on_commit(3)
        self.assertRegex(logs.output[0], "a.works with the key 'late' was not sent")
        assert works.queue.details()["ready"] == 3

    def test_rollback_drops_a_follow_up(self):
        def handle(job):
            with suppress(ZeroDivisionError), transaction.atomic():
                transaction.on_commit(lambda: 1 / 0)
                job.send(mails, job.data)
                transaction.set_rollback(job.data)

        mails = Client().queue("mails").create()
        job = App("a").job(handle, name="handle")
        with testing.working(job):
            for rolls_back in True, False:
                job.send(rolls_back).result(60)
        sent = []
        mails.work(lambda job: sent.append(job.data), until_empty=True)
        assert sent == [False]

    def test_only_broken_and_aged_connections_are_replaced(self):
        def query(job):
            Order.objects.count()
            used.append(connection.connection)
            if job.data == "break":
                connection.connection.close()
            connections["default"].settings_dict = connection.settings_dict | {"CONN_MAX_AGE": ages.get(job.data)}
            connection.close_at = 1

        ages = {"age": 1, "close": 0}

        async def in_loop(job):
            await sync_to_async(query)(job)

        self.enterContext(mock.patch("fastqueue._databases._django._TRUSTED_SECONDS", 0))  # SQLite has no socket
        for handler in query, in_loop:
            used = []
            job = App("a").job(handler, name=uuid.uuid4().hex, concurrency=1, max_attempts=1)
            with testing.working(job):
                for action in "keep", "break", "age", "keep", "close", "keep":
                    job.send(action).result(60)
            assert [used.index(one) for one in used] == [0, 0, 2, 3, 3, 5]
