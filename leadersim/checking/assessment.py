"""Completes each election with options and usual values, and judges it."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, NamedTuple

from analysis.formatting import format_duration
from leadersim.checking import battery
from leadersim.checking.election import Configuration, Election, Metrics, Setting
from leadersim.checking.measurements import Figure, Measurements, figure_names
from leadersim.checking.readers import read
from leadersim.checking.requirements import PERIODS_MAX, Advice, Requirement, advise, neighbours
from leadersim.checking.systems import PROGRAMS, SYSTEMS
from leadersim.checking.systems.base import System
from protocols.api import SECOND
from sim.errors import ScenarioError, UserError
from sim.schema.base import nearest
from sim.schema.quantities import positive_duration

MEMBERS_MAX = 15
LATENCY_MAX_NS = 10 * SECOND


class Options(NamedTuple):
    """What the files lack; see `leadersim.check`."""

    members: int | None = None
    rtt: str | None = None
    fsync: str | None = None
    session_timeout: str | None = None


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
        return self.status in ("invalid", "unstable") or not all(ok for _, ok, _ in self.outcomes())

    def outcomes(self) -> list[tuple[Requirement, bool, Figure | None]]:
        """Return each requirement, whether it is met, and its figure."""
        if self.obstacle:
            return [(each, False, None) for each in self.requirements]
        return [(each, *each.judge(self.system, self.measured)) for each in self.requirements]

    def figures(self) -> dict[str, Figure]:
        """Return the figures by name."""
        names = () if self.obstacle else figure_names(self.system)
        return {name: figure for name in names if (figure := self.measured.figure(self.system, name))}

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
            "requirements": [{"requirement": str(each), "ok": ok} for each, ok, _ in self.outcomes()],
            "recommended": self.changes(recommended) if recommended else None,
            "before": self.before and self.before.as_dict(),
        }
        if self.obstacle:
            return values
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
        return values | {"members": system.members, "failovers": failovers, "limits": limits}


def _completed(
    election: Election, metrics: Sequence[Metrics], options: Options, measured: Measurements
) -> Assessment:
    """Return an election with the configuration to simulate, or with the reason why there is none."""
    found = Assessment(election, measured, election.status, election.reason, dict(election.settings))
    found.notes += election.notes
    if election.status != "ok":
        return found
    product = PROGRAMS.get(election.program, SYSTEMS[election.system])
    for key, usual in product.client_settings.items():
        given = getattr(options, key)
        found.settings[key] = (
            replace(usual, value=positive_duration(given), origin="written") if given else usual
        )
        if not given:
            found.assumed.append(f"clients ask for {usual.spelled()} (--{key.replace('_', '-')})")
    metrics = metrics if election.system == "etcd" else ()
    members = options.members or election.members or max((each.members or 0 for each in metrics), default=0)
    if not members:
        members = max(product.usual_members, election.members_at_least)
        found.assumed.append(f"{product.counted(members)} (--members)")
    if members > MEMBERS_MAX:
        found.notes.append(f"only {MEMBERS_MAX} of the {product.counted(members)} are simulated")
    values = tuple((key, setting.value) for key, setting in found.settings.items())
    system = found.system = _placed(
        product(values, election.variant, min(members, MEMBERS_MAX)), metrics, options, found
    )
    try:
        found.notes += map(found.translated, system.spec.notices(system.parameters))
    except ScenarioError as error:
        found.status, found.obstacle = "unsupported", found.translated(error.problems[0].message)
        return found
    found.assumed += system.assumptions()
    if system.timeout_ns > PERIODS_MAX * system.period_ns:
        found.status = "unsupported"
        found.obstacle = (
            f"a timeout of over {PERIODS_MAX:,} heartbeats takes too long to check; write a scenario"
        )
    elif "log" in system.traits and members < 3:
        found.status = "no_failover"
        found.obstacle = (
            f"with {product.counted(members)}, no majority outlives the leader, so the cluster is "
            "down until it returns; to see what three would do, add --members 3"
        )
    return found


def _placed(system: System, metrics: Sequence[Metrics], options: Options, found: Assessment) -> System:
    """Return the configuration on the user's network and disks. Of several scrapes, the slowest counts."""
    trips = [(ns, each.location) for each in metrics for ns in each.round_trip_ns.values()]
    rtt_ns, source = max(trips, key=lambda trip: trip[0], default=(system.rtt_ns, "--rtt"))
    rtt_ns, source = (positive_duration(options.rtt), "--rtt") if options.rtt else (rtt_ns, source)
    found.assumed.append(f"a round trip of {format_duration(rtt_ns)} ({source})")
    found.notes += [note for each in metrics for note in each.notes]
    disks = [(each.fsync, each.location) for each in metrics if each.fsync]
    if disks and not options.fsync:
        histogram, file = max(disks, key=lambda disk: disk[0].edges[disk[0].counts.index(disk[0].counts[-1])])
        found.assumed.append(f"the fsync times of {file}")
        return replace(system, rtt_ns=rtt_ns, fsync=histogram)
    p99_ns = positive_duration(options.fsync or "8ms")
    found.assumed.append(f"an fsync p99 of {format_duration(p99_ns)} (--fsync)")
    return replace(system, rtt_ns=rtt_ns, fsync=p99_ns)


def _unused(now: Configuration, options: Options) -> Iterable[str]:
    """Yield an error for each input that no election would use."""
    systems = {election.system for election in now.elections}
    for option, value in (("rtt", options.rtt), ("fsync", options.fsync)):
        if value and not 1000 <= positive_duration(value) <= LATENCY_MAX_NS:
            yield f"--{option}: found {value}, expected 1us to 10s"
    if now.metrics and "etcd" not in systems and not now.errors:
        yield f"{now.metrics[0].location}: these are metrics of etcd; pass its configuration too"
    if options.session_timeout and systems and "zookeeper" not in systems:
        yield "--session-timeout applies only to ZooKeeper, which the files do not configure"


def _assign(requirements: Sequence[Requirement], found: Sequence[Assessment]) -> None:
    """Give each election the requirements that apply to it. Raise UserError for one that applies to none."""
    readable = [each for each in found if each.status in ("ok", "no_failover")]
    for requirement in requirements:
        known: dict[str, None] = {}
        for each in readable:
            known |= dict.fromkeys(names := figure_names(each.system))
            if requirement.name in names:
                each.requirements.append(requirement)
            else:
                each.notes.append(f"the requirement {requirement} does not apply to this election")
        if requirement.name not in known and all(
            each in readable or each.status == "disabled" for each in found
        ):
            hint = nearest(requirement.name, known) if known else ", because leader election is off"
            raise UserError(f"no election in the files has {requirement.name}{hint}")


def _pair(found: Sequence[Assessment], earlier: Sequence[Assessment]) -> None:
    """Find each election in the earlier files: by its name, or as the only one of its system."""
    for each in found:
        old, new = (
            [e for e in side if e.election.system == each.election.system] for side in (earlier, found)
        )
        if max(len(old), len(new)) > 1:
            old, new = ([e for e in side if e.election.name == each.election.name] for side in (old, new))
        if len(old) == len(new):
            each.before = old[[id(e) for e in new].index(id(each))]
        else:
            each.notes.append("the earlier files have no election that corresponds to this one")


def assess(
    files: Iterable[str | Path],
    before: Iterable[str | Path],
    require: Iterable[str],
    options: Options,
    measured: Measurements,
) -> tuple[list[Assessment], list[str]]:
    """Return the assessment of each election in the files, and the errors of the files that have none."""
    requirements = [Requirement.parse(text) for text in require]
    now, old = read(files), read(before)
    for error in _unused(now, options):
        raise UserError(error)
    found, earlier = (
        [_completed(election, side.metrics or now.metrics, options, measured) for election in side.elections]
        for side in (now, old)
    )
    if found:
        _assign(requirements, found)
    if earlier:
        _pair(found, earlier)
    simulated = [each for each in (*found, *(each.before for each in found)) if each and not each.obstacle]
    plain = [each.system for each in found if not (each.obstacle or each.requirements or each.before)]
    measured.prepare(
        [each.system for each in simulated],
        [(other, name) for system in plain for other in neighbours(system) for name in trade_off(system)],
    )
    for each in simulated:
        if not measured.is_stable(each.system):
            each.status = "unstable"
            each.obstacle = (
                "even without a fault, over a tenth of the runs kept no leader; raise the timeouts"
            )
    for each in found:
        if each.fails and not each.obstacle:
            each.advice = advise(each.system, each.requirements, measured)
            measured.prepare((), [(s, name) for s in each.advice if s for name in trade_off(s)])
    return found, [*now.errors, *old.errors]


def trade_off(system: System) -> list[str]:
    """Return the figures that show what a change of the timeout gains and costs."""
    return ["failover.p99", *(f"survives.{name}" for name in system.concerns)]
