"""Finds the state of Python's lazy imports, so that each simulated thread and process can have its own.

Python offers no access to that state. But it consists of ordinary objects, which the garbage collector knows.
"""

import builtins
import gc
import sys
from types import LazyImportType, ModuleType
from typing import Any

from leadersim._addons.hosted.stdlib import patches

resolving: set[LazyImportType] = set()
"""The lazy imports that the real thread is executing. Python takes a second use of one for a cycle."""
submodules: dict[str, Any] = {}
"""By package, the submodules that `lazy import package.submodule` has promised and nobody has loaded."""
_PROBE = "_leadersim_probe"


def package_of(placeholder: LazyImportType) -> str:
    """Return the top-level package that a lazy import would load, which only its `repr` tells."""
    return repr(placeholder).split("'")[1].partition(".")[0]


def _find_state(*_: object) -> ModuleType:
    """Stand in for `__import__` while the probe is resolved, which is when both objects mention it."""
    global resolving, submodules
    for each in gc.get_objects():
        if type(each) is set and len(each) == 1 and type(next(iter(each))) is LazyImportType:
            resolving = each
        elif type(each) is dict and type(each.get(_PROBE)) in (dict, set):
            submodules = each
    return ModuleType(_PROBE)


def install() -> None:
    """Find the state, and refuse the settings that would apply to all nodes and to the simulator."""
    names = {"__builtins__": vars(builtins) | {"__import__": _find_state}}
    exec(f"lazy import {_PROBE}.submodule\n{_PROBE}", names)
    patches.refuse_calls(sys, "set_lazy_imports set_lazy_imports_filter", "write `lazy import` in this test")
