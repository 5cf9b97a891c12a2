"""Prints what the Python library has lost since a release: lost_names.py RELEASED-SOURCE TODAYS-SOURCE"""

import sys

import griffe

released, today = (griffe.load("fastqueue", search_paths=[f"{source}/sdk/python/src"], resolve_aliases=True) for source in sys.argv[1:])
assert released.filepath != today.filepath


def is_private_base_moved(change: griffe.Breakage) -> bool:
    """Programs cannot name a base class in a private module. If it loses a member, that is a change of its own."""
    if change.kind != griffe.BreakageKind.CLASS_REMOVED_BASE or not isinstance(change.obj, griffe.Class):
        return False
    names = {str(base) for base in change.obj.bases}
    return all(str(base) in names and str(base) not in released.members for base in change.old_value)


for change in griffe.find_breaking_changes(released, today):
    if is_private_base_moved(change):
        continue
    is_new_value = change.kind == griffe.BreakageKind.ATTRIBUTE_CHANGED_VALUE
    if is_new_value and change.obj.name == "__version__":
        continue
    # The value of an instance's attribute is only the code that computes it.
    if not is_new_value or change.obj.labels != {"instance-attribute"}:
        print(f"{change.obj.path}: {change.kind.value} ({change.old_value}, {change.new_value})")
