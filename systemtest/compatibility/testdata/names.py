"""Prints the public names of the Python library: names.py SOURCE"""

import sys

import griffe


def print_members(owner: griffe.Object | griffe.Alias, path: str) -> None:
    for name, member in sorted(owner.all_members.items()):
        is_public = member.is_public or owner.is_class
        if name.startswith("_") or not is_public:
            continue
        print(f"{path}.{name}")
        if member.kind in (griffe.Kind.MODULE, griffe.Kind.CLASS):
            print_members(member, f"{path}.{name}")


source = f"{sys.argv[1]}/sdk/python/src"
print_members(griffe.load("fastqueue", search_paths=[source], resolve_aliases=True), "fastqueue")
