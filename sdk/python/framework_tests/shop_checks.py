"""What must hold for the shop of either guide, as seen through HTTP, the database and the node."""

import re
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from http.client import HTTPConnection

from postgres import free_port
from project import PATIENCE, eventually

# Lets a test delay or fail the commit of an order, without a change of the guide's code.
COMMIT_TRIGGER = """
CREATE FUNCTION at_commit() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    PERFORM pg_advisory_xact_lock_shared(1);
    IF NEW.item = 'nothing' THEN RAISE 'sold out'; END IF;
    RETURN NULL;
END $$;
CREATE CONSTRAINT TRIGGER at_commit AFTER INSERT ON {table} INITIALLY DEFERRED
    FOR EACH ROW EXECUTE FUNCTION at_commit();
"""


class Shop:
    """`probes` names the jobs from the folder "additions", which pass the database's gate."""

    def __init__(self, project, postgres, client, *, app, table, probes):
        self.port = free_port()
        self._project, self._postgres, self._table = project, postgres, table
        self._queues = [client.queue(f"{app}.{name}") for name in ("receipt", "ship")]
        self._probes = [client.queue(f"{app}.{name}") for name in probes]
        self._sold = []
        postgres.query(COMMIT_TRIGGER.format(table=table))

    def _buy(self, item):
        with closing(HTTPConnection("127.0.0.1", self.port, timeout=PATIENCE)) as connection:
            connection.request("POST", f"/buy/{item}")
            response = connection.getresponse()
            response.read()
        if response.status == 200:
            self._sold.append(item)
        return response.status

    def _jobs(self):
        """Returns the numbers of open and of finished jobs in each queue."""
        details = [queue.details() for queue in self._queues]
        return [(one["message_count"], one["finished"]) for one in details]

    def _check_orders(self):
        """Each committed order is shipped and has one receipt, and no other job exists."""
        eventually(lambda: self._postgres.query("SELECT error FROM fastqueue_outbox") == [])
        eventually(lambda: self._jobs() == [(0, len(self._sold))] * 2)
        assert self._postgres.query(f"SELECT state FROM {self._table}") == ["shipped"] * len(self._sold)
        assert sorted(re.findall(r"Receipt for ([a-z]+)", self._project.output())) == sorted(self._sold)

    def _check_probes(self, jobs_each=12):
        """By default, sends more jobs than a worker has threads or pooled connections. None may need a retry."""
        for queue in self._probes:
            for job in queue.send_many([None] * jobs_each):
                assert job.result(timeout=PATIENCE) == len(self._sold)
                assert job.status().errors == []

    def check_jobs_wait_for_the_commit(self):
        with ThreadPoolExecutor() as threads, self._postgres.closed_gate():
            buying = threads.submit(self._buy, "tea")
            eventually(lambda: self._postgres.waiting_at_gate() or buying.done())
            assert not buying.done()
            assert self._jobs() == [(0, 0)] * 2
        assert buying.result() == 200
        self._check_orders()

    def check_nothing_warns(self):
        self._check_probes()
        assert not re.findall(r".*(?:WARN|Warning|ERROR|Traceback).*", self._project.output())

    def check_a_rollback_sends_nothing(self):
        assert self._buy("nothing") == 500
        self._check_orders()

    def check_restart_between_jobs(self):
        self._postgres.restart()
        self._check_probes(jobs_each=1)  # no other job helps it to find the broken connections
        self._check_probes()

    def check_restart_during_jobs(self):
        with self._postgres.closed_gate():
            jobs = [queue.send(None) for queue in self._probes]
            eventually(lambda: self._postgres.waiting_at_gate() == len(jobs))
            self._postgres.restart()
        assert [job.result(timeout=PATIENCE) for job in jobs] == [len(self._sold)] * len(jobs)
        assert any(job.status().errors for job in jobs)  # the gate can open just before a job is cut off
        self._check_probes()

    def check_all(self):
        self.check_jobs_wait_for_the_commit()
        self.check_nothing_warns()
        self.check_a_rollback_sends_nothing()
        self.check_restart_between_jobs()
        self.check_restart_during_jobs()
        assert self._buy("coffee") == 200
        self._check_orders()
