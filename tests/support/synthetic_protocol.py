"""A protocol whose processes do nothing, so that a test says who leads and what is sent."""

from typing import Any

from leadersim._run.loading import from_dict
from protocols.api import Handler, ProtocolSpec, Role
from protocols.quorum_rules import QuorumRules
from sim.cluster.cluster import Cluster
from sim.cluster.topology import Topology
from sim.run import build
from tests.support.faults import scenario
from tests.support.world import NoParameters, Numbers


class Idle:
    """A process that ignores all messages."""

    def __init__(self, *given: Any) -> None:
        self.handlers: dict[type, Handler] = {}

    def start(self) -> None:
        """Do nothing."""


def idle_cluster(rules: QuorumRules, contenders: int = 3, servers: int = 0, **parts: Any) -> Cluster:
    """Return a started cluster of n1, n2 ... and s1, s2 ... Messages take 1 ms, and the longest timer 2 s."""
    roles = [Role("contender", "n", lambda _: contenders, Idle, Numbers)]
    if servers:
        roles.append(Role("server", "s", lambda _: servers, Idle, Numbers))
    spec = ProtocolSpec(
        "idle",
        "does nothing",
        NoParameters,
        tuple(roles),
        check=lambda _: (),
        quorum_rules=lambda _: rules,
        exclusive_leadership=False,
    )
    timers = {"name": "raft", "election_timeout": ["1s", "2s"]}  # the spec takes its place, but keeps these
    described = scenario(protocol=timers, network={"latency": "1ms"}, **parts)
    cluster = build(Topology(from_dict(described), spec), 1)
    cluster.start()
    return cluster
