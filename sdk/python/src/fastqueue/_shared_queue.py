"""Lets the workers of Celery and of Django's tasks serve a queue with the same name, such as "default"."""

import random

from ._warnings import warn_once


def delay_for_other_worker(queue: str, framework: str) -> int:
    """Returns the seconds for which a task of the other framework goes back. A fixed time could always bring it to the wrong worker."""
    warn_once(
        f"The queue {queue} has {framework} tasks, which this worker returns for their own workers. That delays them, "
        "so give each framework its own queues, with a prefix in the broker's URL or in the OPTIONS of TASKS."
    )
    return random.randint(1, 5)
