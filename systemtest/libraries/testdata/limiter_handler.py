"""The handler of all Python job types in limiter_test.go. It also runs with the released library."""

import os
from urllib.error import HTTPError
from urllib.request import urlopen

from fastqueue import Job, RetryAfter


def request(path: str, body: bytes | None = None) -> bytes:
    try:
        with urlopen(os.environ["API_URL"] + path, body) as response:
            return bytes(response.read())
    except HTTPError as error:
        if error.code == 429:
            raise RetryAfter(error.headers["Retry-After"], pause="queue") from None
        raise


def handle(job: Job[int]) -> None:
    """Calls the API, or adds the payload to the account that the job's group names."""
    if job.group:
        path = f"/accounts/{job.group}"
        request(path, request(path) + f" {job.data}".encode())
    else:
        request(f"/calls/{job.queue}")
