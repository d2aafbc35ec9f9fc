"""Says why a run went wrong: which faults were necessary, and what prevents it.

All by trying: the same scenario without a fault, without two of them, and with another setting, under the
same seeds as the scenario itself.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from itertools import combinations, islice
from typing import Any

from analysis.metrics import Metrics
from leadersim.checked import simulate
from leadersim.hunting.small import put, smallest, spared
from leadersim.hunting.symptom import Symptom
from leadersim.remedies import Remedy, remedies
from sim.load import work_s
from sim.records import Violated
from sim.scenario import from_dict

World = dict[str, Any]

ENOUGH = 12
"""So many failing runs are looked for."""
FEWEST, SEEDS_MAX = 4, 60
"""So few runs are tried whatever they cost, and so many at most."""
PAIRS_MAX = 15
HARMFUL = ("stale_writes", "lost_writes", "same_term")


@dataclass(frozen=True, slots=True)
class Part:
    """One fault, or several together: how many of the failing runs fail without them.

    `faults` are numbers in `faults:`, from 0.
    """

    faults: tuple[int, ...]
    without: int
    necessary: bool
    irrelevant: bool


@dataclass(frozen=True, slots=True)
class Explanation:
    """Why a run goes wrong. `wrong` of `runs` runs do; `parts` are single faults, then pairs."""

    symptom: Symptom
    runs: int
    wrong: int
    parts: tuple[Part, ...]
    remedies: tuple[Remedy, ...]
    tried: int  # remedies
    smallest: World

    @property
    def necessary(self) -> tuple[Part, ...]:
        """What had to happen: faults, or pairs of which either one is enough."""
        return tuple(part for part in self.parts if part.necessary)


def explain(world: World, symptom: Symptom, budget_s: float = 12.0) -> Explanation:
    """Explain a run that shows the symptom; it takes about so much work (`sim.load.work_s`).

    Raises:
        UserError: the scenario cannot be run.
    """
    end_s = work_s() + budget_s
    trials = _Trials(world, symptom, budget_s * 2 / 3)
    faults = _faults(trials, world)
    # A rare failure takes many clean runs to rule out: remedies also get what the faults have left.
    found, tried = _remedies(trials, world, max(budget_s / 3, end_s - work_s()))
    least = smallest(world, symptom.shown_at, budget_s / 3)
    return Explanation(symptom, trials.runs, len(trials.failing), faults, found, tried, least)


class _Trials:
    """Seeds under which it goes wrong. Every variant is tried under the same ones, within the budget."""

    def __init__(self, world: World, symptom: Symptom, budget_s: float) -> None:
        self.symptom = symptom
        self._world = world
        begun, variants = work_s(), 1 + len(world.get("faults", ()))
        self.failing: list[int] = []
        self.runs = 0
        for seed in dict.fromkeys((world["seed"], *range(1, SEEDS_MAX))):
            spent = variants * (work_s() - begun)
            if len(self.failing) == ENOUGH or (spent > budget_s and self.runs >= FEWEST):
                break
            self.runs += 1
            if symptom.shown_at({**world, "seed": seed}) is not None:
                self.failing.append(seed)

    def left(self, world: World) -> int:
        """Return under how many of the failing seeds a variant goes wrong too."""
        return sum(self.symptom.shown_at({**world, "seed": seed}) is not None for seed in self.failing)

    def prevented(self, world: World, end: float) -> bool:
        """Return whether no run of a variant goes wrong, in this way or another, and somebody leads in each.

        So many runs are tried that chance alone would hardly spare them all.
        """
        needed = -(-3 * self.runs // max(1, len(self.failing)))  # the rule of three
        others = (seed for seed in range(1, SEEDS_MAX * needed) if seed not in self.failing)
        for tried, seed in enumerate((*self.failing, *islice(others, needed)), start=1):
            if work_s() > end or not self._is_well({**world, "seed": seed}):
                return False
            if tried >= max(needed, len(self.failing)):
                break
        return True

    def _is_well(self, world: World) -> bool:
        if self.symptom.shown_at(world) is not None:
            return False
        run = simulate(from_dict(world), world["seed"], digest=False)
        measured = Metrics(run)
        broken = any(type(record) is Violated and not record.broken_assumption for record in run.records)
        harm = any(measured[name] for name in HARMFUL)
        return not broken and not harm and measured.facts.first_worked_ns is not None


def _faults(trials: _Trials, world: World) -> tuple[Part, ...]:
    """Return each fault and, if none is necessary by itself, the pairs that are."""

    def part(*faults: int) -> Part:
        left, wrong = trials.left(spared(world, *faults)), len(trials.failing)
        return Part(faults, left, left * 5 <= wrong, left * 5 >= wrong * 4)

    numbers = range(len(world.get("faults", ())))
    singles = [part(number) for number in numbers]
    if any(each.necessary for each in singles):
        return tuple(singles)
    tried = (part(*two) for two in islice(combinations(numbers, 2), PAIRS_MAX))
    pairs = [pair for pair in tried if pair.necessary]
    for pair in pairs:
        for number in pair.faults:
            singles[number] = replace(singles[number], irrelevant=False)
    return (*singles, *pairs)


def _remedies(trials: _Trials, world: World, budget_s: float) -> tuple[tuple[Remedy, ...], int]:
    """Return the cheapest settings that prevent it, at most two, and how many were tried."""
    end = work_s() + budget_s
    found: list[Remedy] = []
    tried = 0
    for remedy in remedies(from_dict(world)):
        if work_s() > end or len(found) == 2:
            break
        tried += 1
        try:
            if trials.prevented(changed(world, remedy.setting), end):
                found.append(remedy)
        except Exception:  # the setting is refused, or the protocol breaks with it
            continue
    return tuple(found), tried


def changed(world: World, setting: str) -> World:
    """Return the world with a setting as `--set` takes it."""
    from sim.scenario.document import Document, parse_value

    dotted, _, written = setting.partition("=")
    value = parse_value(written, Document(setting, {}))
    found: World = put(world, tuple(dotted.split(".")), value)
    return found
