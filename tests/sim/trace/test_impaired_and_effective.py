"""When a leader is impaired, and when it is effective. The leader is a, or x if it is not a server."""

from dataclasses import replace
from typing import Any

import pytest

from leadersim._addons.hosted.patroni.parameters import PatroniParameters
from leadersim._addons.hosted.patroni.quorum_rules import PatroniRules
from protocols.products.sentinel.quorum_rules import SentinelRules
from protocols.quorum_rules import NoQuorum
from sim.trace.cluster_state import ClusterState
from sim.trace.records import (
    BecameLeader,
    FaultEnded,
    LinksCut,
    Paused,
    ReadyToServe,
    Record,
    Resumed,
    Started,
    get_start,
)
from tests.support.synthetic_runs import TO_ELECT, crash, elected, fault, isolation, recorded


def state_after(*events: Record, **cluster: Any) -> ClusterState:
    """Return the state once `events` have happened to nodes that all run."""
    records = recorded(*events, **cluster)
    state = ClusterState(get_start(records))
    for record in records:
        state.apply(record)
    return state


def cut(node: str, others: str) -> LinksCut:
    """Return a cut of the links between a node and `others`."""
    return LinksCut(2, isolation(node, others))


PEERS_DOWN = [*crash(2, "b"), *crash(2, "c")]
STOP = fault(2, 0, "stop", "a")
DAEMON = replace(fault(2, 0, "crash", "a"), category="daemon")


@pytest.mark.parametrize(
    ("events", "is_impaired"),
    [
        pytest.param([], False, id="sound"),
        pytest.param(crash(2, "a"), True, id="down"),
        pytest.param([Paused(2, "a")], True, id="paused"),
        pytest.param([Paused(2, "a"), Resumed(3, "a")], False, id="resumed"),
        pytest.param([STOP], True, id="stopping"),
        pytest.param([STOP, *crash(3, "a"), Started(4, "a", 1)], False, id="stopped and restarted"),
        pytest.param([*crash(1, "a"), STOP, Started(4, "a", 1)], False, id="stopped while down"),
        pytest.param([DAEMON], True, id="daemon down"),
        pytest.param([replace(DAEMON, targets=("b",))], False, id="daemon of a peer down"),
        pytest.param([DAEMON, FaultEnded(3, 0, "crash", ("a",))], False, id="daemon back"),
        pytest.param([DAEMON, DAEMON, FaultEnded(3, 0, "crash", ("a",))], True, id="one of two ended"),
        pytest.param([replace(DAEMON, at_once=True)], False, id="daemon restarted at once"),
        pytest.param([cut("a", "b")], False, id="cut from a minority"),
        pytest.param([cut("a", "bc")], True, id="cut from the majority"),
        pytest.param(PEERS_DOWN, True, id="majority down"),
        pytest.param([cut("a", "kr")], False, id="cut from its client and its store"),
    ],
)
def test_a_leader_needs_to_run_and_to_have_its_quorum(events: list[Record], is_impaired: bool) -> None:
    state = state_after(*events, clients="k", resources="r")

    assert state.is_impaired("a") == is_impaired


def test_without_quorums_only_cut_links_impair_a_leader() -> None:
    """In Bully, dead peers elect nobody else, but peers that miss the leader do."""
    assert not state_after(*PEERS_DOWN, rules=NoQuorum()).is_impaired("a")
    assert not state_after(cut("a", "b"), rules=NoQuorum()).is_impaired("a")
    assert state_after(cut("a", "bc"), rules=NoQuorum()).is_impaired("a")


def test_a_primary_is_impaired_if_enough_monitors_miss_it() -> None:
    """Sentinel works in this way. Dead monitors miss nobody."""

    def is_impaired(*events: Record, needed: int) -> bool:
        return state_after(*events, contenders="xy", rules=SentinelRules(needed=needed)).is_impaired("x")

    assert is_impaired(Paused(2, "x"), needed=2)
    assert not is_impaired(*PEERS_DOWN, needed=2)
    assert not is_impaired(cut("x", "a"), needed=2)
    assert is_impaired(cut("x", "ab"), needed=2)
    assert not is_impaired(cut("x", "ab"), needed=3)


def test_a_failsafe_primary_needs_no_coordinator_while_it_reaches_all_members() -> None:
    def is_impaired(*events: Record, failsafe: bool = True) -> bool:
        return state_after(
            *events,
            contenders="xyz",
            rules=PatroniRules(parameters=PatroniParameters(failsafe_mode=failsafe)),
        ).is_impaired("x")

    assert is_impaired(*PEERS_DOWN, failsafe=False)
    assert not is_impaired(*PEERS_DOWN)
    assert is_impaired(*PEERS_DOWN, cut("x", "z"))
    assert is_impaired(*PEERS_DOWN, *crash(3, "z"))
    assert not is_impaired(*crash(3, "z"))


def test_a_contender_whose_daemon_is_down_cannot_be_elected() -> None:
    assert state_after(replace(DAEMON, targets=("x",)), contenders="xy").can_elect()
    assert not state_after(replace(DAEMON, targets=("x", "y")), contenders="xy").can_elect()


# Effective leaders -------------------------------------------------------------------------------

LEADS = elected(1, "a", 1)


def test_a_leader_is_effective_once_it_is_ready_in_its_term() -> None:
    assert state_after(BecameLeader(1, "a", 1)).effective_leaders() == []
    assert state_after(BecameLeader(1, "a", 1), ReadyToServe(2, "a", 1)).effective_leaders() == ["a"]
    assert state_after(*LEADS, BecameLeader(3, "a", 2)).effective_leaders() == []


def test_a_paused_or_stalled_leader_is_not_effective() -> None:
    assert state_after(*LEADS, Paused(2, "a"), rules=TO_ELECT).effective_leaders() == []
    assert state_after(*LEADS).effective_leaders(stalled=["a"]) == []
    assert state_after(*LEADS).effective_leaders(stalled=["b"]) == ["a"]


@pytest.mark.parametrize(
    ("events", "cluster", "effective"),
    [
        pytest.param([cut("a", "bc")], {}, [], id="needs its quorum"),
        pytest.param([BecameLeader(2, "b", 2)], {}, [], id="lost its quorum to a successor"),
        pytest.param([cut("a", "bc")], {"rules": TO_ELECT}, ["a"], id="acts alone"),
        pytest.param(elected(2, "b", 2), {"rules": TO_ELECT}, ["a", "b"], id="split brain"),
        pytest.param([cut("a", "bc")], {"resources": "r"}, ["a"], id="needs only its store"),
        pytest.param([cut("a", "r")], {"resources": "r"}, [], id="cut from its store"),
        pytest.param(crash(2, "r"), {"resources": "r"}, [], id="store down"),
        pytest.param([cut("a", "k")], {}, [], id="cut from its client"),
    ],
)
def test_an_effective_leader_reaches_a_client_and_what_accepts_its_writes(
    events: list[Record], cluster: dict[str, Any], effective: list[str]
) -> None:
    assert state_after(*LEADS, *events, clients="k", **cluster).effective_leaders() == effective


def test_the_share_of_the_running_clients_that_reach_a_leader() -> None:
    """k is cut off from a and b, and l only from a. The link from a to m is cut in one direction."""
    events = [cut("k", "ab"), cut("l", "a"), LinksCut(2, (("a", "m"),))]
    state = state_after(*events, clients="klmn")

    assert [state.share_reaching(leaders) for leaders in ([], ["a"], ["b"], ["c"])] == [0, 1 / 4, 3 / 4, 1]
    assert state_after(cut("k", "a"), cut("l", "b"), clients="kl").share_reaching(["a", "b"]) == 1
    assert state_after(*events, *crash(3, "k"), Paused(3, "l"), clients="klmn").share_reaching(["a"]) == 1 / 2
    assert state_after(clients="k").share_reaching([]) == 0


def test_without_a_running_client_a_leader_must_be_connected_to_some_other_node() -> None:
    assert state_after(cut("a", "b")).share_reaching(["a"]) == 1
    assert state_after(cut("a", "bc")).share_reaching(["a"]) == 0
    assert state_after(cut("a", "bc"), resources="r").share_reaching(["a"]) == 1
    assert state_after(cut("a", "k"), *crash(3, "k"), clients="k").share_reaching(["a"]) == 1


@pytest.mark.parametrize(
    ("successor", "stalled", "fenced", "effective"),
    [
        pytest.param(elected(2, "b", 2), [], True, [], id="effective"),
        pytest.param(elected(2, "b", 2), [], False, ["a"], id="unfenced"),
        pytest.param(elected(2, "b", 1), [], True, ["a"], id="same token"),
        pytest.param([BecameLeader(2, "b", 2)], [], True, [], id="before its first commit"),
        pytest.param([cut("b", "r"), *elected(2, "b", 2)], [], True, ["a"], id="cut from the store"),
        pytest.param(elected(2, "b", 2), ["b"], True, ["a"], id="stalled"),
    ],
)
def test_only_an_effective_successor_raises_the_fence(
    successor: list[Record], stalled: list[str], fenced: bool, effective: list[str]
) -> None:
    """The fence stays up when the successor crashes."""
    state = state_after(*LEADS, *successor, resources="r", fenced=fenced)
    state.raise_fence(stalled)
    for record in crash(3, "b"):
        state.apply(record)
    state.raise_fence()

    assert state.effective_leaders() == effective
