"""`Goal`: the figure by which configurations are ranked, and when two of its values differ."""

from __future__ import annotations

from dataclasses import dataclass
from math import inf

from analysis.confidence import is_mostly_positive
from analysis.measures.distribution import Observed, format_observed
from analysis.measures.metrics import METRICS
from analysis.summary.runs import Runs

_NEGLIGIBLE = 0.01
"""The share of the downtime that may go uncounted."""
_NEGLIGIBLE_AT_RANDOM = 0.25
"""The same under faults with a rate, where some runs end in an outage however long they are."""


@dataclass(frozen=True, slots=True)
class Goal:
    """The mean of a metric over the runs."""

    metric: str

    @property
    def label(self) -> str:
        """The goal in words, such as "mean downtime"."""
        return f"mean {self.metric}"

    def value(self, runs: Runs) -> float | None:
        """Return its value, or None if it was not measured or is censored."""
        mean = runs.mean(self.metric)
        return None if mean is None else mean.value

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
        return self._is_higher_by_seed(ours, theirs)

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
