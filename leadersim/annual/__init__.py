"""What the faults of a year do to a cluster: `leadersim year`.

    import leadersim
    leadersim.year("my.yaml").table

Simulating every hour takes hours. Here only the incidents are simulated, each in a world of its own, until
the yearly figures are sure enough.
"""

from __future__ import annotations

import pickle
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, closing
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any

from leadersim.annual.estimator import Change, Sample, Yearly, change, needed, prediction_interval, yearly
from leadersim.annual.strata import Incidents, measure
from leadersim.diagnosis.mitigations import Mitigation, mitigations
from leadersim.runner.notebook_progress import progress
from leadersim.runner.single import loaded
from leadersim.sweeps import pool_for
from leadersim.sweeps.dispatch import Dispatch
from leadersim.sweeps.grid import Span
from leadersim.sweeps.pools import Pool
from leadersim.sweeps.store import Row
from leadersim.sweeps.worker import Done, Work

if TYPE_CHECKING:
    import pandas as pd

    from sim.scenario import Scenario

GOALS = ("downtime", "split_brain_time", "stale_writes", "lost_writes")
"""The figures that are to be sure, if there are any."""
FIRST = ((1.0, 20), (0.1, 8), (0.0, 2))
"""So many incidents of a kind are simulated at first, if a year has at least so many of them."""
MAX_INCIDENTS = 3000
"""So many at most, however sure the figures are then."""
GROWTH = 4
PAIRS = 60
"""Of each kind so many incidents are enough to compare two settings: the others would be the same, too."""

Watched = Callable[[str, Callable[[], float]], AbstractContextManager[None]]


def year(
    scenario: Scenario | Path | str | dict[str, Any],
    *,
    relative_error: float = 0.1,
    overrides: Sequence[str] = (),
    protocol: str | None = None,
    jobs: int | None = None,
    max_incidents: int = MAX_INCIDENTS,
    watched: Watched = progress,
) -> Year:
    """Return what the faults of a scenario do in a year, each figure to +-`within`.

    Each fault says how often it comes: `rate: 24/year` or `seen: 4 in 18 months`. `jobs` processes work at
    once, by default one per core; this changes no number. At most `most` incidents are simulated.

    Raises:
        ScenarioError: the scenario, or an override, is not valid.
        UserError: a fault has no rate or no end.
    """
    found = Year(loaded(scenario, overrides, protocol), jobs, watched)
    found.simulate(relative_error, max_incidents)
    return found


class Year:
    """The simulated incidents of a year, and what follows from them."""

    def __init__(
        self,
        scenario: Scenario,
        jobs: int | None = None,
        watched: Watched = progress,
        incidents: Incidents | None = None,
    ) -> None:
        self.scenario = scenario
        self.incidents = incidents = incidents or Incidents.of(scenario)
        self.rows: list[Row] = []
        """A row for each simulated incident: its number (`seed`), its cause, and its figures."""
        counted = {cause.name: cause.counted for cause in incidents.arrivals.causes}
        self.samples = [Sample(kind, counted.get(kind.cause)) for kind in incidents.kinds]
        self.has_figures = False
        """Whether every kind of incident has been sampled, so that an interrupted simulation has figures."""
        self._jobs = jobs
        self._watched = watched

    @cached_property
    def figures(self) -> dict[str, Yearly]:
        """What a year has of each figure."""
        return {name: yearly(self.samples, name) for name in self.incidents.figures}

    @cached_property
    def prediction_intervals(self) -> dict[str, tuple[float, float]]:
        """Between what nine years in ten lie."""
        return {name: prediction_interval(self.samples, name) for name in self.incidents.figures}

    @property
    def table(self) -> pd.DataFrame:
        """A row for each figure: mean, 95 % interval, between what nine years in ten lie, main cause."""
        import pandas as pd

        rows = {
            name: {
                "mean": each.mean, "low": each.low, "high": each.high,
                "prediction_low": self.prediction_intervals[name][0], "prediction_high": self.prediction_intervals[name][1],
                "cause": next(iter(each.causes), ""),
            }
            for name, each in self.figures.items()
        }  # fmt: skip
        return pd.DataFrame.from_dict(rows, orient="index")

    def worst(self) -> Row:
        """Return the row of the worst incident: by damage, then two leaders, then the time without one."""
        names = (*self.incidents.anomalies, "lost_writes", "stale_writes", "split_brain_time", "downtime")
        return max(self.rows, key=lambda row: tuple(row[name] for name in names))

    def incident(self, number: int) -> dict[str, Any]:
        """Return an incident as an ordinary scenario, which `leadersim.run` replays."""
        calms = next((row["calms"] for row in self.rows if row["seed"] == number), 1)
        return self.incidents.scenario(number, calms)[0]

    def simulate_incident(self, number: int) -> Row:
        """Simulate one incident and return its row."""
        sample = self.samples[(number - 1) % len(self.samples)]
        (row,) = measure(self.incidents, number)["runs"]
        self.rows.append({"cause": sample.kind.cause, "who": sample.kind.who, **row})
        return self.rows[-1]

    # Simulating -----------------------------------------------------------------------------------

    def simulate(self, relative_error: float, max_incidents: int) -> None:
        """Simulate incidents of each kind, and more where they help most, until the figures are sure."""
        wanted = [
            next(size for least, size in FIRST if kind.per_year >= least) for kind in self.incidents.kinds
        ]
        with closing(_IncidentRunner(self.incidents, self._jobs)) as runner:
            while True:
                self._take(runner, wanted)
                self.has_figures = True
                sizes = [sample.size for sample in self.samples]
                left = max_incidents - sum(sizes)
                asked = needed(self.samples, GOALS, relative_error)
                more = [min(want, GROWTH * size) - size for want, size in zip(asked, sizes, strict=True)]
                if left <= 0 or not any(more):
                    break
                share = min(1.0, left / sum(more))
                wanted = [size + -int(-each * share // 1) for size, each in zip(sizes, more, strict=True)]

    def _take(self, runner: _IncidentRunner, wanted: Sequence[int]) -> None:
        spans = [
            Span(kind, sample.size, want)
            for kind, (sample, want) in enumerate(zip(self.samples, wanted, strict=True))
            if want > sample.size
        ]
        total, done = sum(span.length for span in spans), 0
        with self._watched(f"{total} incidents", lambda: done / total):
            for span, rows in runner.run(spans):
                sample = self.samples[span.configuration]
                for position, row in enumerate(rows, span.start):
                    figures = {name: row[name] for name in self.incidents.figures}
                    sample.add(self.incidents.share(position), figures)
                    self.rows.append({"cause": sample.kind.cause, "who": sample.kind.who, **row})
                done += span.length

    # Other settings -------------------------------------------------------------------------------

    def compare(self, settings: Sequence[str]) -> list[dict[str, Change | None]]:
        """Return for each setting how it changes the figures: the same incidents are simulated with it."""
        found = []
        for setting in settings:
            other = Year(self.scenario, self._jobs, self._watched, self.incidents.under(setting))
            with closing(_IncidentRunner(other.incidents, self._jobs)) as runner:
                other._take(runner, [min(sample.size, PAIRS) for sample in self.samples])
            found.append({name: change(self.samples, other.samples, name) for name in self.incidents.figures})
        return found

    def mitigations(self) -> list[Mitigation]:
        """Return the single settings and mitigations that are worth trying."""
        return mitigations(self.scenario)


class _IncidentRunner:
    """Runs incidents: here at first, and in worker processes once that pays."""

    def __init__(self, incidents: Incidents, jobs: int | None) -> None:
        self._incidents = incidents
        self._payload = pickle.dumps(incidents)
        self._jobs = jobs
        self._seconds_per_run = 0.01
        self._pool = Pool()

    def run(self, spans: Sequence[Span]) -> Iterator[tuple[Span, list[Row]]]:
        """Yield the rows of each span, in order.

        Raises:
            RuntimeError: an incident crashed, by a bug of leadersim or of a protocol.
        """
        if self._pool.workers == 1:
            self._pool = pool_for(
                None, self._jobs, self._seconds_per_run * sum(span.length for span in spans)
            )
        for span, done in Dispatch(self._pool, spans, self._work, self._seconds_per_run).in_order(
            self._learn
        ):
            for row in done.rows["runs"]:
                if row.get("error"):
                    raise RuntimeError(f"incident {row['seed']} crashed:\n{row['error']}")
            yield span, done.rows["runs"]

    def _work(self, span: Span) -> Work:
        numbers = [
            self._incidents.number(span.configuration, position) for position in range(span.start, span.stop)
        ]
        return Work(self._payload, numbers, needs_main=b"__main__" in self._payload, run=measure)

    def _learn(self, span: Span, done: Done) -> None:
        self._seconds_per_run = done.seconds_per_run

    def close(self) -> None:
        """End the workers."""
        self._pool.close()
