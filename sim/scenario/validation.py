"""Refuses a misspelt class of message or record. It would match nothing, and the run would pass untried.

A protocol does not list what it sends and saves. So the name of any class will do that Python has loaded.
Those of all shipped protocols and workloads count too: one scenario may be run with several.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import is_dataclass
from typing import Any

from protocols import registry as protocols
from protocols.api import ProtocolSpec
from sim.faults.admin import supports
from sim.faults.base import Fault
from sim.scenario.components import Choice
from sim.schema.base import Context, mistakes, nearest
from sim.schema.selectors import Selector, Several, Word, static_nodes
from sim.trace.records import kind_of
from sim.workloads import registry as workloads

_known: dict[str, bool] = {}
"""The classes that were loaded at the last look, and whether each is a dataclass, as messages mostly are."""


def check_class_names(named: dict[Any, str], protocol: ProtocolSpec) -> None:
    """Refuse the names that no class has; each stands under the keys that lead to it.

    Raises:
        ValidationError: with the place of each.
    """
    if protocol.runner is not None:  # its classes are in another process
        return
    wrong = [(place, name) for place, name in named.items() if not _exists(name)]
    if wrong:
        likely = sorted(name for name, is_data in _known.items() if is_data)
        raise mistakes([(at, f"unknown {at[-1]} '{name}'{nearest(name, likely)}") for at, name in wrong])


def _exists(name: str) -> bool:
    if name not in _known:
        _look()
    if name not in _known:
        for registry in (protocols, workloads):
            for each in registry.BUILT_IN:
                registry.get(each)
        _look()
    return name in _known


def _look() -> None:
    for cls in _below(object):
        _known[kind_of(cls)] = _known.get(kind_of(cls)) or is_dataclass(cls)


def _below(cls: Any) -> Iterator[type]:
    child: type
    for child in type.__subclasses__(cls):
        yield child
        yield from _below(child)


_ROLES = {
    "contenders": ("leader", "followers", "a follower", "another follower", "a contender", "each contender"),
    "servers": ("service leader", "a server", "each server"),
}


def check_admin_commands(faults: tuple[Fault, ...], protocol: Choice, context: Context) -> None:
    """Refuse orders to processes that, as they are set, do not know them.

    Raises:
        ValidationError: with each such order.
    """
    given = {index: fault for index, fault in enumerate(faults) if fault.command is not None}
    if not given or context.names is None:
        return
    from protocols.testing import Bench

    processes = Bench(protocol.spec, protocol.parameters).processes
    wrong = [
        (
            (index, fault.name),
            f"a {protocol.name} process, as it is set, does not support this admin command{fault.hint}",
        )
        for index, fault in given.items()
        if not all(
            supports(processes[node], fault.command)
            for node in _told(fault.selectors[0], context)
            if node in processes
        )
    ]
    if wrong:
        raise mistakes(wrong)


def _told(selector: Selector, context: Context) -> tuple[str, ...]:
    """Return the nodes that may be meant; none where that depends on the run in another way."""
    assert context.names is not None
    if isinstance(selector, Several):
        return tuple(node for part in selector.parts for node in _told(part, context))
    if isinstance(selector, Word):
        for role, words in _ROLES.items():
            if selector.word in words:
                return context.names.roles[role]
    return static_nodes(selector, context.names, context.place) or ()
