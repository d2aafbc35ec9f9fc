"""What the summary of simulated runs shows: its expectations, its events and its last line."""

import pytest

import leadersim
from analysis.summary.events import events
from leadersim._sweep import plan

CRASH = {
    "warm_up": "auto",
    "duration": "10s",
    "protocol": {"name": "raft", "nodes": 3, "timeout": "2s"},
    "faults": [{"at": "1s", "crash": "leader"}],
}
KUBERNETES = {"name": "kubernetes", "nodes": 2, "lease_duration": "15s", "renew_deadline": "4s"}
HOLDER_CRASH = {"duration": "30s", "protocol": KUBERNETES, "faults": [{"at": "5s", "crash": "leader"}]}
SPLIT = {
    "duration": "3s",
    "protocol": {"name": "bully", "nodes": 3},
    "faults": [{"at": "1s", "isolate": "leader", "for": "1500ms"}],
}


def read_limits(sweep: leadersim.Sweep) -> list[list[str]]:
    rows: list[list[str]] = sweep._summary.as_dict()["text"]["figures"][-1]["rows"]
    return rows


def test_each_limit_has_a_row_with_its_worst_run() -> None:
    times = sorted(leadersim.sweep(CRASH, seeds=5, jobs=1).runs["election_time"])
    limit = f"< {(times[2] + times[3]) / 2:.6f}s"
    expect = {"leader_changes": "<= 1", "election_time": limit, "stale_writes": ">= 0"}

    assert read_limits(leadersim.sweep(CRASH | {"expect": expect}, seeds=5, jobs=1)) == [
        ["FAILED", "election_time", limit, f"{times[4]:.3g}s", "2/5"],
        ["ok", "leader_changes", "<= 1", "1", ""],
    ]


def test_the_worst_run_of_a_lower_limit_has_the_lowest_value() -> None:
    sweep = leadersim.sweep(CRASH | {"expect": {"election_time": "> 5s"}}, seeds=3, jobs=1)

    assert sweep.checks["observed"][0] == sweep.runs["election_time"].min()


def test_an_outage_shows_the_wait_that_prolonged_it() -> None:
    """The sentinels resume for the last time at 58 s, and TILT lasts 30 s."""
    scenario = {
        "duration": "100s",
        "protocol": {"name": "redis-sentinel", "down_after_milliseconds": "5s"},
        "faults": [
            {"at": "20s", "crash": "leader"},
            {"every": "20s", "first": "15s", "until": "60s", "pause": ["s1", "s2"], "for": "3s"},
        ],
    }
    (wait,) = (event for event in events(leadersim.run(scenario).metrics.facts) if "TILT" in event.what)

    assert wait.at_ns / 1e9 == pytest.approx(58, abs=0.1)


def test_a_comparison_has_a_column_only_for_a_limit_that_is_not_met() -> None:
    shared = {"leader_changes": 1}
    scenarios = [
        CRASH | {"name": "a", "expect": shared | {"downtime": "< 1min"}},
        CRASH | {"name": "b", "expect": shared | {"outages": 0}},
    ]
    table = leadersim.sweep(scenarios, seeds=2, jobs=1)._summary.as_dict()["text"]["figures"][0]

    assert [title for title in table["columns"] if "fail" in title] == ["runs that fail outages 0"]
    assert [row[-1] for row in table["rows"]] == ["-", "2/2"]


def test_the_last_line_names_a_broken_limit_beside_the_harm() -> None:
    cut_off = {"workload": "external-store", "faults": [{"at": "1s", "partition": ["leader", "others"]}]}
    conclusion = leadersim.run(CRASH | cut_off | {"expect": {"leader_changes": 0}})._summary.conclusion()

    assert conclusion.text.endswith("split brain, and did not meet the expectation for leader_changes.")


def test_the_finding_that_fails_a_sweep_is_not_crowded_out() -> None:
    """Three scenarios expect their split brain. That of the fourth is not expected."""
    scenarios = [
        SPLIT | {"name": f"s{ms}", "faults": [{"at": "1s", "isolate": "leader", "for": f"{ms}ms"}]}
        for ms in (1000, 1200, 1400, 1600)
    ]
    for scenario in scenarios[:3]:
        scenario["expect"] = {"split_brain_incidents": ">= 1"}

    conclusion = leadersim.sweep(scenarios, seeds=1, jobs=1)._summary.answer().conclusion

    assert conclusion is not None
    assert conclusion.text.startswith(
        "The runs for s1600 had unfenced split brain. The runs for s1000, s1200 and"
    )


def test_the_events_say_when_an_isolated_leader_gave_up() -> None:
    """The leader renews every 2 s, and gives up 4 s after its first failed attempt began."""
    result = leadersim.run(HOLDER_CRASH | {"faults": [{"at": "5s", "isolate": "leader", "for": "20s"}]})
    went_on_s = result.leaderships["end"][0] - 5

    assert 4 <= went_on_s <= 6.1
    assert f"stopped leading after {went_on_s:.1f} s" in " ".join(result.as_markdown().split())


def test_a_tail_percentile_gets_the_runs_that_it_needs() -> None:
    """All of n runs stay below the true p99.9 with a chance of 5% if n is 3,000, and a sweep doubles that."""
    scenario = CRASH | {"expect": {"failover_time.p99.9": "< 1s"}}
    (check,) = leadersim.sweep(scenario, seeds=2, jobs=1).checks.query("kind == 'expect'").itertuples()

    assert (check.name, check.reason) == ("failover_time.p99.9", "too-few-runs")
    assert plan(scenario, seeds=None).planned == 6000
