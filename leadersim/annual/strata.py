"""Incidents as scenarios: incident 7 of a year is the same run wherever and whenever it is made."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from analysis.measures.facts import Facts
from analysis.measures.metrics import Metrics
from analysis.measures.state_history import started
from leadersim.annual.arrivals import YEAR_S, Arrivals, Band, Strike, causes_of
from leadersim.loading import from_dict
from leadersim.sweeps.store import Row, Rows
from protocols.api import MS, SECOND
from sim.engine.recorder import Level
from sim.errors import UserError
from sim.rng.streams import Seed
from sim.run import simulate, topology_of
from sim.scenario import Scenario
from sim.schema.quantities import written_duration
from sim.trace.records import Damaged
from sim.trace.run_data import Run
from sim.workloads.registry import keeps_log

CALM_NS = 60 * SECOND
SPREAD_NS = 5 * SECOND
"""Processes start one by one within this time, so that their timers are not in phase."""
SETTLED_NS = 15 * SECOND
"""The first fault strikes so long after the first leader works, or later by up to a period of its timers."""
LEAST_CHANCE_NS = 10 * SECOND
QUIET_NS = 600 * SECOND
"""The length of an incident without a fault."""
LONGER = 10
"""An incident that is not over is simulated again, for so many times as long a calm."""
IDLE_MIN = 0.001
"""The least fraction of time without a fault. An incident has 1 / fraction faults on average."""
GOLDEN = 0.6180339887498949
PLAIN_RUN = ("liveness", "stop_when", "preconditions", "expect", "faults")
"""What belongs to a plain run of the scenario."""
ANYONE = ("a contender", "each contender")
FIGURES = (
    "failovers",
    "downtime",
    "split_brain_incidents",
    "split_brain_time",
    "stale_writes",
    "lost_writes",
)
"""What is measured of each incident, beside the harm that only its workload knows."""


@dataclass(frozen=True, slots=True)
class Kind:
    """Incidents that are alike: one fault of a band, which hits `who`; or else several faults, or none."""

    cause: str
    per_year: float
    band: Band | None = None
    who: str = ""
    is_quiet: bool = False

    @property
    def family(self) -> tuple[str, str]:
        """What it shares with the other bands of its cause."""
        return self.cause, self.who


SEVERAL, QUIET = "several faults at once", "no fault"


@dataclass(frozen=True)
class Incidents:
    """All incidents of a scenario, by number.

    values: the scenario as a file has it. lead_ns: when the first fault may strike; chance_ns: for how long.
    """

    values: dict[str, Any]
    arrivals: Arrivals
    kinds: tuple[Kind, ...]
    lead_ns: int
    chance_ns: int
    anomalies: tuple[str, ...] = field(default=())

    @classmethod
    def of(cls, scenario: Scenario) -> Incidents:
        """Return the incidents of a scenario; a few runs without faults tell when it has settled.

        Raises:
            UserError: a fault has no rate or no end, faults hardly ever pause, or there is no leader even
                without faults.
        """
        causes = causes_of(scenario)
        timer_ns = _longest_timer(scenario)
        arrivals = Arrivals(causes, max(CALM_NS, 2 * timer_ns))
        if arrivals.idle < IDLE_MIN:
            raise UserError(
                f"{scenario.source}: faults come so often, or last so long, that the cluster is free of them "
                f"less than {IDLE_MIN:.1%} of the time. There are no separate incidents; use `leadersim run`"
            )
        values = _without_faults(scenario)
        start_ns, is_restless = _settle(values)
        n = len(topology_of(scenario).group.contenders)
        kinds = []
        for band in arrivals.bands:
            cause = causes[band.cause]
            entry = scenario.written["faults"][cause.index]
            parts = {"leader": 1 / n, "a follower": 1 - 1 / n} if _anyone(entry) == 1 else {"": 1.0}
            kinds += [
                Kind(cause.name, arrivals.per_year(band) * share, band, who)
                for who, share in parts.items()
                if share
            ]
        if len(causes) > 0:
            kinds.append(Kind(SEVERAL, arrivals.several_per_year))
        if is_restless or not causes:
            kinds.append(Kind(QUIET, arrivals.idle * YEAR_S * SECOND / QUIET_NS, is_quiet=True))
        damage = scenario.workload.spec.anomalies if scenario.workload else {}
        anomalies = tuple(
            name for name in damage if "." not in name and name not in ("stale_writes", "updates_lost")
        )
        entries = {"faults": _absolute(scenario.written.get("faults", ()), Path(scenario.source).parent)}
        return cls(
            values | entries,
            arrivals,
            tuple(kinds),
            start_ns + SETTLED_NS,
            max(LEAST_CHANCE_NS, timer_ns),
            anomalies,
        )

    @property
    def figures(self) -> tuple[str, ...]:
        """The names of all that is measured."""
        return (*FIGURES, *self.anomalies)

    def under(self, setting: str) -> Incidents:
        """Return the same incidents with another value of the scenario, such as `protocol.ttl=10s`."""
        return replace(self, values=from_dict(self.values, overrides=[setting]).written)

    def number(self, kind: int, position: int) -> int:
        """Return the number of the incident at a position of a kind, both from 0."""
        return position * len(self.kinds) + kind + 1

    def share(self, position: int) -> float:
        """Return which share of the lengths a position stands for: evenly spread, however many there are."""
        return (0.5 + position * GOLDEN) % 1

    def scenario(self, number: int, calms: int = 1) -> tuple[dict[str, Any], int]:
        """Return an incident as a scenario file has it, and when its first fault strikes."""
        position, kind = divmod(number - 1, len(self.kinds))
        which, stream = self.kinds[kind], Seed(number).stream("incident")
        first_ns = self.lead_ns + stream.randrange(0, self.chance_ns)
        strikes: list[Strike] = []
        if which.band is not None:
            strikes = [(0, which.band.cause, self.arrivals.one(which.band, self.share(position)))]
        elif not which.is_quiet:
            strikes = self.arrivals.several(stream)
        last_ns = max((at_ns + length_ns for at_ns, _, length_ns in strikes), default=QUIET_NS)
        calm_ns = calms * self.arrivals.calm_ns if strikes else 0
        changed = {
            "seed": number,
            "duration": written_duration(first_ns + last_ns + calm_ns, "s", MS),
            "nodes": {
                **self.values.get("nodes", {}),
                "start": {"uniform": ("0s", written_duration(SPREAD_NS, "s", MS))},
            },
            "faults": tuple(self._entry(first_ns, strike, which.who) for strike in strikes),
        }
        return self.values | changed, first_ns

    def _entry(self, first_ns: int, strike: Strike, who: str) -> dict[str, Any]:
        """Return a fault as an entry of `faults:` that strikes once."""
        at_ns, position, length_ns = strike
        cause = self.arrivals.causes[position]
        entry = {k: v for k, v in self.values["faults"][cause.index].items() if k not in ("rate", "seen")}
        # A range of times is not taken for a contradiction where two faults hit one node.
        at = written_duration(first_ns + at_ns, "s", MS)
        timing = at if not at_ns else f"{at}..{written_duration(first_ns + at_ns + 1_000_000, 's', MS)}"
        key = "restart_after" if "restart_after" in entry else "for"
        length = {key: written_duration(max(length_ns, 1_000_000), "s", MS)} if key in entry else {}
        return {"at": timing, **_aimed(entry, who), **length}


def measure(incidents: Incidents, number: int) -> Rows:
    """Simulate an incident and return its row; one that is not over goes on without new faults."""
    for calms in (1, LONGER):
        values, first_ns = incidents.scenario(number, calms)
        scenario = from_dict(values)
        # Only what can happen to a log takes invariants to see.
        trace: Level = "digest" if keeps_log(scenario.protocol.spec) else "off"
        run = simulate(scenario, number, trace, digest=False)
        facts = Facts(run)
        is_over = _is_over(facts)
        if is_over:
            break
    row = {
        "seed": number,
        "calms": calms,
        "is_over": is_over,
        **figures_of(run, facts, first_ns, incidents.anomalies),
    }
    return {"runs": [row]}


def _is_over(facts: Facts) -> bool:
    line = facts.timeline
    two = line.split_brain
    return line.leaders[-1][1] != "" and not (two and two[-1][1] == line.to_ns)


def figures_of(run: Run, facts: Facts, since_ns: int, names: tuple[str, ...] = ()) -> Row:
    """Return what went wrong from an instant on; times in seconds.

    A write that was under way when a fault struck has waited since before, up to the bound.
    """
    line = facts.timeline
    since_ns -= started(run.records).bound_ns
    gaps = [to - since for since, to in line.system_gaps if since >= since_ns]
    two = [to - since for since, to in line.split_brain if since >= since_ns]
    stale = [each for each in facts.incidents_of("stale_write") if each.from_ns >= since_ns]
    damaged = [each for each in facts.of(Damaged) if each.at_ns >= since_ns]
    return {
        "failovers": sum(loss.from_ns >= since_ns for loss in facts.failovers),
        "downtime": sum(gaps) / SECOND,
        "split_brain_incidents": len(two),
        "split_brain_time": sum(two) / SECOND,
        "stale_writes": len(stale),
        "lost_writes": Metrics(run)["lost_writes"] or 0,
        **{name: sum(each.amount for each in damaged if each.harm == name) for name in names},
    }


# The scenario -------------------------------------------------------------------------------------------


def _without_faults(scenario: Scenario) -> dict[str, Any]:
    values = {key: value for key, value in scenario.written.items() if key not in PLAIN_RUN}
    found: dict[str, Any] = _absolute(values, Path(scenario.source).parent)
    return found


def _absolute(value: Any, folder: Path, key: str = "") -> Any:
    """Return values in which measured data are found from any folder."""
    if isinstance(value, Mapping):
        return {name: _absolute(part, folder, name) for name, part in value.items()}
    if isinstance(value, tuple):
        return tuple(_absolute(part, folder) for part in value)
    is_file = key in ("empirical", "file", "matrix") and isinstance(value, str)
    return str((folder / value).resolve()) if is_file else value


def _longest_timer(scenario: Scenario) -> int:
    """Return the longest time among the settings of the protocol: what it waits for at most."""
    from dataclasses import fields

    parameters = scenario.protocol.parameters
    times = [
        getattr(parameters, each.name)
        for each in fields(parameters)
        if each.metadata["unit"] == "duration" and each.metadata["kind"] != "hold_time"
    ]
    return max(times, default=0)


def _settle(values: dict[str, Any]) -> tuple[int, bool]:
    """Return when a leader works at the latest, and whether it is lost again without a fault."""
    start_ns, is_restless = 0, False
    for seed in range(3):
        run = simulate(from_dict({**values, "duration": "10min", "faults": ()}), seed, digest=False)
        facts = Facts(run)
        if facts.first_worked_ns is None:
            raise UserError(f"{values['name']}: no leader within 10min, even without a fault")
        start_ns = max(start_ns, facts.first_worked_ns)
        is_restless |= any(figures_of(run, facts, start_ns + SPREAD_NS).values())
    return start_ns + SPREAD_NS, is_restless


def _anyone(value: Any) -> int:
    """Return how many times an entry names any contender."""
    if isinstance(value, Mapping):
        return sum(_anyone(part) for key, part in value.items() if key != "description")
    if isinstance(value, tuple):
        return sum(map(_anyone, value))
    return isinstance(value, str) and " ".join(value.split()) in ANYONE


def _aimed(value: Any, who: str) -> Any:
    """Return an entry that hits `who` in place of any contender; "": as it says, once."""
    if isinstance(value, Mapping):
        return {key: part if key == "description" else _aimed(part, who) for key, part in value.items()}
    if isinstance(value, tuple):
        return tuple(_aimed(part, who) for part in value)
    if isinstance(value, str) and " ".join(value.split()) in ANYONE:
        return who or "a contender"
    return "a server" if value == "each server" else value
