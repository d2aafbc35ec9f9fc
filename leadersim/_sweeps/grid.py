"""The configurations of a sweep: the cross product of scenarios, protocols and varied settings."""

from __future__ import annotations

import json
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from itertools import product
from operator import attrgetter
from pathlib import Path
from typing import TYPE_CHECKING, Any

from analysis.answers import Finding
from analysis.grouping import group_by
from analysis.summary.summary import Summary
from leadersim import _replay_command as replay
from leadersim._arguments import Source
from sim.errors import Problem, ScenarioError, UserError
from sim.files import read_file
from sim.schema.trust import Trusted
from sim.schema.yaml_document import SIZE_MAX, decode

if TYPE_CHECKING:
    from leadersim.config import Scenario

Varied = dict[str, str]
"""The varied settings of a configuration, as text: {"network.loss": "5%"}."""


@dataclass(frozen=True, slots=True)
class Configuration:
    """One combination of a scenario, a protocol and varied settings.

    Attributes:
        scenario: The scenario, with that protocol and those settings.
        varied: The values of the varied settings.
        text: The contents of the scenario's file.
        notices: The findings that follow from its settings.
    """

    scenario: Scenario
    varied: Varied
    text: str
    notices: tuple[Finding, ...]

    @property
    def key(self) -> tuple[str, ...]:
        """The leading columns of this configuration's rows: scenario, protocol and varied values."""
        return self.scenario.name, self.scenario.protocol.name, *self.varied.values()

    def summary(self) -> Summary:
        """Return an empty summary, to which the rows of this configuration can be added."""
        scenario = self.scenario
        return Summary(
            scenario.name, scenario.protocol.name, self.varied, scenario.expect, replay.command(scenario, 0),
            title=scenario.title, description=scenario.description, notices=self.notices,
        )  # fmt: skip

    def described(self) -> dict[str, Any]:
        """Return what `analysis.sweep` needs to rebuild the summary and to repeat a run, as JSON values."""
        return {
            "scenario": self.scenario.name,
            "protocol": self.scenario.protocol.name,
            "vary": self.varied,
            "expect": [asdict(condition) for condition in self.scenario.expect],
            "notices": [finding.as_dict() for finding in self.notices],
            "replay": replay.command(self.scenario, 0),
            "values": self.scenario.as_dict(),
        }


def split_vary(argument: str) -> tuple[str, tuple[str, ...]]:
    """Split `path=v1,v2` into the path and its values. Commas inside brackets or quotes do not separate.

    Raises:
        UserError: The path or a value is missing, or a value is repeated.

    Example:
        >>> split_vary("protocol.election_timeout=[1s, 2s],[2s, 4s]")
        ('protocol.election_timeout', ('[1s, 2s]', '[2s, 4s]'))
    """
    import yaml

    path, equals, written = argument.partition("=")
    text = f"[{written}]"
    try:
        listed = yaml.compose(text)
    except yaml.YAMLError:
        listed = None
    entries = [] if listed is None else listed.value
    values = tuple(text[entry.start_mark.index : entry.end_mark.index] for entry in entries)
    if not equals or not path.strip() or not values or written.rstrip().endswith(","):
        raise UserError(f"--vary {argument}: expected path=value,value such as network.loss=0%,5%")
    if len(set(values)) < len(values):
        raise UserError(f"--vary {argument}: a value is listed twice")
    return path.strip(), values


def configurations(
    scenarios: Iterable[Source],
    protocols: Sequence[str] = (),
    vary: Mapping[str, Sequence[str]] | None = None,
    overrides: Sequence[str] = (),
    refused: list[Finding] | None = None,
    skipped: list[Finding] | None = None,
    trusted: Trusted = True,
) -> tuple[Configuration, ...]:
    """Return the configurations, ordered by scenario, then protocol, with the last setting varying fastest.

    If `refused` is a list, it gets a finding for each invalid combination instead of an error, provided that
    one is valid. If `skipped` is a list, it gets a finding for each scenario that is valid only with its own
    protocol, for example because it names a node that the other protocol lacks.

    Raises:
        ScenarioError: With the mistakes of all configurations.
        UserError: The cross product is empty, or two configurations would have the same name.
    """
    grid: list[Configuration] = []
    problems: dict[Problem, dict[str, None]] = {}  # each with the protocols that have it
    for source, protocol, varied in product(
        each_of(scenarios), protocols or (None,), _combinations(vary or {})
    ):
        try:
            if scenario := load_or_skip(source, [*overrides, *settings(varied)], protocol, trusted, skipped):
                grid.append(_configuration(source, scenario, varied))
        except ScenarioError as error:
            for problem in error.problems:
                problems.setdefault(_as_vary(problem, varied), {})[protocol or ""] = None
            if refused is not None:
                refused.append(_refusal(protocol or "", varied, error))
    if problems and (refused is None or not grid):
        raise ScenarioError([_naming(problem, having, protocols) for problem, having in problems.items()])
    if skipped and not grid:
        raise nothing_to_run(skipped)
    _check(grid)
    return tuple(grid)


def load_or_skip(
    source: Source,
    overrides: Sequence[str],
    protocol: str | None,
    trusted: Trusted,
    skipped: list[Finding] | None,
) -> Scenario | None:
    """Load a scenario. If it is valid only with its own protocol, add a finding to `skipped` and return None.

    Raises:
        ScenarioError: The scenario is invalid with its own protocol too, or `skipped` is None.
    """
    from leadersim._loading import load

    try:
        return load(source, overrides, protocol, trusted=trusted)
    except ScenarioError as error:
        if skipped is None or not protocol:
            raise
        try:
            load(source, overrides, trusted=trusted)
        except ScenarioError:
            raise error from None
        fields = {"protocol": protocol, "reason": error.problems[0].message}
        finding = Finding("scenario-skipped", fields, place=replay.shortest(str(source)))
        if finding not in skipped:
            skipped.append(finding)
        return None


def nothing_to_run(skipped: Iterable[Finding]) -> UserError:
    """Return the error for a command all of whose scenarios were skipped."""
    return UserError(f"nothing to run: {' '.join(map(str, skipped))}")


def each_of(scenarios: Iterable[Source]) -> list[Source]:
    """Return the scenarios, with each directory or name of an example replaced by its files."""
    from sim.scenario import find

    return [
        file for entry in scenarios for file in (find([entry]) if isinstance(entry, str | Path) else [entry])
    ]


def _naming(problem: Problem, having: Collection[str], protocols: Sequence[str]) -> Problem:
    """Say which protocols have a problem, unless all of them do."""
    if len(having) >= len(protocols):
        return problem
    return replace(problem, message=f"with {', '.join(having)}: {problem.message}")


def _combinations(vary: Mapping[str, Sequence[str]]) -> list[Varied]:
    empty = next((path for path, values in vary.items() if not values), None)
    if empty is not None:
        raise UserError(f"--vary {empty}: no values, so there is nothing to run")
    return [dict(zip(vary, values, strict=True)) for values in product(*vary.values())]


def settings(varied: Varied) -> list[str]:
    """Return values as `--set` takes them: `network.loss=5%`."""
    return [f"{path}={value}" for path, value in varied.items()]


def _configuration(source: Source, scenario: Scenario, varied: Varied) -> Configuration:
    from leadersim._loading import notices_of

    if isinstance(source, str | Path):
        # `load` has checked any links on the way.
        text = decode(read_file(Path(source).resolve(), SIZE_MAX), str(source))
    else:
        text = json.dumps(scenario.written, sort_keys=True)
    return Configuration(scenario, varied, text, notices_of(scenario))


def _refusal(protocol: str, varied: Varied, error: ScenarioError) -> Finding:
    """Return the finding for an invalid combination. `protocol` is "" for the scenario's own."""
    fields = {"protocol": protocol, "vary": varied, "reason": error.problems[0].message.removesuffix(".")}
    return Finding("setting-refused", fields, place=" ".join([protocol, *settings(varied)]).strip())


def _as_vary(problem: Problem, varied: Varied) -> Problem:
    """Attribute a problem to `--vary` instead of `--set` if a varied value caused it."""
    if problem.file not in [f"--set {setting}" for setting in settings(varied)]:
        return problem
    return replace(problem, file="--vary" + problem.file.removeprefix("--set"))


def _check(grid: Sequence[Configuration]) -> None:
    if not grid:
        raise UserError("the cross product of scenarios, protocols and values is empty")
    for first, *others in group_by(grid, attrgetter("key")).values():
        if others:
            name = " ".join([first.scenario.name, first.scenario.protocol.name, *settings(first.varied)])
            raise UserError(f"two configurations would be named {name}; their rows could not be told apart")
