"""Finds what a test or a notebook has changed in the user's modules since they were imported.

A worker imports these modules anew. After `monkeypatch.setattr(election, "MARGIN", 0)` it would run other
code than the caller's, and pass it.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import fields, is_dataclass
from importlib import import_module
from types import FunctionType, ModuleType

Outlines = dict[str, dict[str, str]]
"""A text for each attribute of some modules and of their classes, which is the same in every process."""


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
            with suppress(ValueError, RecursionError):  # it contains itself
                outlines[name] = json.dumps(value, default=_outline, skipkeys=True)
        # pytest rewrites the assertions of a test module, but only in this process.
        if isinstance(value, FunctionType) and "@pytest_ar" not in value.__code__.co_names:
            code = value.__code__
            outlines[f"{name}()"] = json.dumps(
                [code.co_code.hex(), code.co_names, code.co_consts], default=_outline
            )
    return outlines


def _outline(value: object) -> object:
    """Return what stands for a value that JSON lacks."""
    if isinstance(value, FunctionType):
        return value.__code__.co_qualname, value.__code__.co_firstlineno, value.__defaults__
    if isinstance(value, type):
        return value.__qualname__
    if is_dataclass(value):
        return [getattr(value, field.name, None) for field in fields(value)]
    attributes = getattr(value, "__dict__", {})  # of an object that holds settings, for example
    return type(value).__qualname__, [each for each in attributes.values() if isinstance(each, int | float)]
