"""Refuses a service whose constants or functions a test has replaced.

Each node imports the service from its files. After `monkeypatch.setattr(my_service, "TTL", 60)` a run would
therefore judge the original, and the test would take the verdict for that of the patched code.
"""

from __future__ import annotations

import sys
from types import ModuleType

from leadersim._run.edits import list_users_modules
from protocols.api import ProtocolSpec
from sim.errors import UserError

_originals: dict[tuple[str, ModuleType], tuple[object, dict[str, object]]] = {}
"""For the name of a service and each of its modules, that module's `__spec__` and its definitions."""


def remember_originals(service: str) -> None:
    """Note the definitions in the module of a service, and in the user's modules that it names."""
    for module in list_users_modules(sys.modules.get(service)):
        _originals[service, module] = module.__spec__, _list_definitions(module)


def refuse_patched(service: str) -> None:
    """Raise UserError if one of these definitions was replaced, other than by reloading its module."""
    for (owner, module), (spec, originals) in _originals.items():
        if owner != service or module.__spec__ is not spec:
            continue
        for name, value in _list_definitions(module).items():
            if originals.get(name, value) is not value:
                raise UserError(
                    f"{module.__name__}.{name} was replaced, but each node imports the service from its "
                    "files, and would run the original; make the value an argument of `main`"
                )


def _list_definitions(module: ModuleType) -> dict[str, object]:
    """Return the constants, functions and methods. Unit tests of the code may change other variables."""
    values = dict(vars(module))
    for name, value in vars(module).items():
        if type(value) is type and value.__module__ == module.__name__:
            values |= {f"{name}.{member}": each for member, each in vars(value).items()}
    return {
        name: value
        for name, value in values.items()
        if (name.rpartition(".")[2].isupper() or callable(value)) and type(value) is not ProtocolSpec
    }
