"""Assumptions decide who is blamed, and never what is observed."""

import pytest

import leadersim
from analysis.render.lanes import first_anomalies
from analysis.results.result import Result
from analysis.summary.summary import Summary
from leadersim._cases.oracle import first_finding
from sim.attempt import attempt
from sim.kernel.recorder import LEVELS
from sim.kernel.run_limits import EVENTS_MAX
from sim.trace.records import Violated
from tests.support.answers import finding_of
from tests.support.scenarios import scenario_file
from tests.support.short_scenarios import list_codes
from tests.support.verdicts import list_reasons

SLOW_READ_LEASE = """
duration: 16s
protocol:
  {name: raft, nodes: 3, election_timeout: [1s, 1200ms], heartbeat_interval: 100ms, reads: lease,
   check_quorum: true, voter_stickiness: true}
network: {latency: {uniform: [1ms, 3ms]}}
workload: {name: database-primary, rate: 50/s, reads: 80%, keys: 1}
faults:
  - {at: 5s, clock: {of: leader, rate: -50%}}
  - {at: 10s, partition: [[leader, c1], [others, c2]], for: 5s}
"""
SLOW_SESSION = """
duration: 50s
protocol: {name: zookeeper, tick_time: 200ms, max_session_timeout: 20s}
network: {latency: {uniform: [1ms, 3ms]}}
faults:
  - {at: 10s, clock: {of: leader, rate: -50%}}
  - {at: 20s..24s, partition: [[leader], [servers]], for: 20s}
"""
MUST_TOLERATE = "must_tolerate={clock_rate: 60%}"


def run_text(text: str, *overrides: str) -> Result:
    return leadersim.run(leadersim.loads(text), overrides=overrides)


def test_stale_reads_fail_a_run_beyond_the_assumptions_which_are_named() -> None:
    result = run_text(SLOW_READ_LEASE)

    assert list_reasons(result.verdict) == ("stale-read",)
    assert {violation.property for violation in result.violations} >= {"read_lease", "linearizability"}
    assert result.metrics["violations"] == 0
    assert finding_of(result._summary, "reads-not-guaranteed").fields["measured"] == "50%"


@pytest.mark.slow
def test_stale_reads_are_the_same_at_every_trace_level_and_in_a_sweep() -> None:
    scenario = leadersim.loads(SLOW_READ_LEASE)
    summary = leadersim.sweep(scenario, seeds=2, jobs=1)._summary
    assert isinstance(summary, Summary)

    for level in LEVELS:
        result = leadersim.run(scenario, seed=1, trace=level)
        assert result.metrics["stale_reads"] == summary.values("stale_reads")[1]
        assert result.verdict.status == summary.status == "fail"


def test_expecting_stale_reads_allows_no_violation_that_counts() -> None:
    expect = "expect={stale_reads: '>= 1'}"

    assert run_text(SLOW_READ_LEASE, expect).status == "unsafe_as_expected"
    assert run_text(SLOW_READ_LEASE, expect, MUST_TOLERATE).status == "fail"


def test_a_read_lease_that_lasts_too_long_passes_if_nobody_reads() -> None:
    result = run_text(SLOW_READ_LEASE, "workload.reads=0%")

    assert [violation.property for violation in result.violations] == ["read_lease"]
    assert result.metrics["stale_reads"] is None
    assert result.verdict.status == "pass"


@pytest.mark.parametrize("harmless", ["protocol.reads=read_index", "faults.0.clock.rate=-100ppm"])
def test_reads_within_the_assumptions_raise_no_alarm(harmless: str) -> None:
    result = run_text(SLOW_READ_LEASE, harmless)

    assert result.metrics["stale_reads"] == 0
    assert not any(finding.is_serious for finding in result.findings)


def test_reads_that_are_declared_as_possibly_stale_are_counted_and_pass() -> None:
    file = scenario_file("cut-off-leader-unsafe-lease")
    result = leadersim.run(file, overrides=["expect={}", MUST_TOLERATE])

    assert finding_of(result._summary, "declared-stale-read").fields["count"] > 0
    assert result.verdict.status == "pass"
    assert leadersim.run(file, overrides=["expect={stale_reads: 0}"]).verdict.status == "fail"


@pytest.mark.parametrize("text", [SLOW_READ_LEASE, SLOW_SESSION], ids=["raft", "zookeeper"])
def test_must_tolerate_widens_the_bound_of_a_single_property(text: str) -> None:
    assert run_text(text, "expect=safety").verdict.status == "unsafe_as_expected"
    assert list_reasons(run_text(text, "expect=safety", MUST_TOLERATE).verdict) == ("invariant-violated",)


def test_must_tolerate_creates_no_guarantee() -> None:
    result = run_text(SLOW_SESSION, "protocol.recipe=kazoo", "expect=safety", MUST_TOLERATE)

    assert result.verdict.status == "unsafe_as_expected"


@pytest.mark.parametrize("text", [SLOW_READ_LEASE, SLOW_SESSION], ids=["raft", "zookeeper"])
def test_the_fuzzer_judges_only_within_the_assumptions(text: str) -> None:
    assert first_finding(attempt(leadersim.loads(text), 1, EVENTS_MAX)) is None


def test_a_fenced_zookeeper_passes_under_a_pause() -> None:
    pause = "faults=[{at: 10s, pause: leader, for: 20s}]"
    result = run_text(SLOW_SESSION, pause, "workload={name: external-store, rate: 2/s, fenced: true}")

    assert result.metrics["violations.exclusive_leadership"] == 1
    assert result.verdict.status == "pass"


def test_liveness_is_not_demanded_where_it_is_not_guaranteed() -> None:
    result = run_text(
        "{duration: 3s, protocol: {name: raft, membership: joint}, liveness: {heal_at: 1s, within: 1s}}",
        MUST_TOLERATE,
    )

    assert result.metrics["violations.convergence"] is None


@pytest.mark.parametrize(
    ("protocol", "fault", "concerned", "unconcerned"),
    [
        ("{name: lease, time: statement}", "clock: {of: NODE, step: -25s}", "s1", "n1"),
        ("{name: lease, time: client, unsafe: true}", "clock: {of: NODE, step: 1s}", "n1", "s1"),
        ("kubernetes", "clock: {of: NODE, rate: 20%}", "n1", "s1"),
        ("kubernetes", "pause: NODE, for: 1s", "n1", "s1"),
        ("lock-server", "pause: NODE, for: 1s", "n1", "s1"),
    ],
)
def test_an_assumption_concerns_only_its_roles(
    protocol: str, fault: str, concerned: str, unconcerned: str
) -> None:
    text = f"{{duration: 20s, protocol: {protocol}, faults: [{{at: 10s, {fault}}}]}}"

    assert "safety-not-guaranteed" in list_codes(run_text(text.replace("NODE", concerned)))
    assert "safety-not-guaranteed" not in list_codes(run_text(text.replace("NODE", unconcerned)))


def test_a_picture_marks_no_violation_that_the_verdict_passes_over() -> None:
    result = run_text(SLOW_READ_LEASE, "workload.reads=0%")

    assert result.violations
    assert result.verdict.status == "pass"
    assert first_anomalies(result.records) == []


@pytest.mark.soak
def test_explain_cures_stale_lease_reads_with_reads_that_need_no_clock() -> None:
    assert leadersim.explain(leadersim.loads(SLOW_READ_LEASE)).mitigations == ["protocol.reads=read_index"]


LOST_PING = """
warm_up: 0s
duration: 40s
protocol: {name: zookeeper, tick_time: 200ms, session_timeout: 20s, max_session_timeout: 20s}
network: {latency: 1ms}
clocks: {drift: {contenders: -9%, servers: 9%}}
faults:
  - {when: {event: received, message: client_pong, node: leader}, isolate: s1, for: 30s}
"""


def test_a_ping_that_a_follower_answered_but_never_reported_is_beyond_the_assumptions() -> None:
    """The client counts 20 s on a slow clock from the last ping that the leader knows of, on a fast one."""
    results = (leadersim.run(leadersim.loads(LOST_PING), seed=seed) for seed in range(10))
    violation = next(each for result in results for each in result.records if type(each) is Violated)

    assert violation.property == "exclusive_leadership"
    assert "never learned of the last ping" in violation.broken_assumption


@pytest.mark.parametrize(("factor", "counts_as_pause"), [("2x", False), ("50000x", True)])
def test_backlog_of_a_slowed_node_is_a_pause_only_if_it_is_long(factor: str, counts_as_pause: bool) -> None:
    """A message normally takes 10 µs, so these hold one up for 20 µs and 0.5 s. The threshold is 0.1 s."""
    fault = f"{{at: 1s, slow: leader, factor: {factor}, for: 5s}}"
    result = run_text(f"{{duration: 10s, protocol: {{name: lease, timeout: 9s}}, faults: [{fault}]}}")
    (longest_s,) = result.assumptions.query("bound == 'pause'")["measured"]

    assert longest_s >= 0.5 if counts_as_pause else longest_s == 0
