"""Keeps the modules in layers. Imports of types and imports inside functions count, too."""

import ast
from importlib.util import resolve_name
from pathlib import Path

import fastqueue

LARGEST_CIRCLE = 11
ROOT = Path(fastqueue.__file__).parent


def dotted(path: Path) -> str:
    return ".".join(path.relative_to(ROOT.parent).with_suffix("").parts).removesuffix(".__init__")


def imports_of(file: Path, modules: set[str]) -> set[str]:
    found: set[str] = set()
    for node in ast.walk(ast.parse(file.read_bytes())):
        if isinstance(node, ast.Import):
            found.update(one.name for one in node.names)
        elif isinstance(node, ast.ImportFrom):
            source = resolve_name("." * node.level + (node.module or ""), dotted(file.parent))
            names = (f"{source}.{one.name}" for one in node.names)
            found.update(name if name in modules else source for name in names)
    return found & modules


def test_import_circles_stay_small() -> None:
    files = {dotted(file): file for file in ROOT.rglob("*.py")}
    reached = {name: imports_of(file, set(files)) for name, file in files.items()}
    for middle in files:
        for targets in reached.values():
            if middle in targets:
                targets |= reached[middle]
    assert "fastqueue._warnings" in reached["fastqueue"]
    circles = ([other for other in reached[name] if name in reached[other]] for name in files)
    largest = sorted(max(circles, key=len))
    assert len(largest) <= LARGEST_CIRCLE, f"Replace an import with a Protocol in one of {largest}"
