"""Says why a run went wrong: which faults were necessary, and what prevents it.

All by trying: the same scenario without a fault, without two of them, without a hardship, and with another
setting, under the same seeds as the scenario itself.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import combinations, islice
from typing import Any

from analysis.confidence import is_rarer
from analysis.measures.metrics import Metrics
from leadersim.diagnosis.failure import Symptom
from leadersim.diagnosis.fault_classes import HARDSHIPS, Hardship
from leadersim.diagnosis.mitigations import Mitigation, mitigations
from leadersim.fuzzing.shrink import put, shrink, without_faults
from leadersim.loading import from_dict
from leadersim.runner.single import simulate
from sim.engine.run_limits import work_s
from sim.errors import UserError
from sim.trace.records import Violated

World = dict[str, Any]

ENOUGH = 12
"""So many failing runs are looked for."""
FEWEST, SEEDS_MAX = 4, 240
"""So few runs are tried unless each alone would use the budget up, and so many at most."""
PAIRS_MAX = 15
LEFT_OVER = 5
"""Without what is necessary, one of so many failures may be left."""
HARMFUL = ("stale_writes", "lost_writes", "same_term")


@dataclass(frozen=True, slots=True)
class Part:
    """One fault, or several together: how many of the runs fail without them.

    `faults` are numbers in `faults:`, from 0.
    """

    faults: tuple[int, ...]
    without: int
    necessary: bool
    irrelevant: bool


@dataclass(frozen=True, slots=True)
class Explanation:
    """Why a run goes wrong. `wrong` of `runs` runs do; `parts` are single faults, then pairs.

    sure: it goes wrong so often that a variant without a failure is no accident.
    """

    symptom: Symptom
    runs: int
    wrong: int
    sure: bool
    parts: tuple[Part, ...]
    hardships: tuple[Hardship, ...]  # that it needs
    remedies: tuple[Mitigation, ...]
    tried: int  # remedies
    smallest: World

    @property
    def necessary(self) -> tuple[Part, ...]:
        """What had to happen: faults, or pairs of which either one is enough."""
        return tuple(part for part in self.parts if part.necessary)


def explain(world: World, symptom: Symptom, budget_s: float = 12.0) -> Explanation:
    """Explain a run that shows the symptom; it takes about so much work (`sim.engine.run_limits.work_s`).

    Raises:
        UserError: the scenario cannot be run.
    """
    end_s = work_s() + budget_s
    trials = _Trials(world, symptom, budget_s * 2 / 3)
    faults = _faults(trials, world, end_s)
    # Where a fault broke an assumption, that fault is the answer.
    is_open = symptom.is_bug or not any(part.necessary for part in faults)
    hardships = tuple(islice(_hardships(trials, world, end_s), 2)) if is_open and trials.sure else ()
    # A rare failure takes many clean runs to rule out: remedies also get what the faults have left.
    found, tried = _remedies(trials, world, max(budget_s / 3, end_s - work_s()))
    least = shrink(world, symptom.shown_at, budget_s / 3)
    return Explanation(
        symptom, len(trials.seeds), len(trials.failing), trials.sure, faults, hardships, found, tried, least
    )


class _Trials:
    """Seeds, and those under which it goes wrong. Every variant is tried under all of them.

    The failing ones alone would not do. Any change moves what is drawn later, and so moves a rare failure to
    other seeds.
    """

    def __init__(self, world: World, symptom: Symptom, budget_s: float) -> None:
        self.symptom = symptom
        begun, variants = work_s(), 3 + len(world.get("faults", ()))  # also two hardships
        self.failing: list[int] = []
        self.seeds: list[int] = []
        for seed in dict.fromkeys((world["seed"], *range(1, SEEDS_MAX))):
            spent = variants * (work_s() - begun)
            if len(self.failing) == ENOUGH or spent > budget_s * (FEWEST if len(self.seeds) < FEWEST else 1):
                break
            self.seeds.append(seed)
            if symptom.shown_at({**world, "seed": seed}) is not None:
                self.failing.append(seed)
        self.seeds.sort(key=lambda seed: seed not in self.failing)  # these end a count soonest
        self.sure = self.are_fewer(0)

    def left(self, world: World, most: int | None = None) -> int:
        """Return under how many seeds a variant goes wrong; the count ends at `most`."""
        wrong = (seed for seed in self.seeds if self.symptom.shown_at({**world, "seed": seed}) is not None)
        return len([*islice(wrong, most)])

    def are_fewer(self, left: int) -> bool:
        """Return whether chance would hardly leave so few failures."""
        return is_rarer(left, len(self.failing), len(self.seeds))

    def are_gone(self, left: int) -> bool:
        """Return whether no failure is left, or hardly any."""
        return not left or (left * LEFT_OVER <= len(self.failing) and self.are_fewer(left))

    @property
    def too_many(self) -> int:
        """So many failures show that they are not gone."""
        return len(self.failing) // LEFT_OVER + 1

    def prevented(self, world: World, end: float) -> bool:
        """Return whether no run of a variant goes wrong, in this way or another, and somebody leads in each.

        So many runs are tried that chance alone would hardly spare them all.
        """
        needed = -(-3 * len(self.seeds) // max(1, len(self.failing)))  # the rule of three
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


def _faults(trials: _Trials, world: World, end_s: float) -> tuple[Part, ...]:
    """Return each fault and, if none is necessary by itself, the pairs that are."""

    def part(*faults: int, most: int | None = None) -> Part:
        left = trials.left(without_faults(world, *faults), most)
        alike = 2 * left > len(trials.failing) and not trials.are_fewer(left)
        return Part(faults, left, trials.are_gone(left), alike)

    numbers = range(len(world.get("faults", ())))
    singles = [part(number) for number in numbers]
    if any(each.necessary for each in singles):
        return tuple(singles)
    twos = (two for two in islice(combinations(numbers, 2), PAIRS_MAX) if work_s() < end_s)
    tried = (part(*two, most=trials.too_many) for two in twos)
    pairs = [pair for pair in tried if pair.necessary]
    for pair in pairs:
        for number in pair.faults:
            singles[number] = replace(singles[number], irrelevant=False)
    return (*singles, *pairs)


def _hardships(trials: _Trials, world: World, end_s: float) -> Iterator[Hardship]:
    """Yield those without which it happens in no run."""
    for hardship in HARDSHIPS:
        eased = hardship.eased(world)
        with suppress(UserError):  # what is left makes no scenario
            if eased != world and work_s() < end_s and not trials.left(eased, 1):
                yield hardship


def _remedies(trials: _Trials, world: World, budget_s: float) -> tuple[tuple[Mitigation, ...], int]:
    """Return the cheapest settings that prevent it, at most two, and how many were tried."""
    end = work_s() + budget_s
    found: list[Mitigation] = []
    tried = 0
    for remedy in mitigations(from_dict(world)):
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
    from sim.schema.yaml_document import Document, parse_value

    dotted, _, written = setting.partition("=")
    value = parse_value(written, Document(setting, {}))
    found: World = put(world, tuple(dotted.split(".")), value)
    return found
