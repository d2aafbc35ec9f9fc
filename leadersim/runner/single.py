"""`leadersim.run`: one scenario, one seed -> one Result."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from analysis.linearizability import of_run
from analysis.result import Result
from leadersim.loading import from_dict, load
from leadersim.runner import replay_command
from leadersim.runner.notebook_progress import progress
from sim import run as simulation
from sim.engine.recorder import LEVELS, Level
from sim.errors import UserError
from sim.scenario import Scenario, find
from sim.trace.records import as_dict
from sim.trace.run_data import Run


def run(
    scenario: Scenario | Path | str | Mapping[str, Any],
    *,
    seed: int | None = None,
    trace: Level = "digest",
    protocol: str | None = None,
    overrides: Sequence[str] = (),
) -> Result:
    """Run a scenario once and return what happened.

    `scenario` is a loaded Scenario, a path, a name from the library ("leader-crash"), or a mapping
    of the same shape as a file. `seed` replaces the scenario's own. `trace` says how much is kept
    (`off` has no digest and checks no invariants); it changes nothing in what happens. `protocol`
    and `overrides` ("protocol.nodes=7") change what is loaded, like --protocol and --set.

    Raises:
        ScenarioError: the scenario, or an override, is not valid.
        UserError: there is no such trace level, or the scenario was loaded already and cannot change.
    """
    if trace not in LEVELS:
        raise UserError(f"trace level {trace!r} is not one of {', '.join(LEVELS)}")
    ready = loaded(scenario, overrides, protocol)
    chosen = ready.seed if seed is None else seed
    is_file = isinstance(scenario, str | Path)
    again = (
        replay_command.command(
            str(scenario), chosen, replay_command.flags(protocol, overrides, ready.needs_trust)
        )
        if is_file
        else ""
    )
    return Result(
        **vars(simulate(ready, chosen, trace, progress=progress)),
        preconditions=ready.preconditions,
        expect=ready.expect,
        description=ready.description,
        replay=again,
        scenario=ready,
        excerpt=partial(simulation.excerpt, ready, chosen),
    )


def simulate(scenario: Scenario, seed: int, trace: Level = "digest", **options: Any) -> Run:
    """Simulate one run, and check its client history for linearizability if the scenario expects that."""
    if trace == "off" or not of_run.is_expected(scenario.expect):
        return simulation.simulate(scenario, seed, trace, **options)
    # The check needs the client operations, which the level `digest` does not keep.
    finished = simulation.simulate(scenario, seed, "summary" if trace == "digest" else trace, **options)
    of_run.judge_history(finished)
    return finished


def loaded(scenario: Any, overrides: Sequence[str], protocol: str | None) -> Scenario:
    """Return a scenario from whatever stands for one."""
    if isinstance(scenario, Scenario):
        if overrides or protocol is not None:
            raise UserError("a loaded scenario cannot be changed: give overrides and protocol to load()")
        return scenario
    if isinstance(scenario, Mapping):
        return from_dict(scenario, overrides=overrides, protocol=protocol)
    return load(find([str(scenario)])[0], overrides, protocol)


@dataclass(frozen=True, slots=True)
class Divergence:
    """The first record in which two runs of one seed differ; None: that run had ended."""

    index: int
    first: dict[str, Any] | None
    second: dict[str, Any] | None


def verify_determinism(scenario: Any, seed: int | None = None) -> Divergence | None:
    """Run twice with a full trace; return where the traces part, or None if they are the same."""
    first, second = (run(scenario, seed=seed, trace="full") for _ in range(2))
    ones, others = ([as_dict(r) for r in [*r.records, *r.details]] for r in (first, second))
    for index in range(max(len(ones), len(others))):
        one = ones[index] if index < len(ones) else None
        other = others[index] if index < len(others) else None
        if one != other:
            return Divergence(index, one, other)
    return None
