"""The built-in workloads, the anomalies that each one counts, and `WorkloadSpec`.

The analysis reads the metric names from this module, so it must stay cheap to import.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from protocols.api import EmptyStorage
from protocols.registry import import_object

if TYPE_CHECKING:
    from protocols.api import Host, Process, ProtocolSpec, Storage
    from sim.world import World

RESOURCE = "r1"
"""The node name of the external resource that the leader writes to."""

STALE_WRITES = {
    "stale_writes": "writes that a store accepted from an old leader after it had served a newer leader"
}
UPDATES_LOST = {"updates_lost": "acknowledged updates that were lost"}
LOST_WRITE_PERIOD = "lost_write_period.max"
BUILT_IN: dict[str, dict[str, str]] = {
    "external-store": STALE_WRITES,
    "database-primary": {
        **STALE_WRITES,
        "updates_overwritten": "updates overwritten by a leader that had not read them",
        **UPDATES_LOST,
        LOST_WRITE_PERIOD: "the longest period in which a primary confirmed writes that were lost",
    },
    "job-scheduler": {
        "jobs_run_twice": "duplicate starts of a job that another leader had already started",
        "jobs_missed": "jobs that never ran",
        "late_starts": "jobs that started more than late_after behind schedule, not counting their work",
        "late_start.max": "the longest time by which a job started behind schedule, not counting its work",
        "early_starts": "jobs that started more than late_after ahead of schedule",
        "early_start.max": "the longest time by which a job started ahead of schedule",
    },
    "distributed-lock": {
        "two_in_critical_section": "entries into a critical section while another node was in it",
        **UPDATES_LOST,
        "missed_notifications": "times that the lock stayed free for longer than notification_timeout",
        "hand_over.mean": "mean time from one holder losing the lock to the next holder entering",
        "hand_over.max": "the longest time from one holder losing the lock to the next holder entering",
    },
    "config-updates": {
        "duplicate_numbers": "configurations published under a number that was already used",
        "older_after_newer": "configurations that a subscriber applied after a newer one",
        "staleness.mean": "mean time that a subscriber waited for a newer configuration, beyond the interval",
        "staleness.max": "the longest wait of a subscriber for a newer configuration, beyond the interval",
    },
    "rate-limiter": {
        "admitted_over_limit": (
            "requests served beyond what a single limiter with an accurate clock could have admitted"
        ),
        "refused_below_limit": (
            "requests refused even though the limit cannot have been reached in any window"
        ),
    },
}
"""The built-in workloads, each with the descriptions of its metrics `anomalies.<name>`.

Each workload is defined in the module of the same name. A metric name with a dot is the mean or maximum of a
duration. The others are counts.
"""


@dataclass(frozen=True, slots=True)
class ExtraNode:
    """A node that a workload adds to the cluster: a factory for its process, and its initial disk image."""

    create: Callable[[Host, Any], Process]
    storage: Storage = field(default_factory=EmptyStorage)


@dataclass(frozen=True, slots=True)
class WorkloadSpec:
    """The definition of a workload: its parameters, the nodes that it adds, and how it attaches to a run."""

    name: str
    summary: str
    parameters: type  # a frozen dataclass of `protocols.api.parameter` fields
    attach: Callable[[Any, World], dict[str, ExtraNode]]
    """Called with the parameters and the `World` under construction. Returns the extra nodes by name."""
    check: Callable[[Any], Iterable[str]] = lambda parameters: ()  # yields a message for each invalid setting
    clients: Callable[[Any], tuple[str, ...]] = lambda parameters: ()
    resources: Callable[[Any, ProtocolSpec], tuple[str, ...]] = lambda parameters, protocol: (RESOURCE,)
    anomalies: Mapping[str, str] = field(default_factory=dict)  # as in `BUILT_IN`
    notices: Callable[[Any, ProtocolSpec], Iterable[str]] = lambda parameters, protocol: ()
    """Yields a line for each setting that does not have its usual effect with this protocol."""
    variant: Callable[[Any, ProtocolSpec], str] = lambda parameters, protocol: ""
    """Returns a few words that results add to the name, if the name alone does not say what it does."""
    longest_work: Callable[[Any], int] | None = None
    """Returns a `work` in nanoseconds with which a leader is nearly always between a check and a write."""
    period: Callable[[Any], int] = lambda parameters: 0
    """Returns the nanoseconds after which its work repeats, or 0. `warm_up: auto` adds a random part."""


def keeps_log(protocol: ProtocolSpec) -> bool:
    """Return whether the contenders keep a replicated log, in which they can store the clients' writes."""
    return any(role.name == "contender" and hasattr(role.storage(), "log") for role in protocol.roles)


def names() -> list[str]:
    """Return the names of all workloads, sorted."""
    return sorted(BUILT_IN)


def get(name: str) -> WorkloadSpec:
    """Return the workload of that name, or the one that `module:ATTRIBUTE` names.

    Raises:
        KeyError: The name is unknown, or does not refer to a `WorkloadSpec`.
    """
    target = f"{__package__}.{name.replace('-', '_')}:SPEC" if name in BUILT_IN else name
    if ":" not in target:
        raise KeyError(name)
    try:
        spec: WorkloadSpec = import_object(
            target, "a WorkloadSpec", lambda value: isinstance(value, WorkloadSpec)
        )
    except LookupError as error:
        raise KeyError(error.args[0]) from error
    return spec
