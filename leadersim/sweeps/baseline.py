"""Baselines: what a set of scenarios came to once, in a small file to be reviewed, and what changed since.

A check runs the same seeds, in looks that double in size. It stops as soon as each scenario is decided: its
runs are the very same ones; or the means are surely further apart than what is allowed, or surely closer.
Each mean lies somewhere in its 95 % interval (`analysis.confidence`); the least favourable pair decides. So
looking often raises no alarms. A metric that is still open at the last look makes the check
inconclusive: the runs cannot rule out a change beyond what is allowed.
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
from analysis.measures.metrics import METRICS
from leadersim.sweeps.grid import Configuration
from leadersim.sweeps.store import Rows
from leadersim.sweeps.worker import CODE
from sim.errors import UserError
from sim.files import read_file, write_text

FORMAT = "leadersim-baseline"
VERSION = 3
SIZE_MAX = 1 << 26
FIRST_LOOK = 50
SEEDS_MAX = 1_000_000
DEFAULT_METRICS = (
    "downtime",
    "failover_time",
    "failed_writes",
    "messages_per_second",
)
Decision = Literal["within", "better", "worse", "open"]


def looks(seeds: int) -> list[int]:
    """Return after how many seeds a check looks: 50, 100, 200 ... and at the end.

    >>> looks(300), looks(30)
    ([50, 100, 200, 300], [30])
    """
    found = [seeds]
    at = FIRST_LOOK
    while at < seeds:
        found.insert(-1, at)
        at *= 2
    return found


# What is collected, and the file --------------------------------------------------------------------


class Collected:
    """The runs of one configuration so far, from seed 0 on; `marks`: numbers of runs to remember a digest at."""

    def __init__(self, configuration: Configuration, metrics: Iterable[str], marks: Sequence[int]) -> None:
        self.configuration = configuration
        self.values: dict[str, list[float]] = {name: [] for name in metrics}
        self.runs = 0
        self.not_passed: dict[int, str] = {}  # seed -> reason
        self.digests: dict[str, str] = {}  # number of runs -> digest of their digests
        self._marks = marks
        self._digest = blake2b(digest_size=8)

    def add(self, rows: Rows) -> None:
        """Take in more rows, in the order of seeds."""
        for row in rows["runs"]:
            self.runs += 1
            self._digest.update(row["digest"].encode())
            if row["verdict"] != "pass":
                self.not_passed[row["seed"]] = row["error"].strip() or row["reason"]
            if self.runs in self._marks:
                self.digests[str(self.runs)] = self._digest.hexdigest()
            for name, values in self.values.items():
                if row.get(name) is not None:
                    values.append(row[name])

    def mean(self, name: str) -> Estimate | None:
        """Return the mean of a metric; None if no run measured it. Many equal values have no doubt."""
        values = self.values[name]
        if not values:
            return None
        found = mean(values)
        sure = found.low is None and len(values) >= FEWEST_FOR_A_MEAN
        return Estimate(found.value, found.value, found.value) if sure else found


@dataclass(frozen=True, slots=True)
class Recorded:
    """One configuration as it was: how to run it, and what it came to."""

    scenario: str
    protocol: str
    source: str
    overrides: tuple[str, ...]
    text_digest: str  # of the scenario file
    seeds: int
    not_passed: tuple[int, ...]
    digests: dict[str, str]
    metrics: dict[str, tuple[float, float | None, float | None]]  # name -> mean and its interval

    @classmethod
    def of(cls, found: Collected, overrides: tuple[str, ...]) -> Recorded:
        """Return what is kept of a configuration; metrics that nothing measured are left out."""
        configuration, means = found.configuration, {name: found.mean(name) for name in found.values}
        metrics = {name: (each.value, each.low, each.high) for name, each in means.items() if each}
        return cls(
            configuration.scenario, configuration.protocol, configuration.source, overrides, text_digest(configuration.text),
            found.runs, tuple(sorted(found.not_passed)), found.digests, metrics,
        )  # fmt: skip


def text_digest(text: str) -> str:
    """Return a digest of a scenario file, to notice that it is another one now."""
    return blake2b(text.encode(), digest_size=8).hexdigest()


def write(path: Path, configurations: Iterable[Recorded]) -> None:
    """Write a baseline, whole; UserError if it cannot be."""
    listed = [asdict(configuration) for configuration in configurations]
    made = {"format": FORMAT, "version": VERSION, "leadersim": CODE, "configurations": listed}
    write_text(path, json.dumps(made, indent=1, allow_nan=False) + "\n")


def read(path: Path) -> list[Recorded]:
    """Return the configurations of a baseline file.

    Raises:
        UserError: there is no such file, or it is no baseline that this version can read.
    """
    from pydantic import TypeAdapter, ValidationError

    try:
        made = json.loads(read_file(path, SIZE_MAX))
    except OSError as error:
        raise UserError(f"{path}: cannot be read: {error.strerror or error}") from None
    except (ValueError, RecursionError) as error:
        raise UserError(f"{path}: not a baseline: {error}") from None
    if not isinstance(made, dict) or made.get("format") != FORMAT:
        raise UserError(f"{path}: not a baseline; leadersim run --save-baseline makes one")
    found = made.get("version")
    if found != VERSION:
        raise UserError(
            f"{path}: a baseline of version {found}; this leadersim reads version {VERSION}. "
            "Run the same command with --save-baseline to renew it"
        )
    try:
        configurations = TypeAdapter(list[Recorded]).validate_json(
            json.dumps(made.get("configurations")), strict=True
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
    """How the mean of a metric changed: +0.12 is 12 % more, which is worse of all that are compared.

    least, most: how small or large the change may be; infinite where the runs are too few to tell. The change
    itself is infinite where there was nothing before, or is nothing now.
    """

    metric: str
    before: float | None
    after: float | None
    change: float
    least: float
    most: float
    decision: Decision

    def __str__(self) -> str:
        if not isfinite(self.change):
            return f"{self.metric} {_number(self.before)} before, {_number(self.after)} now"
        limits = f" ({self.least:+.0%} to {self.most:+.0%})" if isfinite(self.most - self.least) else ""
        return f"{self.metric} {self.change:+.0%}{limits} against baseline"


def _number(value: float | None) -> str:
    return "not measured" if value is None else f"{value:.4g}"


def change(name: str, before: Estimate, after: Estimate | None, allowed: float) -> Change:
    """Return what became of a metric. One that no run measures any more cannot be compared."""
    if after is None:
        return Change(name, before.value, None, inf, -inf, inf, "open")
    least = _ratio(after.low, before.high, -inf) - 1
    most = _ratio(after.high, before.low, inf) - 1
    decision: Decision = "within" if most <= allowed else "open"
    if least > allowed:
        decision = "worse"
    elif most < -allowed:
        decision = "better"
    more = _ratio(after.value, before.value, inf) - 1
    return Change(name, before.value, after.value, more, least, most, decision)


def _ratio(now: float | None, before: float | None, unknown: float) -> float:
    """Return how many times as much it is; from nothing to nothing it is the same."""
    if now is None or before is None:
        return unknown
    if before <= 0:
        return 1.0 if now <= 0 else inf
    return now / before


@dataclass(frozen=True, slots=True)
class Outcome:
    """What a check says of one configuration after so many seeds."""

    before: Recorded
    configuration: Configuration
    seeds: int
    same: bool  # the runs are the very same ones; what is expected of them may have changed
    changes: tuple[Change, ...]
    regressed_seeds: dict[int, str]  # seeds that passed before and do not now, with the reason

    @property
    def decided(self) -> bool:
        """Whether more seeds would change nothing."""
        return (
            self.same or bool(self.regressed_seeds) or all(each.decision != "open" for each in self.changes)
        )

    @property
    def worse(self) -> bool:
        """Whether the check fails."""
        return bool(self.regressed_seeds) or any(each.decision == "worse" for each in self.changes)

    @property
    def verdict(self) -> Literal["worse", "inconclusive", "same", "ok"]:
        """The result of the check. Only "same" and "ok" pass."""
        if self.worse:
            return "worse"
        if not self.decided:
            return "inconclusive"
        return "same" if self.same else "ok"


def compare(before: Recorded, found: Collected, allowed: float) -> Outcome:
    """Return what the runs so far say against the baseline."""
    same = before.digests.get(str(found.runs)) == found.digests.get(str(found.runs), "")
    regressed_seeds = {seed: why for seed, why in found.not_passed.items() if seed not in before.not_passed}
    measured = {} if same else before.metrics
    changes = tuple(change(name, Estimate(*was), found.mean(name), allowed) for name, was in measured.items())
    return Outcome(before, found.configuration, found.runs, same, changes, regressed_seeds)
