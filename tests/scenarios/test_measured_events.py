"""Whole runs in which a figure or a verdict once followed from a name, a queue or a coincidence."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

import leadersim
from leadersim._explain.chain import causal_chain
from leadersim.examples import lease
from leadersim.faults import ActiveFault, Fault, Targets
from protocols.api import SECOND
from sim.trace.records import BecameLeader, FaultStarted, LockDeleted, ReadyToServe
from tests.support.short_scenarios import run_with_short_timeout
from tests.support.verdicts import list_expected, list_reasons

# Split brain ----------------------------------------------------------------------------------------

PAUSE = "faults: [{at: 1s, pause: leader, for: 8s}]"
SHORT_LEASE = "leadersim.examples.lease:SPEC"


@pytest.mark.parametrize("protocol", ["raft", "zookeeper", "etcd", "lease", "lock-server", SHORT_LEASE])
def test_split_brain_on_waking_is_had_by_the_protocols_that_then_begin_a_write(protocol: str) -> None:
    results = [
        run_with_short_timeout(protocol, PAUSE + ", workload: {name: external-store, rate: 5/s}", n)
        for n in range(6)
    ]
    begins_write = any(result.metrics["stale_writes"] for result in results)

    assert begins_write == (protocol in ("raft", "zookeeper", "etcd"))
    assert {result.metrics["split_brain_incidents"] for result in results} == {int(begins_write)}


@pytest.mark.parametrize("service_time", ["0s", "1us"])
def test_an_instant_is_shown_as_on_waking(service_time: str) -> None:
    result = run_with_short_timeout("zookeeper", f"{PAUSE}, nodes: {{service_time: {service_time}}}")

    assert list_reasons(result.verdict) == ("split-brain",)
    assert "on waking, unfenced" in str(result)


def test_the_chain_tells_an_instant_with_both_leaders_before_the_step_down() -> None:
    result = leadersim.run(run_with_short_timeout("zookeeper", PAUSE).scenario or "", seed=1, trace="full")
    (incident,) = result.metrics.facts.split_brain
    chain = causal_chain(result, incident)

    (began,) = (step for step in chain if step.key == "chain-split-brain")
    assert began.fields == {"nodes": list(incident.nodes), "duration": 1e-9}
    assert began is not chain[-1]


def test_a_lease_ends_on_time_although_its_timer_waits_for_a_slow_processor() -> None:
    metrics = run_with_short_timeout(
        "lease", "faults: [{at: 1s, slow: leader, factor: 300000x, for: 10s}]"
    ).metrics

    assert metrics["stale_leader_time"]
    assert metrics["split_brain_incidents"] == 0


class Revived(lease.Contender):
    """It never steps down, and counts its lease anew from any denial."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.handlers[lease.Denied] = self.on_denied

    def on_denied(self, server: str, denied: lease.Denied) -> None:
        if self.token is not None:
            self.expires_at = self.host.now() + self.parameters.ttl

    def on_expiry(self) -> None:
        pass


REVIVED = replace(lease.SPEC, roles=(replace(lease.SPEC.roles[0], create=Revived), lease.SPEC.roles[1]))


def test_split_brain_begins_when_a_reply_revives_an_expired_lease() -> None:
    (incident,) = run_with_short_timeout(
        f"{__name__}:REVIVED", PAUSE + ", network: {latency: 5ms}"
    ).metrics.facts.split_brain

    assert incident.from_ns / SECOND == pytest.approx(9 + 2 * 0.005)


def test_the_first_check_of_the_quorum_does_not_precede_the_first_replies() -> None:
    """The heartbeat nearest to the timeout of 1 s leaves at 0.7 s, and a round trip takes 0.8 s."""
    timers = {"election_timeout": "1s..3s", "heartbeat_interval": "700ms", "check_quorum": True}
    scenario = {"duration": "30s", "protocol": {"name": "raft", **timers}, "network": {"latency": "400ms"}}

    assert "quorum_lost" not in set(leadersim.run(scenario).leaderships["ended_by"])


# Faults that name the leader ------------------------------------------------------------------------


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


@pytest.mark.parametrize("protocol", ["lease", "kubernetes", "lock-server", "redlock", "zookeeper", "etcd"])
def test_the_lock_of_a_dead_leader_is_deleted_at_once(protocol: str) -> None:
    facts = run_with_short_timeout(
        protocol, "faults: [{at: 1s, power_off: leader}, {at: 1.1s, delete_lock: leader}]"
    ).metrics.facts

    deleted = [(each.node, each.asked_ns) for each in facts.of(LockDeleted)]
    assert deleted == [(facts.of(BecameLeader)[0].node, 1_100_000_000)]


# Causes and deviations ------------------------------------------------------------------------------


@pytest.mark.slow
def test_explain_does_not_try_a_heal_as_a_cause() -> None:
    faults = [{"at": "500ms", "partition": ["a follower", "others"]}, {"at": "1500ms", "heal": "all"}]
    explained = leadersim.explain({"duration": "2s", "protocol": "raft", "faults": faults}, jobs=1).as_dict()

    assert [row["names"] for row in explained["faults"]] == [["partition of a follower from the other nodes"]]


def test_the_cause_of_an_election_after_a_heal_is_the_partition() -> None:
    result = run_with_short_timeout(
        "raft", "faults: [{at: 1s, partition: [a follower, others]}, {at: 10s, heal: all}]"
    )

    assert list(result.leader_changes["cause"]) == ["partition"]
    assert "cause: partition" in " ".join(str(result).split())


@pytest.mark.parametrize("reason", ["released", "crashed", "end"])
def test_no_figure_depends_on_the_reason_for_stepping_down(
    reason: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    def on_expiry(contender: lease.Contender) -> None:
        contender.token = None
        contender.host.follow(reason)

    keys = "workload: {name: distributed-lock, hold: 5s}, faults: [{at: 1s, crash: servers, for: 6s}]"
    original = dict(run_with_short_timeout(SHORT_LEASE, keys).metrics)
    monkeypatch.setattr(lease.Contender, "on_expiry", on_expiry)

    assert dict(run_with_short_timeout(SHORT_LEASE, keys).metrics) == original


class Stall(Fault):
    nodes: Targets

    def begin(self, on: ActiveFault) -> None:
        for node in on.nodes:
            node.pause()
            on.at_end(node.resume)


class Watchdog(Fault):
    nodes: Targets

    def begin(self, on: ActiveFault) -> None:
        for node in on.nodes:
            node.crash("watchdog")
            on.at_end(node.start)


@pytest.mark.parametrize("fault", ["Stall", "Watchdog"])
def test_a_users_own_fault_meets_the_deviations_of_what_it_did(fault: str) -> None:
    result = run_with_short_timeout(
        "zookeeper", f"faults: [{{at: 1s, name: '{__name__}:{fault}', nodes: servers, for: 5s}}]"
    )

    assert [deviation.name for deviation in result.metrics.facts.end.deviations] == ["session-given-up"]


def test_the_connections_of_plain_raft_to_its_store_can_be_reset() -> None:
    result = run_with_short_timeout(
        "raft", "workload: external-store, faults: [{at: 1s, reset_connections: leader}]"
    )

    assert "were reset" in result.metrics.facts.of(FaultStarted)[0].event


# Figures count what their labels say ----------------------------------------------------------------


def test_reads_have_no_part_in_the_figures_of_writes() -> None:
    protocol = "raft, voter_stickiness: true, reads: lease"
    keys = "network: {latency: 10ms}, workload: {name: database-primary, rate: 5/s, reads: 80%}"
    metrics = run_with_short_timeout(protocol, keys + ", client_timeout: 30ms").metrics

    assert metrics["latency.p50"] == 4 * 0.01  # a read crosses two links
    assert metrics["failed_writes"] == 1


def test_nothing_of_the_first_election_counts_after_a_warm_up() -> None:
    protocol = {"name": "raft", "election_timeout": "150ms..160ms"}
    scenario = {"duration": "20s", "protocol": protocol, "network": {"latency": "15ms"}}
    names = "split_votes", "gaps.effective", "gaps.claimed.total"

    cold, warm = leadersim.run(scenario), leadersim.run(scenario | {"warm_up": "20s"})

    assert all(cold.metrics[name] for name in names)
    assert not any(warm.metrics[name] for name in names)


def test_each_leader_that_is_stale_at_the_end_has_lost_its_leadership() -> None:
    result = run_with_short_timeout(
        "raft, nodes: 5", "faults: [{at: 1s, isolate: leader}, {at: 9s, isolate: leader}]"
    )

    assert result.metrics["leadership_lost"] == 2


def test_the_hand_overs_of_the_warm_up_do_not_dilute_their_mean() -> None:
    keys = "workload: distributed-lock, faults: [{at: 1s, power_off: leader}], duration: 6s, warm_up: "
    short, long = (run_with_short_timeout("zookeeper", keys + warm_up).metrics for warm_up in ("2s", "30s"))

    name = "anomalies.hand_over.mean"
    assert long[name] == pytest.approx(short[name], rel=0.3)


def test_a_release_during_a_brief_pause_of_the_server_is_no_leader_change() -> None:
    pause = "{when: {event: leader_elected}, pause: servers, for: 300ms}"
    metrics = run_with_short_timeout(
        "lease", f"workload: {{name: distributed-lock, hold: 100ms}}, faults: [{pause}]"
    ).metrics

    assert metrics["leader_changes"] == 0
    assert (metrics["acquire_time"] or 0) > 0.15


@pytest.mark.parametrize(("limit", "outcome"), [("< 1s", "failed"), ("< 1h", "unknown")])
@pytest.mark.parametrize(
    ("workload", "wait"), [("distributed-lock", "hand_over"), ("config-updates", "staleness")]
)
def test_a_wait_that_never_ends_is_a_lower_bound(workload: str, wait: str, limit: str, outcome: str) -> None:
    keys = f"workload: {workload}, faults: [{{at: 1s, crash: contenders}}]"
    (check,) = list_expected(
        run_with_short_timeout("lease", f"{keys}, expect: {{anomalies.{wait}.max: {limit}}}").verdict
    )

    assert check.outcome == outcome
