"""The options edition and workflow. Programs may name them with the values that always apply."""

from collections.abc import Mapping

from ._errors import invalid

RETIRED_OPTIONS = ("edition", "workflow")
_UPGRADE_STEP = 'remove the option, and see "Upgrade from 0.7" in docs/upgrading.md.'


def check_retired(options: Mapping[str, object]) -> None:
    """Rejects a value that asks for other rules."""
    edition, workflow = options.get("edition", 2), options.get("workflow", True)
    if type(edition) is not int or edition not in (1, 2):
        raise invalid(f"There is no edition {edition!r}: {_UPGRADE_STEP}")
    if edition == 1:
        raise invalid(f"edition 1 no longer exists: {_UPGRADE_STEP}")
    if workflow is not True:
        raise invalid(f"workflow={workflow!r} no longer exists: {_UPGRADE_STEP}")
