"""Mutants of the classic election algorithms, each exposed by a few messages.

Some IDs are limitations of an algorithm, and have a scenario or a setting instead of a mutant: B01
(`bully-partition`), B02 (`bully-slow-answer`), B04 (`bully-crash`), B05 (`ring-no-repair`), B12
(`quorum-loss-multi-paxos`), B17 (`quorum_connected: false` of Omni-Paxos). B09, B11 and B13 need logs, values
or phases that these implementations omit.
"""

from __future__ import annotations

from collections.abc import Container, Sequence
from dataclasses import replace
from typing import Any

import pytest

from protocols.classic import bully, paxos, ring, viewstamped
from protocols.classic.base import HighestStorage
from protocols.classic.bully import Bully
from protocols.classic.paxos import MultiPaxos
from protocols.classic.ring import RingMember
from protocols.classic.viewstamped import Viewstamped
from protocols.testing import LedNow
from tests.mutants.patching import mutant
from tests.support.classic import ClassicBench

SUSPECTED = "the owner of the highest ballot is silent"


def believe(member: Bully, source: str, message: Any, on_coordinator: Any = Bully.on_coordinator) -> None:
    """The announcement that comes last is believed, even if it is a late one."""
    member.leader_term = min(member.leader_term, message.term)
    member.round = min(member.round, member.round_of(message.term))
    on_coordinator(member, source, message)


@mutant(Bully, on_coordinator=believe)
def test_b03_a_late_announcement_is_not_believed(mutated: bool) -> None:
    """The news that n4 leads comes after the news that n5 leads, which is later."""
    bench = ClassicBench(bully.SPEC)
    bench.settle()
    bench.crash("n5")
    bench.fire("n4", "coordinator is silent")
    bench.fire("n4", "no answer")
    late = bench.pending(source="n4", target="n1")
    bench.drop(*late)
    bench.restart("n5")
    bench.settle()
    for envelope in late:
        bench.tell("n4", "n1", envelope.message)

    assert bench.member("n1").leader == ("n4" if mutated else "n5")


def ring_of(identities: Sequence[int]) -> ClassicBench:
    """Return a ring with these identities, in which nothing was sent yet."""
    bench = ClassicBench(ring.SPEC, len(identities))
    bench.drop()
    for identity, name in zip(identities, bench.processes, strict=True):
        bench.member(name).identity = identity
        bench.member(name).participant = False
    return bench


def for_ever(member: RingMember, source: str, message: Any, on_probe: Any = RingMember.on_probe) -> None:
    """Every probe is taken for a new one."""
    on_probe(member, source, replace(message, hops=0))


@mutant(RingMember, on_probe=for_ever)
def test_b06_an_identity_whose_owner_died_does_not_go_round_for_ever(mutated: bool) -> None:
    """Twenty rounds later it is gone."""
    bench = ring_of(range(5))
    bench.stand("n5")
    bench.crash("n5")
    bench.settle()
    bench.hops_time_out(20)
    bench.sent()
    bench.hops_time_out()

    assert (bench.sent()["Probe"] > 0) is mutated


@pytest.mark.parametrize(("identities", "winners"), [(range(5), 1), ([7] * 5, 5)])
def test_b07_identities_must_differ(identities: Sequence[int], winners: int) -> None:
    """A member that sees its own identity takes it for a victory."""
    bench = ring_of(identities)
    for name in bench.processes:
        bench.stand(name)
    bench.settle()

    assert len({node for node, effect in bench.effects if isinstance(effect, LedNow)}) == winners


@mutant(HighestStorage, apply=lambda storage, record: None)
def test_b08_a_promise_outlives_a_crash(mutated: bool) -> None:
    """An acceptor that was restarted is asked for a ballot below its promise."""
    bench = ClassicBench(paxos.SPEC, 3)
    bench.fire("n3", SUSPECTED)
    bench.settle()
    lower = bench.leaders()["n3"] - 1
    bench.crash("n2")
    bench.restart("n2")
    bench.sent()
    bench.tell("n1", "n2", paxos.Prepare(lower))

    assert list(bench.sent()) == ["Promise" if mutated else "Nack"]


def shared_term(member: MultiPaxos, round_: int) -> int:
    """Ballots are plain numbers, the same for every proposer."""
    return round_ * len(member.members)


def shared_owner(member: MultiPaxos, term: int) -> str:
    """A ballot that is as high as the own one is taken for the own one."""
    return member.id if term == member.trying else member.members[0]


@mutant(MultiPaxos, term=shared_term, owner=shared_owner)
def test_b10_ballots_are_unique(mutated: bool) -> None:
    """Two members propose at once; they must not lead under one ballot."""
    bench = ClassicBench(paxos.SPEC, 3)
    bench.fire("n1", SUSPECTED)
    bench.fire("n2", SUSPECTED)
    bench.settle()
    led = {(node, effect.term) for node, effect in bench.effects if isinstance(effect, LedNow)}

    assert (len({term for _, term in led}) < len(led)) is mutated


@mutant(Viewstamped, _is_late=lambda member, view: view < member.view)
def test_b14_a_replica_that_lost_its_state_is_silent(mutated: bool) -> None:
    """Until it has recovered it takes no part in a view change."""
    bench = ClassicBench(viewstamped.SPEC, 3)
    bench.settle()
    bench.crash("n3")
    bench.restart("n3")
    bench.drop()
    bench.tell("n2", "n3", viewstamped.StartViewChange(1))

    assert len(bench.pending(source="n3")) == (3 if mutated else 0)


def never_first(
    member: Viewstamped, source: str, message: Any, on_start: Any = Viewstamped.on_start_view_change
) -> None:
    """A replica wants a view only if it wanted it before, so that no view change begins."""
    if message.view <= member.view:
        on_start(member, source, message)


@mutant(Viewstamped, on_start_view_change=never_first)
def test_b15_a_replica_joins_the_first_that_wants_a_view(mutated: bool) -> None:
    """One replica of three has missed the primary, which is dead."""
    bench = ClassicBench(viewstamped.SPEC, 3)
    bench.settle()
    bench.crash("n1")
    bench.fire("n3", "view change")
    bench.settle()

    assert list(bench.leaders()) == ([] if mutated else ["n2"])


def half(members: Sequence[str], promises: Container[str]) -> bool:
    """Quorums need not intersect: two of five promises are enough."""
    return sum(member in promises for member in members) >= len(members) // 2


@mutant(paxos, has_majority=half)
def test_b16_quorums_intersect(mutated: bool) -> None:
    """Two of five members hear only each other, and so do the other three."""
    bench = ClassicBench(paxos.SPEC)
    bench.fire("n1", SUSPECTED)
    bench.settle(among=("n1", "n2"))
    bench.drop()
    bench.fire("n5", SUSPECTED)
    bench.settle(among=("n3", "n4", "n5"))

    assert sorted(bench.leaders()) == (["n1", "n5"] if mutated else ["n5"])
