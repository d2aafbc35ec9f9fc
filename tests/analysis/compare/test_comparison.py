"""Protocols over a range of values: the table, the conclusion, the DataFrame and the plot."""

from collections.abc import Iterable
from typing import Any

import numpy as np
import pytest

import leadersim
from analysis.compare.cases import Cases
from analysis.compare.comparison import Comparison
from analysis.compare.dimensions import describe_configurations, find_varied_dimensions
from analysis.results.sweep import Sweep
from analysis.summary.figures import format_mean
from analysis.summary.summary import Summary
from analysis.summary.varied import VariedNumber
from sim.trace.records import Record
from tests.support.answers import codes
from tests.support.cli_fakes import S
from tests.support.synthetic_runs import crash, elected, fault
from tests.support.synthetic_summaries import failover, summary_of

LATENCY = "network.latency"


def at(label: str, latency_ms: int, *runs: Iterable[Record]) -> Summary:
    """Return a configuration with these runs, each of which has nine seconds with a first leader."""
    summary = summary_of(runs.__getitem__, len(runs), label, needs_quorum_to_serve=False)
    summary.varied = {LATENCY: f"{latency_ms}ms"}
    summary.numbers = {LATENCY: VariedNumber(latency_ms / 1000, "seconds")}
    return summary


def rival(at_s: int) -> list[Record]:
    """Return a second leader, which leads beside the first from then until the run ends at 10 s."""
    return list(elected(at_s * S, "n2", 2))


@pytest.fixture(scope="module")
def sweep() -> Sweep:
    """Return a lease that is faster at 10 ms and unsafe beyond, and a steady protocol. 40 ms is not last."""
    steady = [at("Steady", ms, failover(2 * S), failover(3 * S), failover(4 * S)) for ms in (10, 40, 20, 30)]
    unsafe = [at("Lease", ms, *[rival(10 - ms // 10)] * 3) for ms in (40, 20, 30)]
    return Sweep([*steady, at("Lease", 10, *[failover(S)] * 3), *unsafe])


def test_the_frame_has_a_row_for_each_configuration(sweep: Sweep) -> None:
    table: Any = sweep.configurations.set_index(["protocol", "network_latency"])
    steady, lease = table.loc[("Steady", 0.02)], table.loc[("Lease", 0.02)]

    assert steady[["election_time_min", "election_time", "election_time_max", "downtime"]].tolist() == [
        2,
        3,
        4,
        3,
    ]
    assert (steady["availability"], steady["unsafe"]) == (pytest.approx(6 / 9), False)
    assert (lease["unsafe"], lease["split_brain_time_at_least"]) == (True, 2)
    assert np.isnan(lease["split_brain_time"])


def test_the_conclusion_names_ranges_and_findings_are_not_repeated(sweep: Sweep) -> None:
    conclusion = sweep._answer().conclusion
    assert conclusion is not None
    (finding,) = (finding for finding in sweep.findings if finding.code == "split-brain")

    assert "Lease with latency from 20ms to 40ms" in conclusion.text
    assert "30ms" not in conclusion.text
    assert (finding.fields["duration"], finding.place.count("Lease")) == (4, 3)


def test_values_that_are_not_adjacent_are_no_range(sweep: Sweep) -> None:
    everything = sweep._summaries
    some = [summary for summary in everything if summary.varied[LATENCY] != "20ms"]

    assert (
        describe_configurations(some, everything, find_varied_dimensions(everything))
        == "latency=10ms, 30ms or 40ms"
    )


@pytest.mark.slow
def test_a_comparison_names_the_timeout_of_clients_that_costs_downtime() -> None:
    base = {"duration": "8s", "protocol": {"name": "raft", "nodes": 3}, "client_timeout": "30ms"}
    base |= {"workload": {"name": "database-primary", "rate": "10/s"}}
    fast, slow = (
        leadersim.sweep(base, seeds=1, jobs=1, vary={LATENCY: ["1ms", latency]})
        for latency in ("2ms", "20ms")
    )

    assert ["client_timeout" in str(comparison) for comparison in (fast, slow)] == [False, True]


@pytest.mark.parametrize(
    ("failover_ns", "status", "count"), [(S, "pass", "3 runs"), (None, "inconclusive", "3 of them")]
)
def test_the_conclusion_names_the_split_brain_of_a_row_that_passes(
    failover_ns: int | None, status: str, count: str
) -> None:
    store: dict[str, Any] = {"needs_quorum_to_serve": False, "resources": ("store",), "fenced": True}
    split = summary_of(lambda _: [*rival(6), *crash(8 * S, "n1", 1)], 3, "rivals", **store)
    slow = summary_of(lambda _: failover(failover_ns), 3, "slow", **store)
    comparison = Comparison([split, slow])

    assert (split.status, comparison.status) == ("pass", status)
    assert f"in {count}, and is allowed only because the store is fenced." in comparison.conclusion().text
    assert ("did not have to reject any write" in comparison.conclusion().text) == (status == "pass")
    assert "Nothing unsafe" not in comparison.conclusion().text


def test_a_headline_has_only_conditions_that_hold_or_whose_exceptions_are_stated() -> None:
    scenarios: Any = {
        Summary(scenario, protocol): {"protocol": {"timeout": timeout}, "network": {"latency": latency}}
        for scenario, latency in (("a", "2ms"), ("b", "2ms"), ("c", "90ms"))
        for protocol, timeout in (("raft", "1s"), ("lease", "4s"))
    }
    cases = Cases(list(scenarios), scenarios, ())

    assert "latency=2ms" in cases.conditions
    assert "timeout" not in cases.conditions
    assert [case.settings for case in cases.each] == [[], [], ["latency=90ms"]]


def test_a_fault_that_waits_for_the_first_election_does_not_come_too_early() -> None:
    """Raft's leader becomes effective only a round trip after it was elected."""
    slow = {"when": {"event": "leader_elected"}, "times": 1, "clock": {"of": "leader", "rate": "-1%"}}
    scenario = {"duration": "2s", "protocol": "raft", "network": {"latency": "2ms"}, "faults": [slow]}

    assert "first-leader-late" not in codes(leadersim.run(scenario | {"warm_up": "0s"})._summary)


def words(comparison: Comparison) -> str:
    return " ".join(str(comparison).split())


def test_a_censored_mean_is_not_shown() -> None:
    assert format_mean("failover_time", at("A", 10, failover(S), failover(3 * S))) == "2.0 s"
    assert format_mean("failover_time", at("A", 10, failover(S), failover(None))) == "-"


def test_the_rows_are_in_the_given_order(sweep: Sweep) -> None:
    rows = sweep._answer().as_dict()["text"]["figures"][0]["rows"]
    given = [[f"latency={ms}ms", label] for ms in (10, 40, 20, 30) for label in ("Steady", "Lease")]

    assert [row[:2] for row in rows] == given


def test_the_table_and_the_conclusion_say_that_a_leader_was_not_replaced() -> None:
    summaries = [at("A", 10, [fault(4 * S, 0, "partition", "n1")]), at("B", 10, failover(S))]
    screen = words(Comparison(summaries))

    assert "A no failover" in screen
    assert "The leader never changed in the runs for A," in screen


def test_the_conclusion_says_how_little_few_runs_exclude() -> None:
    """Six runs all miss what happens in 46 % of the runs with a probability of 0.54 ** 6, which is 2.5 %."""
    assert "hits 46% of all runs" in words(Comparison([at(label, 10, *[failover(S)] * 6) for label in "AB"]))


def test_the_headings_name_no_interval_that_three_runs_cannot_give() -> None:
    """Three values enclose their median with a confidence of only 75 %."""
    sweep = leadersim.sweep("leader-crash", seeds=3, vary={"protocol.nodes": [3, 5]}, jobs=1)

    assert "confidence" not in str(sweep._summary)
