"""One election, and what was found about it."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from leadersim._checking import battery, replays
from leadersim._checking.election import Election, Setting
from leadersim._checking.measurements import Figure, Measurements, figure_names
from leadersim._checking.requirements import Advice, Requirement, advise
from leadersim._checking.systems.base import System
from protocols.api import SECOND


@dataclass
class Assessment:
    """One election and what was found about it.

    Attributes:
        election: The election as it was read.
        measured: Where its figures are.
        status: The election's own, "no_failover" for too few members, or "unstable".
        obstacle: Why it has no figures, if it has none.
        settings: The election's settings, and those of its clients.
        system: What is simulated. It is set only if the election could be read.
        assumed: What the simulation takes for granted.
        notes: What else the user should know.
        requirements: Those that apply to it.
        advice: The timers to use, if a requirement is not met.
        before: The same election in the earlier files.
        after: If it is from the earlier files, the same election in the present ones.
    """

    election: Election
    measured: Measurements
    status: str
    obstacle: str
    settings: dict[str, Setting]
    system: System = field(init=False)
    assumed: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    requirements: list[Requirement] = field(default_factory=list)
    advice: Advice | None = None
    before: Assessment | None = None
    after: Assessment | None = field(default=None, repr=False, compare=False)

    @property
    def where(self) -> str:
        """The file, the line and the name."""
        return ": ".join(filter(None, (str(self.election.location), self.election.name)))

    @property
    def is_problem(self) -> bool:
        """Whether the input is at fault, so that there is no verdict."""
        return self.status in ("unresolved", "unsupported")

    @property
    def fails(self) -> bool:
        """Whether the verdict is negative."""
        return self.status in ("invalid", "unstable") or any(ok is False for _, ok, _ in self.outcomes())

    @property
    def decidable(self) -> list[Requirement]:
        """The requirements that the simulation can decide."""
        return [each for each in self.requirements if not self.doubt(each)]

    def doubt(self, requirement: Requirement) -> str:
        """Return why the simulation cannot decide a requirement, if it cannot."""
        return "" if self.obstacle else self.system.doubt(requirement.name)

    def outcomes(self) -> list[tuple[Requirement, bool | None, Figure | None]]:
        """Return each requirement, whether it is met (None if that is unknown), and its figure."""
        if self.obstacle:
            return [(each, False, None) for each in self.requirements]
        judged = [(each, *self.judge(each)) for each in self.requirements]
        return [(each, None if self.doubt(each) else ok, figure) for each, ok, figure in judged]

    def judge(self, requirement: Requirement, system: System | None = None) -> tuple[bool, Figure | None]:
        """Return whether this or another configuration meets a requirement, and the figure that decides."""
        return requirement.judge(system or self.system, self.measured)

    def advise(self) -> Advice:
        """Return what to change to meet the requirements."""
        advice = advise(self.system, self.decidable, self.measured)
        self.measured.prepare(
            (), [(system, name) for system in advice if system for name in trade_off(system)]
        )
        return advice

    def is_stable(self) -> bool:
        """Return whether there was a leader for the faults to hit."""
        return self.measured.is_stable(self.system)

    def figure_names(self) -> list[str]:
        """Return the figures that requirements and comparisons can name."""
        return figure_names(self.system)

    def figure(self, name: str) -> Figure | None:
        """Return one of `figure_names`."""
        return self.measured.figure(self.system, name)

    def scenarios(self) -> Iterator[dict[str, Any]]:
        """Yield the scenarios that `--out` writes."""
        return replays.scenarios(self.system, self.measured)

    def figures(self) -> dict[str, Figure]:
        """Return the figures by name."""
        names = () if self.obstacle else self.figure_names()
        return {name: figure for name in names if (figure := self.figure(name))}

    def changes(self, other: System) -> list[str]:
        """Return the settings that turn this configuration into another, ready to paste."""
        return [
            self.settings[key].spelled(new)
            for key, new in other.settings
            if new != self.system.values[key] and key not in other.derived
        ]

    def translated(self, text: str) -> str:
        """Return a text of the simulator with the names that the user's file has for the settings."""
        names = {key: setting.name for key, setting in self.settings.items() if setting.name}
        return re.sub(r"\w+", lambda word: names.get(word[0], word[0]), text)

    def as_dict(self) -> dict[str, Any]:
        """Return it as JSON values."""
        election, recommended = self.election, self.advice and self.advice.recommended
        values: dict[str, Any] = {
            "system": election.system,
            "name": election.name,
            "location": str(election.location),
            "status": self.status,
            "reason": self.obstacle,
            "settings": {
                key: {"name": each.name, "value": each.text(), "origin": each.origin, "source": each.source}
                for key, each in self.settings.items()
            },
            "assumed": self.assumed,
            "notes": self.notes,
            "figures": {
                name: {"value": f.value, "censored": f.censored} for name, f in self.figures().items()
            },
            "requirements": [
                {"requirement": str(each), "ok": ok, "reason": self.doubt(each)}
                for each, ok, _ in self.outcomes()
            ],
            "recommended": self.changes(recommended) if recommended else None,
            "before": self.before and self.before.as_dict(),
        }
        return values if self.obstacle else values | {"members": self.system.members} | self.details()

    def details(self) -> dict[str, Any]:
        """Return the rows of the tables as JSON values."""
        system, failovers, limits = self.system, {}, dict[str, Any]()
        for probe in battery.probes(system):
            if not probe.noun:
                failovers[probe.name] = self.measured.failover(system, probe.name).as_dict()
            for kind in battery.kinds(system, probe):
                size, beyond, seed = self.measured.limit(system, probe.name, kind)
                unit = 100 if probe.is_drift else SECOND
                found = {"held_at": size / unit if size or kind != "always" else None, "seed": seed}
                limits.setdefault(probe.name, {})[kind] = found | {
                    "crossed_at": None if seed is None else beyond / unit
                }
        return {"failovers": failovers, "limits": limits}


def trade_off(system: System) -> list[str]:
    """Return the figures that show what a change of the timeout gains and costs."""
    return ["failover_time.p99", *(f"survives.{name}" for name in system.concerns)]
