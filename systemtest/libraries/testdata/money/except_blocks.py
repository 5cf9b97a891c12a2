"""Checkouts that refund in an except block."""

from fastqueue import App, ChildFailed, Job, SignalTimeout, StepFailed, Stopped
from services import bank, carrier

app = App("shop")


@app.job
def refund(job: Job[str]) -> None:
    bank.refund(job.data)


def send_after_stop(job: Job[str]) -> None:
    """The job is cancelled, and must still send its refund."""
    job.step("charge", bank.charge, job.data, job.id)
    try:
        job.wait_for("approval", 3)
    except Stopped:
        job.send(refund, job.id)
        raise
    job.step("ship", carrier.ship, job.data, job.id)


def call_after_failure(job: Job[str]) -> None:
    """A stop during the retries of a step must not end the call of the refund."""
    try:
        job.step("charge", bank.charge, job.data, job.id)
        job.wait_for("approval", 3)
        job.step("ship", carrier.ship, job.data, job.id)
    except SignalTimeout, StepFailed, Stopped:
        job.call("refund", refund, job.id)


@app.job
def fulfil(job: Job[str]) -> None:
    try:
        job.step("charge", bank.charge, job.data, job.id)
        job.step("ship", carrier.ship, job.data, job.id)
    except StepFailed, Stopped:
        job.step("refund", bank.refund, job.id)


def child_times_out(job: Job[str]) -> str:
    """The timeout must not cancel a child that waits for its retry."""
    try:
        job.call("fulfil", fulfil, job.data, timeout=2)
    except ChildFailed:
        return "failed"
    return "fulfilled"


def forgets_the_refund(job: Job[str]) -> None:
    job.step("charge", bank.charge, job.data, job.id)
    job.wait_for("approval", 3)
    job.step("ship", carrier.ship, job.data, job.id)
