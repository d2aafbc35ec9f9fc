"""Chooses the seeds of every entry point: `run`, `compare`, `explain`, pytest, `simulate` and the year.

A command is *plain* if the user has asked only for a verdict, and has named no seeds and varied nothing.

                       begins with                          runs of a row
    named seeds        the first of them                    those, and no others
    plain              the scenario's `seed`                30, and more if the verdict needs them
    plain year         the `seed` that is stated, or 0      likewise
    target             likewise, or the first named seed    likewise, and more until the target is decided
    other sweeps       the `seed` that is stated, or 0      100

A percentile gets more in each case. Nothing lowers these numbers, however slow the runs are.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace

from analysis.compare.year.target import FIRST_SEEDS, RUNS_MAX
from analysis.summary.summary import Summary, find_fix
from analysis.verdict.many_runs import has_failed_for_good
from leadersim._arguments.checks import seed_list
from leadersim._sweep.grid import Configuration, Key
from sim.errors import UserError
from sim.scenario.bands import find_band
from sim.scenario.model import SEED_MAX
from sim.trace.expectation import default_runs

RUNS = 30
"""The fewest runs of a plain pass. They find a problem of one run in ten with a probability of 96%."""
USUAL_RUNS = 100
PERCENTILE_RUNS_FACTOR = 16
"""If few runs measure a percentile, as under `crash: random`, it gets up to this many times its runs."""


@dataclass(frozen=True)
class SeedPlan:
    """The seeds of each configuration, by its key.

    Attributes:
        counts: How many seeds each runs.
        starts: The first seed of each. If there are none, all run the `named` seeds.
        named: The seeds that the user has named, if any.
        may_grow: Whether the runs decide if more seeds follow.
    """

    counts: Mapping[Key, int]
    starts: Mapping[Key, int] = field(default_factory=dict)
    named: Sequence[int] = ()
    may_grow: bool = False

    def select(self, key: Key, start: int, stop: int) -> Sequence[int]:
        """Return the seeds that a configuration has between two positions."""
        if not self.starts:
            return self.named[start:stop]
        return [(self.starts[key] + position) % (SEED_MAX + 1) for position in range(start, stop)]

    def with_at_least(self, counts: Mapping[Key, int]) -> SeedPlan:
        """Return a plan in which no configuration has fewer seeds than these."""
        return replace(self, counts={key: max(own, counts.get(key, 0)) for key, own in self.counts.items()})

    def as_arguments(self) -> dict[str, object]:
        """Return the seeds as JSON values, by which a resumed sweep recognises its saved runs."""
        seeds = self.named
        if self.starts:
            first = min(self.starts.values())
            seeds = range(first, first + max(self.counts.values()))
        is_consecutive = isinstance(seeds, range) and seeds.step == 1
        arguments: dict[str, object] = {
            "seeds": f"{seeds[0]}..{seeds[-1]}" if is_consecutive else list(seeds)
        }
        if len(set(self.starts.values())) > 1:
            arguments["first_seeds"] = list(self.starts.values())
        return arguments


def choose_seeds(
    grid: Sequence[Configuration], named: Sequence[int] | None, *, is_plain: bool, has_target: bool
) -> SeedPlan:
    """Return the seeds with which a command begins. `count_runs_to_decide` says if it needs more."""
    keys = [row.key for row in grid]
    if named is not None and not has_target:
        return SeedPlan(dict.fromkeys(keys, len(named)), named=named)
    if named is not None:
        first = named[0]
        if list(named) != list(range(first, first + len(named))):
            raise UserError("with a target, seeds are added as they are needed, so they must be consecutive")
        seed_list(range(first, first + RUNS_MAX))  # which refuses a seed that is too large
        counts = dict.fromkeys(keys, max(FIRST_SEEDS, len(named)))
        return SeedPlan(counts, dict.fromkeys(keys, first), named, may_grow=True)

    # A year can be resumed with `--seeds 100`, so like such a sweep it counts from 0.
    counts_from_zero = not is_plain or any(row.scenario.occurs for row in grid)
    starts = {}
    for row in grid:
        starts[row.key] = 0 if counts_from_zero and row.stated_seed is None else row.scenario.seed

    if not (is_plain or has_target):
        usual = default_runs(_list_percentiles(grid))  # the same for all rows, which are compared in pairs
        return SeedPlan({row.key: USUAL_RUNS if find_band(row.scenario) else usual for row in grid}, starts)
    counts = {}
    for row in grid:
        percentiles = _list_percentiles([row])
        needed = default_runs(percentiles) if percentiles else RUNS
        counts[row.key] = len(_list_early_seeds(row, starts)) + needed
    return SeedPlan(counts, starts, may_grow=True)


def _list_percentiles(rows: Iterable[Configuration]) -> list[str]:
    return [each.percentile for row in rows for each in row.scenario.expect if each.percentile]


def _list_early_seeds(row: Configuration, starts: Mapping[Key, int]) -> range:
    """Return the seeds that a row runs before those of a plain run, so that `occurs` only ever adds runs.

    That is seed 0 in a year that states no `seed`. A plain run has no bands, so they need none.
    """
    if find_band(row.scenario) or row.stated_seed is not None:
        return range(0)
    return range(starts[row.key], row.scenario.seed)


def count_runs_to_decide(row: Configuration, summary: Summary, seeds: SeedPlan) -> int:
    """Return how many runs the verdict of a row needs, given the summary of all that it has had so far."""
    if seeds.named:
        return 0
    early = _list_early_seeds(row, seeds.starts)
    if early:
        summary = summary.without(early)
    if has_failed_for_good(summary.checks):
        return 0

    wanted = 0
    has_unstruck_fault = any(
        check.reason == "fault-missed" and check.one_seed_suffices for check in summary.checks
    )
    if has_unstruck_fault or summary.runs_counted < RUNS:
        wanted = USUAL_RUNS
    if find_fix([summary]).keys() == {"seeds"}:
        for check in summary.checks:
            if check.reason == "too-few-runs" and check.fields:
                most = PERCENTILE_RUNS_FACTOR * int(str(check.fields["needed"]))
                wanted = max(wanted, min(2 * summary.runs, most))
    return len(early) + wanted
