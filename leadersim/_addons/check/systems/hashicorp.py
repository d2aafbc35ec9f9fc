"""The elections among the servers of Consul, Nomad and Vault, and that of Vault by a lock in Consul."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from analysis.formatting import format_seconds
from leadersim._addons.check.systems.base import FaultRow, FigureName, Values
from leadersim._addons.check.systems.coordination import (
    OF_COORDINATOR,
    OF_ENSEMBLE,
    OF_LEADER,
    ConsensusSystem,
    LeaseSystem,
)
from protocols.api import SECOND
from protocols.products.hashicorp.consul.parameters import TTL_MIN, TTL_MULTIPLIER
from protocols.products.hashicorp.consul.rpc import KEEP_ALIVE_INTERVAL


class Consul(ConsensusSystem):
    """The servers of a Consul datacenter."""

    title = "Consul"
    protocol = "consul-cluster"
    member_noun = "server"
    timers = ("raft_multiplier",)
    concerns = (FigureName("survives", "pause"), FigureName("survives", "peer_latency"))
    releases = "release 1.20.2 or later"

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
        """Return the multiplier that gives this timeout, if there is one."""
        return None if timeout_ns % SECOND else {self.timers[0]: timeout_ns // SECOND}

    def assumptions(self) -> list[str]:
        """Return which releases are simulated, unless the file shows it."""
        if "raft_prevote_disabled" in self.values:  # without pre-vote, the protocol's notice names them
            return []
        return [f"{self.releases} (older ones have no pre-vote, and fail over more slowly)"]


class Nomad(Consul):
    """The servers of a Nomad region."""

    title = "Nomad"
    protocol = "nomad-cluster"
    releases = "release 1.9 or later"


class Vault(Consul):
    """The servers of Vault with integrated storage."""

    title = "Vault"
    protocol = "vault-cluster"
    timers = ("performance_multiplier",)
    releases = "release 1.18 or later"

    @property
    def setup_ns(self) -> int:
        """The setup of a new active node."""
        return int(self.parameters.setup_time)

    def assumptions(self) -> list[str]:
        """Return the releases, and the part of the failover time that depends on the data."""
        if "setup_time" in self.values:
            return super().assumptions()
        setup = f"{format_seconds(self.parameters.setup_time / SECOND)} for the setup of a new active node"
        return [*super().assumptions(), setup]


class VaultOnConsul(LeaseSystem):
    """The servers of Vault with Consul storage. The active one holds a lock in the servers of Consul."""

    title = "Vault on Consul"
    protocol = "consul-lock"
    coordinator = "Consul"
    member_noun = "member"
    timers = ("session_ttl",)
    concerns = (FigureName("survives", "pause"), FigureName("survives", "partition"))

    @property
    def faults(self) -> Mapping[str, FaultRow]:
        """The faults of the active node and of Consul.

        The killed process comes first, and so gives `failover_time`, because it is the slower case: a dead
        machine fails its health check sooner. Clock drift is left out, because the holder has no deadline.
        The election among Consul's servers is checked from their own file.
        """
        partial = OF_ENSEMBLE if self.servers >= 3 else ()  # fewer have no minority, and no failover
        return self.faults_named("process_killed", *OF_LEADER, *partial, *OF_COORDINATOR)

    def explanation(self, figure: FigureName) -> str:
        """Return why there is no guarantee."""
        if figure.group == "no_split_brain":
            return "The old active node does not step down until it learns that it has lost the lock."
        return ""

    @property
    def timeout_ns(self) -> int:
        """The time after which a session expires."""
        return int(self.parameters.session_expires_after)

    @property
    def period_ns(self) -> int:
        """The interval between the heartbeats of Consul's leader."""
        return int(self.parameters.raft.async_heartbeat_interval)

    @property
    def window_ns(self) -> tuple[int, int]:
        """A whole number of renewal intervals that is at least as long as an agent's keep-alive interval."""
        first_ns = 2 * SECOND
        renewal_ns = self.values["session_ttl"] // 2
        return first_ns, first_ns + -(-KEEP_ALIVE_INTERVAL // renewal_ns) * renewal_ns

    def block(self) -> dict[str, Any]:
        """Add the number of Consul's servers. The reader has compared the TTL with `session_ttl_min`."""
        of_protocol = tuple(item for item in self.settings if item[0] != "session_ttl_min")
        block = LeaseSystem.block(replace(self, settings=of_protocol)) | {"servers": self.servers}
        if self.values["session_ttl"] < TTL_MIN:
            block["unsafe"] = True
        return block

    def retimed(self, timeout_ns: int) -> Values | None:
        """Return the TTL, if it is a whole number of seconds that Consul accepts."""
        ttl_ns = timeout_ns // TTL_MULTIPLIER
        least_ns = self.values.get("session_ttl_min", TTL_MIN)
        return None if ttl_ns % SECOND or ttl_ns < least_ns else {"session_ttl": ttl_ns}

    def assumptions(self) -> list[str]:
        """Return what Vault's file does not say about Consul, and what the failover time leaves out."""
        return [
            "a Consul agent on each Vault machine",
            "every Vault server is unsealed",
            "Consul's lock-delay of 15 s, for which Vault has no setting",
            "a new active node serves at once (Vault's own setup takes longer)",
        ]
