"""Estimate what faults do to a cluster in a year: `leadersim year`.

Simulating a whole year would take hours, so only the incidents are simulated, each as a separate run.
`arrivals` computes how many incidents of each kind a year has, `strata` turns an incident into a scenario,
and `estimator` combines the results by stratified sampling. `mitigation` chooses the settings to recommend,
and `wording` writes the findings.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager
from dataclasses import asdict
from functools import cached_property
from itertools import accumulate, pairwise
from pathlib import Path
from typing import TYPE_CHECKING, Any

from analysis.measures.columns import AT_LEAST
from analysis.measures.metrics import anomaly_metric
from analysis.summary.findings import ANOMALY_NOUNS
from leadersim._annual import wording
from leadersim._annual.estimator import Change, Sample, Yearly, change, needed, prediction_interval, yearly
from leadersim._annual.mitigation import Trial, recommended
from leadersim._annual.runner import IncidentRunner
from leadersim._annual.strata import Incidents, measure
from leadersim._arguments import Overrides, Source, checked, settings
from leadersim._conclusions import Conclusions, preformatted
from leadersim._diagnosis.mitigations import Mitigation, mitigations
from leadersim._loading import from_dict, load
from leadersim._runner.notebook_progress import progress
from leadersim._sweeps.grid import Span
from leadersim._sweeps.store import Row
from sim.errors import UserError
from sim.schema.trust import Trusted

if TYPE_CHECKING:
    import pandas as pd

    from sim.scenario import Scenario

GOALS = ("downtime", "split_brain_time", "stale_writes", "lost_writes")
"""The figures that must reach the requested relative error, unless they are zero."""
INITIAL_SIZES = ((1.0, 20), (0.1, 8), (0.0, 2))
"""Pairs of (minimum incidents per year, initial sample size). The first pair that a stratum meets applies."""
MAX_INCIDENTS = 3000
"""The default limit on the number of simulated incidents."""
GROWTH = 4
"""The largest factor by which a sample grows in one round."""
PAIRS = 60
"""The most incidents per stratum that are rerun to compare two settings. Paired runs need fewer samples."""

ProgressBar = Callable[[str, Callable[[], float]], AbstractContextManager[None]]


@checked
def year(
    scenario: Source,
    *,
    relative_error: float = 0.1,
    halve: bool = False,
    overrides: Overrides = (),
    protocol: str | None = None,
    out: Path | str | None = None,
    jobs: int | None = None,
    scheduler: str | None = None,
    resume: bool = False,
    max_incidents: int = MAX_INCIDENTS,
    trusted: Trusted = True,
    watched: ProgressBar = progress,
) -> Year:
    """Estimate the failovers, downtime, split brain and anomalies of a year, like `leadersim year`.

    Every fault of the scenario must state its frequency, as `rate: 24/year` or `seen: 4 in 18 months`. Faults
    are assumed to arrive independently, as Poisson processes. Only the incidents are simulated, by stratified
    sampling with Neyman allocation (Neyman, 1934).

    Args:
        scenario: A `Scenario`, the path of a file, the name of a shipped scenario such as "leader-crash",
            or a mapping with the keys of a scenario file.
        relative_error: The target half-width of the 95 % confidence intervals, as a fraction of the mean. It
            applies to downtime, split-brain time, stale writes and lost writes.
        halve: Also rerun the incidents with each of `Year.mitigations`, and recommend settings.
        overrides: Values to change, such as `{"protocol.nodes": 7}`, as for `load`.
        protocol: The name of a protocol to use instead of the scenario's, like `--protocol`.
        out: A directory in which to save each simulated incident, so that the year can be resumed.
        jobs: The number of worker processes. The default is one per core. It does not affect the results.
        scheduler: The address or scheduler file of a Dask cluster to use instead of local processes.
        resume: Whether to use the incidents in `out`, and simulate only what is missing there. The scenario
            and the code must be the same; `relative_error`, `max_incidents` and `halve` may differ.
        max_incidents: Stop after this many incidents even if the target is not reached. It must cover the
            first round, of up to 20 incidents of each kind. The reruns of `halve` are not counted.
        trusted: As for `load`.
        watched: Shows the progress. It is called with a label and a function that returns the fraction done,
            and returns a context manager. The default shows a bar in notebooks.

    Returns:
        The estimate. Its `summary` has the findings, and its `table` has one row per figure.

    Raises:
        ScenarioError: The scenario or an override is invalid.
        UserError: A fault has no rate or no end, faults are almost always active, or no leader is elected
            even without faults; `max_incidents` is too small; `out` cannot be used; or the scheduler cannot
            be reached.
        SweepLost: The scheduler or all of its workers disappeared.

    Example:
        >>> import leadersim
        >>> scenario = {
        ...     "duration": "1min",
        ...     "protocol": {"name": "kubernetes", "nodes": 2},
        ...     "faults": [{"rate": "12/year", "crash": "leader", "restart_after": "1min"}],
        ... }
        >>> estimate = leadersim.year(scenario, max_incidents=30, jobs=1)
        >>> round(estimate.figures["failovers"].mean)
        12
    """
    runner = IncidentRunner(jobs, scheduler, None if out is None else Path(out), resume)
    estimate = Year(load(scenario, overrides, protocol, trusted=trusted), runner, watched)
    estimate.simulate(relative_error, max_incidents, halve)
    return estimate


class Year:
    """The simulated incidents of a year and the estimates from them, as `year` returns them.

    `print` shows them as the command does. The figures are yearly totals of the metrics `outages`, `downtime`
    (seconds), `split_brain_incidents`, `split_brain_time` (seconds), `not_recovered` and `recovery_timeouts`,
    of the `failovers`, of the incidents with `violations` of invariants, and of each anomaly that the
    workload measures, such as `stale_writes`. An anomaly that is not measured has no figure.

    Attributes:
        scenario: The scenario whose faults were simulated.
        rows: One dictionary per simulated incident: its number (`seed`), its `cause`, its serious
            `findings` and its figures. A figure is None if the incident did not end.
        trials: With `halve`, the `setting`, `cost`, `changes`, `remaining` findings, `objection` and
            `notices` of each setting that was tried, and whether an incident still `fails` with it. Otherwise
            None.
        relative_error: The target of the simulation.
        has_figures: Whether every kind of incident has been sampled. From then on, even an interrupted
            simulation has figures.
    """

    def __init__(
        self,
        scenario: Scenario,
        runner: IncidentRunner | None = None,
        watched: ProgressBar = progress,
        incidents: Incidents | None = None,
    ) -> None:
        self.scenario = scenario
        self.incidents = incidents = incidents or Incidents.of(scenario)
        self.rows: list[Row] = []
        counted = {cause.name: cause.counted for cause in incidents.arrivals.causes}
        self.samples = [Sample(kind, counted.get(kind.cause)) for kind in incidents.kinds]
        self.has_figures = False
        self.trials: list[Trial] | None = None
        self.relative_error = 1.0
        self._runner = runner or IncidentRunner()
        self._watched = watched

    @cached_property
    def figures(self) -> dict[str, Yearly]:
        """The estimate of each figure's yearly total, by the name of the figure, the most severe first."""
        return {name: yearly(self.samples, name, self._is_censored(name)) for name in self.incidents.figures}

    def _is_censored(self, name: str) -> bool:
        return any(row[name] is None for row in self.rows)

    @cached_property
    def summary(self) -> Conclusions:
        """The `findings` in order of severity, and `headline`, `lines` and `notes`, as in `Summary`."""
        return Conclusions([*wording.findings(self)], [*wording.notes(self)])

    @property
    def topics(self) -> list[str]:
        """The subjects of the serious findings of all incidents, such as "stale writes"."""
        found = (finding for row in self.rows for finding in row["findings"])
        return [*dict.fromkeys(topic for finding in found for topic in finding.topics)]

    def is_serious(self, anomaly: str) -> bool:
        """Return whether an anomaly that occurred is more than a delay that any election causes.

        Args:
            anomaly: The name of its figure.
        """
        return wording.noun(anomaly) in self.topics or anomaly_metric(anomaly) not in ANOMALY_NOUNS

    @cached_property
    def prediction_intervals(self) -> dict[str, tuple[float, float]]:
        """The 90 % prediction interval of each figure: nine years in ten fall between these limits."""
        return {
            name: (math.nan, math.nan) if figure.censored else prediction_interval(self.samples, name)
            for name, figure in self.figures.items()
        }

    @property
    def table(self) -> pd.DataFrame:
        """A data frame with one row per figure. Times are in seconds per year, the rest in counts per year.

        The columns are `mean`; `low` and `high`, its 95 % confidence interval; `prediction_low` and
        `prediction_high`, the 90 % prediction interval of a single year; and `cause`, the fault that
        contributes most. A censored figure has only `low`, its lower bound.
        """
        import pandas as pd

        rows = {
            name: {
                "mean": figure.mean, "low": figure.low, "high": figure.high,
                "prediction_low": self.prediction_intervals[name][0],
                "prediction_high": self.prediction_intervals[name][1],
                "cause": next(iter(figure.causes), ""),
            }
            for name, figure in self.figures.items()
        }  # fmt: skip
        return pd.DataFrame.from_dict(rows, orient="index")

    def as_dict(self) -> dict[str, Any]:
        """Return the estimate as `--json` prints it, with times in seconds.

        Returns:
            A dict with the `headline`, `findings`, `notes` and `figures`. With `halve` it also has the
            `settings` that were tried, and the names of those that are `recommended`.
        """
        return {
            "scenario": self.scenario.name,
            "protocol": self.scenario.protocol.name,
            "incidents": len(self.rows),
            "headline": self.summary.headline,
            **asdict(self.summary),
            "figures": {
                name: asdict(figure)
                | {"prediction_interval": self.prediction_intervals[name]}
                | dict.fromkeys(("mean", "high", "prediction_interval") * figure.censored)
                for name, figure in self.figures.items()
            },
        } | (
            {}
            if self.trials is None
            else {
                "settings": [*map(asdict, self.trials)],
                "recommended": [trial.setting for trial in self.recommended],
            }
        )

    def __repr__(self) -> str:
        return wording.screen(self) if self.has_figures else f"<Year of {self.scenario.name}, not simulated>"

    def _repr_html_(self) -> str:
        return preformatted(str(self))

    def worst(self) -> Row:
        """Return the row of the incident with the most of `goal`, and then with the most downtime."""
        names = (self.goal or "downtime", "split_brain_time", "downtime")
        return max(
            self.rows, key=lambda row: [math.inf if row[name] is None else row[name] for name in names]
        )

    def incident(self, number: int) -> dict[str, Any]:
        """Return an incident as an ordinary scenario, which `leadersim.run` can replay.

        Args:
            number: The number of the incident, from 1. It is the `seed` of its row.
        """
        row = next((row for row in self.rows if row["seed"] == number), None) or self.simulate_incident(
            number
        )
        return self.incidents.scenario(number, row["recovery_factor"], row["who"])[0]

    def simulate_incident(self, number: int) -> Row:
        """Simulate one incident without changing the estimates.

        Args:
            number: The number of the incident, from 1.

        Returns:
            Its row, like those of `rows`.
        """
        kind = self.incidents.kinds[(number - 1) % len(self.samples)]
        (row,) = measure(self.incidents, number)["runs"]
        return {"cause": kind.cause, "who": kind.who, **row}

    # Simulating -----------------------------------------------------------------------------------

    def simulate(self, relative_error: float, max_incidents: int, halve: bool = False) -> None:
        """Sample every kind of incident, then add samples where they reduce the error most.

        `year` calls this once. It must be called before the figures are read.

        Args:
            relative_error: The target half-width of the confidence intervals, as a fraction of the mean.
            max_incidents: The limit on the number of simulated incidents.
            halve: Whether to try the `mitigations` afterwards.

        Raises:
            UserError: `max_incidents` does not cover the first round.
        """
        self.relative_error = relative_error
        goals = [name for name in GOALS if name in self.incidents.figures]
        wanted = [
            next(size for min_per_year, size in INITIAL_SIZES if kind.per_year >= min_per_year)
            for kind in self.incidents.kinds
        ]
        if max_incidents < sum(wanted):
            raise UserError(
                f"--max-incidents: found {max_incidents}, expected at least {sum(wanted)} to sample each of "
                f"the {len(wanted)} kinds of incident"
            )
        with self._runner.running(self.scenario.as_dict()):
            while True:
                self._take(wanted)
                self.has_figures = True
                sizes = [sample.size for sample in self.samples]
                left = max_incidents - sum(sizes)
                needed_sizes = needed(self.samples, goals, relative_error)
                more = [
                    min(want, GROWTH * size) - size for want, size in zip(needed_sizes, sizes, strict=True)
                ]
                if left <= 0 or not any(more):
                    break
                # Rounding the running totals, and not each share, keeps the sum within the limit.
                totals = [total * min(left, sum(more)) // sum(more) for total in accumulate(more, initial=0)]
                wanted = [
                    size + to - since for size, (since, to) in zip(sizes, pairwise(totals), strict=True)
                ]
            if halve:
                self.trials = [self._trial(mitigation) for mitigation in self.mitigations() if self.goal]

    def _take(self, wanted: Sequence[int]) -> None:
        spans = [
            Span(kind, sample.size, want)
            for kind, (sample, want) in enumerate(zip(self.samples, wanted, strict=True))
            if want > sample.size
        ]
        total, done = sum(span.length for span in spans), 0
        with self._watched(f"{total} incidents", lambda: done / total):
            for span, rows in self._runner.run(self.incidents, spans):
                sample = self.samples[span.configuration]
                for position, row in enumerate(rows, span.start):
                    figures: Row = {
                        name: row.get(name + AT_LEAST, row[name]) for name in self.incidents.figures
                    }
                    sample.add(self.incidents.fraction(position), figures)
                    self.rows.append({"cause": sample.kind.cause, "who": sample.kind.who, **row})
                done += span.length

    # Other settings -------------------------------------------------------------------------------

    @checked
    def compare(self, overrides: Overrides) -> list[dict[str, Change | None]]:
        """Rerun the same incidents with each of these settings, and estimate how the figures change.

        Args:
            overrides: Values to change, such as `{"protocol.ttl": "10s"}`. Each is tried on its own.

        Returns:
            For each setting, a dictionary from the name of a figure to its change, or to None if too few
            incidents had the figure or it is censored. A change has `fraction`, the relative change (-0.5 is
            half as much), and `error`, the half-width of its 95 % confidence interval.
        """
        with self._runner.running(self.scenario.as_dict()):
            return [self._changes(self._under(setting)) for setting in settings(overrides)]

    def _under(self, setting: str) -> Year:
        other = Year(self.scenario, self._runner, self._watched, self.incidents.under(setting))
        other._take([min(sample.size, PAIRS) for sample in self.samples])
        return other

    def _changes(self, other: Year) -> dict[str, Change | None]:
        return {
            name: None
            if self._is_censored(name) or other._is_censored(name)
            else change(self.samples, other.samples, name)
            for name in self.incidents.figures
        }

    def _trial(self, mitigation: Mitigation) -> Trial:
        other = self._under(mitigation.setting)
        # Fencing does not turn split brain into a new problem.
        known = {*self.topics, *(f"fenced {topic}" for topic in self.topics)}
        objection = ""
        if other._is_censored("downtime"):
            objection = "the cluster does not recover from some incidents"
        elif other._is_censored("split_brain_time"):
            objection = "split brain does not end in some incidents"
        elif new := [topic for topic in other.topics if topic not in known]:
            objection = f"it adds a new problem ({', '.join(new)})"
        fails = any(finding.disqualifies for row in other.rows for finding in row["findings"])
        changes = self._changes(other)
        before, after = (
            [*protocol.spec.notices(protocol.parameters)]
            for protocol in (self.scenario.protocol, from_dict(other.incidents.values).protocol)
        )
        notices = tuple(notice for notice in after if notice not in before)
        return Trial(
            mitigation.setting, mitigation.cost, changes, (*other.topics,), objection, fails, notices
        )

    @property
    def goal(self) -> str | None:
        """The figure that `halve` tries to reduce: the most severe one, except for fenced split brain."""
        names = ["violations", *filter(self.is_serious, self.incidents.anomalies)]
        names += ["split_brain_time"] * ("split brain" in self.topics)
        names += ["not_recovered", "recovery_timeouts", "downtime"]
        return next((name for name in names if self.figures[name].hits), None)

    @property
    def recommended(self) -> list[Trial]:
        """The cheapest of the `trials` that eliminates the `goal` and the cheapest that halves it.

        If none does either, it is the one that helps most. A setting is never recommended if its effect may
        be chance, if it adds a new kind of serious finding, or if an incident still fails with it, as one
        with stale writes or unfenced split brain does. That is the rule of `tune`.
        """
        return recommended(self.trials, self.goal) if self.trials and self.goal else []

    def mitigations(self) -> list[Mitigation]:
        """Return the changes that are worth trying with `compare`. Each has a `setting` and a `cost`."""
        return mitigations(self.scenario)
