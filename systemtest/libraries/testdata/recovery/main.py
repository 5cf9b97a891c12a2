"""Runs the guide's app that APP names, with leases of LEASE seconds. The shop also gets a plain job."""

import os

import checkout
import digest
import embed
from fastqueue import Job
from services import mail


@checkout.app.job
def receipt(job: Job[str]) -> None:
    mail(job.data)


app = {"shop": checkout.app, "search": embed.app, "news": digest.app}[os.environ["APP"]]
app.worker(visibility_timeout=int(os.environ["LEASE"])).run()
