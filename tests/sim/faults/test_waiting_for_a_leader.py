"""A fault that targets the leader waits until there is one."""

import pytest

from sim.trace.records import FaultStarted, ReadyToServe
from tests.support.short_scenarios import run_with_short_timeout
from tests.support.verdicts import list_reasons


def test_faults_wait_for_one_leader_after_another() -> None:
    crashes = ", ".join(f"{{at: {at}, crash: leader}}" for at in ("1s", "1.1s", "1.2s"))
    facts = run_with_short_timeout("lease, nodes: 4", f"faults: [{crashes}]").metrics.facts

    waited = [(fault.fault, fault.at_ns, fault.targets) for fault in facts.of(FaultStarted)[1:]]
    second, third = facts.of(ReadyToServe)[1:3]
    assert waited == [(1, second.at_ns + 1, (second.node,)), (2, third.at_ns + 1, (third.node,))]


def test_the_followers_are_never_all_contenders_between_two_holders() -> None:
    keys = "duration: 2s, workload: distributed-lock, faults: [{at: 1s, crash: followers, for: 500ms}]"
    crashes = [
        run_with_short_timeout("lease", keys, seed).metrics.facts.of(FaultStarted)[0] for seed in range(10)
    ]

    assert {len(crash.targets) for crash in crashes} == {2}


def test_a_fault_waits_for_the_leader_of_the_servers() -> None:
    crashes = "faults: [{at: 1s, crash: service leader}, {at: 1.01s, crash: service leader}]"

    assert run_with_short_timeout("zookeeper, servers: 5", crashes).metrics["missed_faults"] == 0


@pytest.mark.parametrize("side", ["leader", "minority with the leader"])
def test_a_waiting_partition_does_not_begin_after_its_heal(side: str) -> None:
    partition = f"{{at: 1.1s, partition: [{side}, others]}}"
    faults = f"{{at: 1s, crash: leader, for: 1s}}, {partition}, {{at: 2s, heal: all}}"

    assert list_reasons(run_with_short_timeout("raft", f"faults: [{faults}]").verdict) == ("fault-missed",)


@pytest.mark.parametrize(
    ("faults", "reasons"),
    [
        ("{at: 1.1s, partition: [leader, others]}, {at: 4s, heal: all}", ("fault-cut-short",)),
        ("{at: 1.1s, crash: leader}, {at: 4s, restart: all}", ("fault-cut-short",)),
        ("{at: 1.1s, partition: [leader, others]}, {at: 30s, heal: all}", ()),
        ("{at: 1.1s, crash: leader}, {at: 1.1s, clock: {of: n1, step: 1ms}}", ()),
        ("{at: 1.1s, crash: leader}, {rate: 9/s, until: 2s, from: 1.2s, isolate: leader}", ("fault-missed",)),
        ("{at: 1.1s, pause: leader, for: 1ms}, {at: 1.5s, pause: leader, for: 1ms}", ("fault-missed",)),
    ],
)
def test_a_wait_neither_shortens_nor_merges_faults_unnoticed(faults: str, reasons: tuple[str, ...]) -> None:
    """The lease of 2 s has its next holder between 2.3 s and 3.1 s."""
    result = run_with_short_timeout("lease", f"duration: 35s, faults: [{{at: 1s, crash: leader}}, {faults}]")

    assert result.metrics.facts.listed_faults[1].hits == 1
    assert list_reasons(result.verdict) == reasons


def test_a_fault_waits_for_the_only_server() -> None:
    faults = "faults: [{at: 1s, crash: s1, for: 200ms}, {at: 1.1s, pause: service leader, for: 1ms}]"

    assert run_with_short_timeout("lease", faults).metrics["missed_faults"] == 0
