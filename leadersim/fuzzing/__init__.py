"""Looks for bugs in a protocol: random worlds within what it promises to bear, and the first that breaks it.

    assert not leadersim.hunt("mine:SPEC", worlds=500)

`worlds` draws them, `trial` runs one, `search` goes through many, `small` makes a find small, and
`explaining` says why a run went wrong, with the help of `hardships`.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field, fields
from pathlib import Path
from typing import Any

import yaml

from analysis.linearizability.of_run import METRIC, PROPERTY
from leadersim.fuzzing.oracle import EXCEPTION, PATIENCE, hunted, may_be_slow, patient, steps_of, trial
from leadersim.fuzzing.search import Counterexample, FuzzTarget, Limits, Tally, first_world, pursue
from leadersim.fuzzing.shrink import fewest_parts, smallest
from protocols import registry
from sim.engine.run_limits import work_s
from sim.errors import UserError
from sim.files import write_text
from sim.invariants import PROPERTIES
from sim.schema.base import nearest

SHRINK_S = 16.0
"""Work to make a find small in, as `sim.engine.run_limits.work_s` counts it. With many clients CPU time
is more."""


@dataclass(frozen=True, slots=True)
class FuzzResult:
    """What came of a hunt; it is true if a bug was found."""

    protocol: str
    tally: Tally
    find: Counterexample | None = None
    scenario: dict[str, Any] = field(default_factory=dict)  # the smallest one that fails

    def __bool__(self) -> bool:
        """Return whether a promise was broken."""
        return self.find is not None

    def __repr__(self) -> str:
        """Return what pytest shows of `assert not leadersim.hunt(...)`."""
        if self.find is None:
            return f"<nothing found in {self.tally.worlds} worlds of {self.protocol}>"
        return f"<{self.find.finding.property}: {self.find.finding.evidence}\n\n{written(self.scenario)}>"

    def write(self, path: Path | str) -> None:
        """Write the scenario to a file that `leadersim run` fails on."""
        write_text(Path(path), written(self.scenario))


def hunt(
    protocol: str,
    *,
    worlds: int | None = None,
    seconds: float | None = None,
    seed: int = 0,
    keep: Sequence[str] = (),
    ignore: Sequence[str] = (),
    jobs: int = 1,
) -> FuzzResult:
    """Look for a bug in a protocol, for so many worlds or so much CPU time on each core (else 60 s).

    The same seed finds the same. Settings in `keep` stay at their defaults; violations of the properties in
    `ignore` are passed over.

    Raises:
        UserError: there is no such protocol, setting or property.
    """
    quarry = quarry_of(protocol, keep, ignore)
    limits = Limits(60.0 if worlds is None and seconds is None else seconds, worlds)
    seen = Tally()
    found = pursue(quarry, first_world(seed), limits, jobs, seen)
    return FuzzResult(protocol, seen, found, shortened(found) if found else {})


def quarry_of(protocol: str, keep: Sequence[str], ignore: Sequence[str]) -> FuzzTarget:
    """Return what to hunt, or refuse names that mean nothing."""
    try:
        spec = registry.get(protocol)
    except KeyError as error:
        raise UserError(str(error)) from None
    known = [each.name for each in fields(spec.parameters)]
    for name in keep:
        if name not in known:
            raise UserError(f"{protocol} has no setting {name!r}; it has {', '.join(known)}")
    for name in ignore:
        if name not in (*PROPERTIES, EXCEPTION):
            raise UserError(f"there is no property {name!r}{nearest(name, (*PROPERTIES, EXCEPTION))}")
    return FuzzTarget(protocol, tuple(keep), tuple(ignore))


def shortened(find: Counterexample, budget_s: float = SHRINK_S) -> dict[str, Any]:
    """Return the smallest scenario that breaks the same promise."""
    promise = find.finding.property

    def fails(world: dict[str, Any], surely: bool = True) -> int | None:
        found = hunted(world, surely)[0]
        return found.at_ns if found is not None and found.property == promise else None

    small, end_s = find.world, work_s() + budget_s
    if may_be_slow(small, promise):  # to make sure takes many times as long: do that once for all faults
        guess = fewest_parts(small, lambda world: fails(world, surely=False), budget_s / 2)
        small = small if fails(guess) is None else guess
    if find.finding.is_loop():  # likewise
        guess = smallest(small, _loops_at, budget_s)
        small = small if fails(guess) is None else guess
    else:
        small = smallest(small, fails, end_s - work_s())
    if may_be_slow(small, promise):
        small = patient(small)
    found = trial(small, PATIENCE * steps_of(small))
    return described(small, promise, found.evidence if found else find.finding.evidence)


def described(world: dict[str, Any], promise: str, evidence: str) -> dict[str, Any]:
    """Return a counterexample as a scenario that says what it violates, and fails under `leadersim run`."""
    expect = {"expect": {METRIC: 0}} if promise == PROPERTY else {}  # others fail a run in any case
    return {**world, "description": f"{promise} is broken: {evidence}", **expect}


def _loops_at(world: dict[str, Any]) -> int | None:
    found = trial(world, steps_of(world), loops=True)
    return found.at_ns if found is not None and found.is_loop() else None


def written(scenario: dict[str, Any]) -> str:
    """Return a scenario as the text of a file."""
    text: str = yaml.safe_dump(
        scenario, sort_keys=False, allow_unicode=True, width=100, default_flow_style=None
    )
    return text
