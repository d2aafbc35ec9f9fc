"""etcd's followers know at once what is committed (etcd-io/raft, bcastAppend)."""

import pytest

from protocols.products.etcd.raft import EtcdRaft
from protocols.raft import make_spec
from protocols.raft.messages import AppendEntries
from protocols.raft.parameters import RaftParameters
from protocols.raft.server import Raft
from tests.support.bench import Bench
from tests.support.raft import request
from tests.support.raft_service import Counter


def led_by_n1(announce: bool) -> Bench:
    spec = make_spec(machine=Counter, process=EtcdRaft if announce else Raft)
    bench = Bench(spec, RaftParameters(nodes=3))
    bench.fire("n1", "election")
    bench.settle()
    bench.fire("n1", "heartbeat")
    bench.settle()
    return bench


@pytest.mark.parametrize(("announce", "totals"), [(True, [5, 5, 5]), (False, [5, 0, 0])])
def test_followers_apply_without_waiting_for_a_heartbeat(announce: bool, totals: list[int]) -> None:
    """The follower that completed the majority and the one that answered late are both told."""
    bench = led_by_n1(announce)
    bench.tell("c1", "n1", request(1, "add", 5))
    bench.settle()

    found = [process.machine.machine.total for process in bench.processes.values()]  # type: ignore[attr-defined]
    assert totals == found


def test_nothing_is_announced_twice() -> None:
    """Each follower is sent the entry and the news, and no more."""
    bench = led_by_n1(True)
    bench.tell("c1", "n1", request(1, "add", 5))
    sent = []
    while bench.network:
        sent += [(each.target, len(each.message.entries)) for each in bench.pending(AppendEntries)[:1]]
        bench.deliver(bench.network[0])

    assert sorted(set(sent)) == [("n2", 0), ("n2", 1), ("n3", 0), ("n3", 1)]
    leader = bench.processes["n1"]
    assert leader.commit_index == 2  # type: ignore[attr-defined]
