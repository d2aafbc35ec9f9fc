"""The timers of etcd's Raft library count ticks."""

import pytest

from protocols.api import MS
from protocols.raft.messages import PreVoteReply, RequestVote, RequestVoteReply
from tests.support.raft import (
    ETCD_RAFT,
    ETCD_TIMERS,
    TICK,
    RaftBench,
    append,
    election_due,
    etcd_server,
    storage,
    tell,
    vote,
)


def test_a_timeout_is_a_whole_number_of_ticks_from_the_next_one_on() -> None:
    """etcd tickElection: after R ticks, of which the first may come at once: (R - 1) ticks and the phase."""
    raft, host = etcd_server()  # phase 0, R = 10
    host.now_ns = 30 * MS
    tell(raft, "n2", append(1, (0, 0)))

    assert election_due(host) == 10 * TICK
    host.now_ns = 100 * MS
    tell(raft, "n2", append(1, (0, 0)))
    assert election_due(host) == 11 * TICK


def test_the_timeout_is_drawn_once_per_term() -> None:
    """etcd resetRandomizedElectionTimeout is called when the term changes, not by heartbeats."""
    raft, host = etcd_server()
    host.script.fractions.extend((0.35, 0.85))
    tell(raft, "n2", append(1, (0, 0)))
    first = election_due(host)
    tell(raft, "n2", append(1, (0, 0)))

    assert (first, election_due(host)) == (13 * TICK, 13 * TICK)
    tell(raft, "n3", append(2, (0, 0)))
    assert election_due(host) == 18 * TICK


def test_timeouts_are_from_the_election_ticks_to_one_less_than_twice_as_many() -> None:
    """etcd: electionTimeout + rand(electionTimeout)."""
    raft, host = etcd_server()
    host.script.fractions.append(0.9999)
    tell(raft, "n2", append(1, (0, 0)))

    assert election_due(host) == 19 * TICK


def test_the_phase_is_frozen_for_the_life_of_a_process() -> None:
    """Measured on etcd 3.4: all its alarms are at the same offset from the grid."""
    bench = RaftBench(3, ETCD_RAFT, **ETCD_TIMERS)
    host = bench.hosts["n1"]
    for now in (12 * MS, 57 * MS, 99 * MS):
        host.now_ns = now
        tell(bench.raft("n1"), "n2", append(1, (0, 0)))
        assert election_due(host) % TICK == 0


def test_heartbeats_come_at_ticks() -> None:
    """etcd tickHeartbeat."""
    bench = RaftBench(3, ETCD_RAFT, **ETCD_TIMERS)
    bench.hosts["n1"].now_ns = 130 * MS
    bench.elect("n1")

    assert bench.hosts["n1"].timers["heartbeat"].after_ns == 70 * MS


def test_what_is_shorter_than_a_tick_takes_one() -> None:
    """A look at a lease of half a tick is due at the next tick, and not again and again at this one."""
    bench = RaftBench(3, ETCD_RAFT, **ETCD_TIMERS, check_quorum=True, leader_lease_timeout=50 * MS)
    bench.hosts["n1"].now_ns = 130 * MS
    bench.elect("n1")

    assert bench.hosts["n1"].timers["check quorum"].after_ns == 70 * MS


def test_a_leader_counts_as_heard_for_as_many_ticks_as_an_election_takes() -> None:
    """etcd Step, inLease: electionElapsed < electionTimeout, counted in the voter's own ticks."""
    raft, host = etcd_server(voter_stickiness=True)
    host.now_ns = 90 * MS
    tell(raft, "n3", append(1, (0, 0)))
    host.now_ns = 10 * TICK - 10 * MS
    tell(raft, "n2", vote(2))
    assert raft.current_term == 1  # nine ticks
    host.now_ns = 10 * TICK
    tell(raft, "n2", vote(2))

    assert raft.current_term == 2  # the tenth


@pytest.mark.parametrize("pre_vote", [False, True])
def test_a_campaign_ends_when_a_majority_has_refused(pre_vote: bool) -> None:
    """etcd: VoteLost. Refusals of an earlier term do not count."""
    raft, host = etcd_server(storage(term=2), pre_vote=pre_vote)
    host.timers["election"].fire()
    role, term, refusal = raft.role, raft.current_term, PreVoteReply if pre_vote else RequestVoteReply
    for voter, voter_term in (("n2", term), ("n3", term), ("n4", term - 1)):
        tell(raft, voter, refusal(voter_term, False))
    assert raft.role == role
    tell(raft, "n5", refusal(term, False))

    assert (raft.role, raft.current_term) == ("follower", term)


def test_a_later_term_restarts_the_timer_even_if_the_vote_is_refused() -> None:
    """etcd: becomeFollower."""
    raft, host = etcd_server(storage(1))
    host.script.fractions.append(0.85)
    tell(raft, "n2", RequestVote(2, "n2", 0, 0))

    assert (raft.voted_for, election_due(host)) == (None, 18 * TICK)


@pytest.mark.parametrize(("pre_vote", "ticks"), [(False, 18), (True, 10)])
def test_a_candidate_draws_a_new_timeout_and_a_pre_candidate_does_not(pre_vote: bool, ticks: int) -> None:
    """etcd: becomeCandidate calls reset, and becomePreCandidate does not."""
    _, host = etcd_server(pre_vote=pre_vote)
    host.script.fractions.append(0.85)
    host.timers["election"].fire()

    assert election_due(host) == ticks * TICK
