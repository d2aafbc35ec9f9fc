"""Notices that the user's code in memory differs from its files, so that a run would judge the wrong one.

- A protocol runs from memory, and misses an edit of its file. `refuse_changed` asks for a reload.
- The nodes of a service import its files, and miss `monkeypatch.setattr(my_service, "TTL", 60)`.
  `refuse_changed` looks for patches that are in force, and for assignments since `service` was called. It
  cannot compare with a new import, which also differs after an edit or a change of the environment.
- Worker processes miss a patch of a protocol likewise. If `find_difference` finds one, no workers are used.
  Since that costs only time, it may be oversensitive: `STARTED = time.time()` counts as a patch.
"""

from __future__ import annotations

import gc
import os
import sys
from argparse import Namespace
from collections.abc import Iterable
from dataclasses import dataclass
from importlib import import_module
from pathlib import Path
from types import CodeType, FunctionType, ModuleType, SimpleNamespace

from protocols import registry
from protocols.api import ProtocolSpec
from sim.errors import UserError, is_our_module
from sim.interface import call_cache

Outlines = dict[str, dict[str, str]]
"""A text for each attribute of some modules and of their classes, which is the same in every process."""
DEPTH = 8
"""How many levels of a value are compared. A value may contain itself, or a whole application."""
SCALARS = (type(None), bool, int, float, str, bytes)
COLLECTIONS = (tuple, list, set, dict)


@dataclass(frozen=True)
class _Original:
    """A module as it was first seen."""

    imported_as: object
    """Its `__spec__`, which a reload replaces."""
    source: bytes
    """The content of its file."""
    contents: dict[str, list[object]]
    """For a module of a service, the result of `_flatten` for each attribute."""


_originals: dict[ModuleType, _Original] = {}


# Changes since the import ---------------------------------------------------------------------------


def refuse_changed(protocol: str, spec: ProtocolSpec) -> None:
    """Raise UserError if a protocol was edited and not reloaded, or if a service was patched."""
    checked = call_cache.get({}).setdefault(refuse_changed, set())  # an edit must not end a running call
    if protocol in checked or protocol in registry.BUILT_IN:
        return
    checked.add(protocol)
    if spec.is_hosted:
        modules = _list_users_modules(sys.modules.get(spec.name))
        if changed := _find_patched(modules) or _find_assigned(modules):
            raise UserError(
                f"{changed} has changed, but each node imports the service from its files, and would see the "
                "original; make it an argument of `main`, or reload its module if the original is meant"
            )
        return
    home = sys.modules.get(protocol.rpartition(":")[0])
    for module in _list_users_modules(home, *(role.create for role in spec.roles)):
        file = Path(str(module.__file__))
        if file.read_bytes() != _recall(module).source:
            raise UserError(
                f"{file.name} has changed, but Python still has its old code; "
                f"call importlib.reload({module.__name__}), or restart Python"
            )


def remember_service(name: str) -> None:
    """Note the variables of the module with a service's `main`, and of the user's modules that it names."""
    modules = _list_users_modules(sys.modules.get(name))
    if _find_patched(modules):
        return  # the end of the patch would look like an assignment
    is_reload = any(_was_reloaded(module) for module in modules)
    for module in modules:
        # The nodes repeat what an import does to other modules, but not what a test did before a reload.
        if not is_reload:
            _recall(module).contents.clear()
        for attribute, value in _list_attributes(module).items():
            if is_reload and type(value) is ProtocolSpec:
                break  # the reload has yet to replace this attribute and those that follow
            _recall(module).contents.setdefault(attribute, _flatten(value))


def _recall(module: ModuleType) -> _Original:
    if module not in _originals or _was_reloaded(module):
        _originals[module] = _Original(module.__spec__, Path(str(module.__file__)).read_bytes(), {})
    return _originals[module]


def _was_reloaded(module: ModuleType) -> bool:
    return module in _originals and _originals[module].imported_as is not module.__spec__


def _find_patched(modules: list[ModuleType]) -> str:
    """Return an attribute of these modules on or within which a patch is in force, or ""."""
    for target, patched in _list_patches():
        for module in modules:
            if target is module:
                return f"{module.__name__}.{patched}"
            if type(target) is ModuleType or target is os.environ:
                continue  # the nodes get the environment, and test suites patch libraries for other reasons
            for name, value in _list_attributes(module).items():
                if any(part is target for part in _flatten(value)):
                    return f"{module.__name__}.{name}"
    return ""


def _list_patches() -> list[tuple[object, object]]:
    """Return the target and the attribute of each patch of pytest or unittest.mock that is in force.

    Neither keeps a public list, so their objects are found through their classes.
    """
    patches = []
    if pytest := sys.modules.get("pytest"):
        for patch in gc.get_referrers(pytest.MonkeyPatch):
            if type(patch) is pytest.MonkeyPatch:
                patches += [(target, name) for target, name, _ in (*patch._setattr, *patch._setitem)]
    if mock := sys.modules.get("unittest.mock"):
        for patch in gc.get_referrers(mock._patch, mock._patch_dict):
            if type(patch) is mock._patch and hasattr(patch, "target"):
                patches.append((patch.target, patch.attribute))
            elif type(patch) is mock._patch_dict and patch._original not in (None, patch.in_dict):
                patches.append((patch.in_dict, ""))
    return patches


def _find_assigned(modules: list[ModuleType]) -> str:
    """Return an attribute of these modules that is not as it was when it was first seen, or ""."""
    for module in modules:
        for name, value in _list_attributes(module).items():
            new = _flatten(value)
            old = _recall(module).contents.setdefault(name, new)
            if len(old) != len(new) or not all(map(_is_same, old, new)):
                return f"{module.__name__}.{name}"
    return ""


def _is_same(old: object, new: object) -> bool:
    """Compare two items of `_flatten`. The parts of data are items of their own."""
    if old is new:
        return True
    return type(old) is type(new) and (old == new if type(old) in SCALARS else _is_data(type(old)))


def _flatten(value: object, depth: int = DEPTH) -> list[object]:
    """Return a value and all that is within it: `{"ttl": 5}` gives the dictionary, "ttl" and 5."""
    if depth == 0 or not _is_data(type(value)):
        return [value]
    # Unlike its pickled state, the attributes of a pydantic model are the same after a patch as before.
    has_attributes = type(value).__dictoffset__ and not isinstance(value, COLLECTIONS)
    parts = _list_parts(vars(value) if has_attributes else value)
    return [value] + [inner for part in parts for inner in _flatten(part, depth - 1)]


def _is_data(kind: type) -> bool:
    """Return whether to look inside such a value. A logger or a web application changes by being used."""
    if kind in SCALARS or issubclass(kind, type):
        return False
    is_standard = issubclass(kind, (*COLLECTIONS, SimpleNamespace, Namespace))
    return is_standard or _is_users(sys.modules.get(kind.__module__))


# Differences between processes ----------------------------------------------------------------------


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
    outlines = {}
    for name, value in _list_attributes(sys.modules[module]).items():
        if not isinstance(value, ModuleType):  # modules come with any later import
            outlines[name] = _outline(value, DEPTH)
        # pytest rewrites the assertions of a test module, but only in this process.
        if type(value) is FunctionType and "@pytest_ar" not in value.__code__.co_names:
            code = value.__code__
            outlines[f"{name}()"] = _outline((code.co_code, code.co_names, code.co_consts), DEPTH)
    return outlines


def _outline(value: object, depth: int) -> str:
    if type(value) in SCALARS:
        return repr(value)
    parts = [_outline(part, depth - 1) for part in _list_parts(value)] if depth else []
    if isinstance(value, set | frozenset):  # their order differs between processes
        parts.sort()
    return f"{type(value).__name__}({', '.join(parts)})"


# The parts of the user's code -----------------------------------------------------------------------


def _list_users_modules(*roots: object) -> list[ModuleType]:
    """Return the user's own modules that these modules, classes or functions belong to, or use."""
    modules: list[ModuleType] = []
    waiting = list(roots)
    while waiting:
        value = waiting.pop()
        if issubclass(type(value), type | FunctionType):
            value = sys.modules.get(value.__module__)
        if type(value) is ModuleType and value not in modules and _is_users(value):
            modules.append(value)
            for attribute in _list_attributes(value).values():
                waiting.append(attribute)
                if type(attribute) is FunctionType:  # it may import a module only when it is called
                    waiting += map(sys.modules.get, attribute.__code__.co_names)
    return modules


def _is_users(module: ModuleType | None) -> bool:
    if module is None:
        return False
    name, file = module.__name__, Path(vars(module).get("__file__") or "")
    if name == "__main__" or name.partition(".")[0] in sys.stdlib_module_names or is_our_module(name):
        return False
    return {"site-packages", "dist-packages"}.isdisjoint(file.parts) and file.is_file()


def _list_attributes(module: ModuleType) -> dict[str, object]:
    """Return the variables and functions of a module, and those of its classes, such as `Server.start`."""
    values = {}
    for name, value in vars(module).items():
        values[name] = value
        if issubclass(type(value), type) and value.__module__ == module.__name__:
            values |= {f"{name}.{member}": each for member, each in vars(value).items()}
    attributes = {}
    for name, value in values.items():
        is_bookkeeping = name.endswith("__") and type(value) is not FunctionType
        if not is_bookkeeping:
            attributes[name] = value
    return attributes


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
