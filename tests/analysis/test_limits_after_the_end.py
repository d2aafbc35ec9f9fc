"""A limit counts what follows the scenario's `duration`, and no advice makes it easier to meet."""

import re

import pytest

import leadersim
from analysis.verdict.check import CheckResult
from tests.support.runs import Entry, make_scenario, run
from tests.support.verdicts import list_expected

LEASE = {"name": "lease", "timeout": "4s"}
NO_QUORUM: Entry = {"at": "19s", "crash": "majority with the leader"}


def pause_all(at_s: float) -> Entry:
    """Return a fault that stops the service for exactly 3 s. It is too short to cost a lease of 30 s."""
    return {"at": f"{at_s}s", "pause": "contenders", "for": "3s"}


def check(result: leadersim.Result) -> CheckResult:
    (only,) = list_expected(result.verdict)
    return only


def show(result: object) -> str:
    return " ".join(str(result).split())


@pytest.mark.parametrize(("at_s", "after_end_s"), [(5, 0), (19, 2), (19.5, 2.5)])
@pytest.mark.parametrize(
    ("metric", "limit", "whole", "outcome"),
    [
        ("downtime", "< 2.9s", 3, "failed"),
        ("downtime", "< 3.1s", 3, "ok"),
        ("availability", ">= 86%", 0.85, "failed"),
        ("availability", ">= 84%", 0.85, "ok"),
    ],
)
def test_an_outage_has_the_same_outcome_wherever_it_begins(
    at_s: float, after_end_s: float, metric: str, limit: str, whole: float, outcome: str
) -> None:
    result = run("lease", "20s", pause_all(at_s), expect={metric: limit})

    assert check(result).outcome == outcome
    assert check(result).observed == pytest.approx(whole)
    assert check(result).after_end_s == after_end_s
    assert result.metrics["downtime"] == 3 - after_end_s


def test_a_percentile_counts_the_downtime_after_the_end() -> None:
    scenario = make_scenario("lease", "20s", pause_all(19), expect={"availability.p50": ">= 90%"})
    sweep = leadersim.sweep(scenario, seeds=5, jobs=1)

    assert sweep.status == "fail"
    assert "85%, counting 2.0 s after the end" in show(sweep)


def test_every_screen_shows_the_downtime_after_the_end() -> None:
    """Within the duration, there is only 1 ms of downtime."""
    scenario = make_scenario("lease", "20s", pause_all(19.999))

    assert "after the end 3.0 s more downtime" in show(leadersim.run(scenario))
    assert "downtime after the end 2/2 3.0 s" in show(leadersim.sweep(scenario, seeds=2, jobs=1))
    assert "% 3.0 s" in show(leadersim.compare(scenario, vary={"nodes": [2, 3]}, seeds=2, jobs=1))


@pytest.mark.parametrize(("limit", "outcome"), [(">= 90%", "failed"), (">= 50%", "unknown")])
def test_an_outage_that_never_ends_meets_no_limit(limit: str, outcome: str) -> None:
    """The run gives up at 23 s, after 4 s of the outage. That is a fifth of the duration."""
    result = run("raft", "20s", NO_QUORUM, expect={"availability": limit})

    assert check(result).outcome == outcome
    assert f"availability {limit} the outage never ended" in show(result)


def test_an_estimate_of_the_failed_writes_fails_no_run() -> None:
    clients = {"name": "database-primary", "rate": "5/s", "fenced": True}
    result = run("lease", "20s", pause_all(19.999), workload=clients, expect={"failed_writes": "< 10%"})

    assert (check(result).outcome, check(result).reason) == ("unknown", "downtime-unfinished")


@pytest.mark.parametrize(("limit", "outcome"), [("< 10%", "failed"), ("< 25%", "ok")])
def test_split_brain_after_the_end_counts_against_its_share(limit: str, outcome: str) -> None:
    """At half speed, the old leader overlaps with its successor for 2.5 to 4 s, all after the end."""
    slow = {"at": "0s", "drift": "-50%", "node": "leader"}
    cut = {"at": "19s", "partition": ["leader", "others"]}
    result = run(LEASE, "20s", slow, cut, expect={"split_brain_share": limit})

    assert result.metrics["split_brain_share"] == 0
    assert check(result).outcome == outcome


def test_split_brain_that_never_ends_leaves_its_share_unknown() -> None:
    result = run("bully", "20s", {"at": "19s", "isolate": "leader"}, expect={"split_brain_share": "< 50%"})

    assert (check(result).outcome, check(result).reason) == ("unknown", "split-brain-not-counted")


@pytest.mark.parametrize(("share", "is_advised"), [({}, True), ({"availability": ">= 50%"}, False)])
def test_a_longer_duration_is_not_advised_beside_a_limit_on_a_share(share: Entry, is_advised: bool) -> None:
    """Each of the other unknown checks would suggest it."""
    result = run("raft", "20s", NO_QUORUM | {"for": "1min"}, expect={"longest_outage": "< 30s", **share})

    assert any("duration" in each.fix for each in result.verdict.checks) == is_advised


def test_the_seeds_with_a_handover_decide_a_limit_on_its_time() -> None:
    def decide(target: str, limit: str) -> str:
        stop = {"at": "1s", "stop": target, "for": "1s"}
        scenario = make_scenario(LEASE, "3s", stop, expect={"handover_time": limit})
        return leadersim.sweep(scenario, seeds=8, jobs=1).status

    assert decide("n1", "< 3s") == "pass"
    assert decide("n1", "< 1us") == "fail"
    assert decide("a follower", "< 3s") == "inconclusive"


def test_a_longer_duration_is_not_advised_if_a_fault_would_recur_in_it() -> None:
    jobs = {"name": "job-scheduler", "interval": "1s", "catch_up": "1s", "fenced": True}
    crash = {"every": "19s", "crash": "leader", "for": "5s"}
    result = run(LEASE, "20s", crash, workload=jobs, expect={"anomalies.jobs_missed": "<= 2"})

    assert (check(result).outcome, check(result).fix) == ("unknown", {})
    assert "Inject the fault earlier" in show(result)


@pytest.mark.slow
def test_explain_does_not_dilute_a_limit_on_availability() -> None:
    """The availability is 85% with every seed."""
    scenario = make_scenario("lease", "20s", pause_all(5), expect={"availability": ">= 86%"})
    counts = re.search(r"happens in (\d+) of \1 runs", show(leadersim.explain(scenario)))

    assert counts is not None
