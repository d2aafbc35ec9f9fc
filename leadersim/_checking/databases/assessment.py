"""Judges a primary with replicas by the grid of faults, and finds the setting that meets its requirements."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from leadersim._checking.assessment import Assessment
from leadersim._checking.databases import grid
from leadersim._checking.databases.grid import Row
from leadersim._checking.measurements import Figure
from leadersim._checking.replays import year
from leadersim._checking.requirements import Advice, Requirement
from leadersim._checking.systems.base import System
from leadersim._checking.systems.database import Alternative, Case, Database
from protocols.api import SECOND

HEALTH_CHECK_NS = 3 * SECOND
"""The interval in the haproxy.cfg that comes with Patroni."""


class DatabaseAssessment(Assessment):
    """A primary with replicas, and what was found about it."""

    system: Database

    @property
    def cases(self) -> list[Case]:
        """The grid. Earlier files get that of the present ones, so that the figures can be compared."""
        after = self.after
        return (
            after.cases
            if isinstance(after, DatabaseAssessment) and not after.obstacle
            else self.system.cases()
        )

    def row(self, case: Case, system: Database | None = None) -> Row:
        """Return the runs of a fault on this or another configuration."""
        return Row(self.measured, system or self.system, case)

    def alternatives(self) -> list[Alternative]:
        """Return the changes that the screen shows. A gate or a comparison has none, to save time."""
        if self.requirements or self.before or self.after:
            return []
        system = self.system
        other = replace(system, health_check_ns=0 if system.health_check_ns else HEALTH_CHECK_NS)
        longest = {case.name: case for case in system.cases()}
        cases = tuple(longest[name] for name in ("partition", "patroni_paused") if name in longest)
        return [*system.alternatives(), Alternative("health-check", other, cases)]

    def figure_names(self) -> list[str]:
        """Return the figures that requirements and comparisons can name."""
        return grid.figure_names(self.system)

    def figure(self, name: str) -> Figure:
        """Return one of `figure_names`."""
        return grid.figure(self.measured, self.system, name, grid.sources(self.cases, name))

    def judge(self, requirement: Requirement, system: System | None = None) -> tuple[bool, Figure]:
        """Return whether this or another configuration meets a requirement, under the faults of this one."""
        cases = grid.sources(self.cases, requirement.name, requirement.reach_ns)
        figure = grid.figure(
            self.measured, system if isinstance(system, Database) else self.system, requirement.name, cases
        )
        return requirement.is_met_by(figure), figure

    def is_stable(self) -> bool:
        """Return whether there was a primary for the faults to hit."""
        outcomes = self.row(self.cases[0]).outcomes
        return 10 * sum(not outcome.is_settled for outcome in outcomes) <= len(outcomes)

    def measure(self) -> None:
        """Simulate the grid and the alternatives."""
        others = [(each.system, case) for each in self.alternatives() for case in each.cases]
        grid.prepare(self.measured, [*((self.system, case) for case in self.cases), *others])

    def advise(self) -> Advice:
        """Return the first alternative that meets all requirements, trying single changes first."""
        failed_first = sorted(self.decidable, key=lambda each: self.judge(each)[0])
        candidates = [each.system for each in self.system.alternatives()]
        safeguards = {
            key: value
            for other in candidates
            for key, value in other.settings
            if value > self.system.values[key] and key not in other.timers
        }
        for system in dict.fromkeys([*candidates, self.system.changed(safeguards)]):
            if all(self.judge(requirement, system)[0] for requirement in failed_first):
                return Advice(system)
        return Advice()

    def details(self) -> dict[str, Any]:
        """Return the rows of the tables as JSON values."""
        alternatives = [
            {
                "name": each.name,
                "changes": self.changes(each.system),
                "health_check": each.system.health_check_ns / SECOND or None,
                "faults": [self.row(case, each.system).as_dict() for case in each.cases],
            }
            for each in self.alternatives()
        ]
        return {
            "health_check": self.system.health_check_ns / SECOND or None,
            "writes_per_second": grid.WRITES_PER_SECOND,
            "faults": [self.row(case).as_dict() for case in self.cases],
            "alternatives": alternatives,
        }

    def scenarios(self) -> Iterator[dict[str, Any]]:
        """Yield the run behind each figure, and one for `year`."""
        required = [case for r in self.requirements for case in grid.sources(self.cases, r.name, r.reach_ns)]
        for case in dict.fromkeys([*self.cases, *required]):
            yield from self.row(case).scenarios()
        others = self.alternatives()
        if self.advice and isinstance(recommended := self.advice.recommended, Database):
            others.append(Alternative("recommended", recommended, tuple(dict.fromkeys(required))))
        for each in others:
            for case in each.cases:
                yield from self.row(case, each.system).scenarios(f"{each.name}-")
        duration = grid.scenario(self.system, self.cases[0], 0)["duration"]
        yield year(duration, grid.environment(self.system))
