"""Pass, fail or inconclusive, rule by rule."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import pytest

from analysis.measures.metrics import Metrics
from analysis.results.gathering import gather
from analysis.results.result import Result
from analysis.summary.verdict import Verdict
from analysis.verdict.check import CheckResult, Outcome
from analysis.verdict.many_runs import check_percentile
from leadersim._run.loading import from_dict
from sim.trace.expectation import Expectation
from sim.trace.records import (
    AnomalyTotal,
    BecameLeader,
    LastContact,
    LostLeadership,
    ReadyToServe,
    Record,
    RunStarted,
    Started,
    Violated,
    WriteReachedStore,
)
from sim.workloads.registry import LOST_WRITE_PERIOD
from tests.support.synthetic_runs import crash, crash_fault, elected, fault, recorded, run
from tests.support.verdicts import list_expected, list_failed_properties, list_reasons

SERVICE: list[Record] = [BecameLeader(6, "a", 1), ReadyToServe(10, "a", 1)]
EXPECTED = "unsafe_as_expected"
OUTCOME = {True: "ok", False: "failed", None: "unknown"}


def line(text: str) -> Expectation:
    """Return the condition written as "metric operator value"."""
    metric, operator, value = text.split()
    return Expectation(metric, operator, float(value), f"{operator} {value}")


def judge(metrics: Metrics, preconditions: Sequence[Expectation], expect: Sequence[Expectation]) -> Verdict:
    """Return the verdict on the run that these metrics measure."""
    result = metrics.facts.run
    assert isinstance(result, Result)
    return replace(result, preconditions=preconditions, expect=expect).verdict


def observe(found: Verdict, name: str) -> tuple[str, float | None]:
    """Return the outcome and the value of the only check with this name."""
    (check,) = (check for check in found.checks if check.name == name)
    return check.outcome, check.observed


def verdict(*events: Record, preconditions: str = "", expect: str = "") -> Verdict:
    """Return the verdict on a run in which a serves; conditions are separated by commas."""
    reached, expected = (
        [line(text) for text in lines.split(",") if text] for lines in (preconditions, expect)
    )
    return judge(Metrics(run(recorded(*SERVICE, *events))), reached, expected)


def violated(name: str, outside: str = "") -> Violated:
    """Return a violation."""
    return Violated(50, name, ("a", "b"), "term 3", outside)


def test_a_run_passes_if_all_its_conditions_hold() -> None:
    """The run passes, and its verdict has the measured values."""
    found = verdict(preconditions="leaderships >= 1", expect="highest_term == 1")

    assert found.status == "pass"
    assert observe(found, "highest_term") == observe(found, "leaderships") == ("ok", 1)


def test_a_stale_write_that_also_violates_a_property_is_one_finding() -> None:
    """The violation and the metric `stale_writes` report the same write."""
    stale = WriteReachedStore(50, "store", "a", 1, True, 2)
    found = judge(
        Metrics(run(recorded(*SERVICE, stale, violated("stale_write"), resources=("store",)))), (), ()
    )

    assert [finding.code for finding in found.findings].count("stale-write") == 1


def test_an_expectation_that_does_not_hold_fails() -> None:
    """The verdict has the condition, and the value that was measured."""
    found = verdict(expect="highest_term == 2")

    assert (found.status, list_reasons(found)) == ("fail", ("expectation-failed",))
    assert observe(found, "highest_term") == ("failed", 1)


def test_an_unmet_precondition_makes_a_run_inconclusive() -> None:
    """A precondition that does not hold makes a run inconclusive, unless it has failed."""
    missed = verdict(preconditions="leader_changes >= 1", expect="highest_term == 1")

    assert (missed.status, list_reasons(missed)) == ("inconclusive", ("precondition-failed",))
    assert observe(missed, "leader_changes") == ("unknown", 0)
    assert verdict(preconditions="leader_changes >= 1", expect="highest_term == 2").status == "fail"
    assert verdict(preconditions="latency.p50 < 1").status == "inconclusive"


def test_an_expectation_that_compared_nothing_is_inconclusive() -> None:
    """Without a client, there is no latency to compare."""
    found = verdict(expect="latency.p99 < 1,highest_term == 1")

    assert found.status == "inconclusive"
    assert list_reasons(found) == ("expectation-undecided",)
    assert observe(found, "latency.p99") == ("unknown", None)


def test_a_violation_fails_the_run() -> None:
    """A violation of safety or of liveness fails a run, and the verdict keeps its evidence."""
    found = verdict(violated("election_safety"))

    assert found.status == "fail"
    assert (list_reasons(found), list_failed_properties(found)) == (
        ("invariant-violated",),
        ("election_safety",),
    )
    assert found.violations == (violated("election_safety"),)
    assert verdict(violated("convergence")).status == "fail"


@pytest.mark.parametrize(
    ("expect", "status"),
    [
        ("", "fail"),
        ("violations == 0", "fail"),  # this counts only the violations within the assumptions
        ("violations.assumptions_broken == 0", "fail"),
        ("violations.assumptions_broken >= 1", EXPECTED),
        ("violations.assumptions_broken >= 0", EXPECTED),
    ],
)
def test_a_harmful_violation_beyond_the_assumptions_is_unsafe(expect: str, status: str) -> None:
    """The protocol did not guarantee to prevent it, but the harm is the same."""
    found = verdict(violated("exclusive_work", "a pause"), expect=expect)

    assert (found.status, found.violations) == (status, (violated("exclusive_work", "a pause"),))
    assert expect or list_reasons(found) == ("assumption-broken",)


@pytest.mark.parametrize("name", ["monotone_term", "token_order", "read_lease", "answer_order"])
def test_a_violation_beyond_the_assumptions_passes_if_it_did_no_harm(name: str) -> None:
    assert verdict(violated(name, "lying fsync")).status == "pass"
    assert verdict(violated(name)).status == "fail"


def test_expecting_violations_beyond_the_assumptions_allows_no_bug() -> None:
    """The same property was also violated while the assumptions held."""
    both = [violated("monotone_term"), violated("monotone_term", "lying fsync")]

    assert verdict(*both, expect="violations.assumptions_broken >= 1").status == "fail"
    assert list_reasons(verdict(*both))[0] == "invariant-violated"


@pytest.mark.parametrize(
    ("name", "metric", "status"),
    [
        ("election_safety", "violations.election_safety", EXPECTED),
        ("election_safety", "violations", EXPECTED),
        ("leader_completeness", "violations.leader_completeness", EXPECTED),
        ("convergence", "violations.convergence", "pass"),  # liveness is not safety
    ],
)
def test_a_violation_that_is_demanded_does_not_fail(name: str, metric: str, status: str) -> None:
    """A scenario that demonstrates a flaw is accepted when the flaw shows; `< 9` is no such demand."""
    assert verdict(violated(name), expect=f"{metric} >= 1").status == status
    assert verdict(violated(name), expect=f"{metric} < 9").status == "fail"


@pytest.mark.parametrize(
    ("broken", "outside", "status"),
    [
        ("stale_write", "", EXPECTED),
        ("fencing", "", "fail"),
        ("election_safety", "", "fail"),
        ("leader_completeness", "lying fsync", EXPECTED),
        ("convergence", "", "fail"),
    ],
)
def test_safety_allows_only_what_nobody_guarantees(broken: str, outside: str, status: str) -> None:
    """A store without a fence takes late writes from every protocol; the run need not measure anything."""
    protocol = {"name": "raft", "nodes": 3}
    scenario = {"warm_up": "0s", "name": "x", "duration": "1s", "protocol": protocol, "expect": "safety"}
    events = recorded(*SERVICE, violated(broken, outside))

    assert judge(Metrics(run(events)), [], from_dict(scenario).expect).status == status


def test_one_demanded_violation_does_not_allow_another() -> None:
    """Each property is demanded by its own name, unless any violation will do."""
    both = [violated("election_safety"), violated("monotone_term")]

    assert verdict(*both, expect="violations.election_safety >= 1").status == "fail"
    assert (
        verdict(*both, expect="violations.election_safety >= 1,violations.monotone_term >= 1").status
        == EXPECTED
    )


def test_expecting_one_harm_allows_no_other() -> None:
    """Two leaders of one term also violate election_safety, which must be expected by its own name."""
    twin: list[Record] = [LostLeadership(20, "a", 1, "x"), *elected(21, "b", 1), violated("election_safety")]
    lost = AnomalyTotal(50, "updates_lost", 1)

    assert verdict(*twin, expect="same_term >= 1").status == "fail"
    assert verdict(*twin, expect="violations.election_safety >= 1").status == "fail"
    assert verdict(*twin, expect="same_term >= 1,violations.election_safety >= 1").status == EXPECTED
    assert verdict(violated("log_matching"), lost, expect="lost_writes >= 1").status == "fail"


@pytest.mark.parametrize(("limit", "status"), [("< 1", EXPECTED), ("== 0", "fail"), ("<= 0", "fail")])
def test_a_limit_on_the_period_of_lost_writes_replaces_their_check_unless_it_is_zero(
    limit: str, status: str
) -> None:
    """A single lost write has a period of 0."""
    lost = AnomalyTotal(50, "updates_lost", 1), AnomalyTotal(50, LOST_WRITE_PERIOD, 0)

    assert verdict(*lost, expect=f"lost_write_period {limit}").status == status


def test_a_demanded_flaw_that_did_not_show_fails() -> None:
    """A scenario that is meant to show a flaw fails if the flaw does not occur."""
    assert verdict(expect="violations.election_safety >= 1").status == "fail"


@pytest.mark.parametrize(
    ("text", "ok"),
    [
        ("< 5e-8", False), ("<= 5e-8", False), ("== 5e-8", False), ("!= 5e-8", True), ("> 5e-8", True),
        (">= 1e-7", True), ("< 1e-7", False), ("<= 1e-7", None), ("< 2e-7", None), ("> 1e-7", None),
        ("== 2e-7", None), ("!= 2e-7", None),
    ],
)  # fmt: skip
def test_a_censored_time_is_compared_with_what_it_must_exceed(text: str, ok: bool | None) -> None:
    """Nobody led for the 1e-7 s of the run; if that does not decide the comparison, nothing does."""
    condition = line(f"startup_time {text}")
    found = judge(
        Metrics(run(recorded())), [], [condition, line("not_recovered == 1"), line("recovery_timeouts >= 0")]
    )

    assert observe(found, "startup_time") == (OUTCOME[ok], 1e-7)
    assert found.status == {True: "pass", False: "fail", None: "inconclusive"}[ok]


@pytest.mark.parametrize(
    ("events", "expect", "status"),
    [
        (crash(20, "a", 1), "", "fail"),
        (crash(20, "a", 1), "not_recovered == 1", "fail"),
        (crash(20, "a", 1), "not_recovered == 1,recovery_timeouts == 1", "pass"),
        (crash(20, "a", 1), "not_recovered <= 1", "fail"),
        ([*crash(20, "a", 1), *crash(20, "b")], "", "inconclusive"),
        ([*crash(20, "a", 1), *crash(20, "b")], "not_recovered == 1", "pass"),
        ([*crash(20, "a", 1), *crash(20, "b"), violated("monotone_term")], "", "fail"),
        ([replace(fault(20, 0, "crash"), missed=True)], "", "inconclusive"),
        ([replace(fault(20, 0, "crash"), missed=True, random=True)], "", "inconclusive"),
        ([replace(fault(20, 0, "crash"), missed=True), fault(30, 0, "crash", "b")], "", "pass"),
    ],
)
def test_a_run_without_recovery_or_with_a_missed_fault_does_not_pass(
    events: list[Record], expect: str, status: str
) -> None:
    """It fails if a leader was possible, and is inconclusive otherwise, unless the scenario expects it."""
    assert verdict(*events, expect=expect).status == status


def check_median(events: Sequence[Record], text: str) -> tuple[str, float | None]:
    """Return the outcome and the value of an expectation on the median, over five runs with these events."""
    condition = replace(line(text), percentile="p50")
    start, *others = recorded(*events)
    assert isinstance(start, RunStarted)
    results = [run([replace(start, seed=seed), *others], expect=[condition]) for seed in range(5)]
    (summary,) = gather(results)._summaries
    (check,) = summary.limits
    return check.outcome, check.observed


def test_a_percentile_is_over_the_longest_election_of_each_run() -> None:
    """The first fault is followed by elections of 2, 3 and 9, and the second by one of 5."""
    events = list(SERVICE)
    for term, (number, duration) in enumerate([(0, 2), (0, 3), (0, 9), (1, 5)], start=1):
        at = 20 * term
        events += [*crash_fault(at, "a", term, number), Started(at, "a", term)]
        events += elected(at + duration, "a", term + 1)

    assert check_median(events, "election_time < 6e-9") == ("failed", 9e-9)


def check_values(text: str, percentile: str, values: Sequence[float], handovers: int = 0) -> CheckResult:
    """Check a percentile of runs with these values. The first `handovers` of them had no failover."""
    condition = replace(line(text), percentile=percentile)
    of_runs = []
    for seed, value in enumerate(values):
        outcome: Outcome = "ok" if condition.holds(value) else "failed"
        check = CheckResult(condition.name, "expect", outcome, observed=value)
        of_runs.append(check._replace(is_handover=seed < handovers))
    return check_percentile(condition, of_runs)


def test_a_p95_is_the_57th_of_60_runs_counted_from_the_best() -> None:
    values = [number / 100 for number in range(1, 61)]

    assert check_values("downtime < 1", "p95", values).observed == 0.57
    assert check_values("availability > 0.01", "p95", values).observed == 0.04
    assert check_values("downtime < 1", "p95", values[:59]).reason == "too-few-runs"


@pytest.mark.parametrize(
    ("limit", "handovers", "outcome"), [(1, 3, "unknown"), (0.01, 3, "failed"), (1, 0, "ok"), (1, 5, "ok")]
)
def test_runs_with_only_handovers_cannot_make_up_for_slow_failovers(
    limit: float, handovers: int, outcome: str
) -> None:
    check = check_values(f"election_time < {limit}", "p50", [0.05, 0.05, 0.05, 3, 3], handovers)

    assert check.outcome == outcome


@pytest.mark.parametrize(("limit", "status"), [("<= 15e-9", "pass"), ("< 15e-9", "fail")])
def test_a_limit_covers_a_change_without_a_cause(limit: str, status: str) -> None:
    events = [LastContact(20, "a", 15), LostLeadership(20, "a", 1, "x"), *elected(30, "b", 2)]

    assert verdict(*events, expect=f"election_time {limit}").status == status


SLOW = fault(20, 1, "degrade", "a", "b", "c")
FAILOVER = [*crash_fault(40, "a", 1), *elected(49, "b", 2)]
"""One outage of 9 units, which leaves an availability of 90 %."""


@pytest.mark.parametrize(
    ("text", "ok"),
    [
        ("downtime < 1", None), ("downtime < 9e-9", False), ("downtime >= 9e-9", True),
        ("availability >= 0.8", None), ("availability >= 0.95", False), ("availability < 0.95", True),
        ("outages == 1", None), ("outages == 0", False), ("longest_outage < 1", None),
        ("gaps.claimed.total < 1", True), ("failover_time < 1", True),
    ],
)  # fmt: skip
def test_without_a_workload_a_slow_network_may_hide_further_outages(text: str, ok: bool | None) -> None:
    """A condition is decided only if no such outage could change the answer."""
    found = verdict(SLOW, *FAILOVER, expect=text)

    assert list_expected(found)[0].outcome == OUTCOME[ok]
    assert found.status == {True: "pass", False: "fail", None: "inconclusive"}[ok]


@pytest.mark.parametrize(
    ("faults", "cluster", "status"),
    [
        pytest.param([], {}, "pass", id="only a crash"),
        pytest.param([fault(20, 1, "clock", "a")], {}, "pass", id="a clock"),
        pytest.param([replace(SLOW, missed=True, random=True)], {}, "pass", id="missed"),
        pytest.param([fault(20, 1, "disk", "c")], {}, "inconclusive", id="a disk"),
        pytest.param([], {"background_faults": True}, "inconclusive", id="background faults"),
        pytest.param([SLOW], {"resources": "r"}, "pass", id="a store"),
        pytest.param([SLOW], {"resources": "c", "contenders": "ab"}, "pass", id="a server as store"),
    ],
)
def test_a_workload_is_needed_only_for_faults_whose_harm_is_not_recorded(
    faults: list[Record], cluster: dict[str, Any], status: str
) -> None:
    writes = 50 if "resources" in cluster else 0
    result = run(recorded(*SERVICE, *faults, *FAILOVER, **cluster), writes_accepted=writes)

    assert judge(Metrics(result), [], [line("downtime < 1"), line("missed_faults >= 0")]).status == status


def test_a_condition_on_no_metric_is_refused() -> None:
    """A typing error must not pass as an expectation."""
    with pytest.raises(KeyError):
        verdict(expect="elektions == 1")


@pytest.mark.parametrize(
    ("demand", "status"),
    [
        ("", "fail"),
        ("leaderships >= 1", "fail"),
        ("same_term > 0", "fail"),
        ("same_term > 0,split_brain_time > 0", EXPECTED),
        ("violations.election_safety >= 1", "fail"),  # this run has no such record
    ],
)
def test_damage_fails_a_run_unless_it_is_expected(demand: str, status: str) -> None:
    """Two leaders in one term; no checker has reported a violation."""
    found = verdict(BecameLeader(20, "b", 1), LostLeadership(30, "b", 1, "x"), expect=demand)

    assert found.status == status
    assert demand or "same-term" in list_reasons(found)
