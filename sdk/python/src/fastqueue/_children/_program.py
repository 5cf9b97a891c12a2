"""How a child process gets the code of the worker's program, without running that program again."""

import ast
import sys
import threading
import types
from contextlib import suppress
from importlib.machinery import ModuleSpec
from pathlib import Path
from typing import NamedTuple

from .._errors import invalid
from .._warnings import warn_once

ADVICE = 'Move the call of work or run, and all else that must happen only once, under if __name__ == "__main__":'

_NAME_IN_CHILD = "__mp_main__"  # as in multiprocessing, which a job can use, too
_DEFINITIONS = (ast.Import, ast.ImportFrom, ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef)

is_loading = False
"""Whether this is a child process that imports the program. A worker must not start then."""
entry_module: str | None = None
"""The module that the command work names."""
imports_entry = False


def warn_of_skipped_entry() -> None:
    file = sys.modules[entry_module or ""].__file__
    with suppress(OSError, SyntaxError, ValueError):
        if not any(map(_can_set_up, ast.parse(Path(file or "").read_bytes()).body)):
            return
    problem = f"Child processes do not import {entry_module}, so their jobs run without what it sets up"
    advice = "Add --import-in-children, or move the setup to the lifespan of the App."
    warn_once(f"{problem}. {advice}")


def _can_set_up(statement: ast.stmt) -> bool:
    if isinstance(statement, ast.Assign) and not isinstance(statement.targets[0], ast.Name):
        return True  # as in settings.DEBUG = False
    is_passive = _only_defines(statement) or _guards(statement, statement.lineno)
    return not is_passive or bool(getattr(statement, "decorator_list", None))


class Script(NamedTuple):
    """The main module. A child runs its first statements under another name."""

    file: str
    source: bytes
    package: str | None
    statements: int
    name: str | None  # after "python -m". The processes of multiprocessing import the module by it

    def load(self) -> None:
        module = types.ModuleType(_NAME_IN_CHILD)
        module.__file__, module.__package__ = self.file, self.package
        module.__spec__ = ModuleSpec(self.name, None, origin=self.file) if self.name else None
        sys.modules["__main__"] = sys.modules[_NAME_IN_CHILD] = module
        tree = ast.parse(self.source, self.file)
        del tree.body[self.statements :]
        exec(compile(tree, self.file, "exec", dont_inherit=True), vars(module))


def main_script() -> Script | None:
    """Returns None without a file, as in a notebook. Raises InvalidError if a child would repeat what the script does."""
    main = sys.modules["__main__"]
    try:
        source = Path(file := main.__file__ or "").read_bytes()
        body = ast.parse(source).body
    except AttributeError, OSError, SyntaxError, ValueError:
        return None
    line = _current_line(main)
    before = [statement for statement in body if (statement.end_lineno or 0) < line]
    if not line or any(_guards(node, line) for statement in body for node in ast.walk(statement)):
        before = body
    elif action := next((statement for statement in before if not _only_defines(statement)), None):
        raise invalid(f"Each child process imports {file}, and would run its line {action.lineno} again. {ADVICE}")
    return Script(file, source, main.__package__, len(before), getattr(getattr(main, "__spec__", None), "name", None))


def _current_line(main: types.ModuleType) -> int:
    """Returns the line of the script's top level that runs now, or 0."""
    frame, line = sys._current_frames().get(threading.main_thread().ident or 0), 0
    while frame:
        if frame.f_globals is vars(main) and frame.f_code.co_name == "<module>":
            line = frame.f_lineno
        frame = frame.f_back
    return line


def _guards(node: ast.AST, line: int) -> bool:
    is_around = isinstance(node, ast.If) and node.lineno <= line <= (node.end_lineno or 0)
    return is_around and isinstance(node, ast.If) and "__name__" in ast.unparse(node.test)


def _only_defines(statement: ast.stmt) -> bool:
    if isinstance(statement, ast.Assign | ast.AnnAssign | ast.Expr):
        return not any(isinstance(node, ast.Call) for node in ast.walk(statement))
    return isinstance(statement, _DEFINITIONS)
