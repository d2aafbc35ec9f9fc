"""Chang and Roberts, "An Improved Algorithm for Decentralized Extrema-Finding", CACM 22(5), 1979."""

from fractions import Fraction
from itertools import permutations

import pytest

from protocols.api import MS
from protocols.classic.base import Alive
from protocols.classic.ring import SPEC, Elected, Probe, Received, RingParameters, check
from tests.support.classic import ClassicBench


def ring(identities: tuple[int, ...], **settings: object) -> ClassicBench:
    """Return a ring whose members have these identities and have not sent anything yet."""
    bench = ClassicBench(SPEC, len(identities), **settings)
    bench.drop()
    bench.sent()
    for name, identity in zip(bench.processes, identities, strict=True):
        bench.member(name).identity = identity
        bench.member(name).participant = False
    return bench


def elect(identities: tuple[int, ...], initiators: int | None = None) -> ClassicBench:
    """Let the first `initiators` members, or all, start at once; return the ring when all is quiet."""
    bench = ring(identities, fault_tolerant=False)
    for name in list(bench.processes)[:initiators]:
        bench.stand(name)
    bench.settle()
    return bench


@pytest.mark.parametrize("nodes", [2, 3, 4, 5])
def test_the_mean_number_of_probes_is_n_times_the_harmonic_number(nodes: int) -> None:
    """Over all arrangements of the identities, all members starting at once: exactly n * H_n."""
    counts = [elect(order).sent()["Probe"] for order in permutations(range(nodes))]

    harmonic = sum(Fraction(1, k) for k in range(1, nodes + 1))
    assert Fraction(sum(counts), len(counts)) == nodes * harmonic
    assert max(counts) == nodes * (nodes + 1) // 2
    assert min(counts) == 2 * nodes - 1


def test_the_announcement_takes_n_messages() -> None:
    """The announcement goes once round the ring, back to the winner."""
    assert elect((2, 4, 1, 3, 0)).sent()["Elected"] == 5


@pytest.mark.parametrize("initiators", [1, 2, 5])
def test_the_largest_identity_wins_whoever_starts(initiators: int) -> None:
    """A smaller identity is swallowed by a participant, a larger one passed on."""
    bench = elect((2, 4, 1, 3, 0), initiators)

    assert list(bench.leaders()) == ["n2"]
    assert {bench.member(name).leader for name in bench.processes} == {"n2"}


def test_one_lost_message_ends_the_election_for_ever() -> None:
    """The paper's algorithm has no retransmission and no timers."""
    bench = ring((2, 4, 1, 3, 0), fault_tolerant=False)
    bench.stand("n2")
    bench.drop()
    bench.settle()

    assert bench.leaders() == {}
    timers = [(name, timer) for name, host in bench.hosts.items() for timer in host.timers]
    assert not any(bench.is_waiting(*each) for each in timers)


def test_a_member_that_does_not_acknowledge_is_skipped() -> None:
    """The ring closes over the gap; with two gaps in a row too."""
    bench = ring((2, 4, 1, 3, 0))
    bench.crash("n3")
    bench.crash("n4")
    bench.stand("n2")
    bench.settle()
    assert bench.leaders() == {}
    bench.hops_time_out(2)

    assert list(bench.leaders()) == ["n2"]


def test_an_identity_whose_owner_died_does_not_go_round_for_ever() -> None:
    """The probe is dropped after two rounds, and a later election succeeds."""
    bench = ring((2, 4, 1, 3, 0))
    bench.stand("n2")
    bench.crash("n2")
    bench.settle()
    bench.hops_time_out(20)
    assert bench.leaders() == {}
    bench.stand("n1")
    bench.settle()
    bench.hops_time_out(5)

    assert list(bench.leaders()) == ["n4"]


def test_of_two_leaders_the_one_of_the_later_round_stays() -> None:
    """The two leaders learn of each other by their heartbeats."""
    bench = ring((2, 4, 1, 3, 0))
    bench.stand("n2")
    bench.settle()
    for name in ("n1", "n3", "n5"):
        bench.crash(name)
    bench.crash("n2")
    bench.stand("n4")
    bench.hops_time_out(5)
    later = bench.leaders()["n4"]
    bench.tell("n2", "n4", Alive(later - 7))

    assert bench.leaders() == {"n4": later}
    bench.tell("n2", "n4", Alive(later + 3))
    assert bench.leaders() == {}


def test_settings_that_make_no_sense_are_refused() -> None:
    assert list(check(RingParameters())) == []
    assert "heartbeat_interval" in next(iter(check(RingParameters(failure_timeout=MS))))
    assert "hop_timeout" in next(iter(check(RingParameters(hop_timeout=900 * MS))))


def test_a_leader_tells_a_stale_leader_of_its_own_term() -> None:
    bench = elect((2, 4, 1))
    term = bench.leaders()["n2"]
    bench.tell("n1", "n2", Alive(term - 1))

    assert [(each.target, each.message) for each in bench.pending()] == [("n1", Alive(term))]


def test_a_heartbeat_of_the_known_leader_restarts_the_failure_timer() -> None:
    bench = elect((2, 4, 1))
    bench.hosts["n1"].timers["leader is silent"].cancel()
    bench.tell("n2", "n1", Alive(bench.leaders()["n2"]))

    assert bench.is_waiting("n1", "leader is silent")


def test_a_silent_member_is_skipped_although_another_hop_was_acknowledged() -> None:
    bench = ClassicBench(SPEC, 5)  # each member has sent a probe on starting
    bench.stand("n1")
    lost, delivered = bench.pending(source="n1")
    bench.drop()
    bench.tell("n2", "n1", Received(delivered.message.serial))
    bench.fire("n1", "hop")

    assert [(each.target, each.message) for each in bench.pending()] == [("n3", lost.message)]


def test_a_member_that_has_forwarded_a_larger_identity_does_not_stand_itself() -> None:
    bench = ring((2, 4, 1), fault_tolerant=False)
    bench.tell("n3", "n1", Probe(round=9, identity=4, hops=2, serial=1))
    bench.tell("n3", "n1", Probe(round=9, identity=1, hops=1, serial=2))

    assert [(each.message.identity, each.message.hops) for each in bench.pending()] == [(4, 3)]


def test_an_announcement_is_not_passed_on_after_it_has_gone_round_the_ring() -> None:
    """Otherwise it would circle for ever if the winner has died."""
    bench = ring((2, 4, 1), fault_tolerant=False)
    for hops in (2, 3):
        bench.tell("n3", "n1", Elected(term=7, hops=hops, serial=1))

    assert [each.message.hops for each in bench.pending()] == [3]


def test_a_follower_ignores_the_heartbeat_of_a_stale_leader() -> None:
    bench = elect((2, 4, 1))
    bench.tell("n3", "n1", Alive(bench.leaders()["n2"] - 2))

    assert bench.pending() == []
    assert bench.member("n1").leader == "n2"
