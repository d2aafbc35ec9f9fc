"""A limit on a change passes only what was compared.

The runs are synthetic and last 10 s, so with 100 seeds a delay that no seed met may add 0.36 s.
"""

from copy import copy
from functools import cache
from pathlib import Path

import pytest

from analysis.results.combination import combine
from analysis.results.sweep import Sweep
from leadersim._arguments.limits import read_limit
from protocols.api import MS
from tests.support.synthetic_summaries import failover, summary_of

pytestmark = pytest.mark.slow

EVENTS = {
    "2s": lambda seed: failover(2000 * MS),
    "3s": lambda seed: failover(3000 * MS),
    "1s or 4s": lambda seed: failover((4000 if seed % 2 else 1000) * MS),
    "no fault": lambda seed: [],
    "one without fault": lambda seed: failover(2000 * MS) if seed else [],
    "one without end": lambda seed: failover(2000 * MS if seed else None),
}
LENIENT = "election_time <= +1000%"


@cache
def _simulate(events, runs):
    return summary_of(EVENTS[events], runs)


def row(events="2s", runs=100, **attributes):
    summary = copy(_simulate(events, runs))
    vars(summary).update(attributes)
    return summary


def require(condition, *folders):
    """Return the sweep of some folders, each of which is a row or a list of rows."""
    sweeps = [Sweep(each if isinstance(each, list) else [each]) for each in folders]
    sweep = combine(sweeps, [Path(name) for name in "abc"[: len(sweeps)]])
    return sweep._with_limits([read_limit(condition)])


def list_codes(sweep):
    """Return the codes of the checks of limits, for each row."""
    return [[check.reason for check in each.checks if check.kind == "expect"] for each in sweep._summaries]


@pytest.mark.parametrize(
    ("before", "after", "condition", "status"),
    [
        ("2s", "3s", "election_time <= +49%", "fail"),
        ("2s", "3s", "election_time <= +990ms", "fail"),
        ("2s", "3s", "election_time <= +1s", "inconclusive"),
        ("2s", "3s", "election_time <= +1350ms", "inconclusive"),
        ("2s", "3s", "election_time <= +1370ms", "pass"),
        ("2s", "3s", "failover_time <= +70%", "pass"),
        ("2s", "3s", "downtime < +5%", "fail"),
        ("3s", "2s", "election_time <= +0%", "pass"),
        ("3s", "2s", "election_time <= -10%", "pass"),
        ("3s", "2s", "election_time <= -40%", "fail"),
        # The change is 0.5 s, give or take 0.3 s.
        ("2s", "1s or 4s", "election_time <= +100ms", "fail"),
        ("2s", "1s or 4s", "election_time <= +300ms", "inconclusive"),
        ("2s", "1s or 4s", "election_time <= +900ms", "pass"),
        # Of the 9 s with a first leader, 6 s instead of 7 s are served: 14% less, and 4.7% may be unseen.
        ("2s", "3s", "availability >= -10%", "fail"),
        ("2s", "3s", "availability >= -16%", "inconclusive"),
        ("2s", "3s", "availability >= -20%", "pass"),
        ("3s", "2s", "availability >= -1%", "pass"),
        ("no fault", "2s", "downtime <= +5%", "fail"),
        ("no fault", "no fault", "downtime <= +1s", "pass"),
        ("one without fault", "2s", "downtime <= +1s", "pass"),
    ],
)
def test_the_verdict_follows_from_the_interval_and_the_margin(before, after, condition, status):
    assert require(condition, row(before), row(after)).status == status


@pytest.mark.parametrize(
    ("before", "after", "condition", "needed"),
    [
        (("2s", 100), ("2s", 100), "election_time <= +5%", 370),  # 3.7 * 10 s / 0.1 s
        (("2s", 100), ("1s or 4s", 100), "election_time <= +600ms", 1800),  # (2.8 * 1.5 s / 0.1 s) ** 2
        (("2s", 100), ("1s or 4s", 100), "election_time <= +300ms", 450),  # (2.8 * 1.5 s / 0.2 s) ** 2
        (("2s", 1), ("2s", 1), LENIENT, 100),
        (("2s", 1), ("3s", 1), "election_time <= +5%", 100),
    ],
)
def test_an_undecided_limit_says_how_many_seeds_would_decide_it(before, after, condition, needed):
    sweep = require(condition, row(*before), row(*after))

    assert sweep.status == "inconclusive"
    assert [each.fields["needed"] for each in sweep.findings if each.code == "change-needs-seeds"] == [needed]


def test_the_suggested_seeds_decide_the_limit():
    assert require("election_time <= +5%", row(runs=370), row(runs=370)).status == "pass"


def test_seeds_without_the_metric_do_not_count():
    sweep = require(LENIENT, row("one without fault"), row("one without fault"))

    assert list_codes(sweep) == [[], ["change-needs-seeds"]]


@pytest.mark.parametrize(
    ("before", "after", "condition"),
    [
        ({}, {"runs": 1}, LENIENT),
        ({}, {"planned_runs": 101}, LENIENT),
        ({}, {"saved_by": "7.2"}, LENIENT),
        ({}, {"events": "one without fault"}, LENIENT),
        ({"events": "one without fault"}, {}, LENIENT),
        ({}, {"events": "one without end"}, LENIENT),
        ({}, {"events": "one without end"}, "downtime <= +1000%"),
        ({}, {"events": "one without end"}, "availability >= -50%"),
        ({"events": "no fault"}, {"events": "no fault"}, LENIENT),
        ({"events": "no fault"}, {"events": "no fault"}, "downtime <= +1000%"),
        ({"copies": {"spec", "shared"}}, {"copies": {"own spec", "shared"}}, LENIENT),
    ],
)
def test_rows_that_cannot_be_compared_leave_a_limit_unknown(before, after, condition):
    assert list_codes(require(condition, row(**before), row(**after))) == [[], ["change-unknown"]]


@pytest.mark.parametrize("other", [{"scenario": "new"}, {"protocol": "bully"}, {"varied": {"loss": "1%"}}])
def test_a_row_on_only_one_side_does_not_pass(other):
    ok = ["change-ok"]
    unknown = ["change-unknown"]

    assert list_codes(require(LENIENT, row(), row(**other))) == [unknown, unknown]
    assert list_codes(require(LENIENT, row(), [row(), row(**other)])) == [[], ok, unknown]
    assert list_codes(require(LENIENT, [row(), row(**other)], row())) == [[], unknown, ok]


@pytest.mark.parametrize(
    ("one", "two"),
    [
        ({"protocol": "raft"}, {"protocol": "bully"}),
        ({"varied": {"loss": "0%"}}, {"varied": {"loss": "1%"}}),
        ({"varied": {"settings": "ttl=3s"}}, {"varied": {"settings": "ttl=2s"}}),
    ],
)
def test_each_row_is_compared_with_its_counterpart_in_any_order(one, two):
    main = [row("3s", **one), row("2s", **two)]
    pr = [row("3s", **two), row("3s", **one)]

    assert list_codes(require("election_time <= +20%", main, pr))[2:] == [["change-failed"], ["change-ok"]]


def test_every_further_folder_is_compared_with_the_first():
    sweep = require("election_time <= +20%", row("2s"), row("3s"), row("3s"))

    assert list_codes(sweep) == [[], ["change-failed"], ["change-failed"]]


def test_two_of_three_folders_are_not_enough():
    both = [row(), row(scenario="new")]

    assert require(LENIENT, both, both, both).status == "pass"
    assert require(LENIENT, row(), both, both).status == "inconclusive"
    assert require(LENIENT, both, both, row()).status == "inconclusive"


def test_the_rows_of_one_folder_are_not_compared_with_each_other():
    assert list_codes(require(LENIENT, [row(), row(protocol="bully")])) == [["change-unknown"]] * 2


@pytest.mark.parametrize(
    ("changes", "status"),
    [
        ({"faults": [{"pause": "leader", "for": "10s"}]}, "inconclusive"),
        ({"faults": []}, "inconclusive"),
        ({"network": {"loss": "1%"}}, "inconclusive"),
        ({"duration": "20s"}, "inconclusive"),
        ({"faults": [{"pause": "leader", "for": "20000ms", "description": "a"}]}, "pass"),
        ({"protocol": {"ttl": "30s"}}, "pass"),
    ],
    ids=str,
)
def test_folders_are_compared_only_under_the_same_faults(changes, status):
    scenario = {"duration": "10s", "faults": [{"pause": "leader", "for": "20s"}]}
    rows = {row(): scenario, row("3s"): scenario | changes}
    sweeps = [Sweep([summary], _scenarios={summary: values}) for summary, values in rows.items()]

    assert combine(sweeps, [Path("a"), Path("b")])._with_limits([read_limit(LENIENT)]).status == status
