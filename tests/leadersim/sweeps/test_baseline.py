"""Baselines: what is kept, what counts as worse, and when it is decided."""

from __future__ import annotations

from pathlib import Path

import pytest

from analysis.confidence import Estimate
from leadersim._sweeps import baseline
from leadersim._sweeps.baseline import Collected, Recorded, change, compare, looks, read, write
from leadersim._sweeps.grid import Configuration
from leadersim._sweeps.store import COLUMNS, Row
from sim.errors import UserError

CELL = Configuration("toy", "raft", {}, "toy.yaml", (), b"", "text")
COST = "messages_per_second"


def run_of(**values: object) -> Row:
    """Return the row of a run in which nothing was counted but what is given."""
    usual = {"verdict": "pass", "reason": "", "error": "", "availability": None}
    return dict.fromkeys(COLUMNS["runs"], 0) | usual | values


def rows(values: list[float], verdict: str = "pass", digest: str = "d") -> list[Row]:
    """Return a row for each run."""
    return [
        run_of(**{COST: value, "seed": seed, "verdict": verdict, "digest": f"{digest}{seed}"})
        for seed, value in enumerate(values)
    ]


def kept(found: list[Row]) -> Recorded:
    """Return the baseline of these runs."""
    each = Collected(CELL, [COST], looks(len(found)))
    each.add({"runs": found})
    return Recorded.of(each, ())


def check(before: Recorded, found: list[Row], allowed: float = 0.1) -> baseline.Outcome:
    """Return what these runs say against a baseline."""
    each = Collected(CELL, [COST], looks(before.seeds))
    each.add({"runs": found})
    return compare(before, each, allowed)


def test_the_same_runs_are_decided_at_once() -> None:
    """By their digests: nothing has to be compared."""
    values = [100.0 + seed % 7 for seed in range(100)]

    outcome = check(kept(rows(values)), rows(values[:50]))

    assert (outcome.same, outcome.decided, outcome.worse, outcome.seeds) == (True, True, False, 50)


@pytest.mark.parametrize(
    ("factor", "decision"), [(1.0, "within"), (1.05, "within"), (1.3, "worse"), (0.7, "better")]
)
def test_a_change_is_judged_by_its_interval(factor: float, decision: str) -> None:
    """Spread 2 %, so that 100 runs tell 5 % from 10 %: half intervals are below 1 %."""
    values = [100.0 + seed % 7 for seed in range(100)]

    outcome = check(kept(rows(values)), rows([value * factor for value in values], digest="e"))

    assert [each.decision for each in outcome.changes] == [decision]
    assert outcome.worse == (decision == "worse")
    assert outcome.changes[0].change == pytest.approx(factor - 1)
    assert outcome.decided


def test_what_few_runs_cannot_tell_is_open() -> None:
    """Below a hundred runs no mean has an interval."""
    values = [10.0, 190.0, 50.0, 150.0, 100.0]

    outcome = check(kept(rows(values)), rows([value * 1.08 for value in values], digest="e"))

    assert [each.decision for each in outcome.changes] == ["open"]
    assert not outcome.decided
    assert not outcome.worse


def test_a_run_that_does_not_pass_any_more_shuts_the_gate() -> None:
    """Unless it did not pass before either."""
    values = [100.0] * 10
    failing = rows(values, verdict="fail", digest="e")

    assert list(check(kept(rows(values)), failing).regressed_seeds) == list(range(10))
    assert check(kept(rows(values)), failing).worse
    assert not check(kept(rows(values, verdict="fail")), failing).worse


@pytest.mark.parametrize("problem", ["split_brain_incidents", "stale_writes", "lost_writes", "not_recovered"])
@pytest.mark.parametrize("verdict", ["pass", "fail"])
def test_new_problem_is_a_regression_whatever_the_verdict(problem: str, verdict: str) -> None:
    """The scenario may expect it, or the seed may have failed for another reason before."""
    without, having = (rows([100.0] * 10, verdict, digest) for digest in "de")
    having[7][problem] = 1

    assert list(check(kept(without), having).regressed_seeds) == [7]
    assert not check(kept(having), having).worse


def test_censored_failover_is_neither_an_improvement_nor_dropped() -> None:
    """The slow half of the failovers no longer ends, so the mean of the others falls from 5.5 s to 1 s."""

    def collected(digest: str, slow: Row) -> Collected:
        each = Collected(CELL, ["failover_time"], [200])
        runs = rows([0.0] * 200, digest=digest)
        each.add({"runs": [run | (slow if run["seed"] % 2 else {"failover_time": 1.0}) for run in runs]})
        return each

    before = collected("d", {"failover_time": 10.0})
    after = collected("e", {"failover_time": None, "failover_time.at_least": 60.0})

    assert compare(Recorded.of(before, ()), after, 0.1).verdict == "inconclusive"
    assert Recorded.of(after, ()).censored == ("failover_time",)


def test_the_worst_pair_within_the_intervals_decides() -> None:
    """From 10 (9 to 11) to 14 (13 to 15): by 18 % at least, by 67 % at most."""
    before, after = Estimate(10.0, 9.0, 11.0), Estimate(14.0, 13.0, 15.0)
    found = change("downtime", before, after, allowed=0.1)

    assert found.decision == "worse"
    assert [found.change, found.low, found.high] == pytest.approx([0.4, 13 / 11 - 1, 15 / 9 - 1])
    assert str(found) == "downtime +40% (+18% to +67%) against baseline"
    assert change("downtime", before, after, allowed=0.2).decision == "open"
    assert change("downtime", before, after, allowed=0.7).decision == "within"


@pytest.mark.parametrize(
    ("before", "after", "decision"),
    [(0.0, 0.1, "worse"), (0.0, 0.0, "within"), (0.1, 0.0, "better"), (0.1, None, "open")],
)
def test_from_nothing_or_to_nothing(before: float, after: float | None, decision: str) -> None:
    """A missing failover time is no improvement: the cluster may never have recovered."""
    now = None if after is None else Estimate(after, after, after)
    found = change("failover_time", Estimate(before, before, before), now, allowed=0.1)

    assert found.decision == decision


def test_a_baseline_comes_back_as_it_was(tmp_path: Path) -> None:
    """And the file is small."""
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
        ('{"format": "leadersim-baseline", "version": 9}', "version 9"),
        ('{"format": "leadersim-baseline", "version": 2}', "--save-baseline to renew it"),
        ('{"format": "leadersim-baseline", "version": 5, "configurations": [{}]}', "damaged"),
        ('{"format": "leadersim-baseline", "version": 5}', "damaged"),
    ],
)
def test_other_files_are_refused(text: str, message: str, tmp_path: Path) -> None:
    """With the name of the file."""
    path = tmp_path / "b.json"
    path.write_text(text)

    with pytest.raises(UserError, match=message) as refused:
        read(path)
    assert str(refused.value).startswith(str(path))
    with pytest.raises(UserError, match="cannot be read"):
        read(tmp_path / "none.json")
