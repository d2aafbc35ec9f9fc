"""What a sweep runs: the cross product of scenarios, protocols and varied values, as configurations."""

from __future__ import annotations

import json
import pickle
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import product
from pathlib import Path
from typing import TYPE_CHECKING, Any

from leadersim.runner import replay_command as replay
from sim.errors import Problem, ScenarioError, UserError
from sim.files import read_file
from sim.schema.trust import Trusted
from sim.schema.yaml_document import SIZE_MAX, decode

if TYPE_CHECKING:
    from sim.scenario import Scenario

Source = str | Path | Mapping[str, Any]
"""A path, the name of a shipped scenario, or a mapping of the shape of a file."""
Varied = dict[str, str]
"""Paths and their values in a configuration, as text: {"network.loss": "5%"}."""
Refused = tuple[str, Varied, str]
"""A combination that a scenario does not allow: protocol ("": the file's own), values, and the reason."""


@dataclass(frozen=True, slots=True)
class Configuration:
    """One combination; `payload` is its pickled scenario, `source` the file that it came from."""

    scenario: str
    protocol: str
    varied: Varied
    source: str
    flags: tuple[str, ...]
    payload: bytes
    text: str  # of the file

    @property
    def key(self) -> tuple[str, ...]:
        """What the configuration's rows begin with: scenario, protocol, varied values."""
        return self.scenario, self.protocol, *self.varied.values()

    @property
    def label(self) -> str:
        """The configuration in words: `leader-crash raft network.loss=5%`."""
        return " ".join([self.scenario, self.protocol, *settings(self.varied)])

    def load(self) -> Scenario:
        """Return the scenario, ready to run."""
        scenario: Scenario = pickle.loads(self.payload)
        return scenario

    def replay(self, seed: int) -> str:
        """Return the command that runs one seed of this configuration again, for a shell."""
        return replay.command(self.source, seed, self.flags)


@dataclass(frozen=True, slots=True, order=True)
class Span:
    """Seeds of one configuration, by their positions: from `start` up to, not including, `stop`."""

    configuration: int
    start: int
    stop: int
    failures: int = 0

    @property
    def length(self) -> int:
        """The number of runs."""
        return self.stop - self.start


def split_vary(argument: str) -> tuple[str, tuple[str, ...]]:
    """Return path and values of `path=v1,v2`; commas inside brackets and quotes do not separate.

    >>> split_vary("protocol.election_timeout=[1s, 2s],[2s, 4s]")
    ('protocol.election_timeout', ('[1s, 2s]', '[2s, 4s]'))

    Raises:
        UserError: there is no path, no value, an empty value, or one value twice.
    """
    import yaml

    path, equals, written = argument.partition("=")
    text = f"[{written}]"
    try:
        listed = yaml.compose(text)
    except yaml.YAMLError:
        listed = None
    entries = [] if listed is None else listed.value
    values = tuple(text[each.start_mark.index : each.end_mark.index] for each in entries)
    if not equals or not path.strip() or not values or written.rstrip().endswith(","):
        raise UserError(f"--vary {argument}: expected path=value,value such as network.loss=0%,5%")
    if len(set(values)) < len(values):
        raise UserError(f"--vary {argument}: one value stands there twice")
    return path.strip(), values


def configurations(
    scenarios: Iterable[Source],
    protocols: Sequence[str] = (),
    vary: Mapping[str, Sequence[str]] | None = None,
    overrides: Sequence[str] = (),
    refused: list[Refused] | None = None,
    skipped: list[str] | None = None,
    trusted: Trusted = True,
) -> tuple[Configuration, ...]:
    """Return the configurations in order: scenario by scenario, protocol by protocol, the last path varying fastest.

    With a list `refused`, combinations that are not valid go there, as long as any other is. A list `skipped`
    gets a line for each scenario that is valid with its own protocol only: it may name a node that the other
    does not have.

    Raises:
        ScenarioError: with every mistake of every configuration.
        UserError: the cross product is empty, or two of its configurations would have one name.
    """
    from sim.scenario import find

    found: list[Configuration] = []
    problems: dict[Problem, None] = {}
    sources = [file for each in scenarios for file in ([each] if isinstance(each, Mapping) else find([each]))]
    for source, protocol, varied in product(sources, protocols or (None,), _combinations(vary or {})):
        try:
            found.append(_configuration(source, protocol, varied, overrides, trusted))
        except ScenarioError as error:
            if skipped is not None and protocol and _is_valid(source, varied, overrides, trusted):
                skipped.append(f"{source} with {protocol}: {error.problems[0].message}")
                continue
            problems |= dict.fromkeys(_as_vary(each, varied) for each in error.problems)
            if refused is not None:
                refused.append((protocol or "", varied, error.problems[0].message))
    if problems and (refused is None or not found):
        raise ScenarioError(list(problems))
    _check(found)
    return tuple(found)


def _is_valid(source: Source, varied: Varied, overrides: Sequence[str], trusted: Trusted) -> bool:
    """Return whether a scenario is valid with its own protocol."""
    try:
        _configuration(source, None, varied, overrides, trusted)
    except ScenarioError:
        return False
    return True


def _combinations(vary: Mapping[str, Sequence[str]]) -> list[Varied]:
    empty = next((path for path, values in vary.items() if not values), None)
    if empty is not None:
        raise UserError(f"--vary {empty}: no values, so there is nothing to run")
    return [dict(zip(vary, values, strict=True)) for values in product(*vary.values())]


def settings(varied: Varied) -> list[str]:
    """Return values as `--set` takes them: `network.loss=5%`."""
    return [f"{path}={value}" for path, value in varied.items()]


def _configuration(
    source: Source, protocol: str | None, varied: Varied, overrides: Sequence[str], trusted: Trusted
) -> Configuration:
    from leadersim.loading import from_dict, load

    changes = [*overrides, *settings(varied)]
    if isinstance(source, Mapping):
        scenario = from_dict(source, overrides=changes, protocol=protocol, trusted=trusted)
        name, text = "<mapping>", json.dumps(source, sort_keys=True, default=str)
    else:
        scenario = load(source, changes, protocol, trusted=trusted)
        name, text = replay.shortest(source), decode(read_file(Path(source), SIZE_MAX), str(source))
    flags = replay.flags(protocol, changes, scenario.needs_trust)
    return Configuration(
        scenario.name, scenario.protocol.name, varied, name, flags, pickle.dumps(scenario), text
    )


def _as_vary(problem: Problem, varied: Varied) -> Problem:
    """Return the problem with the option that was given, where a value of `--vary` is at fault."""
    if problem.file not in [f"--set {each}" for each in settings(varied)]:
        return problem
    return replace(problem, file="--vary" + problem.file.removeprefix("--set"))


def _check(found: Sequence[Configuration]) -> None:
    if not found:
        raise UserError("the cross product of scenarios, protocols and values is empty")
    keys = [configuration.key for configuration in found]
    twice = next((configuration for configuration in found if keys.count(configuration.key) > 1), None)
    if twice is not None:
        raise UserError(
            f"two configurations would be named {twice.label}; their rows could not be told apart"
        )
