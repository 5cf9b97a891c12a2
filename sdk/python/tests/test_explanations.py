"""An editor shows docstrings on hover, so each public option needs one."""

import ast
import inspect
import re
import subprocess
import sys
from itertools import pairwise
from pathlib import Path
from typing import get_args, is_typeddict

import pytest
from conftest import PATIENCE

import fastqueue
import fastqueue.testing

SOURCE = Path(fastqueue.__file__).parent
PUBLIC = [getattr(module, name) for module in (fastqueue, fastqueue.testing) for name in module.__all__]


def parse_class(file: str, name: str) -> ast.ClassDef:
    """Django may not be installed, so this does not import the file."""
    return next(node for node in ast.parse((SOURCE / file).read_text()).body if getattr(node, "name", "") == name)


def explained_options(options) -> list[str]:
    """Those of its base classes come first."""
    node = ast.parse(inspect.getsource(options)).body[0]
    bases = [getattr(inspect.getmodule(options), base.id) for base in node.bases if isinstance(base, ast.Name)]
    return [name for base in filter(is_typeddict, bases) for name in explained_options(base)] + [
        field.target.id
        for field, after in pairwise(node.body)
        if isinstance(field, ast.AnnAssign) and isinstance(after, ast.Expr) and re.search(r"\.\s+Default: ", after.value.value)
    ]


@pytest.mark.parametrize("options", [one for one in PUBLIC if is_typeddict(one)])
def test_each_option_has_a_meaning_and_a_default(options):
    assert explained_options(options) == list(options.__annotations__)


def test_functions_explain_their_optional_arguments():
    functions = [(one, one) for one in PUBLIC if inspect.isfunction(one)]
    for owner in filter(inspect.isclass, PUBLIC):
        if not issubclass(owner, fastqueue.FastQueueError):  # users do not create them
            methods = {name: method for name, method in vars(owner).items() if inspect.isfunction(method)}
            functions += [(method, method) for name, method in methods.items() if not name.startswith("_")]
            functions += [(methods["__init__"], owner)] if "__init__" in methods else []
    wanted = []
    for function, documented in functions:
        for argument in inspect.signature(function).parameters.values():
            if argument.kind is argument.VAR_KEYWORD:
                wanted.append((documented, get_args(argument.annotation)[0].__name__))
            elif argument.default is not argument.empty:
                wanted.append((documented, f"`{argument.name}`"))
    assert (fastqueue.Queue.schedule, "`time_zone`") in wanted
    assert [(one.__qualname__, word) for one, word in wanted if word not in (one.__doc__ or "")] == []


def listed_options(docstring: str | None) -> set[str]:
    return set(re.findall(r"^- `(\w+)`: (?:.|\n  )+Default: ", docstring or "", re.MULTILINE))


def test_the_django_backend_explains_its_options():
    options = {field.target.id for field in parse_class("django/_cluster.py", "Options").body if isinstance(field, ast.AnnAssign)}
    assert listed_options(ast.get_docstring(parse_class("django/_backend.py", "Backend"))) == options != set()


def test_the_celery_module_explains_its_options():
    options = set(re.findall(r'_options(?:\.get\(|\[)"(\w+)"', "".join(file.read_text() for file in SOURCE.glob("celery/*.py"))))
    assert listed_options(ast.get_docstring(ast.parse((SOURCE / "celery/__init__.py").read_text()))) == options != set()


def test_program_of_the_readme(fastqueue_client):
    readme = (Path(__file__).parents[1] / "README.md").read_text()
    ((code, output),) = re.findall(r"```python\n(.*?)```\n```text\n(.*?)```", readme, re.DOTALL)
    assert subprocess.check_output([sys.executable, "-c", code], text=True, timeout=PATIENCE) == output
