"""What a Redis master needs of its sentinels, and what a failover needs."""

from collections.abc import Set
from dataclasses import dataclass

from protocols.common.quorum import majority
from protocols.products.sentinel.parameters import SentinelParameters
from protocols.quorum_rules import ClusterView, ElectionBlocked, QuorumRules


@dataclass(frozen=True, kw_only=True)
class SentinelRules(QuorumRules):
    """A master holds no lease. It is replaced if `needed` sentinels miss it and reach each other."""

    needed: int
    replicas_to_write: int = 0

    servers_have_leader = False
    _CANDIDATE = "replica that may be promoted"

    @property
    def needs_replicas_to_write(self) -> bool:
        """Whether `min-replicas-to-write` or `WAIT` is in use."""
        return self.replicas_to_write > 0

    def is_quorum(self, view: ClusterView, node: str, servers: Set[str]) -> bool:
        """Return whether too few other sentinels are left to replace a master that reaches these."""
        if node in view.servers:
            return super().is_quorum(view, node, servers)
        return len(view.servers) - len(servers) < self.needed

    def can_remain_leader(self, view: ClusterView, node: str) -> bool:
        """Return whether enough sentinels are connected to the master. One that is down misses nobody."""
        return self.is_quorum(view, node, view.connected_servers(node))

    def election_blocked(self, view: ClusterView) -> ElectionBlocked | None:
        """Return why no failover is possible, or None."""
        running = view.running & set(view.servers)
        most = max((len(running & view.connected_servers(server)) for server in running), default=0)
        if most < self.needed:
            has = f"only {most} can take part" if most else "none is running"
            sentence = f"A failover needs {self.needed} of the {len(view.servers)} sentinels, and {has}."
            return ElectionBlocked("no server", sentence)
        return super().election_blocked(view)

    def explain_ineligibility(self, view: ClusterView, node: str) -> str:
        """Return a sentence if the sentinels have found the data of a replica too old."""
        if node not in view.obstacles:
            return ""
        return (
            "Sentinel does not promote a replica that had been disconnected from its master for over ten "
            "times down_after_milliseconds when the failure was noticed, and no other replica is left."
        )


def quorum_rules(parameters: SentinelParameters) -> SentinelRules:
    """Return the rules for these settings. A failover needs both the `quorum` and a majority."""
    barred = tuple(f"n{number}" for number, priority in enumerate(parameters.priorities, 1) if not priority)
    needed = max(parameters.quorum, majority(parameters.sentinels))
    to_write = max(parameters.min_replicas_to_write, parameters.wait_replicas)
    return SentinelRules(
        needed=needed, replicas_to_write=to_write, never_elected=barred, setting="replica_priority 0"
    )
