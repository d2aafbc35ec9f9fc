"""The summary of synthetic runs, and the comparison of several summaries."""

from dataclasses import replace

import pytest

from analysis.compare.comparison import Comparison
from analysis.formatting import format_percent, format_seconds
from analysis.measures.distribution import Distribution, Observed
from analysis.render import Section, Table
from analysis.summary.events import events
from analysis.summary.summary import Summary
from protocols.api import MS
from sim.trace.client_stats import OperationTally
from sim.trace.expectation import Expectation
from sim.trace.records import (
    AnomalyTotal,
    BecameLeader,
    BoundMeasured,
    LostLeadership,
    Paused,
    ProcessRaised,
    ReadyToServe,
    Record,
    Resumed,
    Started,
    Violated,
    WriteReachedStore,
)
from tests.support.answers import figures_of, finding_of, main_table, serious_codes
from tests.support.cli_fakes import S
from tests.support.synthetic_runs import crash, crash_fault, elected, fault
from tests.support.synthetic_summaries import failover, summary_of, ten_seconds

PAUSE = [fault(2 * S, 0, "pause", "n1"), Paused(2 * S, "n1"), *elected(4 * S, "n2", 2), Resumed(5 * S, "n1")]
SPLIT = [*PAUSE, LostLeadership(7 * S, "n1", 1, "lease lost")]


def conclusion(summary: Summary | Comparison) -> str:
    """Return the sentences that follow the verdict."""
    found = summary.answer().conclusion
    assert found is not None
    return found.sentences


def test_a_violation_or_a_lack_of_faults_changes_the_conclusion_of_a_quiet_run() -> None:
    """A violation takes it away, although the leader was never lost."""
    violation = Violated(8 * S, "log_matching", ("n1",), "entry 3 differs", "")
    untested = ten_seconds(faults=("crash of n2",), random_faults=(0,))._summary

    assert conclusion(ten_seconds()._summary).startswith("Nothing unsafe happened.")
    assert "Nothing unsafe happened." not in conclusion(ten_seconds(violation)._summary)
    assert (serious_codes(untested), untested.status) == (["fault-missed"], "inconclusive")


def test_one_run_names_the_cause_the_duration_and_the_period() -> None:
    """The period of the availability begins with the first leader."""
    run = ten_seconds(*failover(900 * MS), faults=("crash of the leader",))
    (event,) = events(run.metrics.facts)

    assert figures_of(run._summary) == {
        "election time": ["0.90 s"],
        "split brain": ["none"],
        "availability": [f"{format_percent(0.9)} (down for {format_seconds(0.9)} of {format_seconds(9)})"],
    }
    assert (event.at_ns, event.what) == (4 * S, run.metrics.facts.faults[0].start.event)
    assert event.effects == (f"downtime {format_seconds(0.9)}", "n2 leads")


def test_an_unrecovered_outage_is_never_a_duration() -> None:
    """Only the downtime, which ends with the scenario, has the 6 s."""
    summary = ten_seconds(*failover(None))._summary

    assert "not-recovered" in serious_codes(summary)
    assert [label for label, lines in figures_of(summary).items() if "6.0 s" in str(lines)] == [
        "availability"
    ]
    assert finding_of(summary, "not-recovered").fields["duration"] == 6
    assert summary.mean("failover_time") is None


def test_all_serious_findings_are_shown_in_the_order_of_severity() -> None:
    """None hides another. Those that are a row of the figures are not repeated."""
    happened = [
        *SPLIT, WriteReachedStore(7 * S, "r1", "n1", 1, True, 2),
        Violated(8 * S, "monotone_term", ("n1",), "x", ""),
        *crash(9 * S, "n2", 2), ProcessRaised(9 * S, "n2", "KeyError", "'k'", "frames", True),
        AnomalyTotal(10 * S, "jobs_missed", 4),
    ]  # fmt: skip
    summary = ten_seconds(*happened, resources=("r1",))._summary
    screen = " ".join(str(summary).split())

    assert serious_codes(summary) == [
        "invariant-violated", "stale-write", "split-brain", "uncaught-exception", "not-recovered",
        "missed-job",
    ]  # fmt: skip
    assert finding_of(summary, "missed-job").fields["count"] == 4
    assert [screen.count(each.text) for each in summary.findings if each.is_serious] == [1, 0, 0, 1, 1, 0]
    assert all(row in screen for row in ("writes 1 stale", "s, unfenced", "missed jobs: 4"))


def test_fenced_split_brain_is_reported_but_passes() -> None:
    """The summary says how many writes the store rejected."""
    rejected = [*PAUSE, WriteReachedStore(6 * S, "r1", "n1", 1, False, 2), SPLIT[-1]]
    fenced = ten_seconds(*rejected, resources=("r1",), fenced=True)._summary

    assert fenced.main_finding == finding_of(fenced, "fenced-split-brain")
    assert fenced.main_finding.fields == {"duration": 2, "incidents": 1, "rejected": 1}
    assert fenced.status == "pass"
    assert ten_seconds(*SPLIT, needs_quorum_to_serve=False).status == "fail"


@pytest.mark.parametrize("runs", [1, 3])
@pytest.mark.parametrize(
    ("happened", "reason"),
    [
        (SPLIT, "because the store is fenced"),
        ([AnomalyTotal(10 * S, "jobs_run_twice", 2)], "which the scenario does not forbid"),
    ],
)
def test_a_pass_in_spite_of_a_problem_says_why_and_is_not_called_safe(
    happened: list[Record], reason: str, runs: int
) -> None:
    summary = summary_of(lambda seed: happened, runs, resources=("r1",), fenced=True)

    assert summary.status == "pass"
    assert reason in conclusion(summary)
    assert "Nothing unsafe" not in conclusion(summary)


def test_a_mean_is_not_among_the_percentiles() -> None:
    """Each run is without a leader for one of nine seconds."""
    summary = summary_of(lambda seed: failover(S), 3)

    assert "availability" not in str(main_table(summary).rows)
    assert f"The mean availability was {8 / 9:.0%}." in str(summary)


def test_a_stale_raft_leader_is_not_split_brain() -> None:
    """It cannot commit."""
    summary = ten_seconds(*SPLIT, BoundMeasured(10 * S, "pause", 4 * S, None, 3 * S, "n1"))._summary

    assert (summary.status, summary.runs_with("split_brain_incidents")) == ("pass", 0)
    assert figures_of(summary)["split brain"] == [
        "none; a replaced leader did not step down, but could not commit"
    ]


def test_a_censored_expectation_says_how_long_was_waited() -> None:
    """The leader crashes at 4 s, and has no successor at 10 s."""
    condition = Expectation("failover_time", "<", 1, "< 1s")
    summary = replace(ten_seconds(*failover(None)), expect=(condition,))._summary

    assert finding_of(summary, "expectation-failed").fields["measured"] == "> 6s"


SLOW = fault(2 * S, 1, "degrade", "n1", "n2", "n3")


def test_a_limit_that_only_a_workload_could_decide_says_so() -> None:
    run = ten_seconds(SLOW, clients=())
    summary = replace(run, expect=(Expectation("downtime", "<", 9, "< 9s"),))._summary

    assert (summary.status, summary.main_finding) == ("inconclusive", finding_of(summary, "needs-workload"))
    assert (run.status, "time with a leader" in str(run._summary)) == ("pass", True)


@pytest.mark.parametrize(
    ("slow_in", "limit", "status", "code"),
    [
        (set(), 2, "pass", None),
        ({1, 2}, 2, "pass", None),
        ({1, 2, 3}, 2, "inconclusive", "needs-workload"),
        ({1}, 1, "fail", "expectation-failed"),
    ],
)
def test_a_percentile_of_downtime_needs_a_workload_if_enough_runs_do_to_move_it(
    slow_in: set[int], limit: int, status: str, code: str | None
) -> None:
    """Each run is without a leader for 1 s."""

    def happened(seed: int) -> list[Record]:
        return [SLOW, *failover(S)] if seed in slow_in else failover(S)

    condition = Expectation("downtime", "<", limit, f"< {limit}s", percentile="p50")
    summary = summary_of(happened, 5, expect=[condition], clients=())

    assert (summary.status, serious_codes(summary)) == (status, [code] if code else [])


@pytest.mark.parametrize(
    ("requests", "happened", "interval"), [(5, failover(S), 2), (10, failover(S), None), (5, [], None)]
)
def test_requests_are_rare_if_a_fault_meets_only_one_in_two_client_timeouts(
    requests: int, happened: list[Record], interval: int | None
) -> None:
    """One client sends them in 10 s, and the timeout is 1 s."""
    run = ten_seconds(*happened, faults=("crash",) if happened else ())
    findings = replace(run, tally=OperationTally(S, ok=requests, good=requests)).findings
    notes = [(finding.severity, finding.fields) for finding in findings if finding.code == "rare-requests"]

    assert notes == ([("note", {"interval": interval})] if interval else [])


def test_the_share_of_split_brain_is_shown_wherever_split_brain_occurred() -> None:
    """Of the 9 s since the first leader, none runs from 2 s to 4 s, and two do from 5 s to 7 s."""
    shares = f"several leaders for {2 / 9:.0%} of the time"

    assert shares in figures_of(ten_seconds(*SPLIT, resources=("r1",), fenced=True)._summary)["availability"]
    assert len(figures_of(ten_seconds(*SPLIT)._summary)["availability"]) == 1


def test_the_violation_that_fails_a_run_decides_its_verdict() -> None:
    """An earlier one that the scenario expects does not hide it."""
    allowed = Expectation("violations.log_matching", ">=", 1, ">= 1")
    both = [Violated(8 * S, name, ("n1",), "x", "") for name in ("log_matching", "monotone_term")]
    deciding = replace(ten_seconds(*both), expect=(allowed,))._summary.main_finding

    assert deciding is not None
    assert deciding.fields["property"] == "monotone_term"


@pytest.mark.parametrize(
    ("runs", "shown"),
    [
        (29, ["p50", "max"]),
        (30, ["p50", "p90", "max"]),
        pytest.param(300, ["p50", "p90", "p99", "max"], marks=pytest.mark.slow),
    ],
)
def test_high_percentiles_need_enough_runs(runs: int, shown: list[str]) -> None:
    summary = summary_of(lambda seed: failover(S), runs)

    assert [column.title for column in main_table(summary).columns[2:-1]] == shown


def test_causes_have_rows_only_in_the_details() -> None:
    summary = summary_of(
        lambda seed: failover((1 + 4 * (seed % 2)) * S, number=seed % 2), 4, faults=("x", "y")
    )
    (causes,) = (block for block in summary.answer(verbose=True).blocks if "cause" in repr(block))

    assert main_table(summary).rows[0][:4] == ["election time", "4/4", "1.0 s", "5.0 s"]
    assert isinstance(causes, Section)
    assert [table.rows for table in causes.blocks if isinstance(table, Table)] == [
        [["crash", "4", "1.0 s", "5.0 s"]]
    ]


def test_several_elections_have_a_row_for_the_longest_of_each_run_and_one_for_all() -> None:
    """Each run has two failovers of 1 s and one of 2 s, after the same fault."""
    happened: list[Record] = []
    for term, duration_ns in enumerate([S, S, 2 * S], start=1):
        at_ns = 2 * term * S
        happened += [*crash_fault(at_ns, "n1", term), Started(at_ns, "n1", term)]
        happened += elected(at_ns + duration_ns, "n1", term + 1)
    summary = summary_of(lambda seed: happened, 3)

    assert [row[:4] for row in main_table(summary, verbose=True).rows[:3]] == [
        ["longest election of each run", "3/3", "2.0 s", "2.0 s"],
        ["  the same node won again", "3/3", "", ""],
        ["all 9 elections together", "", "1.0 s", "2.0 s"],
    ]
    assert figures_of(ten_seconds(*happened)._summary, verbose=True)["election time"] == [
        "2.0 s (the longest of 3 elections)",
        "the median of all 3 elections was 1.0 s",
    ]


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
    row = Distribution("x", "seconds", {seed: Observed(*pair) for seed, pair in enumerate(observations)})

    assert row.percentile("p50") == p50
    assert row.format(row.percentile("max")).startswith("> ")


@pytest.mark.parametrize(
    ("limit", "runs", "status"), [(2.8, 30, "pass"), (2.7, 30, "fail"), (9, 29, "inconclusive")]
)
def test_an_expectation_on_a_percentile_is_judged_by_nearest_rank(
    limit: float, runs: int, status: str
) -> None:
    """Of 0.1 s, 0.2 s ... 3.0 s, the nearest-rank p90 is the 27th."""
    condition = Expectation("failover_time", "<", limit, f"< {limit}s", percentile="p90")
    summary = summary_of(lambda seed: failover((seed + 1) * 100 * MS), runs, expect=[condition])

    assert (summary.status, summary.verdicts["pass"]) == (status, runs)
    assert ("failover_time.p90" in conclusion(summary)) == (status != "pass")


# Comparisons --------------------------------------------------------------------------------------


def taking(name: str, base_ms: int, runs: int = 100, sign: int = 1) -> Summary:
    """Return runs whose failovers take `base_ms`, alternately 50 ms more and less."""
    return summary_of(lambda seed: failover((base_ms + sign * 50 * (-1) ** seed) * MS), runs, name)


def test_a_configuration_that_fails_once_decides_the_comparison() -> None:
    """It has the least downtime."""
    risky = summary_of(lambda seed: failover(None, 9 * S) if seed == 3 else [], 10, "risky")
    comparison = Comparison([risky, taking("slow", 3000, 10), taking("fast", 1000, 10)])

    assert comparison.status == "inconclusive"
    assert finding_of(comparison, "not-recovered").place == "risky"
    assert [row[1] for row in main_table(comparison).rows] == ["INCONCLUSIVE", "ok", "ok"]


def test_downtime_that_two_changes_share_is_told_once() -> None:
    """n2 is deposed before it serves, and n3 serves from 8 s. The two downtimes must not be added."""
    deposed: list[Record] = [BecameLeader(5 * S, "n2", 2), LostLeadership(6 * S, "n2", 2, "higher term")]
    run = ten_seconds(*failover(None), *deposed, BecameLeader(7 * S, "n3", 3), ReadyToServe(8 * S, "n3", 3))
    first, second = events(run.metrics.facts)

    assert (run.leader_changes["downtime"].tolist(), run.metrics["downtime"]) == ([4, 3], 4)
    assert f"downtime {format_seconds(4)}" in first.effects
    assert not any("downtime" in effect or "outage" in effect for effect in second.effects)


def test_the_percentiles_of_a_rare_problem_are_those_of_the_runs_that_had_it() -> None:
    """Only the first of three runs has split brain."""
    summary = summary_of(lambda seed: [] if seed else SPLIT, 3, needs_quorum_to_serve=False)
    (row,) = [row for row in main_table(summary).rows if row[0].startswith("split brain")]
    length = format_seconds(summary.values("split_brain_time")[0])

    assert row[1:4] == ["1/3", length, length]


def test_the_verdict_counts_all_failed_runs_if_its_first_problem_is_in_fewer() -> None:
    stale = [*failover(S), WriteReachedStore(7 * S, "r1", "n1", 1, True, 2)]
    runs = [stale, SPLIT, SPLIT, []]
    summary = summary_of(runs.__getitem__, 4, needs_quorum_to_serve=False, resources=("r1",))

    assert "In all, 3 of 4 runs failed." in summary.conclusion().text
