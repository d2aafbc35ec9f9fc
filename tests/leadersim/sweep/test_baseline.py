"""Baselines: what is kept, what counts as worse, and when it is decided."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path

import pytest

from analysis.confidence import Estimate
from analysis.measures.columns import Row
from analysis.measures.metrics import METRICS
from analysis.summary.rows import rows_of
from analysis.summary.summary import Summary
from leadersim._run.loading import from_dict
from leadersim._sweep.baseline import VERSION, BaselineCheck, Recorded, change, read, write
from leadersim._sweep.grid import Configuration
from sim.errors import UserError
from sim.trace.expectation import Condition
from tests.support.cli_fakes import injected_crash, result

TOY = from_dict({"protocol": "raft", "duration": "1s"})
CELL = Configuration(TOY, "raft", {}, {}, (), "text", ())
COST = "messages_per_second"
RUN = result(injected_crash())
(USUAL,) = rows_of(RUN.metrics, RUN.verdict, METRICS, ())["runs"]


def rows(values: list[float], verdict: str = "pass", digest: str = "d") -> list[Row]:
    """Return a row for each run. They differ in their cost."""
    return [
        USUAL | {COST: value, "seed": seed, "verdict": verdict, "digest": f"{digest}{seed}"}
        for seed, value in enumerate(values)
    ]


def with_finding(code: str, **fields: float) -> Row:
    """Return the column `findings` of a run that has one finding."""
    return {"findings": json.dumps([[code, fields, "", ""]])}


def summary(found: list[Row], *expect: Condition) -> Summary:
    """Return the summary of these runs."""
    return Summary("toy", "raft", expect=expect).add({"runs": found})


def kept(found: list[Row], metric: str = COST) -> Recorded:
    """Return the baseline of these runs, for one metric."""
    recorded = Recorded.of(CELL, summary(found))
    return replace(
        recorded, metrics={name: mean for name, mean in recorded.metrics.items() if name == metric}
    )


def check(before: Recorded, found: list[Row]) -> BaselineCheck:
    """Return what these runs say against a baseline."""
    return BaselineCheck(before, summary(found), allowed=0.1)


def test_the_same_runs_are_decided_at_once() -> None:
    """If the digests are equal, no mean has to be compared."""
    values = [100.0 + seed % 7 for seed in range(100)]

    checked = check(kept(rows(values)), rows(values[:50]))

    assert checked.is_identical is True
    assert checked.is_decided is True
    assert checked.status == "pass"


@pytest.mark.parametrize(
    ("factor", "decision"), [(1.0, "within"), (1.05, "within"), (1.3, "worse"), (0.7, "better")]
)
def test_a_change_is_judged_by_its_interval(factor: float, decision: str) -> None:
    """Spread 2 %, so that 100 runs tell 5 % from 10 %: half intervals are below 1 %."""
    values = [100.0 + seed % 7 for seed in range(100)]

    checked = check(kept(rows(values)), rows([value * factor for value in values], digest="e"))

    assert [each.decision for each in checked.changes] == [decision]
    assert checked.status == ("fail" if decision == "worse" else "pass")
    assert checked.changes[0].change == pytest.approx(factor - 1)
    assert checked.is_decided


def test_a_small_change_in_few_runs_is_inconclusive() -> None:
    """Below a hundred runs no mean has an interval."""
    values = [10.0, 190.0, 50.0, 150.0, 100.0]

    checked = check(kept(rows(values)), rows([value * 1.08 for value in values], digest="e"))

    assert [each.decision for each in checked.changes] == ["open"]
    assert checked.is_decided is False
    assert checked.status == "inconclusive"


@pytest.mark.parametrize("before", ["pass", "fail"])
def test_runs_that_fail_fail_the_check(before: str) -> None:
    """The check has the verdict of `run`, whatever the baseline had."""
    values = [100.0] * 10

    assert check(kept(rows(values, before)), rows(values, "fail")).status == "fail"


@pytest.mark.parametrize("late", [{"verdict": "fail"}, with_finding("missed-job", count=1)])
def test_the_first_seeds_do_not_hide_what_the_baseline_found_later(late: Row) -> None:
    """The first 50 runs are identical and pass, but seed 70 did not, or had a warning."""
    found = rows([100.0] * 100)
    found[70] |= late

    assert not check(kept(found), found[:50]).is_decided


def test_an_expected_percentile_needs_all_seeds() -> None:
    """The largest cost of the first 50 runs says nothing about that of 100."""
    found = rows([100.0] * 100)
    first = summary(found[:50], Condition(COST, "<", 200, "< 200/s", percentile="max"))
    checked = BaselineCheck(kept(found), first, allowed=0.1)

    assert checked.status == "pass"
    assert checked.is_decided is False


@pytest.mark.parametrize(
    "harm",
    [
        with_finding("split-brain", duration=2, incidents=1),
        with_finding("fenced-split-brain", duration=2, incidents=1, rejected=0),
        with_finding("not-recovered", duration=2),
    ],
)
def test_new_harm_is_a_regression_although_the_runs_pass(harm: Row) -> None:
    """The scenario may expect it, or it may be only a warning."""
    without, having = (rows([100.0] * 10, digest=digest) for digest in "de")
    having[7] |= harm
    checked = check(kept(without), having)

    assert checked.status == "fail"
    assert [each.seed for each in checked.findings if each.code == "new-since-baseline"] == [7]
    assert check(kept(having), having).status == "pass"


def test_censored_failover_is_neither_an_improvement_nor_dropped() -> None:
    """The slow half of the failovers no longer ends, so the mean of the others falls from 5.5 s to 1 s."""

    def runs(digest: str, slow: Row) -> list[Row]:
        found = rows([0.0] * 200, digest=digest)
        return [run | (slow if run["seed"] % 2 else {"failover_time": 1.0}) for run in found]

    before = runs("d", {"failover_time": 10.0})
    after = runs("e", {"failover_time": None, "failover_time.at_least": 60.0})

    assert check(kept(before, "failover_time"), after).status == "inconclusive"
    assert kept(after).censored == ("failover_time",)


def test_the_worst_pair_within_the_intervals_decides() -> None:
    """From 10 (9 to 11) to 14 (13 to 15): by 18 % at least, by 67 % at most."""
    before, after = Estimate(10.0, 9.0, 11.0), Estimate(14.0, 13.0, 15.0)
    found = change("downtime", before, after, allowed=0.1)

    assert found.decision == "worse"
    assert [found.change, found.low, found.high] == pytest.approx([0.4, 13 / 11 - 1, 15 / 9 - 1])
    assert change("downtime", before, after, allowed=0.2).decision == "open"
    assert change("downtime", before, after, allowed=0.7).decision == "within"


@pytest.mark.parametrize(
    ("before", "after", "decision"),
    [(0.0, 0.1, "worse"), (0.0, 0.0, "within"), (0.1, 0.0, "better"), (0.1, None, "open")],
)
def test_a_change_from_zero_or_to_a_missing_value_is_judged_too(
    before: float, after: float | None, decision: str
) -> None:
    """A missing failover time is no improvement: the cluster may never have recovered."""
    now = None if after is None else Estimate(after, after, after)
    found = change("failover_time", Estimate(before, before, before), now, allowed=0.1)

    assert found.decision == decision


def test_a_baseline_comes_back_as_it_was(tmp_path: Path) -> None:
    """A baseline is read as it was written, and its file is small."""
    before = kept(rows([100.0 + seed % 7 for seed in range(300)]))
    write(tmp_path / "b.json", [before])

    assert read(tmp_path / "b.json") == [before]
    assert list(before.digests) == ["50", "100", "200", "300"]
    assert (tmp_path / "b.json").stat().st_size < 2000


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "not a baseline"),
        ("{}", "leadersim run --save-baseline makes one"),
        ('{"format": "leadersim-baseline", "version": 99}', "version 99"),
        ('{"format": "leadersim-baseline", "version": 2}', "--save-baseline to renew it"),
        (f'{{"format": "leadersim-baseline", "version": {VERSION}, "configurations": [{{}}]}}', "damaged"),
        (f'{{"format": "leadersim-baseline", "version": {VERSION}}}', "damaged"),
    ],
)
def test_other_files_are_refused(text: str, message: str, tmp_path: Path) -> None:
    """The message names the file."""
    path = tmp_path / "b.json"
    path.write_text(text)

    with pytest.raises(UserError, match=message) as refused:
        read(path)
    assert str(refused.value).startswith(str(path))
    with pytest.raises(UserError, match="cannot be read"):
        read(tmp_path / "none.json")
