"""Each fault has a name that can stand alone, and each of its occurrences a complete clause."""

import pytest

import leadersim
from sim.faults import FAULTS, Fault
from sim.trace.records import FaultStarted, get_start

HEAD = """\
protocol: {name: raft, nodes: 5, membership: joint, leadership_transfer: true}
warm_up: 0s
duration: 20ms
"""
WORDS = {
    "crash: n5": ("process crash of n5", "n5 crashed"),
    "crash: leader": ("process crash of the leader", "a process crash hit no node"),
    "crash: all": ("process crash of all nodes", "5 nodes crashed"),
    "power_off: [n1, n2]": ("machine failure of n1 and n2", "n1 and n2 lost power"),
    "pause: [n1, n2, n3], for: 1s": ("process pause of n1, n2 and n3", "n1, n2 and n3 were paused"),
    "freeze: [n1, n2], for: 1s": ("machine freeze of n1 and n2", "the machines of n1 and n2 froze"),
    "cut: {from: n1, to: n2}": ("cut of the links from n1 to n2", "the link from n1 to n2 was cut"),
    "cut: {from: n1, to: others}": (
        "cut of the links from n1 to the other nodes",
        "the links from n1 to n2, n3, n4 and n5 were cut",
    ),
    "partition: [[n1, n2], [others]]": (
        "partition of n1 and n2 from the other nodes",
        "n1 and n2 were partitioned from the others",
    ),
    "partition: [leader, n1, n2]": (
        "partition of the leader from n1 and from n2",
        "n1 was partitioned from n2",
    ),
    "isolate: n1, direction: in": ("inbound isolation of n1", "all links to n1 were cut"),
    "degrade: {loss: 20%}, for: 1s": ("20% packet loss on all links", "all links lost 20% of packets"),
    "degrade: {from: n1, to: n2, loss: 5%, message: request_vote}, for: 1s": (
        "5% packet loss on the links from n1 to n2 for request vote messages",
        "the link from n1 to n2 lost 5% of request vote messages",
    ),
    "degrade: {to: n1, latency: {uniform: [1ms, 5ms]}, duplicate: 1%}, for: 1s": (
        "a latency of 1ms to 5ms and 1% duplication on the links to n1",
        "the links to n1 had a latency of 1ms to 5ms and 1% duplication",
    ),
    "disk: {of: n2, stall: true}": ("disk stall on n2", "n2's disk stalled"),
    "disk: {of: n2, fsync: 50ms}": ("fsyncs of 50ms on n2", "n2's disk became slow"),
    "clock: {of: n1, step: -5s}": ("clock step of -5s on n1", "n1's clock jumped back by 5s"),
    "clock: {of: n1, rate: 5%}": ("clock drift of 5% on n1", "n1's clock began to run 5% fast"),
    "transfer: n1, to: n2": ("handover from n1 to n2", "n1 was asked to hand over to n2"),
    "members: {of: n1, remove: n3}": ("removal of n3", "n1 was asked to remove n3"),
}


@pytest.mark.parametrize("entry", WORDS)
def test_the_name_and_the_event(entry: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Fault, "waits_for_leader", False)
    records = leadersim.run(leadersim.loads(f"{HEAD}faults: [{{at: 10ms, {entry}}}]")).records

    (started,) = (record for record in records if type(record) is FaultStarted)

    assert (get_start(records).faults[0], started.event) == WORDS[entry]


def test_every_built_in_fault_words_its_own_event() -> None:
    assert [name for name, kind in FAULTS.items() if kind.describe_event is Fault.describe_event] == []


def test_tables_call_a_fault_by_its_description() -> None:
    fault = {"at": "1s", "crash": "leader", "description": "OOM\n  killer\n"}

    result = leadersim.run({"protocol": "raft", "duration": "2s", "faults": [fault]})

    assert result.leader_changes["cause"].tolist() == ["OOM killer"]
    assert get_start(result.records).faults == ("OOM killer",)
