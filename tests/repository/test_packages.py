"""The tree shows where each piece of code is, and which modules are public."""

import ast
import pkgutil
import re

import pytest

import leadersim
from sim.errors import OURS
from tests.support.repository_rules import sources

LAZY_EXPORTS = "leadersim/__init__.py"
"""It needs functions, which import each public name on first use."""


def is_export(statement: ast.stmt) -> bool:
    """Return whether a statement only documents, imports or declares names."""
    match statement:
        case ast.Import() | ast.ImportFrom() | ast.Expr(value=ast.Constant()) | ast.AnnAssign(value=None):
            return True
        case ast.Assign(targets=[ast.Name(id="__all__")], value=ast.List()):
            return True
        case ast.Assign(targets=[ast.Name(id="__getattr__")], value=ast.Name()):
            return True
        case ast.If(test=ast.Name(id="TYPE_CHECKING")):
            return all(map(is_export, [*statement.body, *statement.orelse]))
    return False


@pytest.mark.slow
def test_init_files_hold_only_exports() -> None:
    offenders = [
        source.path
        for source in sources(*OURS)
        if source.path.endswith("/__init__.py") and not all(map(is_export, source.tree.body))
    ]

    assert offenders == [LAZY_EXPORTS]


@pytest.mark.parametrize(
    "text",
    [
        "def f(): ...",
        "class A: ...",
        "SPEC = make()",
        "SIZE: int = 1",
        "install()",
        "if TYPE_CHECKING: A = int",
    ],
)
def test_implementation_is_no_export(text: str) -> None:
    assert not is_export(ast.parse(text).body[0])


def test_modules_without_an_underscore_are_the_documented_public_ones() -> None:
    found = {module.name for module in pkgutil.iter_modules(leadersim.__path__)}
    public = {name for name in found if not name.startswith("_")}
    documented = re.findall(r"^- `leadersim\.(\w+)`", leadersim.__doc__ or "", re.MULTILINE)

    assert public == set(documented) == set(leadersim._SUBMODULES)
