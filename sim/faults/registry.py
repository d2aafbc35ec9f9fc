"""Finds the class of a fault: a built-in one by its key, and a user-defined one by its name."""

from collections.abc import Mapping
from typing import Any

from protocols.registry import import_object
from sim.faults import admin, disk_and_clock, network, process, requests
from sim.faults.base import Fault


def redefinition(kind: type[Fault]) -> str:
    """Return a clause that says which of the keys of all faults a class has redefined, or ""."""
    common = {name: info for name, info in Fault.model_fields.items() if name != "for_"}
    taken = [name for name in common if kind.model_fields[name].description != common[name].description]
    return f"redefines {', '.join(taken)}, which every fault has; choose another name" if taken else ""


def _key_of(kind: type[Fault]) -> str:
    """Return the key that selects a built-in fault. Raise TypeError if no scenario could use the class."""
    if problem := redefinition(kind):
        raise TypeError(f"{kind.__name__} {problem}")
    if kind.main_key() != kind.name:
        raise TypeError(f"the first field of {kind.__name__} must be `{kind.name}`, its key in `faults:`")
    return kind.name


FAULTS: dict[str, type[Fault]] = {
    _key_of(kind): kind
    for module in (process, admin, network, requests, disk_and_clock)
    for name, kind in vars(module).items()
    if isinstance(kind, type) and issubclass(kind, Fault) and kind.begin is not Fault.begin
    if not name.startswith("_") and kind is not network.LinkFault
}
"""The built-in faults, by their key in `faults:`."""

NAME = "name"
"""The key that names a user-defined fault: `name: my_faults:RollingRestart`."""


def fault_type(entry: Mapping[str, Any]) -> type[Fault]:
    """Return the class of an entry of `faults:`.

    The entry must come from a validated scenario: a user-defined class is imported without a trust check.
    """
    return import_fault(entry[NAME]) if NAME in entry else next(FAULTS[key] for key in entry if key in FAULTS)


def fault_name(entry: Mapping[str, Any]) -> str:
    """Return what results call an entry of `faults:`: its description, or else a phrase for what it does."""
    return " ".join(entry.get("description", "").split()) or fault_type(entry).describe(entry)


def import_fault(target: str) -> type[Fault]:
    """Import the class that `module:Class` names. Raise LookupError if there is no such fault."""
    kind: type[Fault] = import_object(
        target, "a Fault", lambda it: isinstance(it, type) and issubclass(it, Fault)
    )
    return kind
