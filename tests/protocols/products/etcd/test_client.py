"""Sessions: when keep-alives are sent, when a session ends, and how it moves to another member."""

from typing import Any

from protocols.api import MS
from protocols.common.tcp import Segment
from protocols.products.etcd.messages import KeepAlive, KeepAliveReply
from protocols.testing import Sent
from tests.support.etcd import EtcdBench, S


def keep_alives(bench: EtcdBench, node: str) -> int:
    return sum(
        isinstance(effect, Sent)
        and isinstance(effect.message, Segment)
        and isinstance(effect.message.payload, KeepAlive)
        for name, effect in bench.effects
        if name == node
    )


def until_done(bench: EtcdBench, node: str) -> int:
    """Return how long it takes until this contender stops leading."""
    began = bench.now_ns
    while node in bench.leaders():
        bench.pass_time(25 * MS)
    return bench.now_ns - began


def led_by_n1(**parameters: Any) -> EtcdBench:
    bench = EtcdBench(**parameters)
    bench.pass_time(20 * S)
    assert bench.leaders() == ["n1"]
    return bench


def test_keep_alives_are_sent_at_the_first_half_second_after_a_third_of_the_ttl() -> None:
    """sendKeepAliveLoop looks every 500 ms. So with a TTL of 5 s it sends every 2 s, not every 1.67 s."""
    bench = led_by_n1()
    before = keep_alives(bench, "n1")
    bench.pass_time(20 * S)

    assert keep_alives(bench, "n1") - before == 10


def test_unanswered_keep_alive_is_repeated_every_half_second() -> None:
    """The client advances nextKeepAlive only when it gets a reply."""
    bench = led_by_n1()
    bench.cut = {"s1", "s2", "s3"}
    before = keep_alives(bench, "n1")
    until_done(bench, "n1")

    assert keep_alives(bench, "n1") - before >= 6


def test_cut_off_session_ends_ttl_after_the_last_reply_and_up_to_a_second_later() -> None:
    """E05: the deadline counts from the reply, and a loop looks at it once a second."""
    bench = led_by_n1()
    bench.cut = {"n1"}
    took = until_done(bench, "n1")

    # The last reply was 0 to 2 s ago.
    assert 3 * S <= took <= 6 * S
    assert ("n1", "keep-alive deadline") in bench.events()


def test_safe_deadline_counts_from_the_request_less_the_bound_on_clocks() -> None:
    """The client's session ends before the server can revoke the lease."""
    bench = led_by_n1(deadline="request", rate_bound=0.1)
    bench.cut = {"n1"}
    took = until_done(bench, "n1")

    assert took <= 5 * S * 9 // 11
    assert "n2" not in bench.leaders()


def test_predicate_is_evaluated_at_the_instant_of_asking() -> None:
    """After a pause the client knows that its session is over before its timer fires."""
    bench = led_by_n1(deadline="request")
    contender = bench.contender("n1")
    assert contender.leads() == 2
    bench.hosts["n1"].now_ns += 6 * S

    assert contender.leads() is None


def test_answer_that_the_lease_is_gone_ends_the_session_at_once() -> None:
    """The answer has a TTL of 0."""
    bench = led_by_n1()
    contender = bench.contender("n1")
    session = contender.session
    assert session is not None
    bench.pass_time(2 * S)
    session._sent_at[-1] = bench.now_ns
    session._on_reply(KeepAliveReply(session.lease, -1, 0))

    assert bench.contender("n1").session is not session or not session.alive


def test_session_moves_to_another_member_when_its_own_is_killed() -> None:
    """The session moves after 500 ms, and the contender keeps the leadership."""
    bench = led_by_n1()
    for member in ("s1", "s2", "s3"):
        bench.crash(member)
        bench.pass_time(6 * S)
        bench.restart(member)
        bench.pass_time(6 * S)

    assert [event for event in bench.events() if event[0] == "n1"] == [("n1", 2)]


def test_contender_begins_anew_when_its_session_is_lost() -> None:
    """The contender gets a new lease, and the last place in the queue."""
    bench = led_by_n1()
    bench.cut = {"n1"}
    bench.pass_time(10 * S)
    assert bench.leaders() == ["n2"]
    bench.cut = set()
    bench.pass_time(30 * S)
    bench.crash("n2")
    bench.pass_time(10 * S)
    bench.crash("n3")
    bench.pass_time(10 * S)

    nodes = [node for node, what in bench.events() if isinstance(what, int)]
    assert nodes == ["n1", "n2", "n3", "n1"]


def test_silent_member_is_given_up_after_a_ping() -> None:
    """gRPC keepalive: 10 s of silence, then a ping, and 6 s for its answer. etcdctl asks for 2 s and 6 s."""
    bench = led_by_n1(ttl=60 * S, keep_alive_time=2 * S, keep_alive_timeout=6 * S)
    client = bench.contender("n1").client
    stream = client._stream
    assert stream is not None
    bench.cut = {stream.name}
    cut_at = bench.now_ns
    while client._stream is stream:
        bench.pass_time(100 * MS)

    # It may have been silent for up to 10 s when it was cut off.
    assert 6 * S <= bench.now_ns - cut_at <= 16 * S + 100 * MS
    bench.pass_time(60 * S)
    assert bench.leaders() == ["n1"]


def test_member_without_a_leader_ends_the_keep_alive_stream() -> None:
    """monitorLeader: after three election timeouts. The session goes on at another member."""
    bench = led_by_n1(ttl=60 * S, keep_alive_time=0)
    client = bench.contender("n1").client
    stream = client._stream
    assert stream is not None
    bench.separate(stream.name, others=bench.group.servers)  # not from the client
    bench.pass_time(8 * S)

    assert client._stream is not None
    assert client._stream is not stream
    assert bench.leaders() == ["n1"]
