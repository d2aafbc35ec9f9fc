"""Divide incidents into strata, turn an incident into a scenario, and measure it.

An incident is determined by its number, so it is the same run in any process and at any time.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, fields, replace
from functools import partial
from typing import Any

from analysis.measures.facts import Facts
from analysis.measures.metrics import Metrics
from analysis.measures.state_history import started
from leadersim.annual.arrivals import YEAR_S, Arrivals, Band, Strike, causes_of
from leadersim.annual.slow_fsyncs import with_slow_fsyncs
from leadersim.loading import from_dict
from leadersim.sweeps.store import Row, Rows
from protocols.api import MS, SECOND
from sim.engine.recorder import Level
from sim.errors import UserError
from sim.rng.distributions import Histogram
from sim.rng.streams import Seed
from sim.run import simulate, topology_of
from sim.scenario import Scenario
from sim.schema.quantities import written_duration
from sim.trace.records import AnomalyDetected
from sim.trace.run_data import Run
from sim.workloads.registry import keeps_log

CALM_NS = 60 * SECOND
"""The minimum time that a cluster gets to recover after a fault."""
SPREAD_NS = 5 * SECOND
"""Processes start at random times within this period, so that their timers are not in phase."""
SETTLED_NS = 15 * SECOND
"""The time from the first working leader to the first fault. A random delay of one timer period is added."""
MIN_JITTER_NS = 10 * SECOND
QUIET_NS = 600 * SECOND
"""The duration of an incident without a fault."""
LONGER = 10
"""If the cluster has not recovered, the incident is rerun with a recovery period this many times as long."""
IDLE_MIN = 0.001
"""The least fraction of time without a fault. An incident has 1 / fraction faults on average."""
GOLDEN = 0.6180339887498949
PLAIN_RUN = ("liveness", "stop_when", "preconditions", "expect", "faults")
"""The scenario keys that apply only to an ordinary run, and are removed from incidents."""
ANYONE = ("a contender", "each contender")
FIGURES = (
    "failovers",
    "downtime",
    "split_brain_incidents",
    "split_brain_time",
    "stale_writes",
    "lost_writes",
)
"""The quantities measured in each incident, in addition to the workload's own anomalies."""


@dataclass(frozen=True, slots=True)
class Kind:
    """A stratum: incidents with one fault from `band` that hits `who`, with several faults, or with none."""

    cause: str
    per_year: float
    band: Band | None = None
    who: str = ""
    is_quiet: bool = False

    @property
    def family(self) -> tuple[str, str]:
        """The key shared by strata that differ only in their band of durations."""
        return self.cause, self.who


SEVERAL, QUIET = "several faults at once", "no fault"


@dataclass(frozen=True)
class Incidents:
    """All possible incidents of a scenario, numbered from 1.

    Attributes:
        values: The scenario as a mapping, with the keys of a file.
        arrivals: The arrival process of its faults.
        kinds: The strata.
        lead_ns: The earliest time of an incident's first fault.
        jitter_ns: The length of the window in which the first fault occurs.
        anomalies: The names of the anomalies that the workload counts, beyond `FIGURES`.
        warm_up: Entries of `faults:` that precede every incident, and are not measured.
    """

    values: dict[str, Any]
    arrivals: Arrivals
    kinds: tuple[Kind, ...]
    lead_ns: int
    jitter_ns: int
    anomalies: tuple[str, ...] = field(default=())
    warm_up: tuple[dict[str, Any], ...] = ()

    @classmethod
    def of(cls, scenario: Scenario) -> Incidents:
        """Return the incidents of a scenario. A few fault-free runs measure how long its start-up takes.

        Raises:
            UserError: A fault has no rate or no end, faults are almost always active, or no leader is elected
                even without faults.
        """
        if isinstance(scenario.disk.fsync, Histogram):
            values = _without_faults(scenario)
            start_ns, _ = _settle(values, "1min")
            scenario = with_slow_fsyncs(scenario, values, start_ns, partial(_does_harm, values, start_ns))
        causes = causes_of(scenario)
        timer_ns = _longest_timer(scenario)
        arrivals = Arrivals(causes, max(CALM_NS, 2 * timer_ns))
        if arrivals.idle < IDLE_MIN:
            raise UserError(
                f"{scenario.source}: faults come so often, or last so long, that the cluster is free of them "
                f"less than {IDLE_MIN:.1%} of the time. There are no separate incidents; use `leadersim run`"
            )
        values = _without_faults(scenario)
        start_ns, has_churn = _settle(values)
        warm_up: tuple[dict[str, Any], ...] = ()
        if "session_lifetime" in scenario.protocol.spec.guarantees:
            warm_up, start_ns = _handover(values, start_ns)
        n = len(topology_of(scenario).group.contenders)
        kinds = []
        for band in arrivals.bands:
            cause = causes[band.cause]
            entry = scenario.written["faults"][cause.index]
            parts = (
                {"leader": 1 / n, "a follower": 1 - 1 / n} if _count_any_contender(entry) == 1 else {"": 1.0}
            )
            kinds += [
                Kind(cause.name, arrivals.per_year(band) * fraction, band, who)
                for who, fraction in parts.items()
                if fraction
            ]
        if len(causes) > 0:
            kinds.append(Kind(SEVERAL, arrivals.several_per_year))
        if has_churn or not causes:
            kinds.append(Kind(QUIET, arrivals.idle * YEAR_S * SECOND / QUIET_NS, is_quiet=True))
        declared = scenario.workload.spec.anomalies if scenario.workload else {}
        anomalies = tuple(
            name for name in declared if "." not in name and name not in ("stale_writes", "updates_lost")
        )
        entries = {"faults": scenario.as_dict().get("faults", ())}
        return cls(
            values | entries,
            arrivals,
            tuple(kinds),
            start_ns + SETTLED_NS,
            max(MIN_JITTER_NS, timer_ns),
            anomalies,
            warm_up,
        )

    @property
    def figures(self) -> tuple[str, ...]:
        """The names of all measured quantities."""
        return (*FIGURES, *self.anomalies)

    def under(self, setting: str) -> Incidents:
        """Return the same incidents with an override such as `protocol.ttl=10s`."""
        return replace(self, values=from_dict(self.values, overrides=[setting]).written)

    def number(self, kind: int, position: int) -> int:
        """Return the number of an incident from its stratum and its position there, both from 0."""
        return position * len(self.kinds) + kind + 1

    def fraction(self, position: int) -> float:
        """Return the duration quantile of a position. The golden-ratio sequence spreads any prefix evenly."""
        return (0.5 + position * GOLDEN) % 1

    def scenario(self, number: int, calms: int = 1) -> tuple[dict[str, Any], int]:
        """Return an incident as a scenario mapping, and the time of its first fault in nanoseconds."""
        position, kind = divmod(number - 1, len(self.kinds))
        stratum, stream = self.kinds[kind], Seed(number).stream("incident")
        first_ns = self.lead_ns + stream.randrange(0, self.jitter_ns)
        strikes: list[Strike] = []
        if stratum.band is not None:
            strikes = [(0, stratum.band.cause, self.arrivals.one(stratum.band, self.fraction(position)))]
        elif not stratum.is_quiet:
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
            "faults": (*(self._entry(first_ns, strike, stratum.who) for strike in strikes), *self.warm_up),
        }
        return self.values | changed, first_ns

    def _entry(self, first_ns: int, strike: Strike, who: str) -> dict[str, Any]:
        """Return a fault as an entry of `faults:` that occurs once."""
        at_ns, position, length_ns = strike
        cause = self.arrivals.causes[position]
        entry = {k: v for k, v in self.values["faults"][cause.index].items() if k not in ("rate", "seen")}
        # The loader rejects conflicting faults on one node at fixed times, but not at ranges of times.
        at = written_duration(first_ns + at_ns, "s", MS)
        timing = at if not at_ns else f"{at}..{written_duration(first_ns + at_ns + 1_000_000, 's', MS)}"
        key = "restart_after" if "restart_after" in entry else "for"
        length = {key: written_duration(max(length_ns, 1_000_000), "s", MS)} if key in entry else {}
        if "next_fsync" in entry.get("disk", ()) and entry["disk"]["next_fsync"] == entry.get("for"):
            entry["disk"] = {**entry["disk"], "next_fsync": length["for"]}
        return {"at": timing, **_retargeted(entry, who), **length}


def measure(incidents: Incidents, number: int) -> Rows:
    """Simulate an incident and return its row. Rerun it for longer if the cluster has not recovered."""
    for calms in (1, LONGER):
        values, first_ns = incidents.scenario(number, calms)
        scenario = from_dict(values)
        # Invariants are needed only to detect lost writes, which requires a replicated log.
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
    timeline = facts.timeline
    overlaps = timeline.split_brain
    return timeline.changes[-1].leader is not None and not (overlaps and overlaps[-1][1] == timeline.to_ns)


def figures_of(run: Run, facts: Facts, since_ns: int, names: tuple[str, ...] = ()) -> Row:
    """Return the figures of a run from `since_ns` on, with times in seconds.

    Counting starts one client timeout earlier, because a write that was in flight when the fault occurred has
    been waiting since before it.
    """
    timeline = facts.timeline
    since_ns -= started(run.records).client_timeout_ns
    gaps = [outage.duration_ns for outage in facts.outages if outage.from_ns >= since_ns]
    overlaps = [to - since for since, to in timeline.split_brain if since >= since_ns]
    stale = [write for write in facts.stale_writes if write.at_ns >= since_ns]
    anomalies = [event for event in facts.of(AnomalyDetected) if event.at_ns >= since_ns]
    return {
        "failovers": sum(failover.from_ns >= since_ns for failover in facts.failovers),
        "downtime": sum(gaps) / SECOND,
        "split_brain_incidents": len(overlaps),
        "split_brain_time": sum(overlaps) / SECOND,
        "stale_writes": len(stale),
        "lost_writes": Metrics(run)["lost_writes"] or 0,
        **{name: sum(event.amount for event in anomalies if event.anomaly == name) for name in names},
    }


# The scenario -------------------------------------------------------------------------------------------


def _without_faults(scenario: Scenario) -> dict[str, Any]:
    return {key: value for key, value in scenario.as_dict().items() if key not in PLAIN_RUN}


def _longest_timer(scenario: Scenario) -> int:
    """Return the longest duration among the protocol's parameters, which bounds its timeouts."""
    parameters = scenario.protocol.parameters
    times = [
        getattr(parameters, setting.name)
        for setting in fields(parameters)
        if setting.metadata["unit"] == "duration" and setting.metadata["kind"] != "hold_time"
    ]
    return max([*times, getattr(parameters, "longest_timer", 0)])


def _settle(values: dict[str, Any], duration: str = "10min") -> tuple[int, bool]:
    """Return the time by which a leader is working, and whether anything goes wrong without faults."""
    start_ns, has_churn = 0, False
    for seed in range(3):
        run = simulate(from_dict({**values, "duration": duration, "faults": ()}), seed, digest=False)
        facts = Facts(run)
        if facts.first_leader_ns is None:
            raise UserError(f"{values['name']}: no leader within {duration}, even without a fault")
        start_ns = max(start_ns, facts.first_leader_ns)
        has_churn |= any(figures_of(run, facts, start_ns + SPREAD_NS).values())
    return start_ns + SPREAD_NS, has_churn


def _does_harm(values: dict[str, Any], start_ns: int, entry: dict[str, Any]) -> bool:
    """Return whether an entry of `faults:` that occurs once changes any figure, in a few runs."""
    fault = {"at": written_duration(start_ns), **entry}
    scenario = from_dict({**values, "duration": written_duration(start_ns + CALM_NS), "faults": (fault,)})
    runs = (simulate(scenario, seed, digest=False) for seed in range(3))
    return any(any(figures_of(run, Facts(run), start_ns).values()) for run in runs)


def _handover(values: dict[str, Any], start_ns: int) -> tuple[tuple[dict[str, Any], ...], int]:
    """Return a fault that replaces the first leader, and the time by which its successor works.

    Contenders that hold a session wait in a queue. Only the first leader begins its session and its work at
    the same instant, which keeps their timers in step. After a pause it therefore notices the end of its
    session before its next write more often than any later leader does, and causes fewer stale writes.
    """
    end_ns = start_ns + SPREAD_NS
    at = f"{written_duration(start_ns)}..{written_duration(end_ns)}"
    faults = ({"at": at, "stop": "leader", "restart_after": "1s", "description": "warm-up, not measured"},)
    scenario = from_dict({**values, "duration": written_duration(end_ns + 2 * SECOND), "faults": faults})
    # A run goes on until it has a leader.
    return faults, max(simulate(scenario, seed, digest=False).records[-1].at_ns for seed in range(3))


def _count_any_contender(value: Any) -> int:
    """Return how many selectors in a fault's entry mean an arbitrary contender."""
    if isinstance(value, Mapping):
        return sum(_count_any_contender(part) for key, part in value.items() if key != "description")
    if isinstance(value, tuple):
        return sum(map(_count_any_contender, value))
    return isinstance(value, str) and " ".join(value.split()) in ANYONE


def _retargeted(value: Any, who: str) -> Any:
    """Return a fault's entry with `who` in place of an arbitrary contender. "" keeps the choice random."""
    if isinstance(value, Mapping):
        return {key: part if key == "description" else _retargeted(part, who) for key, part in value.items()}
    if isinstance(value, tuple):
        return tuple(_retargeted(part, who) for part in value)
    if isinstance(value, str) and " ".join(value.split()) in ANYONE:
        return who or "a contender"
    return "a server" if value == "each server" else value
