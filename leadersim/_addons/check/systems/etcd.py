"""The election among the members of etcd."""

from leadersim._addons.check.systems.base import FigureName, Values
from leadersim._addons.check.systems.coordination import ConsensusSystem
from protocols.api import MS
from protocols.common.validation import round_up


class Etcd(ConsensusSystem):
    """An etcd cluster."""

    title = "etcd"
    protocol = "etcd-cluster"
    timers = ("election_timeout", "heartbeat_interval")
    concerns = (FigureName("survives", "disk_stall"), FigureName("survives", "peer_latency"))

    @property
    def period_ns(self) -> int:
        """The heartbeat interval."""
        return self.values["heartbeat_interval"]

    @property
    def window_ns(self) -> tuple[int, int]:
        """One election timeout, which is the period of the leader's check of its quorum."""
        return self.timeout_ns // 2, 3 * self.timeout_ns // 2

    def retimed(self, timeout_ns: int) -> Values | None:
        """Keep the heartbeat interval if it suits the network and ten fit into the timeout."""
        fixes = (rule.fix for rule in self.broken_rules(self.parameters))
        suitable_ns = next(fixes, {}).get("heartbeat_interval", self.period_ns)
        heartbeat_ns = min(suitable_ns, timeout_ns // 10 // MS * MS)
        return {
            "heartbeat_interval": heartbeat_ns,
            "election_timeout": round_up(timeout_ns, heartbeat_ns),
        }

    def assumptions(self) -> list[str]:
        """Return which release of etcd is simulated, and the default in which an older one differs."""
        release = (self.variant or "etcd-3.5").replace("-", " ")
        return [f"the behaviour of {release} (in 3.4, pre-vote is off by default)"]
