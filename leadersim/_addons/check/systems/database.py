"""A primary with replicas and clients, whose figures are its outage (RTO) and its lost writes (RPO).

Its faults have a few fixed sizes, because a run of real Patroni is too slow for a search. The runs inject
each at evenly spaced instants of the system's cycle, so that even five cover the range of the outcomes.
"""

from abc import abstractmethod
from dataclasses import dataclass
from typing import Any

from leadersim._addons.check.systems.base import FaultCase, FaultRow, FigureName, System
from protocols.api import MS, SECOND
from sim.interface import Argument
from sim.syntax.quantities import write_duration
from sim.workloads.replicated_database import MISSED_CHECKS

CLIENTS = 2
WRITES_PER_SECOND = 10
FAULTS = {
    "machine_dead": FaultRow("{leader}'s machine dead", {"power_off": "leader"}),
    "replication_lag": FaultRow("machine dead, replicas {size} behind", {"power_off": "leader"}),
    "process_dead": FaultRow("{leader} killed, stays down", {"crash": "leader"}),
    "graceful_stop": FaultRow("{leader} stopped (SIGTERM)", {"stop": "leader"}),
    "replicas_down": FaultRow("all replicas down for {size}", {"power_off": "followers"}, "for"),
    "partition": FaultRow(
        "{leader} partitioned for {size}",
        {"partition": [["leader", "c1"], ["others", "c2"]]},
        "for",
        "partition",
    ),
}
LAGGING = FaultCase("replication_lag", SECOND)
WITHOUT_LAG = ("machine_dead", "process_dead")
"""The faults without a figure for lost writes. They lose none only because the simulated replicas keep up."""
NO_REPLICA = "There is no failover, because there is no replica to promote."
FAILOVERS = (*WITHOUT_LAG, "replication_lag", "graceful_stop")
"""The faults after which the primary does not return."""


@dataclass(frozen=True)
class DatabaseSystem(System):
    """A primary with replicas.

    Attributes:
        health_check_ns: The interval at which clients ask for the primary, or 0 if they do not.
        config: See `ConfiguredElection.config`.
    """

    health_check_ns: int = 0
    config: str = ""

    @property
    @abstractmethod
    def horizon_ns(self) -> int:
        """How long a run waits for a new primary."""

    @property
    def long_ns(self) -> int:
        """The duration of a fault that outlasts a failover."""
        return max(60 * SECOND, round(2 * self.timeout_ns, -9))

    @property
    @abstractmethod
    def settling_ns(self) -> int:
        """How long after the end of a fault a replaced primary may still confirm writes."""

    @property
    def _attempt_ns(self) -> int:
        return max(300 * MS, 5 * self.rtt_ns)

    @property
    def _patience_ns(self) -> int:
        return max(SECOND, 2 * self._attempt_ns)

    def assumptions(self) -> list[str]:
        """Return what the clients do."""
        routing = f"stay with the old {self.leader_noun} while it confirms writes"
        if self.health_check_ns:
            routing = f"follow a health check every {self.health_check_ns / SECOND:g} s"
        return [
            f"{CLIENTS} clients that write {WRITES_PER_SECOND // CLIENTS} times a second each",
            f"they {routing} ({Argument.HEALTH_CHECK})",
            "replicas keep up unless a fault delays them",
        ]

    def environment(self) -> dict[str, Any]:
        """Add the clients."""
        patience = write_duration(self._patience_ns)
        workload = {
            "name": "database-primary",
            "clients": CLIENTS,
            "rate": f"{WRITES_PER_SECOND}/s",
            "arrival": "steady",
            "attempt_timeout": write_duration(self._attempt_ns),
            "deadline": patience,
            "health_check": write_duration(self.health_check_ns),
        }
        return super().environment() | {"workload": workload, "client_timeout": patience}

    def scenario(self, case: FaultCase, number: int) -> dict[str, Any]:
        """Return a scenario whose fault strikes at the instant with this number."""
        first_ns, last_ns = (at_ns + 50 * self.rtt_ns for at_ns in self.window_ns)
        at_ns = round(first_ns + (last_ns - first_ns) * (2 * number + 1) // (2 * self.runs(case)), -6)
        faults = [{"at": write_duration(at_ns), **self.faults[case.fault].sized(case.size)}]
        if case == LAGGING:
            cut = {"cut": {"from": "leader", "to": "followers"}, "for": write_duration(case.size)}
            faults.insert(0, {"at": write_duration(at_ns - case.size), **cut})
        end: dict[str, Any] = {"duration": write_duration(at_ns + case.size + self.settling_ns)}
        if case.fault in FAILOVERS:
            # The outage goes on until the clients have found the new primary.
            finding_ns = 2 * self._patience_ns + (MISSED_CHECKS + 1) * self.health_check_ns
            successor = {"event": "leader_serves", "nth": 2, "lasting": write_duration(finding_ns)}
            end = {"duration": write_duration(at_ns + self.horizon_ns), "stop_when": successor}
        return {"warm_up": "0s", **end, **self.environment(), "faults": faults}

    def measure_of(self, case: FaultCase) -> str:
        """Return the outage if the primary has died, because that lasts until the clients write again."""
        return "outage" if case.fault in WITHOUT_LAG else super().measure_of(case)

    def figure_names(self) -> list[FigureName]:
        """Add the outage and the lost writes of each fault, and of any."""
        faults = [*self.faults, "any"]
        lossy = [fault for fault in faults if fault not in WITHOUT_LAG]
        return [
            *super().figure_names(),
            *(FigureName("outage", fault) for fault in faults),
            *(FigureName(group, fault) for group in ("lost_writes", "lost_write_period") for fault in lossy),
        ]
