"""Contenders that elect through servers: two roles, two leaderships, and what counts as service."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any

import pytest

from leadersim import run
from leadersim._run.loading import from_dict
from protocols.api import MS, EmptyStorage, Group, Handler, Host, ProtocolSpec, Role
from sim.cluster.cluster import Cluster
from sim.cluster.topology import Topology
from sim.trace.records import (
    BecameLeader,
    BecameServerLeader,
    Campaigned,
    LeaderKnown,
    LostLeadership,
    LostServerLeadership,
    ReadyToServe,
)
from tests.support.faults import scenario


@dataclass(frozen=True, slots=True)
class NoParameters:
    """Nothing to tune."""


class Idle:
    """A process that does nothing by itself."""

    def __init__(self, host: Host) -> None:
        self.host = host
        self.handlers: dict[type, Handler] = {}

    def start(self) -> None:
        """Nothing."""


class DeniesLeading(Idle):
    """A process that knows better than what it said last."""

    def leads(self) -> int | None:
        """Return that it does not lead any more."""
        return None


Script = Callable[[Cluster], None]


def world(process: type[Idle] = Idle, resources: tuple[str, ...] = (), **spec: Any) -> Cluster:
    """Return a cluster of two contenders and three servers that do nothing by themselves."""

    def role(name: Any, prefix: str, count: int) -> Role:
        return Role(name, prefix, lambda _: count, lambda host, *_: process(host), EmptyStorage)

    roles = (role("contender", "n", 2), role("server", "s", 3))
    protocol = ProtocolSpec(
        "toy", "a toy", NoParameters, roles, check=lambda _: (), exclusive_leadership=False, **spec
    )
    layout = Topology(from_dict(scenario(duration="100ms")), protocol)
    layout.group = replace(layout.group, resources=resources)
    return Cluster(layout, 1, "digest")


def play(cluster: Cluster, *steps: tuple[int, str, str, Any]) -> Cluster:
    """Let nodes speak through their hosts at some millisecond."""
    for ms, node, method, argument in steps:

        def say(_: Any, node: str = node, method: str = method, argument: Any = argument) -> None:
            host = cluster.nodes[node].host
            if method in ("lead", "follow"):
                getattr(host, method)(argument)
            else:
                assert host is not None
                host.note(method, *argument)

        cluster.kernel.call_at(ms * MS, say)
    cluster.start()
    cluster.kernel.run(100 * MS)
    cluster.finish()
    return cluster


def found(cluster: Cluster, *kinds: type) -> list[Any]:
    """Return the trace events of these kinds."""
    return [record for record in cluster.trace.events if isinstance(record, kinds)]


def test_a_server_leads_its_service_and_a_contender_leads() -> None:
    """Each has records of its own, and each is who it is for selectors."""
    cluster = play(world(), (1, "s2", "lead", 7), (2, "n1", "lead", 3), (3, "s2", "follow", "why"))

    assert found(cluster, BecameLeader, LostLeadership) == [BecameLeader(2 * MS, "n1", 3)]
    assert found(cluster, BecameServerLeader, LostServerLeadership) == [
        BecameServerLeader(MS, "s2", 7),
        LostServerLeadership(3 * MS, "s2", 7, "why"),
    ]
    assert cluster.leader() == "n1"
    assert cluster.service_leader() is None


def test_where_contenders_are_servers_there_is_one_leadership() -> None:
    """In Raft, the group has no servers other than the contenders."""
    layout = Topology(from_dict(scenario()), _contenders_only())

    assert layout.group == Group(("n1", "n2"), ("n1", "n2"))


def _contenders_only() -> ProtocolSpec:
    role = Role("contender", "n", lambda _: 2, lambda host, *_: Idle(host), EmptyStorage)
    return ProtocolSpec("toy", "a toy", NoParameters, (role,), check=lambda _: (), exclusive_leadership=False)


def test_what_servers_tell_of_their_own_election_is_no_trace_event() -> None:
    """The servers have their own terms, which must not be taken for campaigns of the contenders."""
    cluster = play(
        world(),
        (1, "s1", "campaigned", (1,)),
        (1, "n1", "campaigned", (4,)),
        (2, "s1", "leader_known", ("s2", 1)),
        (2, "n2", "leader_known", ("n1", 4)),
    )

    assert found(cluster, Campaigned) == [Campaigned(MS, "n1", 4)]
    assert found(cluster, LeaderKnown) == [LeaderKnown(2 * MS, "n2", "n1", 4)]


@pytest.mark.parametrize("resources", [(), ("r1",)])
def test_a_leader_without_a_log_is_ready_when_it_is_elected(resources: tuple[str, ...]) -> None:
    """Once for each term, and without waiting for a write to a store."""
    cluster = play(
        world(resources=resources), (1, "n1", "lead", 1), (2, "n1", "lead", 1), (3, "n2", "lead", 2)
    )

    assert found(cluster, ReadyToServe) == [ReadyToServe(MS, "n1", 1), ReadyToServe(3 * MS, "n2", 2)]


@pytest.mark.parametrize(("process", "expected"), [(Idle, 3), (DeniesLeading, None)])
def test_a_process_is_asked_for_its_own_predicate(process: type[Idle], expected: int | None) -> None:
    """A process without `leads` leads as it last declared. The trace always has what it declared."""
    cluster = play(world(process), (1, "n1", "lead", 3))

    assert cluster.nodes["n1"].leads() == expected
    assert cluster.leading_term("n1") == 3


def test_a_raft_leader_with_every_switch_can_be_asked_whether_it_leads() -> None:
    """`leads` is the predicate of a process, not a property of the server that hosts a service."""
    switches = ["protocol.pre_vote=true", "protocol.check_quorum=true"]
    short = ["duration=2s", "faults=[]", "preconditions=[]", "expect={}"]
    result = run("external-store-unfenced", overrides=[*switches, *short])

    assert result.writes_accepted > 0


def test_a_role_needs_no_storage() -> None:
    parts: Any = ("contender", "n", lambda _: 2, lambda host, *_: Idle(host))

    for role in (Role(*parts), Role(*parts, None)):  # type: ignore[call-arg]
        assert isinstance(role.storage(), EmptyStorage)
