"""Run one scenario with one seed: `leadersim.run` and `leadersim.verify_determinism`."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import zip_longest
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
    """Run a scenario once, like the command `leadersim run`.

    Args:
        scenario: A loaded `Scenario`, the path of a file, the name of a shipped scenario such as
            "leader-crash", or a mapping with the keys of a scenario file.
        seed: The seed of all randomness in the run. The default is the scenario's own.
        trace: How much the run records: "off", "digest", "summary" or "full". The level does not change what
            happens. With "off" there is no digest, and invariants are not checked.
        protocol: The name of a protocol to use instead of the scenario's, like `--protocol`.
        overrides: Changes to the scenario such as "protocol.nodes=7", like `--set`.

    Returns:
        The result, with its verdict, metrics and trace. A violated invariant makes the verdict "fail"; it
        does not raise an exception.

    Raises:
        ScenarioError: The scenario or an override is invalid.
        UserError: The trace level is unknown, or `protocol` or `overrides` is given for a loaded scenario.

    Example:
        >>> import leadersim
        >>> result = leadersim.run("leader-crash-stop", seed=7)
        >>> result.seed, result.verdict.status
        (7, 'pass')
    """
    if trace not in LEVELS:
        raise UserError(f"trace level {trace!r} is not one of {', '.join(LEVELS)}")
    resolved = loaded(scenario, overrides, protocol)
    run_seed = resolved.seed if seed is None else seed
    is_file = isinstance(scenario, str | Path)
    replay = (
        replay_command.command(
            str(scenario), run_seed, replay_command.flags(protocol, overrides, resolved.needs_trust)
        )
        if is_file
        else ""
    )
    return Result(
        **vars(simulate(resolved, run_seed, trace, progress=progress)),
        preconditions=resolved.preconditions,
        expect=resolved.expect,
        description=resolved.description,
        replay=replay,
        scenario=resolved,
        excerpt=partial(simulation.excerpt, resolved, run_seed),
    )


def simulate(scenario: Scenario, seed: int, trace: Level = "digest", **options: Any) -> Run:
    """Simulate one run, and check its client history for linearizability if the scenario expects that."""
    if trace == "off" or not of_run.is_expected(scenario.expect):
        return simulation.simulate(scenario, seed, trace, **options)
    # The check needs the client operations, which the level `digest` does not keep.
    finished = simulation.simulate(scenario, seed, "summary" if trace == "digest" else trace, **options)
    of_run.record_violation(finished)
    return finished


def loaded(scenario: Any, overrides: Sequence[str], protocol: str | None) -> Scenario:
    """Return the scenario for any value that `run` accepts as one."""
    if isinstance(scenario, Scenario):
        if overrides or protocol is not None:
            raise UserError("a loaded scenario cannot be changed: give overrides and protocol to load()")
        return scenario
    if isinstance(scenario, Mapping):
        return from_dict(scenario, overrides=overrides, protocol=protocol)
    return load(find([str(scenario)])[0], overrides, protocol)


@dataclass(frozen=True, slots=True)
class Divergence:
    """The first trace record in which two runs with the same seed differ.

    Attributes:
        index: The position of the record. Trace events come first, then the detailed records.
        first: The record of the first run as a dictionary, or None if its trace is shorter.
        second: The same for the second run.
    """

    index: int
    first: dict[str, Any] | None
    second: dict[str, Any] | None


def verify_determinism(scenario: Any, seed: int | None = None) -> Divergence | None:
    """Run a scenario twice with a full trace and compare the traces.

    Use this to check that your own protocol, fault or service depends on nothing but the seed.

    Args:
        scenario: A loaded `Scenario`, the path of a file, the name of a shipped scenario such as
            "leader-crash", or a mapping with the keys of a scenario file.
        seed: The seed of both runs. The default is the scenario's own.

    Returns:
        The first difference, or None if the traces are identical.

    Raises:
        ScenarioError: The scenario is invalid.

    Example:
        >>> import leadersim
        >>> print(leadersim.verify_determinism("leader-crash-stop"))
        None
    """
    results = [run(scenario, seed=seed, trace="full") for _ in range(2)]
    traces = (map(as_dict, [*result.records, *result.details]) for result in results)
    for index, (first, second) in enumerate(zip_longest(*traces)):
        if first != second:
            return Divergence(index, first, second)
    return None
