"""`Goal`: the figure by which configurations are ranked, and when two of its values differ."""

from __future__ import annotations

from dataclasses import dataclass
from math import inf

from analysis.confidence import Estimate, is_mostly_positive, is_rarer, quantile
from analysis.measures.distribution import Distribution, Observed, format_observed
from analysis.measures.election_time import TIMES
from analysis.measures.metrics import METRICS
from analysis.summary.runs import Runs
from sim.trace.expectation import PERCENTILES, split_percentile

_NEGLIGIBLE = 0.01
"""The share of the downtime that may go uncounted."""
_NEGLIGIBLE_AT_RANDOM = 0.25
"""The same under faults with a rate, where some runs end in an outage however long they are."""


@dataclass(frozen=True, slots=True)
class Goal:
    """The mean of a metric over the runs or, if there is a `percentile`, that key of `PERCENTILES`."""

    metric: str
    percentile: str = ""

    @classmethod
    def from_name(cls, name: str) -> Goal:
        """Return the goal for a name as `expect:` spells it, such as "downtime" or "failover_time.p99"."""
        return cls(*split_percentile(name))

    @property
    def label(self) -> str:
        """The goal in words, such as "mean downtime" or "failover_time.p99"."""
        if self.percentile:
            return f"{self.metric}.{self.percentile}"
        labels = {"failed_writes": "share of failed requests", "leadership_lost": "leaders lost per run"}
        return labels.get(self.metric, f"mean {self.metric}")

    def value(self, runs: Runs) -> float | None:
        """Return its value, or None if it was not measured, is censored, or needs more runs."""
        if not self.percentile:
            mean = runs.mean(self.metric)
            return None if mean is None else mean.value
        observed = runs.percentile(self.metric, self.percentile)
        return None if observed is None or observed.censored else observed.value

    def text(self, runs: Runs) -> str:
        """Return its value as it is shown, or "-"."""
        value = self.value(runs)
        return "-" if value is None else format_observed(Observed(value), METRICS[self.metric].unit)

    def is_cut_short(self, runs: Runs) -> bool:
        """Return whether its value is a lower bound, because outages went on after the `duration`."""
        if self.metric != "downtime":
            return False
        counted, overruns = runs.values("downtime"), runs.values("overrun_s")
        share = _NEGLIGIBLE_AT_RANDOM if any(row["random"] for row in runs.rows("faults")) else _NEGLIGIBLE
        return sum(overruns.get(seed, inf) for seed in counted) > share * sum(counted.values())

    def cell(self, runs: Runs) -> str:
        """Return its `text`, marked if it is a lower bound."""
        is_bound = self.value(runs) is not None and self.is_cut_short(runs)
        return f"> {self.text(runs)}" if is_bound else self.text(runs)

    def is_worse(self, ours: Runs, theirs: Runs) -> bool:
        """Return whether our value is higher, significantly and by enough to show in a table."""
        our_value, their_value = self.value(ours), self.value(theirs)
        if our_value is None or their_value is None:
            return False
        if our_value <= their_value or self.text(ours) == self.text(theirs):
            return False
        if self.percentile == "max" and self._often_exceeds(ours, their_value):
            return True
        if self.percentile in ("", "max"):
            return self._is_higher_by_seed(ours, theirs)
        low, high = self._interval(ours).low, self._interval(theirs).high
        if high is None:  # a high percentile gets an upper limit only from very many runs
            high = Goal(self.metric, "max").value(theirs)
        if low is None:  # a median has no lower limit with fewer than six runs
            return self._is_higher_by_seed(ours, theirs)
        return high is not None and low > high

    def _often_exceeds(self, ours: Runs, their_maximum: float) -> bool:
        """Return whether more of our runs exceed all of theirs than chance explains, whatever the means."""
        seeds = {
            seed
            for row in self._distributions(ours)
            for seed, of_run in row.by_seed.items()
            if max(of_run).value > their_maximum
        }
        return is_rarer(0, len(seeds), ours.runs)

    def _distributions(self, runs: Runs) -> list[Distribution]:
        return runs.times(self.metric) if self.metric in TIMES else [runs.distribution(self.metric)]

    def _is_higher_by_seed(self, ours: Runs, theirs: Runs) -> bool:
        difference = ours.minus(theirs, self.metric)
        if difference is None:
            return False
        if difference.low is not None:
            return difference.low > 0
        their_values = theirs.values(self.metric)
        pairs = [
            (value, their_values[seed])
            for seed, value in ours.values(self.metric).items()
            if seed in their_values
        ]
        # Under five runs no test can decide. A random timeout of up to twice its minimum cannot explain this.
        is_far_higher = all(our > 2 * their for our, their in pairs)
        return is_far_higher or is_mostly_positive([our - their for our, their in pairs])

    def _interval(self, runs: Runs) -> Estimate:
        """Return the percentile with its confidence interval, after the fault for which it is largest."""
        probability, _ = PERCENTILES[self.percentile]
        estimates = [
            quantile([[value for value, _ in of_run] for of_run in row.by_seed.values()], probability)
            for row in self._distributions(runs)
        ]
        return max(estimates, key=lambda estimate: estimate.value)
