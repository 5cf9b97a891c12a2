"""Settings of earlier releases. Programs may name them, unless they ask for other rules."""

import os
from collections.abc import Mapping

from ._errors import invalid

RETIRED_OPTIONS = ("edition", "workflow")
_UPGRADE_STEP = 'remove the option, and see "Upgrade from 0.7" in docs/upgrading.md.'
_ONCE_SILENCED = {
    "send_in_transaction": 'To send inside a transaction, use send_on_commit, the outbox, or "with fastqueue.immediately():"',
    "swallowed_retry": "Let your middleware raise RetryAfter again, or the attempt fails",
}


def check_silenced() -> None:
    """A program that has silenced one of these warnings would fail only later, in production."""
    for code in os.environ.get("FASTQUEUE_SILENCE", "").replace(",", " ").split():
        if advice := _ONCE_SILENCED.get(code):
            raise invalid(f"FASTQUEUE_SILENCE can no longer allow {code}. {advice}. Then remove the variable.")


def check_retired(options: Mapping[str, object]) -> None:
    """Rejects a value that asks for other rules."""
    edition, workflow = options.get("edition", 2), options.get("workflow", True)
    if type(edition) is not int or edition not in (1, 2):
        raise invalid(f"There is no edition {edition!r}: {_UPGRADE_STEP}")
    if edition == 1:
        raise invalid(f"edition 1 no longer exists: {_UPGRADE_STEP}")
    if workflow is not True:
        raise invalid(f"workflow={workflow!r} no longer exists: {_UPGRADE_STEP}")
