"""How members answer reads, proposals and renewals, also without a leader or a majority."""

from types import SimpleNamespace
from typing import Any, cast

import pytest

from protocols.api import MS
from protocols.products.etcd.messages import (
    Get,
    KeepAlive,
    KeepAliveReply,
    LeaseRevoke,
    Put,
    PutResponse,
    Unary,
)
from protocols.products.etcd.parameters import EtcdParameters
from protocols.products.etcd.service import EtcdService
from protocols.testing import RecordingHost
from tests.support.etcd import EtcdBench, S, store


class Calls:
    """Remembers the answers to a client's requests."""

    def __init__(self, bench: EtcdBench, node: str = "n1") -> None:
        self.bench = bench
        self.client = bench.contender(node).client
        self.node = node
        self.answers: list[Any] = []

    def call(self, operation: Any, member: str | None = None, serializable: bool = False) -> None:
        """Ask a member; any member if none is named."""
        if member is not None:
            self.client._endpoints.sort(key=lambda endpoint: endpoint.name != member)
        self.client.call(operation, self.answers.append, serializable)
        self.bench._perform(self.node)


def running(**parameters: Any) -> EtcdBench:
    bench = EtcdBench(**{"nodes": 1, "ttl": 60 * S, **parameters})
    bench.pass_time(5 * S)
    return bench


def values(response: Any) -> list[Any]:
    return [kv.value for kv in response.kvs]


def test_linearizable_read_is_not_answered_by_a_member_that_is_cut_off() -> None:
    """The member may still believe that it leads. A serializable read is answered, with an old value."""
    bench = running()
    old = bench.member()
    bench.separate(old, others=bench.group.servers)
    bench.pass_time(4 * S)
    new = bench.member()
    calls = Calls(bench)
    calls.call(Put("k", "new"), new)
    bench.pass_time(100 * MS)
    calls.call(Get("k"), old)
    calls.call(Get("k"), old, serializable=True)
    calls.call(Get("k"), new)
    bench.pass_time(S)

    written, stale, current = calls.answers
    assert written is not None
    assert values(stale) == []
    assert values(current) == ["new"]


def test_linearizable_read_at_a_follower_sees_all_that_was_acknowledged() -> None:
    """The follower asks the leader for the read index, and waits until it has applied that much."""
    bench = running()
    calls = Calls(bench)
    followers = [name for name in bench.group.servers if name != bench.member()]
    for number in range(3):
        calls.call(Put("k", number), bench.member())
        bench.pass_time(MS)
        calls.call(Get("k"), followers[0])
        bench.pass_time(300 * MS)

    assert [values(answer) for answer in calls.answers[1::2]] == [[0], [1], [2]]


class Reader:
    """A service whose requests for a read index are answered by the test."""

    def __init__(self) -> None:
        self.asked: dict[int, Any] = {}
        self.answers: list[Any] = []
        self.host, self.machine = RecordingHost("s1"), SimpleNamespace(machine=store())
        self._service = EtcdService(cast(Any, self), EtcdParameters())

    def read_index(self, then: Any) -> int:
        self.asked[len(self.asked) + 1] = then
        return len(self.asked)

    def abandon(self, number: int) -> None:
        self.asked[number] = lambda certain: None

    def read(self, serial: int) -> None:
        client: Any = SimpleNamespace(send=lambda reply: self.answers.append((reply.serial, reply.outcome)))
        self._service._on_unary(client, Unary(serial, Get("k"), False))


def test_read_is_not_answered_by_the_read_index_of_an_earlier_one() -> None:
    """The earlier read timed out meanwhile, and the index may lack what was written since."""
    member = Reader()
    member.read(1)
    member.host.now_ns = 7 * S
    member.host.timers["request deadline"].fire()
    member.read(2)
    member.asked[1](True)
    assert member.answers == [(1, "timeout")]
    member.asked[2](True)

    assert member.answers[1:] == [(2, "ok")]


def test_a_read_index_counts_even_if_it_arrives_after_the_retry() -> None:
    """A follower needs two round trips for it, which may always take longer than the 500 ms."""
    member = Reader()
    member.read(1)
    member.read(2)
    member.host.timers["read index retry"].fire()
    member.asked[1](True)
    member.asked[2](True)
    assert member.answers == [(1, "ok")]
    member.asked[3](True)

    assert member.answers[1:] == [(2, "ok")]


def test_proposal_survives_a_change_of_leader() -> None:
    """A proposal is answered when it is applied, even under another leader."""
    bench = running()
    leader = bench.member()
    follower = next(name for name in bench.group.servers if name != leader)
    calls = Calls(bench)
    calls.call(Put("k", 1), follower)
    # The entry reaches the other members, and the leader dies before they know that it is committed.
    while bench.processes[follower].log.last_index == bench.processes[follower].commit_index:  # type: ignore[attr-defined]
        bench.deliver(bench.network[0])
    bench.crash(leader)
    bench.pass_time(4 * S)

    (written,) = calls.answers
    assert isinstance(written, PutResponse)


def test_request_without_a_quorum_times_out() -> None:
    """The member gives up after 7 s. The client would wait longer here."""
    bench = running(request_timeout=60 * S)
    leader = bench.member()
    for name in bench.group.servers:
        if name != leader:
            bench.crash(name)
    calls = Calls(bench)
    calls.call(Put("k", 1), leader)
    calls.call(Get("k"), leader)
    began = bench.now_ns
    while len(calls.answers) < 1:
        bench.pass_time(10 * MS)

    assert 7 * S <= bench.now_ns - began <= 7 * S + 20 * MS
    assert calls.answers[0] is None


def test_proposal_waits_for_a_leader() -> None:
    """A member without a leader keeps the proposal."""
    bench = running()
    follower = next(name for name in bench.group.servers if name != bench.member())
    others = [name for name in bench.group.servers if name != follower]
    for name in others:
        bench.crash(name)
    bench.pass_time(3 * S)
    calls = Calls(bench)
    calls.call(Put("k", 1), follower)
    bench.restart(others[0])
    bench.pass_time(4 * S)

    (written,) = calls.answers
    assert isinstance(written, PutResponse)


def test_write_to_a_member_that_dies_is_not_repeated() -> None:
    """The write may have taken effect. A read is repeated at another member."""
    bench = running()
    leader = bench.member()
    calls = Calls(bench)
    calls.call(Put("k", 1), leader)
    calls.call(Get("k"), leader)
    bench.drop()
    bench.crash(leader)
    bench.pass_time(4 * S)

    written, read = calls.answers
    assert written is None
    assert values(read) == []


def test_renewal_of_an_expired_lease_waits_until_it_is_revoked() -> None:
    """The answer is then that the lease is gone (E10)."""
    bench = running()
    lessor = bench.machine(bench.member()).lessor
    assert lessor is not None
    bench.ignore.add("session_lifetime")  # the test itself ends the lease early
    lessor.expiry[bench.lease()] = bench.now_ns
    lessor._plan_scan(lessor.expiry)
    heard = bench.renew(bench.member())
    assert heard == []
    bench.pass_time(600 * MS)

    assert heard == [0]


def test_renewal_that_clears_a_checkpoint_does_not_bring_a_revoked_lease_back() -> None:
    """E10: the lease may be revoked while the renewal clears its checkpoint (PR 20616)."""
    bench = running()
    machine = bench.machine(bench.member())
    machine.leases[bench.lease()].remaining_ns = 3 * S
    lease, heard = bench.lease(), bench.renew(bench.member())
    machine.apply(LeaseRevoke(lease))
    bench.pass_time(S)

    assert heard == [0]


def test_renewal_clears_what_a_checkpoint_said() -> None:
    """The next leader must not go on from the old checkpoint."""
    bench = running()
    lease = bench.machine(bench.member()).leases[bench.lease()]
    lease.remaining_ns = 3 * S
    heard = bench.renew(bench.member())
    bench.pass_time(100 * MS)

    assert heard == [60 * S]
    assert lease.remaining_ns == 0


@pytest.mark.parametrize(("ensure", "answers"), [("always", []), ("when_stalled", [60 * S])])
def test_a_leader_that_is_cut_off_renews_unless_it_always_checks(ensure: str, answers: list[int]) -> None:
    """It still ticks, so etcd skips the check (`isActive`)."""
    bench = running(ensure_leadership=ensure)
    bench.separate(bench.member(), others=bench.group.servers)
    heard = bench.renew(bench.member())
    bench.pass_time(500 * MS)

    assert heard == answers


def test_messages_of_the_keep_alive_stream_are_answered_with_the_ttl_granted() -> None:
    """The granted TTL may be longer than the one that the client asked for."""
    bench = running(ttl=S)
    sent = [effect for _, effect in bench.effects if hasattr(effect, "message")]
    payloads = [getattr(each.message, "payload", None) for each in sent]

    assert {payload.ttl_ns for payload in payloads if isinstance(payload, KeepAliveReply)} == {2 * S}
    assert any(isinstance(payload, KeepAlive) for payload in payloads)


def test_a_server_that_was_not_added_yet_takes_no_connection() -> None:
    """Clients would otherwise keep trying a server that never answers, and might never get a lock."""
    bench = running(membership="joint", voters=2)
    endpoints = bench.contender("n1").client._endpoints

    assert {each.name for each in endpoints if each.connection is not None} == {"s1", "s2"}
