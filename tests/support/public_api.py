"""Find the public objects of leadersim, and run the examples in their docstrings.

This file imports no other test code, so tools/wheel.py can run it against an installed wheel.
"""

import doctest
import inspect
import sys
from collections.abc import Iterator
from contextlib import chdir
from functools import cached_property
from tempfile import TemporaryDirectory
from types import ModuleType
from typing import Any

import matplotlib.pyplot as plt
import pandas as pd

import leadersim

MODULES: list[ModuleType] = [leadersim, *(getattr(leadersim, name) for name in leadersim._SUBMODULES)]
WIDE = ("display.width", 200, "display.max_columns", 30, "display.max_colwidth", 100)


def public_objects() -> dict[str, Any]:
    """Return every public module, function, class, method and property, by the name that users write."""
    objects: dict[str, Any] = {}
    for module in MODULES:
        objects[module.__name__] = module
        for name in module.__all__:
            objects.update(_with_members(f"{module.__name__}.{name}", getattr(module, name)))
    return objects


def _with_members(name: str, value: Any) -> Iterator[tuple[str, Any]]:
    """Yield an object and its public members. Constants and type aliases have no docstring of their own."""
    if isinstance(value, classmethod | staticmethod):
        value = value.__func__
    if getattr(value, "__module__", "").startswith("pydantic"):
        return  # a method that pydantic adds to its models
    if inspect.isfunction(value) or isinstance(value, property | cached_property):
        yield name, value
    elif inspect.ismodule(value) or (inspect.isclass(value) and value.__module__ != "builtins"):
        yield name, value
        for key, member in vars(value).items():
            # Leave out what a module merely imports, and functions that are defaults of dataclass fields.
            is_own = inspect.isclass(value) or getattr(member, "__module__", None) == value.__name__
            is_field = key in getattr(value, "__dataclass_fields__", ())
            if is_own and not is_field and not key.startswith("_") and not inspect.isclass(member):
                yield from _with_members(f"{name}.{key}", member)
        for key in vars(value).get("_documented", ()):  # methods that are inherited from a private class
            yield f"{name}.{key}", getattr(value, key)


def failed_examples(name: str, value: Any) -> str:
    """Run the examples of one docstring and return the report of those that fail.

    The examples start with an empty namespace and an empty working directory, as they would for a reader.
    """
    test = doctest.DocTestParser().get_doctest(value.__doc__ or "", {"__name__": "__main__"}, name, None, 0)
    runner = doctest.DocTestRunner(verbose=False, optionflags=doctest.NORMALIZE_WHITESPACE)
    report: list[str] = []
    with TemporaryDirectory() as folder, chdir(folder), pd.option_context(*WIDE):
        runner.run(test, out=report.append)
    plt.close("all")
    return "".join(report)


if __name__ == "__main__":
    sys.exit("".join(failed_examples(*pair) for pair in public_objects().items()) or 0)
