"""The summary of hand-made runs, and the comparison of several summaries."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import Any

import pytest

from analysis.measures.columns import rows_of
from analysis.measures.distribution import Distribution, Observed
from analysis.measures.verdict import judge
from analysis.summary.comparison import Comparison
from analysis.summary.events import events
from analysis.summary.summary import SUMMARY_METRICS, TABLES, Summary
from leadersim import Result
from protocols.api import MS
from sim.trace.expectation import Condition
from sim.trace.records import (
    AnomalyTotal,
    BoundMeasured,
    Followed,
    Paused,
    ProcessRaised,
    Record,
    Resumed,
    RunEnded,
    Started,
    Violated,
    WriteJudged,
)
from tests.support.cli_fakes import S, all_started, begun, result
from tests.support.handmade_runs import crash, crash_fault, elected, fault


def ten_seconds(*happened: Record, seed: int = 0, **start: Any) -> Result:
    """Return a run in which n1 leads from 1 s on."""
    first = replace(begun(), **start)
    stores = [Started(0, store, 0) for store in first.resources]
    records = [first, *all_started(), *stores, *elected(S, "n1", 1), *happened]
    return result([*records, RunEnded(10 * S, "duration")], seed=seed)


def failover(duration_ns: int | None, at_ns: int = 4 * S, number: int = 0) -> list[Record]:
    """Return a crash of n1, and its successor unless the duration is None."""
    successor = [] if duration_ns is None else elected(at_ns + duration_ns, "n2", 2)
    return [fault(at_ns, number, "crash", "n1"), *crash(at_ns, "n1", 1), *successor]


def summary_of(
    happened: Callable[[int], Iterable[Record]], runs: int, name: str = "raft", expect: Any = (), **start: Any
) -> Summary:
    """Return the summary of runs whose events depend on the seed. A `name` with "=" is a varied setting."""
    varied = dict([name.split("=")]) if "=" in name else {}
    summary = Summary("toy", "raft" if varied else name, varied, expect)
    for seed in range(runs):
        one = ten_seconds(*happened(seed), seed=seed, **start)
        summary.add(rows_of(one.metrics, judge(one, (), expect, among_many=True), SUMMARY_METRICS, TABLES))
    return summary


PAUSE = [fault(2 * S, 0, "pause", "n1"), Paused(2 * S, "n1"), *elected(4 * S, "n2", 2), Resumed(5 * S, "n1")]
SPLIT = [*PAUSE, Followed(7 * S, "n1", 1, "lease lost")]


def test_reassurance_needs_the_whole_summary() -> None:
    """A violation takes it away, although the leader was never lost."""
    violation = Violated(8 * S, "log_matching", ("n1",), "entry 3 differs", "")

    assert ten_seconds().summary.headline == "No outage: the cluster never lost its leader."
    assert "never lost" not in str(ten_seconds(violation).summary)
    assert ten_seconds(faults=("crash of n2",)).summary.headline == "No fault struck."


def test_one_run_names_the_cause_the_duration_and_the_period() -> None:
    """The period of the availability begins with the first leader."""
    run = ten_seconds(*failover(900 * MS), faults=("crash of the leader",))

    assert run.summary.lines == [
        "Election time after crash of the leader: 0.90 s. Failover time: 0.90 s.",
        "Downtime 0.90 s in 9.0 s (availability 90%).",
    ]
    assert [event.effect for event in events(run.metrics.facts)] == ["n2 elected after 0.90 s"]


def test_an_unrecovered_outage_is_never_a_duration() -> None:
    """Only the downtime, which ends with the scenario, has the 6 s."""
    summary = ten_seconds(*failover(None)).summary

    assert summary.headline.startswith("The cluster did not recover")
    assert [finding.kind for finding in summary.findings if "6.0 s" in finding.text] == ["availability"]
    assert summary.mean("failover_time") is None


def test_all_serious_findings_are_in_the_first_three_lines() -> None:
    """There are five of them here, in the order of severity."""
    happened = [
        *SPLIT, WriteJudged(7 * S, "r1", "n1", 1, True, 2), Violated(8 * S, "log_matching", ("n1",), "x", ""),
        *crash(9 * S, "n2", 2), ProcessRaised(9 * S, "n2", "KeyError", "'k'", "frames", True),
        AnomalyTotal(10 * S, "jobs_missed", 4),
    ]  # fmt: skip
    summary = ten_seconds(*happened, resources=("r1",)).summary
    head = " ".join(summary.lines[:3])
    positions = [
        head.index(word) for word in ("KeyError", "log_matching", "1 stale write", "Split brain", "recover")
    ]

    assert positions == sorted(positions)
    assert "4 missed jobs" in head


def test_fenced_split_brain_is_reported_but_passes() -> None:
    """The summary says how many writes the store rejected."""
    rejected = [*PAUSE, WriteJudged(6 * S, "r1", "n1", 1, False, 2), SPLIT[-1]]
    fenced = ten_seconds(*rejected, resources=("r1",), fenced=True).summary

    assert fenced.headline == "Split brain for 2.0 s. The store checks fencing tokens, and rejected 1 write."
    assert (fenced.status, fenced.objection) == ("pass", "")
    assert ten_seconds(*SPLIT, quorum="to_elect").summary.status == "fail"


def test_a_stale_raft_leader_is_not_split_brain() -> None:
    """It cannot commit. The margins come last."""
    summary = ten_seconds(*SPLIT, BoundMeasured(10 * S, "pause", 4 * S, None, 3 * S, "n1")).summary

    assert (summary.status, summary.runs_with("split_brain_incidents")) == ("pass", 0)
    assert "for 3.0 s (stale leader)" in summary.lines[-2]
    assert summary.lines[-1] == "Safety margins used: pause 3.0 s (limit 4.0 s)."


@pytest.mark.parametrize(
    ("runs", "shown"),
    [(29, ["p50", "max"]), (30, ["p50", "p90", "max"]), (300, ["p50", "p90", "p99", "max"])],
)
def test_high_percentiles_need_enough_runs(runs: int, shown: list[str]) -> None:
    """With fewer, a note says how many."""
    summary = summary_of(lambda seed: failover(S), runs)

    assert summary.table[0][2:-1] == shown
    assert any("p99 needs 300" in note for note in summary.notes) == (runs < 300)


def test_each_fault_has_its_own_row() -> None:
    """A short failover is not pooled with a long one."""
    summary = summary_of(
        lambda seed: failover((1 + 4 * (seed % 2)) * S, number=seed % 2), 4, faults=("x", "y")
    )

    assert [row[:4] for row in summary.table[1:5]] == [
        ["election time after x", "2", "1.0 s", "1.0 s"],
        ["failover time after x", "2", "1.0 s", "1.0 s"],
        ["election time after y", "2", "5.0 s", "5.0 s"],
        ["failover time after y", "2", "5.0 s", "5.0 s"],
    ]
    assert summary.percentile("failover_time", "p50") == Observed(5)


def test_percentiles_are_over_changes_and_not_over_runs() -> None:
    """Each run has two failovers of 1 s and one of 2 s, after the same fault."""
    happened: list[Record] = []
    for term, duration_ns in enumerate([S, S, 2 * S], start=1):
        at_ns = 2 * term * S
        happened += [*crash_fault(at_ns, "n1", term), Started(at_ns, "n1", term)]
        happened += elected(at_ns + duration_ns, "n1", term + 1)
    summary = summary_of(lambda seed: happened, 3)

    assert summary.percentile("failover_time", "p50") == Observed(1)


@pytest.mark.parametrize(("hit_in", "status"), [({1}, "pass"), (set(), "inconclusive")])
def test_a_random_fault_must_hit_in_some_run_of_a_sweep(hit_in: set[int], status: str) -> None:
    def happened(seed: int) -> list[Record]:
        return [replace(fault(4 * S, 0, "disk", "n2"), random=True, missed=seed not in hit_in)]

    assert summary_of(happened, 3).status == status


@pytest.mark.parametrize(
    ("observations", "p50"),
    [
        ([(1, False), (2, False), (9, True)], (2, False)),
        ([(1, False), (8, True), (9, True)], (8, True)),
        ([(1, True), (2, False), (3, False)], (2, True)),
    ],
)
def test_a_percentile_is_censored_if_a_censored_value_could_raise_it(
    observations: list[tuple[int, bool]], p50: tuple[int, bool]
) -> None:
    """In the last case the short censored value may in truth be the longest."""
    row = Distribution("x", "seconds", {seed: [Observed(*pair)] for seed, pair in enumerate(observations)})

    assert row.percentile("p50") == p50
    assert row.format(row.percentile("max")).startswith("> ")


@pytest.mark.parametrize(
    ("limit", "runs", "status"), [(2.8, 30, "pass"), (2.7, 30, "fail"), (9, 29, "inconclusive")]
)
def test_an_expectation_on_a_percentile(limit: float, runs: int, status: str) -> None:
    """Of 0.1 s, 0.2 s ... 3.0 s, the nearest-rank p90 is the 27th."""
    condition = Condition("failover_time", "<", limit, f"< {limit}s", percentile="p90")
    summary = summary_of(lambda seed: failover((seed + 1) * 100 * MS), runs, expect=[condition])

    assert (summary.status, summary.verdicts["pass"]) == (status, runs)
    assert ("failover_time.p90" in summary.verdict_line) == (status != "pass")


# Comparisons --------------------------------------------------------------------------------------


def taking(name: str, base_ms: int, runs: int = 100, sign: int = 1) -> Summary:
    """Return runs whose failovers take `base_ms`, alternately 50 ms more and less."""
    return summary_of(lambda seed: failover((base_ms + sign * 50 * (-1) ** seed) * MS), runs, name)


def test_a_configuration_that_fails_once_is_shown_but_not_ranked() -> None:
    """It has the least downtime."""
    risky = summary_of(lambda seed: failover(None, 9 * S) if seed == 3 else [], 10, "risky")
    comparison = Comparison([risky, taking("slow", 3000, 10), taking("fast", 1000, 10)], "compare")

    assert [summary.protocol for summary in comparison.best] == ["fast"]
    assert comparison.lines[1] == "Did not recover: risky."
    assert [row[-1] for row in comparison.table[1:]] == ["not ranked", "", "best"]


@pytest.mark.parametrize("runs", [10, 100])
def test_a_tie_is_called_a_tie(runs: int) -> None:
    """Each is faster in half of the runs."""
    comparison = Comparison([taking("a", 1000, runs), taking("b", 1001, runs, -1)], "compare")

    assert comparison.headline.startswith("a and b tie")


def test_tune_recommends_nothing_without_an_effect_or_enough_runs() -> None:
    """With both, it warns that crashes alone favour the shortest timeout."""
    short, long = "protocol.ttl=1s", "protocol.ttl=2s"
    useful = Comparison([taking(short, 1000), taking(long, 2000)], "tune")

    assert Comparison([taking(short, 1000), taking(long, 1000)], "tune").best == []
    assert Comparison([taking(short, 1000, 99), taking(long, 2000, 99)], "tune").status == "inconclusive"
    assert useful.headline.startswith("Use ttl=1s")
    assert "nothing that a short timeout would suffer from" in useful.lines[1]


def test_tune_shows_the_needless_failovers_of_a_short_timeout() -> None:
    """The short timeout still has less downtime."""
    needless = [Followed(8 * S, "n2", 2, "timeout"), *elected(8 * S + 100 * MS, "n3", 3)]
    short = summary_of(lambda seed: [*failover(S), *needless], 100, "protocol.ttl=1s")

    assert Comparison([short, taking("protocol.ttl=2s", 2000)], "tune").lines[1] == (
        "It loses its leader 2 times per run, against 1 with ttl=2s."
    )


def test_a_tie_goes_to_the_configuration_without_anomalies() -> None:
    """Missed jobs do not fail a run."""
    missing = summary_of(lambda seed: [AnomalyTotal(10 * S, "jobs_missed", 1)], 5, "a")
    complete = summary_of(lambda seed: [AnomalyTotal(10 * S, "jobs_missed", 0)], 5, "b")

    assert Comparison([missing, complete], "compare").headline.endswith("but has no missed jobs.")
