"""A calibration judges by what is accepted, names what is unknown, and can fail."""

import math
from dataclasses import replace
from math import comb
from pathlib import Path

import pytest

from leadersim import Result
from sim.errors import ScenarioError, SimulatorError
from sim.rng.streams import Seed
from validation.calibration.__main__ import main
from validation.calibration.experiments import (
    Experiment,
    Found,
    Series,
    accepted,
    calibrate,
    judge,
    ks_of_a_run,
    published,
)
from validation.calibration.measures import split_vote_share, stable_leader_ms

SERIES = Series(
    name="a", scenario="calibration/split-vote", set={"network.latency": "0ms"}, measure=split_vote_share,
    trials=12, quick=3, expect={"share": "at most 0"},
)  # fmt: skip
TIMES = replace(SERIES, measure=stable_leader_ms, expect={"mean": None})


def verdict(values: list[float], expect: str | None, statistic: str = "mean", **more: object) -> str:
    """Return the verdict on one statistic of runs that measured these values."""
    series = replace(TIMES, expect={statistic: expect}, curve={50: 10.0})
    (row,) = judge(series, [[value] for value in values], **more)  # type: ignore[arg-type]
    return row.verdict


def found(*series: Series, quick: bool = False) -> list[Found]:
    """Run these series in this process."""
    return list(calibrate([Experiment("an-experiment", "about", "source", series)], quick, jobs=1))


# Judging --------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("text", "good", "bad"),
    [
        ("100 +- 2%", 101.9, 102.1),
        ("-100 +- 2%", -98.1, -97.9),
        ("0.5 +- 1 points", 0.509, 0.511),
        ("at most 10", 10.0, 10.1),
        ("at least 10", 10.0, 9.9),
        ("below 10", 9.9, 10.0),
        ("above 0.01", 0.011, 0.01),
        ("-0.02 to 0.02", 0.02, 0.021),
    ],
)
def test_a_value_passes_only_within_the_accepted_range(text: str, good: float, bad: float) -> None:
    assert (verdict([good], text), verdict([bad], text)) == ("pass", "miss")


def test_an_unreadable_tolerance_is_refused() -> None:
    with pytest.raises(ValueError, match="does not say what is accepted"):
        accepted("about 10")


def test_an_infinite_duration_misses_the_published_value() -> None:
    """An infinite length is near no number."""
    assert verdict([100.0, math.inf], "100 +- 2%") == "miss"


def test_a_text_without_a_number_means_the_published_distribution() -> None:
    """The published median is 10, and the distance is measured from all published points."""
    assert verdict([10.2], "+- 3%", "p50") == "pass"
    assert verdict([10.4], "+- 3%", "p50") == "miss"
    assert verdict([9.0, 11.0], "at most 0.03", "distance") == "pass"
    assert verdict([11.0, 12.0], "at most 0.03", "distance") == "miss"


def test_without_a_published_number_it_is_a_prediction() -> None:
    assert verdict([1.0], None) == "prediction"


def test_a_known_reason_explains_a_miss_and_nothing_else() -> None:
    series = replace(TIMES, expect={}, claims={"mean": "100 +- 2%"}, reason="they measured something else")

    assert [judge(series, [[value]])[0].verdict for value in (50.0, 100.0)] == ["explained", "pass"]


def test_of_few_trials_the_interval_decides() -> None:
    """Mean 110, interval 110 +- 20: it reaches 100. Around 1000 it does not."""
    assert verdict([100.0, 120.0], "100 +- 2%") == "miss"
    assert verdict([100.0, 120.0], "100 +- 2%", quick=True) == "pass"
    assert verdict([1000.0, 1020.0], "100 +- 2%", quick=True) == "miss"


def runs(count: int) -> list[list[float]]:
    """Return runs of twenty values: each run has a middle of its own."""
    stream = Seed(1).stream("runs")
    middles = [1000 + stream.randrange(-100, 101) for _ in range(count)]
    return [[float(middle + stream.randrange(-10, 11)) for _ in range(20)] for middle in middles]


@pytest.mark.slow
def test_a_measured_run_is_compared_with_single_simulated_runs() -> None:
    """A run that is unlikely as a sample of all runs can still be typical as a run, unlike a distant one."""
    simulated = runs(100)
    expect = {"KS p": "above 0.01", "p50": "+- 2%", "KS p of a run": None}
    one = replace(TIMES, sample=[value + 0.5 for value in max(simulated)], expect=expect)
    far = replace(one, sample=[1400.0 + each for each in range(20)])

    assert [row.verdict for row in judge(one, simulated)][:1] == ["miss"]
    assert ks_of_a_run(one.sample, simulated) > 0.01
    assert [row.verdict for row in judge(far, simulated)] == ["miss", "miss", "prediction"]
    assert ks_of_a_run(far.sample, simulated) == pytest.approx(1 / 101)


# Running --------------------------------------------------------------------------------------------


def test_trials_come_in_the_order_of_their_seeds() -> None:
    first, other = found(TIMES, SERIES)

    assert (len(set(first.values)), len(other.values)) == (12, 12)
    assert found(TIMES)[0].values == first.values
    assert found(TIMES, quick=True)[0].values == first.values[:3]


def test_a_change_is_against_the_baseline_under_the_same_seeds() -> None:
    """The same latency, written differently, gives identical runs and therefore no change."""
    same = replace(TIMES, changed={"network.latency": "0s"}, expect={"change": "0 +- 0 points"})

    assert [(row.unit, row.verdict) for row in found(same)[0].rows] == [("share", "pass")]


def crashes(result: Result) -> float:
    """Fail on every run."""
    raise ZeroDivisionError


def test_an_exception_in_a_measure_is_a_simulator_error() -> None:
    with pytest.raises(SimulatorError, match="split-vote, seed 0"):
        found(replace(SERIES, measure=crashes))


def test_a_setting_that_does_not_exist_is_refused() -> None:
    with pytest.raises(ScenarioError):
        found(replace(SERIES, set={"network.latancy": "1ms"}))


# What was published ---------------------------------------------------------------------------------


def split_probability(servers: int, live: int, latency: float) -> float:
    """Return how likely a split vote is; `latency` is one-way, in units of the range of timeouts.

    Dissertation §9.2: all live servers start their timers together and have equal logs. Votes are split
    if so many time out within one latency that too few are left to elect the first of them.
    """
    fewest = live - servers // 2 + 1
    return sum(comb(live, k) * latency**k * (1 - latency) ** (live - k) for k in range(fewest - 1, live + 1))


@pytest.mark.parametrize(
    ("servers", "live", "latency", "percent"),
    [(5, 4, 0.1, 5.2), (5, 4, 0.2, 18.1), (9, 7, 0.2, 15), (9, 5, 0.2, 67), (9, 6, 0.2, 35), (7, 6, 0.2, 10)],
)
def test_closed_form_gives_the_values_of_the_text(
    servers: int, live: int, latency: float, percent: float
) -> None:
    """Dissertation §9.2 names these, rounded ("nearly 70 %" is 67.2)."""
    assert split_probability(servers, live, latency) * 100 == pytest.approx(percent, abs=0.55)


def test_split_votes_are_expected_as_the_closed_form_says() -> None:
    (experiment,) = (each for each in published() if each.name == "split-votes")
    for series in experiment.series:
        live, _, servers, _, _, latency = series.name.replace(",", "").split()
        expected, _, _ = accepted(str(series.expect["share"]))
        assert expected == pytest.approx(split_probability(int(servers), int(live), float(latency)), abs=5e-5)


@pytest.mark.slow
def test_a_wrong_simulation_misses() -> None:
    """Half the latency splits far fewer votes than the closed form says: the table can fail."""
    (series,) = (each for each in published()[0].series if each.name == "3 of 5 servers, latency 0.2")
    (part,) = found(replace(series, set={**series.set, "network.latency": "100ms"}), quick=True)

    assert [row.verdict for row in part.rows] == ["miss"]


# The command ----------------------------------------------------------------------------------------


PICTURED = {"no-randomness", "liveness"}


@pytest.mark.soak
def test_quick_calibration_passes(capsys: pytest.CaptureFixture[str]) -> None:
    """The published experiments that the next test leaves, and one measured one.

    test_calibration_models.py runs the other measured ones.
    """
    names = {"zk_tick2000_b", *(each.name for each in published())} - PICTURED
    code = main(["--quick", "--jobs", "1", *names])
    lines = capsys.readouterr().out.splitlines()
    shown = {line.partition(":")[0] for line in lines if line and not line.startswith(" ")}

    assert code == 0, [line for line in lines if line.endswith("miss")]
    assert shown == names


@pytest.mark.slow
def test_each_experiment_has_a_picture(capsys: pytest.CaptureFixture[str], tmp_path: Path) -> None:
    code = main(["--quick", "--jobs", "1", "--out", str(tmp_path), *PICTURED])

    assert code == 0, capsys.readouterr().out
    assert {path.stem for path in tmp_path.iterdir()} == PICTURED


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        (["availsin"], "unknown: availsin; there is split-votes, availsim, "),
        (["--data", "none.csv"], "none.csv: No such file or directory"),
        pytest.param(
            ["zk_tick2000_b", "--quick", "--jobs", "1", "--out", f"{__file__}/x"],
            "Not a directory",
            marks=pytest.mark.slow,
        ),
    ],
)
def test_wrong_arguments_are_one_line(
    capsys: pytest.CaptureFixture[str], arguments: list[str], said: str
) -> None:
    assert main(arguments) == 2
    told = capsys.readouterr().err
    assert said in told
    assert len(told.splitlines()) == 1
