"""Mutants of the classic election algorithms, each exposed by a few messages.

Some IDs are limitations of an algorithm, and have a scenario or a setting instead of a mutant: B01
(`bully-partition`), B02 (`bully-slow-answer`), B04 (`bully-crash`) and B05 (`ring-no-repair`).
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import pytest

from protocols.classic import bully, ring
from protocols.classic.bully import Bully
from protocols.classic.ring import RingMember
from protocols.testing import LedNow
from tests.mutants.patching import mutant
from tests.support.classic import ClassicBench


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
