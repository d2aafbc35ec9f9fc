"""Notices that the user's code in memory differs from its files, so that a run would judge the wrong one.

- A protocol runs from memory, and misses an edit of its file. `refuse_changed` asks for a reload.
- The nodes of a service import its files, and miss `monkeypatch.setattr(my_service, "TTL", 60)`.
  `refuse_changed` names the variable.
- Worker processes miss a patch of a protocol likewise. If `find_difference` finds one, no workers are used.
  Since that costs only time, it may be oversensitive: `STARTED = time.time()` counts as a patch.
"""

from __future__ import annotations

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
        for module in _list_users_modules(sys.modules.get(spec.name)):
            if patched := _find_patched(module):
                raise UserError(
                    f"{module.__name__}.{patched} has changed, but each node imports the service from its "
                    "files, and would see the original; restore it, or make it an argument of `main`"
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


def _find_patched(module: ModuleType) -> str:
    """Return the first attribute that is not as it was when it was first seen, or ""."""
    for name, value in _list_attributes(module).items():
        new = _flatten(value)
        old = _recall(module).contents.setdefault(name, new)
        if len(old) != len(new) or not all(map(_is_same, old, new)):
            return name
    return ""


def _is_same(old: object, new: object) -> bool:
    return old is new or (type(old) in SCALARS and type(new) is type(old) and old == new)


def _flatten(value: object, depth: int = DEPTH) -> list[object]:
    """Return the types and values within a variable: `{"ttl": 5}` gives `[dict, "ttl", 5]`.

    An object of a library counts as one value, since a logger or a web application changes by being used.
    """
    kind = type(value)
    if kind in SCALARS:
        return [value]
    if issubclass(kind, tuple | list | set | dict | SimpleNamespace | Namespace):
        parts = _list_parts(value)
    elif _is_users(sys.modules.get(kind.__module__)):
        parts = _list_parts(dict(vars(value)) if kind.__dictoffset__ else value)
    else:
        return [value]
    return [kind] + [leaf for part in parts if depth for leaf in _flatten(part, depth - 1)]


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
            waiting += vars(value).values()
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
