"""An experiment is a set of runs of a scenario, a measure, and the published results.

Published ones stand in published.yaml. `calibrate` runs experiments on all cores and judges each number.
"""

import json
import math
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass, field
from functools import partial
from itertools import chain
from multiprocessing import get_context
from pathlib import Path
from typing import Any, Literal

import yaml

import leadersim
from analysis.confidence import Estimate
from sim.errors import SimulatorError
from tests.support.scenarios import scenario_file
from validation.calibration import measures, statistics
from validation.calibration.statistics import STATISTICS

Settings = Mapping[str, Any]
Numbers = Sequence[float]
Agreement = Literal["pass", "miss", "explained", "prediction"]


@dataclass(frozen=True, slots=True, kw_only=True)
class Series:
    """Runs of a scenario with the settings `set`, under seeds 0 to `trials` - 1 (or `quick` - 1).

    `measure` takes a number of a run, or one for each of its faults. What others found is the distribution
    `curve` (percentage -> value), or the `sample` of a real system. published.yaml explains the other fields.
    """

    name: str
    scenario: str
    measure: Callable[[leadersim.Result], Any]
    trials: int
    quick: int
    set: Settings = field(default_factory=dict)
    changed: Settings = field(default_factory=dict)
    curve: Mapping[float, float] = field(default_factory=dict)
    sample: Numbers = ()
    expect: Mapping[str, str | None] = field(default_factory=dict)
    claims: Mapping[str, str | None] = field(default_factory=dict)
    reason: str = ""
    trace: Literal["off", "summary"] = "off"

    @property
    def unit(self) -> str:
        """The unit of what is measured: "ms", "share" ..."""
        return self.measure.__name__.rpartition("_")[2]


@dataclass(frozen=True, slots=True)
class Experiment:
    """Series that belong together; there is none of a measured system without a model, for the `reason`."""

    name: str
    about: str
    source: str
    series: Sequence[Series]
    reason: str = ""


@dataclass(frozen=True, slots=True)
class Row:
    """One number: what others found, what came out here, and whether that is accepted."""

    series: str
    statistic: str
    unit: str
    known: float | None
    simulated: Estimate
    accepted: str
    verdict: Agreement


def published() -> list[Experiment]:
    """Return the experiments of published.yaml."""
    text = Path(__file__).with_name("published.yaml").read_text("utf-8")
    return [_experiment(name, **entry) for name, entry in yaml.safe_load(text).items()]


def _experiment(name: str, about: str, source: str, series: Mapping[str, Any], **shared: Any) -> Experiment:
    def one(title: str, own: Mapping[str, Any]) -> Series:
        fields = {"scenario": title, **shared, **own}
        return Series(**{**fields, "name": title, "measure": getattr(measures, fields["measure"])})

    return Experiment(name, about, source, [one(title, own) for title, own in series.items()])


# Running --------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Found:
    """What came of a series: what was measured of each run (infinite if it never came), and its rows."""

    experiment: Experiment
    series: Series
    runs: Sequence[Numbers]
    rows: Sequence[Row]

    @property
    def values(self) -> list[float]:
        """What was measured, of all runs."""
        return list(chain.from_iterable(self.runs))


def calibrate(
    experiments: Sequence[Experiment], quick: bool = False, jobs: int | None = None
) -> Iterator[Found]:
    """Run all series and yield what came of each, in order.

    Raises:
        ScenarioError: a series cannot be loaded with its settings.
        SimulatorError: a run crashed, by a bug of ours.
    """
    pool = ProcessPoolExecutor(jobs, get_context("forkserver")) if jobs != 1 else None
    each_of = map if pool is None else pool.map
    try:
        worlds: dict[str, _World] = {}  # a setting is simulated once, whatever is measured of it
        started = []
        for experiment in experiments:
            for series in experiment.series:
                changed = _world(worlds, series, {**series.set, **series.changed}, quick)
                baseline = _world(worlds, series, series.set, quick) if series.changed else None
                started.append((experiment, series, changed, baseline))
        for world in worlds.values():
            world.begin(each_of)
        for experiment, series, changed, baseline in started:
            runs = changed.measured(series.measure)
            others = baseline.measured(series.measure) if baseline else []
            yield Found(
                experiment, series, runs, judge(series, runs, quick, list(chain.from_iterable(others)))
            )
    finally:
        if pool is not None:
            pool.shutdown(cancel_futures=True)


def overrides(settings: Settings) -> list[str]:
    """Return settings as `--set` takes them: JSON is YAML."""
    return [f"{path}={json.dumps(value)}" for path, value in settings.items()]


@dataclass(slots=True)
class _World:
    """Runs of one setting, and all that is measured of them."""

    scenario: leadersim.Scenario
    trace: Any
    trials: int
    measures: list[Any] = field(default_factory=list)
    _chunks: Iterator[Any] = field(default_factory=lambda: iter(()))
    _runs: list[list[Numbers]] = field(default_factory=list)  # for each run what each measure found

    def begin(self, each_of: Callable[..., Iterator[Any]]) -> None:
        """Hand out the runs."""
        length = math.ceil(self.trials / 40)
        seeds = [range(start, min(start + length, self.trials)) for start in range(0, self.trials, length)]
        self._chunks = each_of(partial(_measured, self.scenario, self.measures, self.trace), seeds)

    def measured(self, measure: Any) -> list[Numbers]:
        """Return what a measure found, run by run."""
        self._runs += chain.from_iterable(self._chunks)
        place = self.measures.index(measure)
        return [run[place] for run in self._runs]


def _world(worlds: dict[str, _World], series: Series, settings: Settings, quick: bool) -> _World:
    trials = min(series.quick, series.trials) if quick else series.trials
    key = json.dumps([series.scenario, settings, series.trace, trials])
    if key not in worlds:
        scenario = leadersim.load(scenario_file(series.scenario), overrides(settings))
        worlds[key] = _World(scenario, series.trace, trials)
    if series.measure not in worlds[key].measures:
        worlds[key].measures.append(series.measure)
    return worlds[key]


def _measured(
    scenario: leadersim.Scenario, measures: Sequence[Any], trace: Any, seeds: range
) -> list[list[Numbers]]:
    """Return what is measured of the runs under these seeds: one number or several of each."""
    return [_numbers(scenario, measures, trace, seed) for seed in seeds]


def _numbers(scenario: leadersim.Scenario, measures: Sequence[Any], trace: Any, seed: int) -> list[Numbers]:
    try:
        result = leadersim.run(scenario, seed=seed, trace=trace)
        return [_listed(measure, measure(result)) for measure in measures]
    except Exception as error:
        raise SimulatorError(f"{scenario.name}, seed {seed}: {error!r}") from error


def _listed(measure: Any, found: Any) -> Numbers:
    several = found if isinstance(found, tuple) else (found,)
    # A time that was not reached is longer than any other; of anything else nothing is known.
    never = [math.inf] if measure.__name__.endswith("_ms") else []
    return [number for each in several or (None,) for number in (never if each is None else [each])]


# Judging --------------------------------------------------------------------------------------------

_ACCEPTED = re.compile(
    r"(?P<side>at least |at most |below |above )?(?P<number>-?[\d.]+)?"
    r"( to (?P<upto>-?[\d.]+)| ?\+- (?P<off>[\d.]+)(?P<of>%| points))?"
)


def accepted(text: str, known: float | None = None) -> tuple[float | None, float, float]:
    """Return the number in "100 +- 2%", "below 3" or "1 to 2", and the least and most that are accepted.

    `known` is the number of a text without one.
    """
    match = _ACCEPTED.fullmatch(text)
    if match is None or not (match["side"] or match["upto"] or match["off"]):
        raise ValueError(f"'{text}' does not say what is accepted")
    number = float(match["number"]) if match["number"] else known
    assert number is not None, f"'{text}' has no number, and there is no distribution to take it from"
    if match["upto"]:
        return None, number, float(match["upto"])
    if match["off"]:
        off = float(match["off"]) / 100 * (abs(number) if match["of"] == "%" else 1)
        return number, number - off, number + off
    sides = {
        "at least ": (number, math.inf),
        "at most ": (-math.inf, number),
        "below ": (-math.inf, math.nextafter(number, -math.inf)),
        "above ": (math.nextafter(number, math.inf), math.inf),
    }
    return number, *sides[match["side"]]


def judge(series: Series, runs: Sequence[Numbers], quick: bool = False, baseline: Numbers = ()) -> list[Row]:
    """Return a row for each statistic in question; `baseline` was measured without what is changed."""
    values = list(chain.from_iterable(runs))
    rows = []
    for statistic, text in (*series.expect.items(), *series.claims.items()):
        found = _estimate(series, statistic, values, runs, baseline)
        known: float | None = None
        verdict: Agreement = "prediction"
        if text is not None:
            known, least, most = accepted(text, _known(series, statistic))
            otherwise: Agreement = "explained" if series.claims.get(statistic) == text else "miss"
            verdict = "pass" if _reaches(found, least, most, quick) else otherwise
        unit = _UNITS.get(statistic, series.unit)
        rows.append(Row(series.name, statistic, unit, known, found, text or "", verdict))
    return rows


_UNITS = {"change": "share", "distance": "", "KS p": "", "KS p of a run": "", "share p": ""}
"""Statistics whose unit is not that of what is measured."""


def _known(series: Series, statistic: str) -> float | None:
    if series.sample and statistic in STATISTICS:
        return STATISTICS[statistic](series.sample).value
    return series.curve.get(float(statistic[1:])) if re.fullmatch(r"p[\d.]+", statistic) else None


def _reaches(found: Estimate, least: float, most: float, quick: bool) -> bool:
    """Return whether an estimate is accepted.

    Of few trials less is asked: their interval must reach what is accepted. It is taken twice as wide, since
    one of so many rows would often miss by bad luck.
    """
    low = high = found.value
    if quick and found.low is not None and found.high is not None:
        low, high = (found.value + 2 * (end - found.value) for end in (found.low, found.high))
    return low <= most and high >= least


def _estimate(
    series: Series, statistic: str, values: Numbers, runs: Sequence[Numbers], baseline: Numbers
) -> Estimate:
    match statistic:
        case "distance":
            return statistics.distance(values, [(share / 100, at) for share, at in series.curve.items()])
        case "change":
            return statistics.change(values, baseline)
        case "KS p":
            return Estimate(ks(series.sample, values)[1])
        case "KS p of a run":
            return Estimate(ks_of_a_run(series.sample, runs))
        case "share p":
            return Estimate(share_p(series.sample, values))
    return STATISTICS[statistic](values)


def share_p(sample: Numbers, values: Numbers) -> float:
    """Return how likely a sample of that size has a share as far from that of the runs."""
    from scipy.stats import fisher_exact

    table = [[sum(each), len(each) - sum(each)] for each in (sample, values)]
    return float(fisher_exact(table).pvalue)


def ks(ones: Numbers, others: Numbers) -> tuple[float, float]:
    """Return the distance of two samples, and the p-value of the two-sample Kolmogorov-Smirnov test."""
    from scipy.stats import ks_2samp

    found = ks_2samp(ones, others)
    return float(found.statistic), float(found.pvalue)


def ks_of_a_run(sample: Numbers, runs: Sequence[Numbers]) -> float:
    """Return how likely a run is as far from all runs as the sample.

    Trials of one run share the phases of their processes' ticks, and so they are correlated. The test takes
    them to be independent. So its p-value comes out too low for them, and this tells by how much.
    """
    values = list(chain.from_iterable(runs))
    far = ks(sample, values)[0]
    return (1 + sum(ks(run, values)[0] >= far for run in runs)) / (1 + len(runs))
