"""Refuses a protocol whose file was edited in a notebook, because Python would keep running the old code."""

from __future__ import annotations

import sys
from pathlib import Path
from types import FunctionType, ModuleType

from protocols import registry
from protocols.api import ProtocolSpec
from sim.errors import UserError, is_our_module
from sim.interface import call_cache

_sources: dict[ModuleType, tuple[object, bytes]] = {}
"""The `__spec__` of each module, which a reload replaces, and its source when that spec was first used."""


def refuse_edited(protocol: str, spec: ProtocolSpec) -> None:
    """Raise UserError if a module of the protocol has changed since an earlier call, and was not reloaded."""
    checked = call_cache.get({}).setdefault(refuse_edited, set())  # an edit must not end a running call
    if protocol in checked or protocol in registry.BUILT_IN or spec.is_hosted:
        return
    checked.add(protocol)
    home = sys.modules.get(protocol.rpartition(":")[0])
    for module in list_users_modules(home, *(role.create for role in spec.roles)):
        file = Path(str(module.__file__))
        source = file.read_bytes()
        imported_as, loaded = _sources.get(module, (None, source))
        if imported_as is module.__spec__ and loaded != source:
            raise UserError(
                f"{file.name} has changed, but Python still has its old code; "
                f"call importlib.reload({module.__name__}), or restart Python"
            )
        _sources[module] = module.__spec__, source


def list_users_modules(*roots: object) -> list[ModuleType]:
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


def _is_users(module: ModuleType) -> bool:
    name, file = module.__name__, Path(vars(module).get("__file__") or "")
    if name == "__main__" or name.partition(".")[0] in sys.stdlib_module_names or is_our_module(name):
        return False
    return {"site-packages", "dist-packages"}.isdisjoint(file.parts) and file.is_file()
