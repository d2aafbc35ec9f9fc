"""Finds what a test or a notebook has changed in the user's modules since they were imported.

A worker imports these modules anew. After `monkeypatch.setattr(election, "MARGIN", 0)` it would run other
code than the caller's, and pass it.
"""

from __future__ import annotations

import sys
from collections.abc import Iterable
from importlib import import_module
from types import CodeType, FunctionType, ModuleType

Outlines = dict[str, dict[str, str]]
"""A text for each attribute of some modules and of their classes, which is the same in every process."""
DEPTH = 8
"""How many levels of a value are compared. A value may contain itself, or a whole application."""


def outline_modules(names: Iterable[str]) -> Outlines:
    """Return the outlines of those modules that this process has imported."""
    return {name: _outline_module(name) for name in names if name in sys.modules}


def find_difference(expected: Outlines) -> str:
    """Import the modules, and return the first module or attribute that is not as expected, or ""."""
    for module in expected:
        try:
            import_module(module)
        except Exception:  # as for a test module that pytest has loaded by its path
            return module
    for module, found in outline_modules(expected).items():
        for name, outline in expected[module].items():
            if found.get(name) != outline:
                return f"{module}.{name}"
    return ""


def _outline_module(module: str) -> dict[str, str]:
    values = dict(vars(sys.modules[module]))
    for name, value in list(values.items()):
        if isinstance(value, type) and value.__module__ == module:
            values |= {f"{name}.{member}": each for member, each in vars(value).items()}
    outlines = {}
    for name, value in values.items():
        is_bookkeeping = name.endswith("__") and not isinstance(value, FunctionType)
        if not (is_bookkeeping or isinstance(value, ModuleType)):  # modules come with any later import
            outlines[name] = _outline(value, DEPTH)
        # pytest rewrites the assertions of a test module, but only in this process.
        if type(value) is FunctionType and "@pytest_ar" not in value.__code__.co_names:
            code = value.__code__
            outlines[f"{name}()"] = _outline((code.co_code, code.co_names, code.co_consts), DEPTH)
    return outlines


def _outline(value: object, depth: int) -> str:
    if value is None or type(value) in (bool, int, float, str, bytes):
        return repr(value)
    parts = [_outline(part, depth - 1) for part in _list_parts(value)] if depth else []
    if isinstance(value, set | frozenset):  # their order differs between processes
        parts.sort()
    return f"{type(value).__name__}({', '.join(parts)})"


def _list_parts(value: object) -> Iterable[object]:
    match value:
        case tuple() | list() | set() | frozenset():
            return value
        case dict():
            return [*value, *value.values()]
        case type() | ModuleType():
            return [value.__name__]
        case FunctionType(__code__=CodeType() as code):
            return code.co_qualname, code.co_firstlineno, value.__defaults__
        case property():
            return [value.fget]
        case staticmethod() | classmethod():
            return [value.__func__]
    try:
        return value.__reduce_ex__(2)[:3]  # the class, the arguments and the state, as pickle sees them
    except Exception:  # it has no state that could be compared, like a lock
        return ()
