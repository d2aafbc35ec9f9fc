"""Connections that count as dead: PySyncObj 0.3.17, `TcpConnection.send` looks how old the last read is."""

from protocols.api import MS
from protocols.products.pysyncobj import SPEC
from protocols.raft.messages import RequestVote
from tests.support.raft import RaftBench


def silent_for(length_ms: int) -> RaftBench:
    """Return three servers that connected to each other and then had nothing to say."""
    bench = RaftBench(3, SPEC, idle_timeout=3500 * MS)
    bench.settle()
    for host in bench.hosts.values():
        host.now_ns += length_ms * MS
    return bench


def test_the_first_request_after_a_long_silence_is_lost() -> None:
    """The candidate connects anew, so that its next request arrives, and the other one's, too."""
    bench = silent_for(3600)
    bench.fire("n1", "election")
    assert bench.pending(RequestVote) == []

    bench.settle()
    bench.fire("n2", "election")
    assert [each.target for each in bench.pending(RequestVote, "n2")] == ["n1"]
    bench.fire("n1", "election")
    assert [each.target for each in bench.pending(RequestVote, "n1")] == ["n2", "n3"]


def test_a_short_silence_loses_nothing() -> None:
    bench = silent_for(3400)
    bench.fire("n1", "election")

    assert [each.target for each in bench.pending(RequestVote)] == ["n2", "n3"]
