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
from sim.records import kind_of
from sim.scenario.shapes import mistakes, nearest
from sim.workloads import registry as workloads

_known: dict[str, bool] = {}
"""The classes that were loaded at the last look, and whether each is a dataclass, as messages mostly are."""


def check(named: dict[Any, str], protocol: ProtocolSpec) -> None:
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
