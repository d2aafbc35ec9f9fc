"""The election of a Kubernetes controller by a Lease."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any

from leadersim._addons.check.systems.base import (
    FINE_TIMEOUTS_NS,
    ROUND_TIMEOUTS_NS,
    FaultCase,
    FaultRow,
    FigureName,
    System,
    Values,
)
from leadersim._addons.check.systems.coordination import OF_COORDINATOR, OF_LEADER, LeaseSystem
from protocols.api import SECOND
from protocols.products.kubernetes.parameters import PING_TIMEOUT, READ_IDLE_TIMEOUT, KubernetesParameters
from sim.syntax.quantities import positive_duration, write_duration

SILENT_CONNECTION = FaultCase("silent_connection")
"""The leader's machine dies, and the standbys' connections to the API server go silent."""
SILENCE_NS = READ_IDLE_TIMEOUT + PING_TIMEOUT
"""How long client-go keeps using a connection on which nothing arrives."""


@dataclass(frozen=True)
class Kubernetes(LeaseSystem):
    """The replicas of a controller that uses client-go. For `only_timer`, see `ConfiguredElection`."""

    only_timer: str = ""

    title = "Kubernetes Lease"
    protocol = "kubernetes"
    coordinator = "API server"
    member_noun = "replica"
    timers = ("lease_duration", "renew_deadline", "retry_period")
    concerns = (
        FigureName("survives", "coordinator_hang"),
        FigureName("survives", "coordinator_outage"),
        FigureName("survives", "coordinator_latency"),
    )

    @property
    def faults(self) -> Mapping[str, FaultRow]:
        """The faults of the leader, its clock and the API server."""
        of_standbys = [case.fault for case in self.summary_cases()]
        return self.faults_named(*OF_LEADER, *of_standbys, *OF_COORDINATOR, "clock_drift")

    def summary_cases(self) -> list[FaultCase]:
        """Return the silent connection, which can make a failover take several times as long.

        Only HTTP/2 keeps such a connection after a request has timed out.
        """
        has_http2 = self.values.get("http2", True)
        return [SILENT_CONNECTION] if self.has_standby and has_http2 else []

    def scenario(self, case: FaultCase, number: int) -> dict[str, Any]:
        """Return one run of a case.

        In reality, a silent connection stays silent while a new one would work at once. No fault tells the
        two apart, so the API server is isolated until client-go has given up the old connection.
        """
        values = super().scenario(case, number)
        if case == SILENT_CONNECTION:
            silence = {"when": {"event": "crashed"}, "isolate": "servers", "for": write_duration(SILENCE_NS)}
            values["faults"].append(silence)
            values["duration"] = write_duration(positive_duration(values["duration"]) + SILENCE_NS)
        return values

    def block(self) -> dict[str, Any]:
        """Return the protocol, which takes `release_checks_holder` only if the Lease is released at all."""
        block = super().block()
        if not block.get("release_on_cancel"):
            block.pop("release_checks_holder", None)
        return block

    @property
    def derived(self) -> tuple[str, ...]:
        """The timers that the program keeps in proportion to `only_timer`."""
        return tuple(key for key in self.timers if self.only_timer not in ("", key))

    @property
    def margin_ns(self) -> int | None:
        """The time from the last moment at which a leader acts to the first at which a standby may."""
        margin_ns = int(self.parameters.waiting - self.parameters.acting_with_release - self.rtt_ns)
        return margin_ns if margin_ns > 0 else None

    @property
    def period_ns(self) -> int:
        """The retry period, or the interval of HTTP/2's health check if that is shorter."""
        return min(self.values["retry_period"], READ_IDLE_TIMEOUT)

    @property
    def window_ns(self) -> tuple[int, int]:
        """Six renewals, after the jitter has taken the standbys out of step with the leader."""
        return 4 * self.values["retry_period"], 10 * self.values["retry_period"]

    def assumptions(self) -> list[str]:
        """Return how the API server fails, and what a failover depends on."""
        lines = ["an API server that is down refuses connections, and one that hangs accepts them"]
        if self.has_standby:
            return [*lines, "for failover_time, the standbys stay connected to the API server"]
        return [*lines, "the only replica is restarted after 1 s"]

    def switches_behind(self, figure: FigureName) -> list[str]:
        """Return ReleaseOnCancel, which shortens a graceful stop and uses up the safety margin."""
        return ["release_on_cancel"] if figure.group in ("graceful_stop", "no_split_brain") else []

    def explanation(self, figure: FigureName) -> str:
        """Return the option that shortens a graceful stop, unless it is on."""
        if figure.group == "graceful_stop" and not self.parameters.release_on_cancel:
            return (
                "With ReleaseOnCancel, a successor need not wait for the Lease of a stopped leader to expire."
            )
        return ""

    def retimed(self, timeout_ns: int) -> Values | None:
        """Keep the retry period and the safety margin, where they fit."""
        margin_ns = min(self.margin_ns or 0, timeout_ns // 5)
        return self._timers(timeout_ns, self.values["retry_period"], margin_ns)

    def candidates(self, margin_ns: int) -> Iterator[list[System]]:
        """Yield timers with the present safety margin and retry period, and then timers that reduce them.

        Both make a failover slower, and neither helps to survive a fault.
        """
        yield self.recommendable(map(self.retimed, ROUND_TIMEOUTS_NS))
        usual_ns = min(self.values["retry_period"], KubernetesParameters().retry_period)
        yield self.recommendable(self._timers(lease, usual_ns, margin_ns) for lease in ROUND_TIMEOUTS_NS)
        yield self.recommendable(self._timers(lease, SECOND, margin_ns) for lease in FINE_TIMEOUTS_NS)

    def _timers(self, lease_ns: int, retry_ns: int, margin_ns: int) -> Values | None:
        """Return timers in whole seconds, with the longest renew deadline that leaves this margin."""
        if lease_ns % SECOND:
            return None
        if self.only_timer:
            timers = {key: self.values[key] * lease_ns // self.timeout_ns for key in self.timers}
            return None if timers[self.only_timer] % SECOND else timers
        retry_ns = max(SECOND, min(retry_ns, lease_ns // 5 // SECOND * SECOND))
        for deadline_ns in range(lease_ns, 0, -SECOND):
            timers = dict(zip(self.timers, (lease_ns, deadline_ns, retry_ns), strict=True))
            if replace(self.parameters, **timers).acting_with_release + self.rtt_ns + margin_ns <= lease_ns:
                return timers
        return None
