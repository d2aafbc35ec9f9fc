"""The function `year`, and the `Year` that simulates incidents until its estimates are precise enough."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager
from dataclasses import asdict
from functools import cached_property
from itertools import accumulate, pairwise
from pathlib import Path
from typing import TYPE_CHECKING, Any

from analysis.findings import ANOMALY_CODES
from analysis.formatting import format_count, format_frequency
from analysis.measures.columns import AT_LEAST, Row
from analysis.render import LABELS, Answer, Conclusion, Displayed, Finding, Paragraph, Step, by_severity
from analysis.sweep_files import Span
from analysis.verdict import Judged
from leadersim._arguments import Overrides, Source, checked
from leadersim._run.loading import load, notices_of
from leadersim._run.notebook_progress import progress
from leadersim._run.replay_command import origin, quoted
from leadersim._year.estimator import StratumSample, Yearly, needed, prediction_interval, yearly
from leadersim._year.findings import of_estimates, of_incidents, of_missed_faults, verdict
from leadersim._year.runner import IncidentRunner
from leadersim._year.strata import REPAIR_ASSUMED, Incidents, measure, metric_of
from leadersim._year.table import table
from protocols.api import SECOND
from sim.errors import UserError
from sim.interface import Argument
from sim.run import topology_of
from sim.syntax.trust import Trusted
from sim.trace.wording import join_words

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

ProgressBar = Callable[[str, Callable[[], float]], AbstractContextManager[object]]


@checked
def year(
    scenario: Source,
    *,
    relative_error: float = 0.1,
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
    """Estimate the leader changes, downtime, split brain and anomalies of a year, like `leadersim year`.

    Every fault of the scenario must state its frequency, as `rate: 24/year` or `seen: 4 in 18 months`. Faults
    are assumed to arrive independently, as Poisson processes. Only the incidents are simulated, by stratified
    sampling with Neyman allocation (Neyman, 1934).

    Args:
        scenario: A `Scenario`, the path of a file, the name of a shipped scenario such as "leader-crash",
            or a mapping with the keys of a scenario file.
        relative_error: The target half-width of the 95 % confidence intervals, as a fraction of the mean. It
            applies to downtime, split-brain time, stale writes and lost writes.
        overrides: Values to change, such as `{"nodes": 7}`, as for `load`.
        protocol: The name of a protocol to use instead of the scenario's, like `--protocol`.
        out: A directory in which to save each simulated incident, so that the year can be resumed.
        jobs: The number of worker processes. The default is one per core. It does not affect the results.
        scheduler: The address or scheduler file of a Dask cluster to use instead of local processes.
        resume: Whether to use the incidents in `out`, and simulate only what is missing there. The scenario
            and the code must be the same; `relative_error` and `max_incidents` may differ.
        max_incidents: Stop after this many incidents even if the target is not reached. It must cover the
            first round, of up to 20 incidents of each kind.
        trusted: As for `load`.
        watched: Shows the progress. It is called with a label and a function that returns the fraction done,
            and returns a context manager. The default shows a bar in notebooks.

    Returns:
        The estimate. It has a `status` and `findings`, and its `table` has one row per figure.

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
        >>> round(estimate.figures["leader_changes"].mean)
        12
    """
    runner = IncidentRunner(jobs, scheduler, None if out is None else Path(out), resume)
    estimate = Year(load(scenario, overrides, protocol, trusted=trusted), runner, watched)
    estimate.simulate(relative_error, max_incidents)
    return estimate


class Year(Judged, Displayed):
    """The simulated incidents of a year and the estimates from them, as `year` returns them.

    `print` shows them as the command does. The figures are yearly totals of the metrics `outages`, `downtime`
    (seconds), `split_brain_incidents`, `split_brain_time` (seconds), `not_recovered` and `recovery_timeouts`,
    of `leader_changes`, of the incidents with `violations` of invariants, and of each
    anomaly that the workload measures, such as `stale_writes`. An anomaly that is not measured has no figure.

    Attributes:
        scenario: The scenario whose faults were simulated.
        rows: One dictionary per simulated incident: its number (`seed`), its `cause`, its `verdict`, its
            serious `findings` and its figures. A figure is None if the incident did not end.
        relative_error: The target of the simulation.
        has_figures: Whether every kind of incident has been sampled. From then on, even an interrupted
            simulation has figures.
    """

    def __init__(
        self,
        scenario: Scenario,
        runner: IncidentRunner | None = None,
        watched: ProgressBar = progress,
    ) -> None:
        self.scenario = scenario
        self.incidents = incidents = Incidents.of(scenario)
        self.rows: list[Row] = []
        observed = {cause.name: cause.counted for cause in incidents.arrivals.causes}
        self.samples = [StratumSample(kind, observed.get(kind.cause)) for kind in incidents.kinds]
        self.has_figures = False
        self.relative_error = 1.0
        self._runner = runner or IncidentRunner()
        self._watched = watched
        self._is_finished = False

    @cached_property
    def figures(self) -> dict[str, Yearly]:
        """The estimate of each figure's yearly total, by the name of the figure, the most severe first."""
        return {name: yearly(self.samples, name, self._is_censored(name)) for name in self.incidents.figures}

    def _is_censored(self, name: str) -> bool:
        return any(row[name] is None for row in self.rows)

    @cached_property
    def findings(self) -> list[Finding]:
        """What was found, the most severe first.

        A finding of single incidents has the code that it has in a run. Its `seed` is the number of a typical
        incident, which its fields describe, and the field `per_year` says how often such incidents occur.
        """
        causes = self.incidents.arrivals.causes
        found = [
            *of_incidents(self.rows, self.samples),
            *of_missed_faults(self.rows),
            *of_estimates(self.figures, causes, len(self.rows), self.relative_error),
            *self._of_scenario(),
            *notices_of(self.scenario),
        ]
        return by_severity(found)

    def _of_scenario(self) -> Iterator[Finding]:
        start = topology_of(self.scenario).start_record
        if "stale_writes" not in self.figures and "lost_writes" not in self.figures:
            yield Finding("no-workload")
        if start.replication and start.clients:
            if start.health_check_ns:
                yield Finding("health-check", {"interval": start.health_check_ns / SECOND})
            else:
                yield Finding("no-health-check")
            has_lost_none = "lost_writes" in self.figures and not self.figures["lost_writes"].hits
            if has_lost_none and not start.is_synchronous:
                yield Finding("asynchronous-replication")
        limits = [condition for condition in self.scenario.expect if not condition.allows_any]
        asked = {"`expect`": limits, "`liveness`": self.scenario.liveness}
        if keys := [key for key, value in asked.items() if value]:
            yield Finding("expectations-not-applied", {"keys": keys})
        if not self._is_finished:
            yield Finding("year-interrupted", {"count": len(self.rows)})

    @property
    def status(self) -> str:
        """The worst verdict of any incident, however rare: "fail", "inconclusive" or "pass".

        Incidents are judged like runs without `expect:`. A year is inconclusive if a fault never hit a node,
        if it was interrupted, or if its scenario has `expect:` or `liveness:`, which it cannot check. So
        it is if a known deviation of the model could hide downtime, unless `accept:` names that.
        """
        return verdict(self.rows, self.findings)[0]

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
            A dict with the `status`, `figures` and `findings`. `deciding` is the code of the finding that
            decides the status, and `text` has what the screen shows.
        """
        status, deciding = verdict(self.rows, self.findings)
        return {
            "scenario": self.scenario.name,
            "protocol": self.scenario.protocol.name,
            "incidents": len(self.rows),
            "status": status,
            "deciding": deciding and deciding.code,
            "figures": {name: self._figure_as_dict(name) for name in self.figures},
            **self._answer().as_dict(),
        }

    def _figure_as_dict(self, name: str) -> dict[str, Any]:
        figure = self.figures[name]
        values = asdict(figure) | {"prediction_interval": self.prediction_intervals[name]}
        if figure.censored:  # JSON has no NaN
            values |= {"mean": None, "high": None, "prediction_interval": None}
        return values

    def _answer(self) -> Answer:
        scenario, start = self.scenario, topology_of(self.scenario).start_record
        subject = [Paragraph(scenario.description)] if scenario.description else []
        incidents = format_count(len(self.rows), "simulated incident")
        subject.append(Paragraph(f"{start.system or start.protocol}; {incidents}", minor=True))
        if faults := [cause.name for cause in self.incidents.arrivals.causes]:
            subject.append(Paragraph(f"Faults: {join_words(faults)}", minor=True))
        title = scenario.title or scenario.name
        if not self.has_figures:
            return Answer(title, subject)
        figures = table(self.figures, self.prediction_intervals, bool(start.fenced and start.resources))
        status, deciding = verdict(self.rows, self.findings)
        conclusion = self._conclusion(status, deciding).qualify(self.findings)
        return Answer(title, subject, figures, (), self.findings, conclusion, self._steps(deciding))

    def _conclusion(self, status: str, deciding: Finding | None) -> Conclusion:
        caveat = ""
        if any(finding.code == REPAIR_ASSUMED for finding in self.findings):
            caveat = " This holds only if each node that does not rejoin is repaired at once."
        if status == "pass":
            incidents = format_count(len(self.rows), "simulated incident")
            text = f"Nothing unsafe happened in {incidents}."
            if deciding is not None:
                text = f"Nothing unsafe happened in {incidents}, but there are warnings."
            return Conclusion(status, LABELS[status], text + caveat)
        text = ""
        if deciding is not None and "per_year" in deciding.fields:
            text = f"Such incidents happen about {format_frequency(deciding.fields['per_year'])}."
        return Conclusion(status, LABELS[status], (text + caveat).strip(), deciding)

    def _steps(self, deciding: Finding | None) -> list[Step]:
        if deciding is None or deciding.seed is None or not self.scenario._file:
            return []
        source, flags = origin(self.scenario)
        command = quoted(["leadersim", "year", source, *flags, "--show", str(deciding.seed)])
        return [Step("example", command=command, call=f"leadersim.run(year.incident({deciding.seed}))")]

    def worst(self) -> Row:
        """Return the row of the worst incident: the one in which the most severe nonzero figure is highest.

        Fenced split brain does not count as severe. Ties go to the most split brain, then the most downtime.
        """
        candidates = ["violations", *filter(_is_serious, self.incidents.anomalies)]
        if any(finding.code == "split-brain" for finding in self.findings):
            candidates.append("split_brain_time")
        candidates += ["not_recovered", "recovery_timeouts"]
        most_severe = next((name for name in candidates if self.figures[name].hits), "downtime")
        names = (most_severe, "split_brain_time", "downtime")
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
        return measure(self.incidents, number)["runs"][0]

    # Simulating -----------------------------------------------------------------------------------

    def simulate(self, relative_error: float, max_incidents: int) -> None:
        """Sample every kind of incident, then add samples where they reduce the error most.

        `year` calls this once. It must be called before the figures are read.

        Args:
            relative_error: The target half-width of the confidence intervals, as a fraction of the mean.
            max_incidents: The limit on the number of simulated incidents.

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
                f"{Argument.MAX_INCIDENTS}: found {max_incidents}, "
                f"expected at least {sum(wanted)} to sample each of "
                f"the {len(wanted)} kinds of incident"
            )
        with self._runner.running(self.scenario):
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
        self._is_finished = True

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
                self.rows += rows
                done += span.length


def _is_serious(anomaly: str) -> bool:
    """Return whether an anomaly is more than a delay that any election causes."""
    return Finding(ANOMALY_CODES.get(metric_of(anomaly), "anomaly")).is_serious
