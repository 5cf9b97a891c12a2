"""Prints what the Python library has lost since a release: lost_names.py RELEASED-SOURCE TODAYS-SOURCE"""

import sys

import griffe

released, today = (griffe.load("fastqueue", search_paths=[f"{source}/sdk/python/src"], resolve_aliases=True) for source in sys.argv[1:])
assert released.filepath != today.filepath

for change in griffe.find_breaking_changes(released, today):
    # The value of an instance's attribute is only the code that computes it.
    if change.kind != griffe.BreakageKind.ATTRIBUTE_CHANGED_VALUE or change.obj.labels != {"instance-attribute"}:
        print(f"{change.obj.path}: {change.kind.value} ({change.old_value}, {change.new_value})")
