"""Baselines: save the summaries of some scenarios in a small file, and check later runs against them.

A check reruns the same seeds. It has the verdict that `leadersim run` gives these runs, unless the comparison
makes it worse: a mean has risen too much, or there is harm that no run of the baseline had.

The runs are evaluated at interim looks, each after twice as many seeds as the last. The check stops as soon
as a scenario is decided: the digests are identical, or the change of every mean is certainly within the
tolerance or certainly beyond it. "Certainly" means for the least favourable ends of the two 95 % confidence
intervals, which is conservative enough that repeated looks do not cause false alarms. A metric that is
undecided at the last look makes the check inconclusive.

A duration that is censored in any run has no mean, because that of the other runs would be too low.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator
from dataclasses import asdict, dataclass, replace
from functools import cached_property
from hashlib import blake2b
from math import inf, isfinite
from pathlib import Path
from typing import Any, Literal

from analysis.confidence import FEWEST_FOR_A_MEAN, Estimate
from analysis.formatting import format_percent
from analysis.measures.metrics import METRICS, format_metric
from analysis.render import (
    LABELS,
    Answer,
    Column,
    Conclusion,
    Finding,
    Section,
    Severity,
    Step,
    Table,
    by_severity,
)
from analysis.render.finding import MODEL_LIMIT
from analysis.summary.findings import UNTESTED
from analysis.summary.summary import Summary
from analysis.verdict import ACCEPTED, Judged, decide
from leadersim._run.replay_command import origin
from leadersim._sweep.grid import Configuration
from leadersim._sweep.user_code import UserCode, file_digest
from leadersim._sweep.worker import CODE
from sim.errors import UserError
from sim.untrusted.files import read_file, write_text

FORMAT = "leadersim-baseline"
VERSION = 10
SIZE_MAX = 1 << 26
FIRST_LOOK = 50
SEEDS = 400
SEEDS_MAX = 1_000_000
COMPARED = ("downtime", "failover_time", "split_brain_time", "failed_writes", "messages_per_second")
_HARM = (Severity.UNSAFE, Severity.ERROR, Severity.WARNING)
Decision = Literal["within", "better", "worse", "open"]
_DECISION_LABELS = {"within": "allowed", "better": "better", "worse": "worse", "open": "undecided"}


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


# Saving ---------------------------------------------------------------------------------------------


def _digests(summary: Summary) -> dict[str, str]:
    """Return the digest of the runs' digests at each look, by the number of runs."""
    digests, combined, marks = {}, blake2b(digest_size=8), looks(summary.runs)
    for count, run in enumerate(summary.rows("runs"), 1):
        combined.update(run["digest"].encode())
        if count in marks:
            digests[str(count)] = combined.hexdigest()
    return digests


def _mean(summary: Summary, name: str) -> Estimate | None:
    """Return the mean of a metric, or None if it is censored or not measured. Equal values are exact."""
    estimate = summary.mean(name)
    if estimate is not None and estimate.low is None and len(summary.values(name)) >= FEWEST_FOR_A_MEAN:
        return Estimate(estimate.value, estimate.value, estimate.value)
    return estimate


@dataclass(frozen=True, slots=True)
class Recorded:
    """One configuration in a baseline file: how to run it, and its summary at the time."""

    scenario: str
    label: str
    protocol: str
    source: str
    overrides: tuple[str, ...]
    input_digest: str  # of the scenario file, its data files and the user's code
    seeds: int
    status: str
    findings: tuple[str, ...]  # their codes
    digests: dict[str, str]
    metrics: dict[str, tuple[float, float | None, float | None]]  # name -> mean and its interval
    censored: tuple[str, ...]  # the metrics that are left out for that reason

    @classmethod
    def of(cls, configuration: Configuration, summary: Summary) -> Recorded:
        """Return the baseline entry for these runs. Metrics without a mean are left out."""
        means = {name: _mean(summary, name) for name in COMPARED}
        return cls(
            summary.scenario,
            summary.protocol,
            configuration.scenario.protocol.name,
            origin(configuration.scenario)[0],
            configuration.overrides,
            input_digest(configuration),
            summary.runs,
            summary.status,
            tuple(sorted({finding.code for finding in summary.findings})),
            _digests(summary),
            {name: (mean.value, mean.low, mean.high) for name, mean in means.items() if mean},
            tuple(name for name in COMPARED if summary.lower_bounds(name)),
        )


def input_digest(configuration: Configuration) -> str:
    """Return a digest of a scenario's file, data and code. A change in them may affect only a later seed."""
    scenario = configuration.scenario
    data = [file_digest(path) for _, path in scenario._data_files]
    texts = [configuration.text, data, UserCode.of(scenario.written).fingerprints()]
    return blake2b(json.dumps(texts).encode(), digest_size=8).hexdigest()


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
        texts = (
            recorded.scenario,
            recorded.label,
            recorded.protocol,
            recorded.source,
            *recorded.overrides,
            *recorded.censored,
        )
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


@dataclass(frozen=True)
class BaselineCheck(Judged):
    """The check of one configuration against its baseline, with the runs so far.

    Attributes:
        before: The entry of the baseline.
        summary: The runs of the same seeds as they are now. Make a new check after adding more.
        allowed: The tolerated relative change of a mean.
        is_edited: Whether the scenario's file, data or code has changed.
    """

    before: Recorded
    summary: Summary
    allowed: float
    is_edited: bool = False

    @cached_property
    def is_identical(self) -> bool:
        """Whether the digests are those of the baseline. The expectations may still have changed."""
        count = str(self.summary.runs)
        return self.before.digests.get(count) == _digests(self.summary)[count]

    @cached_property
    def changes(self) -> list[Change]:
        """The change of each mean. Identical runs have none."""
        if self.is_identical:
            return []
        return [
            change(name, Estimate(*saved), _mean(self.summary, name), self.allowed)
            for name, saved in self.before.metrics.items()
        ]

    @cached_property
    def _of_comparison(self) -> list[Finding]:
        found = [*self._new_harm(), *self._of_changes()]
        if self.before.censored and not self.is_identical:
            found.append(Finding("not-compared", {"metrics": list(self.before.censored)}))
        if self.summary.ok and self.before.status not in ACCEPTED and self.summary.runs < self.before.seeds:
            counts = {"count": self.summary.runs, "total_seeds": self.before.seeds}
            found.append(Finding("baseline-did-not-pass", counts))
        if self.is_edited:
            found.append(Finding("scenario-changed"))
        return by_severity(found)

    def _new_harm(self) -> Iterator[Finding]:
        if self.summary.status in ("fail", "crashed"):
            return  # the findings of the runs already explain this verdict
        # These warnings report no harm. The first runs may have them even if the whole sweep does not.
        known = (
            *self.before.findings,
            "safety-not-guaranteed",
            "reads-not-guaranteed",
            MODEL_LIMIT,
            *UNTESTED,
        )
        for finding in self.summary.findings:
            if finding.severity in _HARM and finding.code not in known:
                yield Finding("new-since-baseline", {"code": finding.code}, finding.seed)

    def _of_changes(self) -> Iterator[Finding]:
        for each in self.changes:
            fields = {"metric": each.metric, "allowed": self.allowed}
            if each.after is None:
                yield Finding("no-longer-measured", fields)
            elif each.decision == "open":
                yield Finding("regression-undecided", fields | {"count": self.summary.runs})
            elif each.decision == "worse":
                before, after = (format_metric(each.metric, mean) for mean in (each.before, each.after))
                yield Finding("regression", fields | {"before": before, "after": after})

    @property
    def findings(self) -> list[Finding]:
        """The findings of the runs and of the comparison, the most severe first."""
        found = [*self.summary.findings, *self._of_comparison]
        return by_severity(found)

    @property
    def status(self) -> str:
        """The verdict of the runs, or that of the comparison if it is worse."""
        return decide([self.summary.status, *(finding.verdict for finding in self._of_comparison)])

    @property
    def is_decided(self) -> bool:
        """Whether the check can stop without running more seeds."""
        if self.summary.expectations:  # the percentiles of the first seeds are not those of all
            return False
        if self.status not in ACCEPTED:
            return self.status != "inconclusive"
        if self.is_edited:  # a new expectation may fail in any seed
            return False
        # What the baseline found in later seeds must not pass unseen.
        codes = {finding.code for finding in self.summary.findings}
        return self.before.status in ACCEPTED and codes.issuperset(self.before.findings)

    def answer(self, verbose: bool = False) -> Answer:
        """Return the answer of the runs, with the comparison."""
        answer, status = self.summary._answer(verbose), self.status
        conclusion, steps = self.summary._conclusion(), list(answer.steps)
        if status != self.summary.status:
            deciding = self._of_comparison[0]
            conclusion, steps = Conclusion(status, LABELS[status], finding=deciding), self._steps(deciding)
        elif self.summary.ok:
            compared = f"No mean is more than {format_percent(self.allowed)} above that of the baseline."
            if self.is_identical:
                compared = f"These {self.summary.runs:,} runs are identical to those of the baseline."
            conclusion = replace(conclusion, text=f"{compared} {conclusion.text}".rstrip())
        blocks = list(answer.blocks)
        if self.changes:
            blocks.append(Section("Means, compared with the baseline", [_table(self.changes)]))
        return replace(answer, blocks=blocks, findings=self.findings, conclusion=conclusion, steps=steps)

    def _steps(self, deciding: Finding) -> list[Step]:
        if deciding.seed is not None:
            return [Step("replay", command=self.summary.replay(deciding.seed))]
        if deciding.code != "regression-undecided":
            return []
        if self.summary.runs < self.before.seeds:
            return [
                Step("next", f"Leave out --seeds to use all {self.before.seeds:,} seeds of the baseline.")
            ]
        seeds = max(SEEDS, 4 * self.summary.runs)
        return [Step("next", f"Save the baseline of the old version with --seeds {seeds}.")]

    def as_dict(self) -> dict[str, Any]:
        """Return the summary as `Summary.as_dict` does, with the verdict and the findings of the check."""
        answer = self.answer()
        deciding = answer.conclusion and answer.conclusion.finding
        return self.summary.as_dict() | {
            "status": self.status,
            "deciding": deciding and deciding.code,
            "identical": self.is_identical,
            "changes": [*map(asdict, self.changes)],
            **answer.as_dict(),
        }


def _table(changes: Iterable[Change]) -> Table:
    numbers = [Column(title, "number") for title in ("baseline", "now", "change", "95% interval")]
    rows = [
        [
            each.metric,
            format_metric(each.metric, each.before),
            format_metric(each.metric, each.after),
            f"{each.change:+.0%}" if isfinite(each.change) else "-",
            f"{each.low:+.0%} to {each.high:+.0%}" if isfinite(each.high - each.low) else "-",
            _DECISION_LABELS[each.decision],
        ]
        for each in changes
    ]
    return Table([Column(), *numbers, Column()], rows)
