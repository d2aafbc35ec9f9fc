"""A model-written witness for each held-out mutant: the original is safe in it, and the mutant is not."""

from collections.abc import Callable
from typing import Any

import pytest

from protocols.api import ChangeMembers, TransferLeadership
from protocols.raft.messages import TimeoutNow
from protocols.raft.parameters import check
from sim.run import build
from sim.trace.records import Violated
from tests.mutants.held_out import HELD_OUT
from tests.mutants.patching import without_invariants
from tests.support.lease import world_of
from tests.support.raft import TIMEOUT, RaftBench, request
from tests.support.raft_members import beat, configuration

# Scripts, which return whether the harm was done ---------------------------------------------------


def led_by_n1(nodes: int = 3, **settings: Any) -> RaftBench:
    """Return a cluster in term 1, in which all servers have committed the no-op at index 1."""
    bench = RaftBench(nodes, **settings)
    assert not list(check(bench.parameters))
    wait_one_timeout(bench)
    bench.elect("n1")
    beat(bench)
    return bench


def wait_one_timeout(bench: RaftBench) -> None:
    bench.now_ns += TIMEOUT
    for host in bench.hosts.values():
        host.now_ns = bench.now_ns


def ask(bench: RaftBench, client: str, node: str, *command: object) -> None:
    """Send the only request of a client."""
    bench.tell(client, node, request(1, *command, client=client))


def answer_to(bench: RaftBench, client: str) -> list[Any]:
    return [reply.value for reply in bench.replies() if reply.client == client and reply.outcome == "ok"]


def committed_on_minority(bench: RaftBench, node: str) -> bool:
    """Return whether the node's commit index breaks `commit_on_quorum`."""
    raft = bench.raft(node)
    term = raft.log.term_at(raft.commit_index)
    copies = sum(bench.raft(each).log.has(raft.commit_index, term) for each in raft.members)
    return 2 * copies <= len(raft.members)


def members_differ(bench: RaftBench) -> bool:
    """Return whether n1 and n2 break `same_members`."""
    first, second = bench.raft("n1").log, bench.raft("n2").log
    assert (first.last_index, first.last_term) == (second.last_index, second.last_term)
    return configuration(bench, "n1").voters != configuration(bench, "n2").voters


def retry_after_snapshot() -> bool:
    """`linearizability`: one put takes effect both before and after a compare-and-set."""
    bench = led_by_n1(snapshot_entries=2)
    ask(bench, "c1", "n1", "put", "k", "old")
    ask(bench, "c2", "n1", "cas", "k", "old", "new")
    bench.settle()
    assert answer_to(bench, "c2") == [True]
    bench.crash("n1")
    bench.restart("n1")
    bench.elect("n1")
    ask(bench, "c1", "n1", "put", "k", "old")  # its reply was lost
    ask(bench, "c3", "n1", "get", "k")
    bench.settle()
    return answer_to(bench, "c3") == ["old"]


def snapshot_during_failed_change() -> bool:
    bench = led_by_n1(membership="single", snapshot_entries=2)
    ask(bench, "c1", "n1", "put", "k", 1)
    bench.tell("n1", "n1", ChangeMembers(removed=("n3",)))
    bench.deliver(*bench.pending(source="n1"))
    bench.deliver(*bench.pending(target="n1"))  # the put is committed, and only n1 has the change
    bench.drop()
    bench.elect("n2")
    bench.crash("n1")
    bench.restart("n1")
    return members_differ(bench)


def snapshot_in_next_term() -> bool:
    bench = led_by_n1(snapshot_entries=2)
    ask(bench, "c1", "n1", "put", "k", 1)
    bench.settle()
    beat(bench, ("n1", "n2"))
    bench.drop()
    bench.elect("n2", ("n2", "n3"))  # n3 learns of the commit together with the next entry
    return committed_on_minority(bench, "n2")


def failed_change() -> bool:
    bench = led_by_n1(membership="single")
    bench.tell("n1", "n1", ChangeMembers(removed=("n3",)))
    bench.drop()
    bench.elect("n2")
    return members_differ(bench)


def read_before_late_confirmation() -> bool:
    """`linearizability`: a get misses a put that was acknowledged before it began."""
    bench = led_by_n1(reads="read_index")
    ask(bench, "c1", "n1", "get", "k")
    bench.deliver(*bench.pending(source="n1"))
    late = bench.pending(target="n1")
    bench.fire("n2", "election")
    bench.settle(("n2", "n3"))
    ask(bench, "c2", "n2", "put", "k", 1)
    bench.settle(("n2", "n3"))
    assert answer_to(bench, "c2")
    ask(bench, "c3", "n1", "get", "k")
    bench.deliver(*late)
    return answer_to(bench, "c3") == [None]


def late_timeout_now() -> bool:
    """`read_lease`: n3 is elected while n2 serves reads under its lease."""
    bench = led_by_n1(reads="lease", voter_stickiness=True, leadership_transfer=True)
    bench.tell("n1", "n1", TransferLeadership("n3"))
    (late,) = bench.pending(TimeoutNow)
    bench.drop()
    bench.tell("n1", "n1", TransferLeadership("n2"))
    bench.settle()
    bench.fire("n2", "heartbeat")
    bench.settle()
    bench.tell(late.source, late.target, late.message)
    bench.settle(("n1", "n3"))
    return bench.raft("n3").role == "leader" and bench.raft("n2").reads_alone()


def restart_between_votes() -> bool:
    """`election_safety`: n2 and n4 both lead term 2."""
    bench = led_by_n1(5)
    ask(bench, "c1", "n1", "put", "k", 1)
    bench.settle(("n1", "n2", "n3", "n4"))
    bench.drop()
    bench.elect("n5", ("n1", "n3", "n5"))  # n1 and n3 learn of term 2, and refuse the short log
    for candidate in ("n2", "n4"):
        bench.fire(candidate, "election")
        for voter in ("n1", "n3"):
            bench.deliver(*bench.pending(source=candidate, target=voter))
            bench.crash(voter)
            bench.restart(voter)
        bench.deliver(*bench.pending(target=candidate))
        bench.drop()
    return {("n2", 2), ("n4", 2)} <= set(bench.led())


def acknowledgement_two_terms_late() -> bool:
    bench = led_by_n1(5)
    ask(bench, "c1", "n1", "put", "k", 1)
    ask(bench, "c2", "n1", "put", "k", 2)
    bench.drop()
    bench.fire("n1", "heartbeat")
    bench.deliver(*bench.pending(target="n2"))
    (late,) = bench.pending(source="n2")  # it acknowledges index 3
    bench.drop()
    bench.elect("n3", ("n1", "n3", "n4", "n5"))
    bench.fire("n1", "election")
    bench.settle(("n1", "n4"))
    bench.settle(("n1", "n3"))  # n1 leads again, and only n3 has its new entry at index 3
    bench.tell(late.source, late.target, late.message)
    return committed_on_minority(bench, "n1")


SCRIPTS: dict[str, Callable[[], bool]] = {
    "N01": retry_after_snapshot,
    "N02": snapshot_during_failed_change,
    "N03": snapshot_in_next_term,
    "N04": failed_change,
    "N05": read_before_late_confirmation,
    "N06": late_timeout_now,
    "N07": restart_between_votes,
    "N08": acknowledgement_two_terms_late,
}


@pytest.mark.parametrize("number", SCRIPTS)
def test_only_the_mutant_does_harm_in_its_script(number: str) -> None:
    assert not SCRIPTS[number]()
    with HELD_OUT[number].applied(), without_invariants():
        assert SCRIPTS[number]()


# Scenarios, which the invariants judge -------------------------------------------------------------

WRITES = {"name": "database-primary", "rate": "20/s"}
IN_ORDER = [
    {"at": "0s", "crash": "n2", "for": "5s"},
    {"at": "0s", "crash": "n3", "for": "8s"},
]
"""The contenders start in the order n1, n2, n3."""

SCENARIOS: dict[str, dict[str, Any]] = {
    # The leader n3 logs proposals alone, loses them to its successor, and then restarts.
    "N09": {
        "breaks": "state_machine_safety",
        "duration": "12s",
        "settings": {"tick_time": "200ms"},
        "workload": WRITES,
        "faults": [
            {"at": "2s", "partition": [["n3"], ["n1", "n2"]], "for": "3s"},
            {"at": "10s", "crash": "n3", "for": "100ms"},
        ],
    },
    # n1 rejoins while the proposals of the leader n5 reach nobody else.
    "N10": {
        "breaks": "commit_on_quorum",
        "duration": "6s",
        "settings": {"nodes": 5},
        "workload": WRITES,
        "faults": [
            {"at": "2s", "partition": [["n5"], ["n2", "n3", "n4"]]},
            {"at": "3s", "crash": "n1", "for": "100ms"},
        ],
    },
    # The servers grant 40 s, and the mutant waits for two thirds of 90 s.
    "N11": {
        "breaks": "exclusive_leadership",
        "duration": "80s",
        "settings": {"tick_time": "2s", "session_timeout": "90s"},
        "faults": [{"at": "10s", "isolate": "leader"}],
    },
    # n1 returns after its znode is gone, and gets the same number as n3.
    "N12": {
        "breaks": "exclusive_leadership",
        "duration": "100s",
        "settings": {"tick_time": "2s", "session_timeout": "30s"},
        "faults": [
            *IN_ORDER,
            {"at": "10s", "crash": "n1", "for": "40s"},
            {"at": "60s", "crash": "n2"},
        ],
    },
    # The middle of the queue leaves.
    "N13": {
        "breaks": "exclusive_leadership",
        "duration": "20s",
        "settings": {"deadline": "request", "ensure_leadership": "always", "ttl": "5s"},
        "faults": [*IN_ORDER, {"at": "10s", "crash": "n2"}],
    },
    # The server restarts while the second holder leads.
    "N14": {
        "breaks": "exclusive_leadership",
        "duration": "20s",
        "faults": [{"at": "5s", "stop": "leader"}, {"at": "8s", "crash": "s1", "for": "100ms"}],
    },
    # n1 restarts in the middle of its lease, acquires it again, and cannot renew it.
    "N15": {
        "breaks": "exclusive_leadership",
        "duration": "50s",
        "faults": [
            *IN_ORDER,
            {"at": "5s", "crash": "n1", "for": "10s"},
            {"at": "20s", "isolate": "n1"},
        ],
    },
}


def violations(protocol: str, blocks: dict[str, Any]) -> set[tuple[str, str]]:
    """Run a scenario, and return each violated property with the assumption that was broken before."""
    cluster = build(world_of(protocol, **blocks), 1)
    cluster.run()
    return {
        (each.property, each.broken_assumption) for each in cluster.trace.events if type(each) is Violated
    }


@pytest.mark.parametrize("number", SCENARIOS)
def test_only_the_mutant_violates_a_guarantee_in_its_scenario(number: str) -> None:
    wrong, blocks = HELD_OUT[number], dict(SCENARIOS[number])
    broken = blocks.pop("breaks")
    assert not violations(wrong.protocol, blocks)
    with wrong.applied():
        assert (broken, "") in violations(wrong.protocol, blocks)
        assert not violations(wrong.protocol, {**blocks, "faults": []})


@pytest.mark.parametrize("number", SCRIPTS)
def test_a_mutant_of_raft_is_safe_without_faults(number: str) -> None:
    settings = {"snapshot_entries": 5, "membership": "single", "reads": "read_index"}
    with HELD_OUT[number].applied():
        assert not violations("raft", {"duration": "2s", "settings": settings, "workload": WRITES})


def test_every_mutant_has_a_witness() -> None:
    assert [*SCRIPTS, *SCENARIOS] == list(HELD_OUT)
