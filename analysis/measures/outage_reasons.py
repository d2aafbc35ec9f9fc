"""Why clients are not served in a state of the cluster, and whether the protocol can be blamed for it."""

from collections.abc import Collection
from enum import StrEnum

from sim.trace.cluster_state import ClusterState


class OutageReason(StrEnum):
    """Why clients are not served, other than that an election has yet to take place."""

    NO_QUORUM = "no quorum"  # no contender reaches a working majority of the servers
    NO_CANDIDATE = "no candidate"  # as when all contenders are down
    NO_ELECTION = "no election possible"  # as when the only lock server is down
    UNREACHABLE = "leader unreachable"  # there is a leader, but clients do not reach it
    NO_STORE = "store unreachable"  # there is a leader, but it does not reach the store
    STALLED = "leader stalled"  # there is a leader, but its writes take longer than the client timeout
    FAILING = "no service"  # clients reach an effective leader, but requests fail or deliveries are overdue

    @property
    def column(self) -> str:
        """The column of a run with the part of its outages' downtime that has this reason."""
        return f"{self.name.lower()}_downtime"


def find_reason(
    cluster: ClusterState, reached: float, stalled: Collection[str], stale: Collection[str]
) -> OutageReason | None:
    """Return why some clients are not served, or None if they merely wait for an election.

    Args:
        cluster: A state in which some client is not served.
        reached: The fraction of the clients that reach an effective leader.
        stalled: The leaders whose writes are late.
        stale: The leaders that have a successor.
    """
    if reached:
        return OutageReason.FAILING if reached == 1 else OutageReason.UNREACHABLE
    if not cluster.can_elect():
        if cluster.election.blocked == "no quorum":
            return OutageReason.NO_QUORUM
        if cluster.election.blocked == "no candidate":
            return OutageReason.NO_CANDIDATE
        return OutageReason.NO_ELECTION
    newest = next(iter(cluster.newest_leaders), None)
    if newest is None or newest in stale or cluster.is_impaired(newest):
        return None
    if cluster.start.resources and not cluster.reaches_resource(newest):
        return OutageReason.NO_STORE
    if not cluster.share_reaching([newest]):
        return OutageReason.UNREACHABLE
    return OutageReason.STALLED if newest in stalled else None


def is_obstructed(cluster: ClusterState, stalled: Collection[str]) -> bool:
    """Return whether something other than the protocol may be why there is no effective leader."""
    if not cluster.can_elect() or cluster.is_hindered_by_loss:
        return True
    start = cluster.start
    # No protocol replaces a leader that keeps its quorum, even if it reaches no client or not the store.
    running = cluster.running.intersection(cluster.leader_terms)
    with_quorum = [leader for leader in running if cluster.nodes[leader].has_quorum]
    if any(not cluster.share_reaching([leader]) for leader in with_quorum):
        return True
    if start.replication and with_quorum:  # a primary may have to wait for its replicas
        return bool(cluster.cut) or not cluster.running >= {*start.contenders, *start.clients}
    if start.resources:
        if not any(map(cluster.reaches_resource, cluster.running.intersection(start.contenders))):
            return True
        are_only_slow = all(leader in stalled and cluster.reaches_resource(leader) for leader in with_quorum)
        if not are_only_slow:
            return True
    return cluster.has_partial_partition()  # during which many correct protocols cannot elect
