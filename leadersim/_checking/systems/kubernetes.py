"""The election of a Kubernetes controller by a Lease."""

from __future__ import annotations

from leadersim._checking.systems.base import System, Values
from protocols.api import SECOND
from protocols.lease.kubernetes import READ_IDLE_TIMEOUT, KubernetesParameters


class Kubernetes(System):
    """The replicas of a controller that uses client-go."""

    title, protocol, coordinator = "Kubernetes Lease", "kubernetes", "API server"
    member_noun, usual_members = "replica", 2
    timers = ("lease_duration", "renew_deadline", "retry_period")
    concerns = ("coordinator_outage", "coordinator_latency")
    condition = "renew_deadline + retry_period < lease_duration"

    @property
    def traits(self) -> set[str]:
        """A single replica has no standby, and is restarted instead."""
        return {"lease", "standby"} if self.members > 1 else {"lease"}

    @property
    def timeout_ns(self) -> int:
        """The lease duration."""
        return self.values["lease_duration"]

    @property
    def horizon_ns(self) -> int:
        """The lease duration, unless unsafe timers let the leader act for longer."""
        return int(max(self.timeout_ns, self.parameters.acting + self.period_ns))

    @property
    def period_ns(self) -> int:
        """The retry period, or that of HTTP/2's health check."""
        return min(self.values["retry_period"], READ_IDLE_TIMEOUT)

    @property
    def window_ns(self) -> tuple[int, int]:
        """Six renewals, after the jitter has taken the standbys out of step with the leader."""
        return 4 * self.values["retry_period"], 10 * self.values["retry_period"]

    def retimed(self, timeout_ns: int) -> Values | None:
        """Keep the retry period and the margin between lease and deadline, where they fit and are safe."""
        if timeout_ns % SECOND or timeout_ns < 4 * SECOND:
            return None
        lease, deadline, retry = (self.values[key] for key in self.timers)
        seconds = timeout_ns // SECOND
        retry = max(SECOND, min(retry, seconds // 5 * SECOND))
        margin = max(retry // SECOND + 1, min((lease - deadline) // SECOND, seconds // 3))
        return dict(zip(self.timers, (timeout_ns, timeout_ns - margin * SECOND, retry), strict=True))

    def shapes(self) -> list[System]:
        """Add the usual proportions, because a long retry period can hide a solution."""
        return [self, self.changed({key: getattr(KubernetesParameters(), key) for key in self.timers})]

    def faster_stop(self) -> str:
        """Return the option that releases the Lease, unless it is on."""
        hint = "With ReleaseOnCancel, a successor need not wait for the Lease of a stopped leader to expire."
        return "" if self.parameters.release_on_cancel else hint

    def assumptions(self) -> list[str]:
        """Return what the program does on SIGTERM, and what a single replica leaves out."""
        release = "releases" if self.parameters.release_on_cancel else "does not release"
        lines = [f"the leader {release} its Lease when it stops (ReleaseOnCancel)"]
        lines += ["an API server that is down refuses connections"]
        return lines + ["the only replica is restarted after 1 s"] * (self.members == 1)


class IngressNginx(Kubernetes):
    """ingress-nginx, whose only timer is `--election-ttl` (internal/ingress/controller/status.go)."""

    derived = ("renew_deadline", "retry_period")

    def retimed(self, timeout_ns: int) -> Values | None:
        """Return the TTL, with a half and a quarter of it."""
        timers = dict(zip(self.timers, (timeout_ns, timeout_ns // 2, timeout_ns // 4), strict=True))
        return super().retimed(timeout_ns) and timers

    def shapes(self) -> list[System]:
        """Return the only proportions that it has."""
        return [self]

    def faster_stop(self) -> str:
        """Return nothing, because it has no option that releases the Lease."""
        return ""
