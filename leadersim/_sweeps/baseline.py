"""Baselines: save the results of some scenarios in a small file, and check later runs against it.

A check reruns the same seeds and evaluates them at interim looks, each after twice as many seeds as the last.
It stops as soon as a scenario is decided: the digests are identical, or the change of every mean is certainly
within the tolerance or certainly beyond it. "Certainly" means for the least favourable ends of the two 95 %
confidence intervals, which is conservative enough that repeated looks do not cause false alarms. A metric
that is undecided at the last look makes the check inconclusive.

A duration that is censored in any run has no mean, because that of the other runs would be too low. One of
`PROBLEMS` that no run of the baseline had fails the check even if the scenario expects it.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Sequence
from dataclasses import asdict, dataclass
from hashlib import blake2b
from math import inf, isfinite
from pathlib import Path
from typing import Literal

from analysis.confidence import FEWEST_FOR_A_MEAN, Estimate, mean
from analysis.measures.columns import AT_LEAST
from analysis.measures.metrics import METRICS
from leadersim._sweeps.grid import Configuration
from leadersim._sweeps.store import Rows
from leadersim._sweeps.worker import CODE
from sim.errors import UserError
from sim.files import read_file, write_text

FORMAT = "leadersim-baseline"
VERSION = 5
SIZE_MAX = 1 << 26
FIRST_LOOK = 50
SEEDS_MAX = 1_000_000
DEFAULT_METRICS = (
    "downtime",
    "failover_time",
    "split_brain_time",
    "failed_writes",
    "messages_per_second",
)
PROBLEMS = {
    "lost_writes": "lost writes",
    "stale_writes": "stale writes",
    "split_brain_incidents": "split brain",
    "not_recovered": "no leader at the end",
}
"""The metrics that must stay zero if they were, and their names in a sentence."""
Decision = Literal["within", "better", "worse", "open"]


def looks(seeds: int) -> list[int]:
    """Return the numbers of seeds after which a check evaluates: 50, 100, 200 ... and all of them.

    >>> looks(300), looks(30)
    ([50, 100, 200, 300], [30])
    """
    counts = [seeds]
    count = FIRST_LOOK
    while count < seeds:
        counts.insert(-1, count)
        count *= 2
    return counts


# Collecting and saving ------------------------------------------------------------------------------


class Collected:
    """The runs of one configuration so far. A combined digest is kept after each count of runs in `marks`."""

    def __init__(self, configuration: Configuration, metrics: Iterable[str], marks: Sequence[int]) -> None:
        self.configuration = configuration
        self.values: dict[str, list[float]] = {name: [] for name in metrics}
        self.runs = 0
        self.not_passed: dict[int, str] = {}  # seed -> reason
        self.problems: dict[str, int] = {}  # metric of `PROBLEMS` -> the first seed with it
        self.censored: set[str] = set()
        self.digests: dict[str, str] = {}  # number of runs -> digest of their digests
        self._marks = marks
        self._digest = blake2b(digest_size=8)

    def add(self, rows: Rows) -> None:
        """Add more rows, which must arrive in the order of seeds."""
        for row in rows["runs"]:
            self.runs += 1
            self._digest.update(row["digest"].encode())
            if row["verdict"] != "pass":
                self.not_passed[row["seed"]] = row["error"].strip() or row["reason"]
            if self.runs in self._marks:
                self.digests[str(self.runs)] = self._digest.hexdigest()
            for name in filter(row.get, PROBLEMS):
                self.problems.setdefault(name, row["seed"])
            for name, values in self.values.items():
                if row.get(name) is not None:
                    values.append(row[name])
                elif row.get(name + AT_LEAST) is not None:
                    self.censored.add(name)

    def mean(self, name: str) -> Estimate | None:
        """Return the mean of a metric, or None if it is censored or not measured. Equal values are exact."""
        values = self.values[name]
        if not values or name in self.censored:
            return None
        estimate = mean(values)
        is_exact = estimate.low is None and len(values) >= FEWEST_FOR_A_MEAN
        return Estimate(estimate.value, estimate.value, estimate.value) if is_exact else estimate


@dataclass(frozen=True, slots=True)
class Recorded:
    """One configuration in a baseline file: how to run it, and its results at the time."""

    scenario: str
    protocol: str
    source: str
    overrides: tuple[str, ...]
    text_digest: str  # of the scenario file
    seeds: int
    not_passed: tuple[int, ...]
    digests: dict[str, str]
    metrics: dict[str, tuple[float, float | None, float | None]]  # name -> mean and its interval
    censored: tuple[str, ...]  # the metrics that are left out for that reason
    problems: tuple[str, ...]  # those of `PROBLEMS` that some run had

    @classmethod
    def of(cls, collected: Collected, overrides: tuple[str, ...]) -> Recorded:
        """Return the baseline entry for these runs. Metrics without a mean are left out."""
        configuration, means = (
            collected.configuration,
            {name: collected.mean(name) for name in collected.values},
        )
        metrics = {
            name: (estimate.value, estimate.low, estimate.high)
            for name, estimate in means.items()
            if estimate
        }
        return cls(
            configuration.scenario,
            configuration.protocol,
            configuration.source,
            overrides,
            text_digest(configuration.text),
            collected.runs,
            tuple(sorted(collected.not_passed)),
            collected.digests,
            metrics,
            tuple(sorted(collected.censored)),
            tuple(sorted(collected.problems)),
        )


def text_digest(text: str) -> str:
    """Return a digest of a scenario file, to detect that it has changed."""
    return blake2b(text.encode(), digest_size=8).hexdigest()


def write(path: Path, configurations: Iterable[Recorded]) -> None:
    """Write a baseline atomically. Raise UserError if that fails."""
    listed = [asdict(configuration) for configuration in configurations]
    document = {"format": FORMAT, "version": VERSION, "leadersim": CODE, "configurations": listed}
    write_text(path, json.dumps(document, indent=1, allow_nan=False) + "\n")


def read(path: Path) -> list[Recorded]:
    """Return the configurations in a baseline file.

    Raises:
        UserError: The file cannot be read, or is not a baseline in the current format.
    """
    from pydantic import TypeAdapter, ValidationError

    try:
        document = json.loads(read_file(path, SIZE_MAX))
    except OSError as error:
        raise UserError(f"{path}: cannot be read: {error.strerror or error}") from None
    except (ValueError, RecursionError) as error:
        raise UserError(f"{path}: not a baseline: {error}") from None
    if not isinstance(document, dict) or document.get("format") != FORMAT:
        raise UserError(f"{path}: not a baseline; leadersim run --save-baseline makes one")
    version = document.get("version")
    if version != VERSION:
        raise UserError(
            f"{path}: a baseline of version {version}; this leadersim reads version {VERSION}. "
            "Run the same command with --save-baseline to renew it"
        )
    try:
        configurations = TypeAdapter(list[Recorded]).validate_json(
            json.dumps(document.get("configurations")), strict=True
        )
    except ValidationError as error:
        wrong = error.errors()[0]
        where = ".".join(map(str, ("configurations", *wrong["loc"])))
        raise UserError(f"{path}: damaged: {where}: {wrong['msg']}") from None
    for index, recorded in enumerate(configurations):
        texts = (recorded.scenario, recorded.protocol, recorded.source, *recorded.overrides)
        if not all(text.isprintable() for text in texts):
            raise UserError(f"{path}: damaged: configurations.{index}: found a control character")
        if not recorded.metrics or recorded.seeds < 1:
            raise UserError(f"{path}: damaged: configurations.{index}: has nothing to compare with")
    unknown = {name for configuration in configurations for name in configuration.metrics} - {*METRICS}
    if unknown:
        raise UserError(f"{path}: there is no metric {min(unknown)!r}; save it again with --save-baseline")
    return configurations


# The comparison ------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Change:
    """The relative change in the mean of a metric. +0.12 is 12 % more, and more is always worse.

    `low` and `high` bound the change; they are infinite if there are too few runs. `change` is infinite if
    the mean was zero before, or is no longer measured.
    """

    metric: str
    before: float | None
    after: float | None
    change: float
    low: float
    high: float
    decision: Decision

    def __str__(self) -> str:
        if not isfinite(self.change):
            return f"{self.metric} {_number(self.before)} before, {_number(self.after)} now"
        limits = f" ({self.low:+.0%} to {self.high:+.0%})" if isfinite(self.high - self.low) else ""
        return f"{self.metric} {self.change:+.0%}{limits} against baseline"


def _number(value: float | None) -> str:
    return "censored or not measured" if value is None else f"{value:.4g}"


def change(name: str, before: Estimate, after: Estimate | None, allowed: float) -> Change:
    """Compare two means of a metric. The decision stays open if the metric is no longer measured."""
    if after is None:
        return Change(name, before.value, None, inf, -inf, inf, "open")
    low = _ratio(after.low, before.high, -inf) - 1
    high = _ratio(after.high, before.low, inf) - 1
    decision: Decision = "within" if high <= allowed else "open"
    if low > allowed:
        decision = "worse"
    elif high < -allowed:
        decision = "better"
    relative = _ratio(after.value, before.value, inf) - 1
    return Change(name, before.value, after.value, relative, low, high, decision)


def _ratio(now: float | None, before: float | None, unknown: float) -> float:
    """Return `now / before`, with 0 / 0 as 1. Return `unknown` if a value is missing."""
    if now is None or before is None:
        return unknown
    if before <= 0:
        return 1.0 if now <= 0 else inf
    return now / before


@dataclass(frozen=True, slots=True)
class Outcome:
    """The state of the check of one configuration after `seeds` runs."""

    before: Recorded
    configuration: Configuration
    seeds: int
    same: bool  # the digests are identical, although the expectations may have changed
    changes: tuple[Change, ...]
    regressed_seeds: dict[int, str]  # seeds that no longer pass or have a new problem, with the reason

    @property
    def decided(self) -> bool:
        """Whether the check can stop without running more seeds."""
        return (
            self.same
            or bool(self.regressed_seeds)
            or all(change.decision != "open" for change in self.changes)
        )

    @property
    def worse(self) -> bool:
        """Whether the check fails."""
        return bool(self.regressed_seeds) or any(change.decision == "worse" for change in self.changes)

    @property
    def verdict(self) -> Literal["worse", "inconclusive", "same", "ok"]:
        """The result of the check. Only "same" and "ok" pass."""
        if self.worse:
            return "worse"
        if not self.decided:
            return "inconclusive"
        return "same" if self.same else "ok"


def compare(before: Recorded, collected: Collected, allowed: float) -> Outcome:
    """Compare the runs so far with the baseline. `allowed` is the tolerated relative change."""
    same = before.digests.get(str(collected.runs)) == collected.digests.get(str(collected.runs), "")
    regressed_seeds: dict[int, str] = {}
    for name, seed in collected.problems.items():
        if name not in before.problems:
            regressed_seeds.setdefault(seed, f"{PROBLEMS[name]}, which no run of the baseline had")
    regressed_seeds |= {
        seed: why for seed, why in collected.not_passed.items() if seed not in before.not_passed
    }
    measured = {} if same else before.metrics
    changes = tuple(
        change(name, Estimate(*saved), collected.mean(name), allowed) for name, saved in measured.items()
    )
    return Outcome(before, collected.configuration, collected.runs, same, changes, regressed_seeds)
