"""The code for steps must work without the worker."""

import ast
from collections.abc import Iterator
from pathlib import Path

import fastqueue

SOURCE = Path(fastqueue.__file__).parent
WORKER = ("_app/", "_children/", "_engine/", "_net/_stream.py", "_worker.py")


def imports(node: ast.AST, file: Path) -> Iterator[Path]:
    """Yields the library's files that a file imports, other than for its hints."""
    if isinstance(node, ast.ImportFrom) and not node.is_lazy:
        base = file.parents[node.level - 1] if node.level else SOURCE.parent
        module = base.joinpath(*(node.module or "").split("."))
        paths = [module, *(module / one.name for one in node.names)]
        yield from filter(Path.exists, (path.with_suffix(".py") for path in paths))
    elif not (isinstance(node, ast.If) and ast.unparse(node.test) == "TYPE_CHECKING"):
        for child in ast.iter_child_nodes(node):
            yield from imports(child, file)


def test_steps_do_not_import_the_worker() -> None:
    reached = list(SOURCE.glob("_steps/*.py"))
    for file in reached:
        for other in imports(ast.parse(file.read_text()), file):
            name = other.relative_to(SOURCE).as_posix()
            assert not name.startswith(WORKER), f"{file.name} imports {name}"
            if other not in reached:
                reached.append(other)
    assert SOURCE / "_net/_http.py" in reached, "indirect imports count, too"
