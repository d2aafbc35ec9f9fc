"""Names of protocols -> what is known of them.

A name is looked for, in this order, among the specs given to `register`, the built-in protocols, the
entry points of installed packages in the group `leadersim.protocols`, and, when it has the form
`module:Attribute`, by importing that module. Nothing is imported before it is asked for.
"""

from __future__ import annotations

from collections.abc import Callable
from difflib import get_close_matches
from importlib import import_module
from typing import Any

from protocols.api import ProtocolSpec

GROUP = "leadersim.protocols"
"""The entry-point group by which other packages offer protocols: `name = "module:SPEC"`."""

BUILT_IN = {
    "bully": ".classic.bully:SPEC",
    "database-row": ".lease.database_row:SPEC",
    "dynamodb": ".lease.dynamodb:SPEC",
    "etcd-cluster": ".etcd.cluster:SPEC",
    "etcd-election": ".etcd:SPEC",
    "etcd-naive-blind-put": ".etcd:BLIND_PUT",
    "etcd-naive-key-per-node": ".etcd:KEY_PER_NODE",
    "kubernetes": ".lease.kubernetes:SPEC",
    "lock-server": ".lease.lock_server:SPEC",
    "multi-paxos": ".classic.paxos:SPEC",
    "omni-paxos": ".classic.omni_paxos:SPEC",
    "paxos-lease": ".lease.paxos_lease:SPEC",
    "raft": ".raft:SPEC",
    "redlock": ".lease.redlock:SPEC",
    "replicated-lock": ".lease.replicated_lock:SPEC",
    "ring": ".classic.ring:SPEC",
    "viewstamped-replication": ".classic.viewstamped:SPEC",
    "zk-create-watch": ".zookeeper:CREATE_WATCH",
    "zk-naive-create": ".zookeeper:NAIVE_CREATE",
    "zookeeper-election": ".zookeeper:SPEC",
    "zookeeper-ensemble": ".zookeeper:ENSEMBLE",
}
"""Modules below this package, and the name of the specification in each."""

AMBIGUOUS = {
    "etcd": ("etcd-cluster", "etcd-election"),
    "zookeeper": ("zookeeper-ensemble", "zookeeper-election"),
}
"""Products with two protocols: the election among the servers, and the election recipe of their clients."""

_registered: dict[str, ProtocolSpec] = {}


class UnknownProtocol(KeyError):
    """There is no such protocol; `nearest` are names that it may have meant, the best first."""

    def __init__(self, message: str, nearest: tuple[str, ...] = ()) -> None:
        super().__init__(message)
        self.nearest = nearest

    def __str__(self) -> str:
        """Return the message as it is; `KeyError` would show it in quotes."""
        return str(self.args[0])


def register(spec: ProtocolSpec, name: str = "") -> None:
    """Make `spec` known under its name, or another one; doing so twice is harmless.

    Raises:
        ValueError: the name belongs to another protocol.
    """
    name = name or spec.name
    if name in BUILT_IN or _registered.setdefault(name, spec) is not spec:
        raise ValueError(f"a protocol named {name!r} is already registered")


def get(name: str) -> ProtocolSpec:
    """Return the protocol of that name.

    Raises:
        UnknownProtocol: there is none, or its module cannot be imported or holds no `ProtocolSpec`.
    """
    if name in _registered:
        return _registered[name]
    if name in BUILT_IN:
        return _load(name, f"{__package__}{BUILT_IN[name]}")
    target = name if ":" in name else _entry_points().get(name)
    if target is None:
        raise _unknown(name)
    return _load(name, target)


def names() -> list[str]:
    """Return the names of all protocols that can be found without knowing a module, sorted."""
    return sorted({*_registered, *BUILT_IN, *_entry_points()})


def _entry_points() -> dict[str, str]:
    # Imported here: it costs more than all the rest of this module, and built-ins do not need it.
    from importlib.metadata import entry_points

    return {point.name: point.value for point in entry_points(group=GROUP)}


def _unknown(name: str) -> UnknownProtocol:
    if name in AMBIGUOUS:
        servers, clients = AMBIGUOUS[name]
        return UnknownProtocol(
            f"the protocol name {name!r} is ambiguous; use {servers!r} (the servers elect their leader) "
            f"or {clients!r} (clients elect one of themselves; {name!r} in leadersim 1.0)",
            AMBIGUOUS[name],
        )
    known = names()
    nearest = tuple(get_close_matches(name, known))
    hint = f"did you mean {' or '.join(nearest)}?" if nearest else f"known are: {', '.join(known)}"
    return UnknownProtocol(f"unknown protocol {name!r}; {hint}", nearest)


def _load(name: str, target: str) -> ProtocolSpec:
    try:
        spec: ProtocolSpec = imported(target, "a ProtocolSpec", lambda found: isinstance(found, ProtocolSpec))
    except LookupError as error:
        raise UnknownProtocol(f"protocol {name!r}: {error.args[0]}") from error
    return spec


def imported(target: str, what: str, fits: Callable[[Any], bool]) -> Any:
    """Return what `module:Attribute` names.

    Raises:
        LookupError: there is no such module, or the attribute is not `what`: it does not fit.
    """
    module_name, _, attribute = target.partition(":")
    module_name, attribute = module_name.strip(), attribute.split("[")[0].strip()
    try:
        module = import_module(module_name)
    except ModuleNotFoundError as error:
        # A missing import *inside* that module is its author's problem, and must not look like ours.
        if error.name is None or not f"{module_name}.".startswith(f"{error.name}."):
            raise
        raise LookupError(f"there is no module {module_name!r}") from error
    except ValueError as error:  # an empty module name
        raise LookupError(f"there is no module {module_name!r}") from error
    found = getattr(module, attribute, None)
    if not fits(found):
        raise LookupError(f"{module_name}:{attribute} is not {what}")
    return found
