"""Election recipes, one question at a time."""

from __future__ import annotations

import pytest

from protocols.api import MS, Stop
from protocols.testing import Noted
from protocols.zookeeper.messages import WatchedEvent
from protocols.zookeeper.parameters import ZooKeeperParameters
from protocols.zookeeper.recipes import (
    BY_NAME,
    LEADER,
    ROOT,
    CreateWatch,
    Curator,
    Herd,
    Kazoo,
    NaiveCreate,
    Recipe,
    Sequential,
)
from protocols.zookeeper.spec import SPEC
from sim.monitors.assumptions import strictest_assumptions
from tests.support.zookeeper import Desk

ALL = [*BY_NAME.values()]


@pytest.mark.parametrize("recipe", ALL)
def test_the_first_candidate_leads_under_the_czxid_of_its_node(recipe: type[Recipe]) -> None:
    """Recipes: if the own node has the lowest number, lead; the czxid grows from leader to leader."""
    desk = Desk(recipe)
    desk.settle()
    (own,) = desk.own()

    assert desk.leads == desk.tree.nodes[own].czxid


@pytest.mark.parametrize("recipe", ALL)
def test_the_next_candidate_leads_when_the_one_before_it_is_gone(recipe: type[Recipe]) -> None:
    """The candidate watches its predecessor's node, or all nodes."""
    desk = Desk(recipe)
    first = desk.other()
    desk.settle()
    assert desk.leads is None
    desk.do(first, "close_session")
    desk.settle()

    assert desk.leads is not None


def test_a_candidate_watches_the_largest_number_below_its_own() -> None:
    """A candidate has no other watch, so one change wakes one candidate (ZOOKEEPER-1483)."""
    desk = Desk(Sequential)
    desk.other()
    desk.other()
    desk.settle()

    assert {path[-1] for _, path in desk.watched} == {"1"}


def test_a_candidate_whose_node_is_gone_enters_again() -> None:
    """A node is gone when it was deleted, or when its session has ended."""
    desk = Desk(Sequential)
    desk.other()
    desk.settle()
    desk.lose()
    desk.do(desk.client.session, "delete", desk.own()[0], -1)
    desk.connect()
    desk.settle()

    assert len(desk.own()) == 1


@pytest.mark.parametrize("recipe", ALL)
def test_a_create_that_is_still_under_way_is_waited_for(recipe: type[Recipe]) -> None:
    """The reply is lost before the create is committed. A second node would wait for the first forever."""
    desk = Desk(recipe)
    desk.step()
    (create, _), *_ = desk.client.asked
    desk.lose()
    desk.connect()
    assert desk.question == ("sync",)
    desk.do(desk.client.session, *create)
    desk.settle()

    assert len(desk.own()) == 1
    assert desk.leads is not None


def test_reads_come_after_a_sync_where_it_is_asked_for() -> None:
    """Z12: a server that lags behind answers from the past, unless it has to catch up first."""
    desk = Desk(Sequential, sync_reads=True)
    asked = []
    while desk.question is not None:
        asked.append(desk.question[0])
        desk.step()

    assert asked == ["create", "create", "sync", "get_children"]


def test_the_herd_looks_at_the_list_and_watches_it() -> None:
    """Each candidate asks for the children, with a watch."""
    desk = Desk(Herd)
    desk.other()
    desk.settle()

    assert desk.watched == [("children", ROOT)]


def test_curator_leads_only_with_a_node_of_the_session_in_use() -> None:
    """LeaderLatch.checkLeadership: the owner of the first node is compared."""
    desk = Desk(Curator)
    desk.settle("get_data")
    (own,) = desk.own()

    assert desk.question == ("get_data", own, False)
    assert desk.leads is None


@pytest.mark.parametrize("recipe", [Sequential, Herd, Curator])
def test_obedient_recipes_stop_at_disconnected_and_lead_on_when_they_are_back(
    recipe: type[Recipe],
) -> None:
    """Under the same epoch: it is the same node."""
    desk = Desk(recipe)
    desk.settle()
    before = desk.leads
    desk.lose()
    assert desk.leads is None
    desk.connect()
    desk.settle()

    assert desk.leads == before


def test_kazoo_never_interrupts_a_leader() -> None:
    """Measured: after SIGCONT the function went on in 24 of 24 trials, though the session was over."""
    desk = Desk(Kazoo)
    desk.settle()
    before = desk.leads
    old = desk.client.session
    desk.lose()
    desk.expire()
    desk.do(old, "close_session")
    desk.connect()
    desk.settle()

    assert desk.leads == before
    assert desk.own() == []


@pytest.mark.parametrize(("recipe", "leads"), [(CreateWatch, False), (NaiveCreate, True)])
def test_only_the_naive_version_leads_without_a_node(recipe: type[Recipe], leads: bool) -> None:
    """Two are notified; the other one has created the node before we could."""
    desk = Desk(recipe)
    first = desk.other(LEADER, sequential=False)
    desk.settle()
    desk.watched.clear()
    desk.do(first, "close_session")
    desk.other(LEADER, sequential=False)
    desk.client.event(WatchedEvent("deleted", LEADER, desk.zxid))
    desk.settle()

    assert (desk.leads is not None) == leads
    assert desk.own() == []


def test_a_leader_gives_up_before_its_session_ends_whatever_the_clocks_do() -> None:
    """The leader's slow clock measures two thirds of the session. A herd's leader has no such guarantee."""
    sequential, herd = (
        ZooKeeperParameters(session_timeout=40_000 * MS, recipe=recipe) for recipe in ("sequential", "herd")
    )
    assumed = strictest_assumptions(SPEC, sequential)

    assert assumed.clock_rate_ppm is not None
    off = assumed.clock_rate_ppm / 1_000_000
    left = 1 / (1 + off) - (2 / 3) / (1 - off)
    assert left == pytest.approx(1 / 6, abs=0.01)
    assert "exclusive_leadership" in SPEC.find_unguaranteed(herd)


def test_curator_does_not_lead_with_the_node_of_another_session() -> None:
    """CURATOR-696: the node of the expired session is still there when the new session looks."""
    desk = Desk(Curator)
    desk.settle("get_data")
    desk.client.session = desk.do(0, "create_session", 10).value
    desk.step()

    assert desk.leads is None


def test_create_watch_leads_when_the_session_of_the_owner_ends() -> None:
    desk = Desk(CreateWatch)
    first = desk.other(LEADER, sequential=False)
    desk.settle()
    assert desk.leads is None
    desk.do(first, "close_session")
    desk.settle()
    assert desk.leads == desk.tree.nodes[LEADER].czxid
    desk.do(desk.client.session, "close_session")

    assert LEADER not in desk.tree.nodes


def test_create_watch_recognises_its_own_node_after_a_lost_reply() -> None:
    desk = Desk(CreateWatch)
    desk.step()
    desk.step_and_lose()
    desk.connect()
    desk.settle()

    assert desk.leads == desk.tree.nodes[LEADER].czxid


def test_a_reply_for_an_expired_session_does_not_resume_the_script_of_the_next_one() -> None:
    desk = Desk(Sequential)
    desk.settle("get_children")
    (_, late), *_ = desk.client.asked
    desk.client.asked.clear()
    desk.expire()
    desk.connect()
    waiting = list(desk.client.asked)
    late("", desk.own())

    assert desk.client.asked == waiting


def test_a_contender_that_is_stopping_does_not_lead_again() -> None:
    desk = Desk(Sequential, close_on_stop=True)
    desk.settle()
    desk.contender.handlers[Stop]("n1", Stop(lambda: None))
    desk.lose()
    desk.connect()

    assert (desk.leads, desk.question) == (None, None)


def test_after_a_lost_create_a_contender_does_not_adopt_the_node_of_its_expired_session() -> None:
    """The node is about to be deleted, and the next candidate would then lead too."""
    desk = Desk(Sequential)
    desk.host.script.fractions.extend((0.25, 0.75))
    desk.settle()
    desk.expire()
    desk.connect()
    desk.step()
    desk.lose()
    desk.connect()
    desk.settle()

    assert desk.leads is None
    assert len(desk.own()) == 2


def test_a_leader_that_was_disconnected_does_not_resign_from_its_next_leadership() -> None:
    desk = Desk(Sequential)
    desk.settle()
    epoch = desk.leads
    desk.lose()
    desk.connect()
    desk.settle()
    desk.client.event(WatchedEvent("changed", ROOT, desk.zxid))
    desk.settle()

    assert desk.leads == epoch


@pytest.mark.parametrize("leads", [True, False])
def test_a_late_reply_voids_exclusive_leadership_only_if_the_leader_gets_it(leads: bool) -> None:
    desk = Desk(Sequential)
    if not leads:
        desk.other()
    desk.settle()
    desk.client.late(5000 * MS)

    assert (Noted("reply_late", ("exclusive_leadership", 5000 * MS)) in desk.host.effects) == leads
