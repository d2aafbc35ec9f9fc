"""The state of a cluster as its records describe it: quorums, failures and leaders."""

from collections.abc import Sequence

import pytest

from analysis.measures.state_history import instants
from sim.trace.cluster_state import ClusterState
from sim.trace.records import (
    BecameLeader,
    LinksCut,
    LinksHealed,
    LostLeadership,
    Paused,
    Record,
    Resumed,
    Started,
    get_start,
)
from tests.support.synthetic_runs import END, TO_SERVE, crash, isolation, recorded


def world_after(
    *events: Record,
    servers: Sequence[str] = ("a", "b", "c"),
    contenders: str = "",
) -> ClusterState:
    """Return the ground truth once `events` have happened to nodes that all run."""
    records = recorded(*events, servers=servers, contenders=contenders, rules=TO_SERVE)
    world = ClusterState(get_start(records))
    for record in records:
        world.apply(record)
    return world


def test_quorum_needs_links_in_both_directions() -> None:
    """A leader that is heard but hears nothing has no quorum."""
    world = world_after(LinksCut(1, (("b", "a"), ("c", "a"))))

    assert [world.nodes[node].has_quorum for node in "abc"] == [False, True, True]


def test_quorum_counts_running_servers_only() -> None:
    """Crashed and paused servers are not part of a quorum; a paused node has none itself."""
    one_down = world_after(*crash(1, "b"))
    two_down = world_after(*crash(1, "b"), Paused(2, "c"))

    assert [one_down.nodes[node].has_quorum for node in "abc"] == [True, False, True]
    assert [two_down.nodes[node].has_quorum for node in "abc"] == [False, False, False]
    assert one_down.can_elect() is True
    assert two_down.can_elect() is False


def test_a_client_has_a_quorum_through_the_servers_that_it_reaches() -> None:
    """A client needs one member that has a quorum, or a majority of servers that are on their own."""
    events = [*crash(1, "c"), LinksCut(2, isolation("x", "a"))]

    assert world_after(*events, contenders="x").nodes["x"].has_quorum
    assert not world_after(*events, LinksCut(3, isolation("a", "b")), contenders="x").nodes["x"].has_quorum
    assert not world_after(*events, LinksCut(3, isolation("x", "b")), contenders="x").nodes["x"].has_quorum


def test_a_node_that_is_no_server_is_partitioned_only_from_a_working_service() -> None:
    """The service is there and out of reach, or it has no quorum for anybody."""
    assert world_after(LinksCut(2, isolation("x")), contenders="x").nodes["x"].is_partitioned
    assert not world_after(*crash(2, "a"), *crash(2, "b"), contenders="x").nodes["x"].is_partitioned


def test_half_of_the_servers_is_no_quorum() -> None:
    """Of four servers, three are a majority."""
    world = world_after(LinksCut(1, isolation("a", "cd") + isolation("b", "cd")), servers="abcd")

    assert not world.can_elect()


def test_a_partition_is_not_a_loss_of_servers() -> None:
    """Both leave a node without a quorum, but only cut links make it partitioned."""
    assert not world_after().nodes["a"].is_partitioned
    assert world_after(LinksCut(1, isolation("a")), *crash(1, "b")).nodes["a"].is_partitioned
    assert not world_after(*crash(1, "b"), *crash(1, "c")).nodes["a"].is_partitioned


def test_a_crash_ends_a_pause_and_a_leadership() -> None:
    """A new incarnation runs and believes nothing, even if the end of the pause is still to come."""
    world = world_after(BecameLeader(1, "a", 1), Paused(2, "a"), *crash(3, "a"), Started(4, "a", 1))

    assert (world.running, world.leader_terms) == ({"a", "b", "c"}, {})
    world.apply(Resumed(5, "b"))
    assert world.running == {"a", "b", "c"}


def test_a_crashed_node_is_not_resumed() -> None:
    """The end of a pause does not bring back a node that crashed meanwhile."""
    assert world_after(Paused(1, "a"), *crash(2, "a"), Resumed(3, "a")).running == {"b", "c"}


def test_a_paused_leader_keeps_its_term() -> None:
    """A paused leader considers itself leader, but does not run."""
    world = world_after(BecameLeader(1, "a", 1), BecameLeader(2, "b", 2), Paused(3, "b"))

    assert (world.leader_terms, world.running) == ({"a": 1, "b": 2}, {"a", "c"})


def test_healed_links_carry_again() -> None:
    """Links are cut and healed one by one."""
    world = world_after(LinksCut(1, (("a", "b"), ("b", "a"))), LinksHealed(2, (("a", "b"),)))

    assert world.cut == {("b", "a")}


def test_instants_groups_by_time() -> None:
    """Records of one instant come together, in their order."""
    records = recorded(BecameLeader(3, "a", 1), LostLeadership(3, "a", 1, "x"))

    assert [(at, len([*together])) for at, together in instants(records)][1:] == [(3, 2), (END, 1)]


def test_records_must_begin_with_the_start_of_the_run() -> None:
    """Only `RunStarted` says which nodes take part."""
    with pytest.raises(ValueError, match="begin with RunStarted"):
        get_start(recorded()[1:])
