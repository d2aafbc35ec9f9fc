"""The election among the servers of Consul, Nomad and Vault, whose timeouts are multiples of a second."""

from __future__ import annotations

from typing import Any

from leadersim.checking.systems.base import System, Values
from protocols.api import SECOND


class Consul(System):
    """The servers of a Consul datacenter."""

    title, protocol, member_noun = "Consul", "consul-cluster", "server"
    timers = ("raft_multiplier",)
    concerns = ("pause", "peer_latency")
    releases = "a release with pre-vote"

    @property
    def timeout_ns(self) -> int:
        """The heartbeat timeout."""
        return int(self.parameters.raft.election_timeout[0])

    @property
    def period_ns(self) -> int:
        """The interval at which an idle leader sends its commit index."""
        return int(self.parameters.raft.heartbeat_interval)

    @property
    def window_ns(self) -> tuple[int, int]:
        """Two mean intervals between a follower's checks of its last contact."""
        return self.timeout_ns // 2, 7 * self.timeout_ns // 2

    def retimed(self, timeout_ns: int) -> Values | None:
        """Return the multiplier."""
        return None if timeout_ns % SECOND else {self.timers[0]: timeout_ns // SECOND}

    def assumptions(self) -> list[str]:
        """Return which releases are simulated, unless the file shows it."""
        if "raft_prevote_disabled" in self.values:
            return []
        return [f"{self.releases} (older ones have no pre-vote, and fail over more slowly)"]

    def start(self) -> dict[str, Any]:
        """Skip the wait for the first election."""
        return {"faults": [{"at": "0s", "campaign": "n1"}]}


class Nomad(Consul):
    """The servers of a Nomad region."""

    title, protocol = "Nomad", "nomad-cluster"
    releases = "release 1.9 or later"


class Vault(Consul):
    """The servers of Vault with integrated storage."""

    title, protocol = "Vault", "vault-cluster"
    timers = ("performance_multiplier",)
    releases = "release 1.18 or later"

    def assumptions(self) -> list[str]:
        """Return the releases, and what the failover time leaves out."""
        setup = "a new leader serves at once (Vault's own setup as the active node takes longer)"
        return [*super().assumptions(), setup]
