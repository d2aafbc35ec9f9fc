"""Leases: only the primary has deadlines, a new primary sets them again, and Raft revokes what expired."""

from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

import pytest

from leadersim import run
from protocols.api import MS
from protocols.products.etcd.leases import NOT_FOUND, NOT_PRIMARY, Lease, Lessor, Renewals
from protocols.products.etcd.messages import LeaseCheckpoint, LeaseRevoke, RenewReply
from protocols.products.etcd.parameters import EtcdParameters
from protocols.testing import Noted, RecordingHost, Sent
from sim.trace import records
from tests.support.etcd import EtcdBench, S


class Primary:
    """The lessor of a member that leads, with two leases of 10 s and 1000 s; `proposed` goes nowhere."""

    is_leader, missed_ticks = True, 0

    def __init__(self, remaining_ns: int = 0, **parameters: Any) -> None:
        self.host = RecordingHost("s1")
        self.proposed: list[Any] = []
        self.leases = {7: Lease(10 * S, remaining_ns), 8: Lease(1000 * S)}
        settings = EtcdParameters(**parameters)
        self.lessor = Lessor(self, settings, self.leases)  # type: ignore[arg-type]
        self.lessor.promote()

    def propose(self, command: Any) -> None:
        self.proposed.append(command)

    def read_index(self, then: Callable[[bool], None]) -> None:
        self.confirm = then

    def scan_at(self, time: int) -> list[Any]:
        """Return what the scan at that time proposes."""
        self.host.now_ns = time
        self.lessor._on_scan()
        proposed, self.proposed = self.proposed, []
        return proposed


def test_only_the_primary_knows_when_a_lease_ends() -> None:
    """A demoted primary forgets all deadlines, and sets none for new leases."""
    made = Primary()
    made.lessor.demote()
    made.lessor.on_grant(7)

    assert made.scan_at(200 * S) == []
    assert made.lessor.expiry == {}


def test_new_primary_gives_every_lease_its_ttl_and_more() -> None:
    """Promote(extend): the TTL and an election timeout, however little of it was left."""
    made = Primary()
    made.host.now_ns = 9 * S
    made.lessor.demote()
    made.lessor.promote()

    assert made.lessor.expiry == {7: (9 + 10 + 1) * S, 8: (9 + 1000 + 1) * S}


def test_new_primary_goes_on_from_a_checkpoint() -> None:
    """The remaining time that was replicated counts in place of the TTL."""
    assert Primary(remaining_ns=3 * S).lessor.expiry[7] == 4 * S


def test_leader_becomes_primary_after_its_first_commit() -> None:
    """A commit takes one round trip, and only then has the leader applied all earlier checkpoints."""
    protocol = {"name": "etcd", "nodes": 1}
    faults = [{"at": "5s", "crash": "service leader"}]
    case = {"duration": "10s", "protocol": protocol, "network": {"latency": "20ms"}, "faults": faults}
    result = run(case, trace="full")
    elected = [record for record in result.records if type(record) is records.BecameServerLeader][-1]
    [promoted] = [note for note in result.details if getattr(note, "note", "") == "session_inherited"]

    assert promoted.at_ns - elected.at_ns >= 40 * MS


@pytest.mark.parametrize("applied", [False, True])
def test_renewal_that_overtakes_a_checkpoint_voids_the_guarantees(applied: bool) -> None:
    """Renew looks only at the applied checkpoint. One that is still being replicated stays in force."""
    made = Primary(lease_checkpoint_interval=2 * S)
    made.lessor.on_revoke(8)
    assert made.scan_at(4 * S) == [LeaseCheckpoint(((7, 7 * S),))]
    for remaining_ns in (7 * S, 0) if applied else ():  # the checkpoint, and the entry that clears it
        made.leases[7].remaining_ns = remaining_ns
        made.lessor.on_checkpoint(7)
    made.lessor.renew(7, lambda _: None)
    notes = [effect.kind for effect in made.host.effects if isinstance(effect, Noted)]

    assert "session_renewed" in notes
    assert ("condition_broken" in notes) == (not applied)


def test_expired_lease_is_revoked_again_only_after_the_retry_interval() -> None:
    """The proposal may be lost with a leader, and must not be made at every scan."""
    made = Primary()
    proposed = [made.scan_at(second * S) for second in (10, 11, 12, 18)]

    assert proposed == [[], [LeaseRevoke(7, is_expiry=True)]] * 2


def test_renewal_starts_the_ttl_anew() -> None:
    """The TTL counts from the time at which the primary handles the renewal."""
    made, heard = Primary(), list[int]()
    made.host.now_ns = 4 * S
    made.lessor.renew(7, heard.append)

    assert heard == [10 * S]
    assert made.lessor.expiry[7] == 14 * S


def test_checkpoints_are_of_long_leases_only() -> None:
    """A lease needs a checkpoint if it outlives the interval. The remaining time is rounded up to seconds."""
    made = Primary(lease_checkpoint_interval=300 * S)
    made.lessor.on_revoke(7)

    assert made.scan_at(300 * S + 1) == [LeaseCheckpoint(((8, 701 * S),))]
    assert made.scan_at(301 * S) == []


@pytest.mark.parametrize(
    ("tick", "election_ticks", "seconds"), [(100, 10, 2), (100, 5, 1), (100, 50, 8), (10, 10, 1)]
)
def test_minimum_ttl_is_one_and_a_half_election_timeouts(
    tick: int, election_ticks: int, seconds: int
) -> None:
    """In whole seconds, rounded up (server.go, minTTL); 2 s with etcd's defaults."""
    parameters = EtcdParameters(heartbeat_interval=tick * MS, election_timeout=election_ticks * tick * MS)

    assert parameters.minimum_ttl == seconds * S


def test_lease_shorter_than_the_minimum_gets_the_minimum() -> None:
    """E19: otherwise it might expire during an election."""
    bench = EtcdBench(ttl=S)
    bench.pass_time(3 * S)

    assert {lease.ttl_ns for lease in bench.machine("s1").leases.values()} == {2 * S}


def test_lease_of_a_dead_client_ends_within_ttl_and_a_scan() -> None:
    """The lease expires one TTL after the last keep-alive, and a scan every 500 ms finds it."""
    bench = EtcdBench(ttl=5 * S)
    bench.pass_time(20 * S)
    bench.crash("n1")
    crashed_at = bench.now_ns
    while bench.leaders() != ["n2"]:
        bench.pass_time(50 * MS)

    # The last keep-alive was up to 2 s ago: it is sent at the first multiple of 500 ms after TTL/3.
    assert 3 * S <= bench.now_ns - crashed_at <= 5 * S + 550 * MS


def test_new_etcd_leader_extends_all_leases() -> None:
    """After the election the lease of a dead client lasts for its TTL and an election timeout."""
    bench = EtcdBench(ttl=5 * S)
    bench.pass_time(20 * S)
    bench.crash("n1")
    bench.crash(bench.member())
    bench.pass_time(4 * S)
    elected = bench.member()
    before = bench.now_ns
    while bench.leaders() != ["n2"]:
        bench.pass_time(50 * MS)

    assert elected == bench.member()
    assert bench.now_ns - before <= 6 * S + 550 * MS
    assert bench.now_ns - before >= 6 * S - 3 * S  # elected at most 3 s before


def test_renewal_at_a_follower_goes_to_the_leader() -> None:
    """Renewals do not go through Raft."""
    bench = EtcdBench()
    bench.pass_time(10 * S)
    leader = bench.member()
    applied = bench.processes[leader].last_applied  # type: ignore[attr-defined]
    bench.pass_time(30 * S)

    assert bench.leaders() == ["n1"]
    assert bench.processes[leader].last_applied == applied  # type: ignore[attr-defined]


@pytest.mark.parametrize(
    ("is_confirmed", "is_demoted", "answer"),
    [(True, False, 10 * S), (False, False, NOT_PRIMARY), (True, True, NOT_PRIMARY)],
)
def test_a_lease_is_renewed_only_by_a_primary_whose_leadership_is_confirmed(
    is_confirmed: bool, is_demoted: bool, answer: int
) -> None:
    """A deposed primary must not promise a lease that the next leader lets expire."""
    made, answers = Primary(ensure_leadership="always"), list[int]()
    made.lessor.renew(7, answers.append)
    if is_demoted:
        made.lessor.demote()
    made.confirm(is_confirmed)

    assert answers == [answer]


def test_a_check_of_the_leadership_times_out() -> None:
    """The read index of a stalled leader never arrives, and etcd waits for 5 s and two election timeouts."""
    made, answers = Primary(), list[int]()
    made.missed_ticks = 3
    made.lessor.renew(7, answers.append)
    timer = made.host.timers["leadership check"]
    assert (answers, timer.after_ns) == ([], 7 * S)
    made.host.now_ns = 7 * S
    timer.fire()
    made.confirm(True)

    assert answers == [NOT_PRIMARY]


def follower() -> tuple[Renewals, RecordingHost]:
    """Return the renewals of the member s2, which follows s1."""
    host, parameters = RecordingHost("s2"), EtcdParameters()
    member: Any = SimpleNamespace(host=host, id="s2", reported_leader_id="s1")
    return Renewals(member, parameters, Lessor(member, parameters, {})), host


def test_each_forwarded_renewal_gets_its_own_reply() -> None:
    """The renewal of one lease must not make the holder of another believe that it still has it."""
    renewals, host = follower()
    answers: dict[int, list[int]] = {7: [], 8: []}
    for lease, heard in answers.items():
        renewals.renew(lease, heard.append)
    first, second = (effect.message for effect in host.effects if isinstance(effect, Sent))
    renewals.on_renew_reply("s1", RenewReply(first.ticket, 10 * S))
    renewals.on_renew_reply("s1", RenewReply(second.ticket, NOT_FOUND))

    assert answers == {7: [10 * S], 8: [NOT_FOUND]}


@pytest.mark.parametrize(("waited_s", "answers"), [(6, []), (7, [NOT_PRIMARY])])
def test_a_forwarded_renewal_fails_after_five_seconds_and_two_election_timeouts(
    waited_s: int, answers: list[int]
) -> None:
    renewals, host = follower()
    heard: list[int] = []
    renewals.renew(7, heard.append)
    host.now_ns = waited_s * S
    host.timers["renewal retry"].fire()

    assert heard == answers
