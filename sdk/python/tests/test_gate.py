"""The gate in virtual time, with three busy slots and leases of 30 seconds."""

import math
from functools import partial
from types import SimpleNamespace

import pytest

from fastqueue import Job
from fastqueue._engine import _gate
from fastqueue._engine._lease import Lease


@pytest.mark.parametrize(("job_time", "lone", "seconds", "runs"), [(9999, 400, 100, 0), (60, 1, 3600, 1), (1, 20, 3600, 20)])
def test_lone_jobs_leave_nine_tenths_of_the_time(monkeypatch, job_time, lone, seconds, runs):
    gate, now, closed, pushes, ran = _gate.Gate(), 0.0, 0.0, 0, []
    ready, line, running = dict.fromkeys(map(str, range(lone)), 20), {}, {}
    monkeypatch.setattr(_gate, "time", SimpleNamespace(monotonic=lambda: now))
    gate.members.append(SimpleNamespace(resume=lambda: None, oldest=lambda: min(lease.since for lease in running)))

    def decided(lease, delay):
        del line[lease]
        if delay:
            ready[lease.job.id] = now + delay
        else:
            assert not running
            running[lease] = now + 1
            ran.append(lease)

    while (now := now + 0.125) < seconds and len(ran) < lone:
        for lease in [lease for lease, end in running.items() if end <= now]:
            del running[lease]
            gate.leave(lease)
        for lease in [lease for lease, end in line.items() if end <= now]:
            gate.leave(lease)
            decided(lease, 0.1)
        gate.check(now)
        if not gate.is_closed and all(now - lease.since >= job_time / 3 for lease in running):
            running[Lease(Job("other", {}), now, now, math.inf)] = now + job_time
            gate.running += 1
        for id in [id for id, at in ready.items() if at <= now and not (gate.is_closed and running)]:
            del ready[id]
            line[lease := Lease(Job("jobs", {"MessageId": id, "Alone": True}), now, now, math.inf)] = now + 15
            pushes += 1
            gate.budget.note(id, now)
            gate.close_for(lease, now)
            gate.enter_alone(lease, now, partial(decided, lease))
        closed += 0.125 * gate.is_closed
        assert closed <= now / 10
    assert len(ran) == runs
    assert pushes <= lone + 20 * now
