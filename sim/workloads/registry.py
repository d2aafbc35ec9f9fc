"""Which workloads there are, what harm each of them counts, and what a workload has to declare.

This module imports nothing heavy, since the analysis reads the names of the metrics from here.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from protocols.registry import imported

if TYPE_CHECKING:
    from protocols.api import Host, Process, ProtocolSpec, Storage
    from sim.engine.world import World

RESOURCE = "r1"
"""The name of what a leader acts on."""

STALE_WRITES = {
    "stale_writes": "writes that a store accepted from an old leader after a newer one wrote or read"
}
UPDATES_LOST = {"updates_lost": "acknowledged updates that are gone"}
BUILT_IN: dict[str, dict[str, str]] = {
    "external-store": STALE_WRITES,
    "database-primary": {
        **STALE_WRITES,
        "updates_overwritten": "updates replaced by a leader that had not read them",
        **UPDATES_LOST,
    },
    "job-scheduler": {
        "jobs_run_twice": "starts of a job that another leader had started before",
        "jobs_missed": "jobs that never ran",
        "late_starts": "jobs that started later than they should",
        "late_start.max": "the longest time from when a job was due to its start",
    },
    "distributed-lock": {
        "two_in_critical_section": "entries into a critical section while another node was in it",
        **UPDATES_LOST,
        "waiters_never_told": "times that a free lock was not taken within the limit",
        "hand_over.mean": "mean time from when a holder lost the lock to the next one's entry",
        "hand_over.max": "the longest such time",
    },
    "config-updates": {
        "duplicate_numbers": "configurations published under a number that was taken",
        "older_after_newer": "configurations that a subscriber took after a newer one",
        "staleness.mean": "mean time for which a subscriber got no newer configuration",
        "staleness.max": "the longest such time",
    },
    "rate-limiter": {
        "admitted_over_limit": "requests served beyond the limit of their window",
        "refused_below_limit": "requests refused although their window had room",
    },
}
"""The workloads, each in the module of its name, and what each counts: the metrics `damage.<name>`.

A name with a dot is the mean or the maximum of lengths of time; the others are counts.
"""


class NoStorage:
    """The disk image of a node that saves nothing."""

    def apply(self, record: Any) -> None:
        """Keep nothing."""

    def copy(self) -> NoStorage:
        """Return itself: there is nothing to change."""
        return self


@dataclass(frozen=True, slots=True)
class Added:
    """A node that a workload adds: how to make its process, and what its disk starts with."""

    create: Callable[[Host, Any], Process]
    storage: Storage = field(default_factory=NoStorage)


@dataclass(frozen=True, slots=True)
class WorkloadSpec:
    """A workload: its parameters, the nodes that it adds, and what it does with a cluster."""

    name: str
    summary: str
    parameters: type  # a frozen dataclass of `protocols.api.parameter` fields
    attach: Callable[[Any, World], dict[str, Added]]
    """Called with the parameters and the `World` that is being built; returns its
    new nodes."""
    check: Callable[[Any], Iterable[str]] = lambda parameters: ()  # returns the rules that they break
    clients: Callable[[Any], tuple[str, ...]] = lambda parameters: ()
    resources: Callable[[Any, ProtocolSpec], tuple[str, ...]] = lambda parameters, protocol: (RESOURCE,)
    anomalies: Mapping[str, str] = field(default_factory=dict)  # as in `BUILT_IN`


def keeps_log(protocol: ProtocolSpec) -> bool:
    """Return whether the contenders keep a replicated log, and so can store what clients write."""
    return any(role.name == "contender" and hasattr(role.storage(), "log") for role in protocol.roles)


class UnknownWorkload(KeyError):
    """There is no workload of that name, or it cannot be used."""

    def __str__(self) -> str:
        """Return the message as it is; `KeyError` would show it in quotes."""
        return str(self.args[0])


def names() -> list[str]:
    """Return the names of all workloads, sorted."""
    return sorted(BUILT_IN)


def get(name: str) -> WorkloadSpec:
    """Return the workload of that name, or the one that `module:ATTRIBUTE` names.

    Raises:
        UnknownWorkload: there is none.
    """
    target = f"{__package__}.{name.replace('-', '_')}:SPEC" if name in BUILT_IN else name
    if ":" not in target:
        raise UnknownWorkload(name)
    try:
        spec: WorkloadSpec = imported(target, "a WorkloadSpec", lambda found: isinstance(found, WorkloadSpec))
    except LookupError as error:
        raise UnknownWorkload(error.args[0]) from error
    return spec
