"""Divide incidents into strata, turn an incident into a scenario, and measure it.

An incident is determined by its number, so it is the same run in any process and at any time.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from analysis.findings import ANOMALY_CODES
from analysis.measures.availability import measure_downtime_ns
from analysis.measures.columns import AT_LEAST, Row, Rows
from analysis.measures.facts import Facts
from analysis.measures.metrics import HEADLINE_ANOMALIES, METRICS, Metrics, anomaly_metric
from analysis.render import Finding, Severity
from analysis.render.finding import HARM_NOT_SIMULATED
from analysis.summary.findings import UNTESTED
from analysis.summary.rows import rows_of
from analysis.summary.runs import TABLES
from analysis.summary.summary import SUMMARY_METRICS, Summary
from analysis.verdict import judge
from leadersim._run.loading import from_dict
from leadersim._year.arrivals import QUIET, SEVERAL, YEAR_S, Arrivals, Band, Strike, causes_of
from leadersim._year.slow_fsyncs import with_slow_fsyncs
from protocols.api import MS, SECOND
from sim.cluster.caveats import qualify_end
from sim.errors import UserError
from sim.rng.distributions import Histogram
from sim.rng.streams import Seed
from sim.run import simulate, topology_of
from sim.scenario import Scenario
from sim.syntax.quantities import write_duration
from sim.trace.records import AnomalyDetected, AnomalyTotal, Exited, NodeAssessed, RunEnded

RECOVERY_NS = 60 * SECOND
"""The minimum time that a cluster gets to recover after a fault."""
SPREAD_NS = 5 * SECOND
"""Processes start at random times within this period, so that their timers are not in phase."""
SETTLED_NS = 15 * SECOND
"""The time from the first effective leader to the first fault, plus a random delay of one timer period."""
MIN_JITTER_NS = 10 * SECOND
QUIET_NS = 600 * SECOND
"""The duration of an incident without a fault."""
LONGER = 10
"""If the cluster has not recovered, the incident is rerun with a recovery period this many times as long."""
IDLE_MIN = 0.001
"""The least fraction of time without a fault. An incident has 1 / fraction faults on average."""
GOLDEN = 0.6180339887498949
PLAIN_RUN = ("liveness", "stop_when", "stop_after_faults", "preconditions", "expect", "faults")
"""The scenario keys that apply only to an ordinary run, and are removed from incidents."""
ANYONE = ("a contender", "each contender")
AFTER_ANOMALIES = (
    "split_brain_incidents", "split_brain_time", "not_recovered", "recovery_timeouts", "outages",
    "leader_changes", "downtime",
)  # fmt: skip
"""The figures that every incident has and that are less severe than anomalies, the most severe first."""
_ABOUT_ONE_RUN = (*UNTESTED, "safety-not-guaranteed", "reads-not-guaranteed")
"""Warnings about what one run shows. The estimates over all incidents take their place."""
_NOTES = ("fault-effect", "worst-case-drift", "state-lost", "failover-impossible")
"""The notes that say what was simulated or explain its harm, and so apply to the estimates too."""
REPAIR_ASSUMED = "repair-assumed"
_SPOILING = (HARM_NOT_SIMULATED, "workload-overloaded", "guarantee-not-checked")
"""The inconclusive findings that no other incident can settle, because they make the figures wrong."""
VIOLATIONS = (
    "invariant-violated",
    "assumption-broken",
    "liveness-violated",
    "uncaught-exception",
    "programming-error",
)
"""The codes of the findings for which an incident counts in the figure `violations`."""


@dataclass(frozen=True, slots=True)
class Kind:
    """A stratum: incidents with one fault from `band` that hits `who`, with several faults, or with none."""

    cause: str
    per_year: float
    band: Band | None = None
    who: str = ""


@dataclass(frozen=True)
class Incidents:
    """All possible incidents of a scenario, numbered from 1.

    Attributes:
        values: The scenario as a mapping, with the keys of a file.
        arrivals: The arrival process of its faults.
        kinds: The strata.
        lead_ns: The earliest time of an incident's first fault.
        jitter_ns: The length of the window in which the first fault occurs.
        anomalies: The names of the anomalies that are measured, the most severe first.
        handover: Entries of `faults:` that precede every incident, and are not measured.
    """

    values: dict[str, Any]
    arrivals: Arrivals
    kinds: tuple[Kind, ...]
    lead_ns: int
    jitter_ns: int
    anomalies: tuple[str, ...] = ()
    handover: tuple[dict[str, Any], ...] = ()

    @classmethod
    def of(cls, scenario: Scenario) -> Incidents:
        """Return the incidents of a scenario. A few fault-free runs measure how long its start-up takes.

        Raises:
            UserError: A fault has no rate or no end, faults are almost always active, or no leader is elected
                even without faults.
        """
        fsync = scenario.disk.fsync
        if isinstance(fsync, dict) and Histogram in map(type, fsync.values()):  # its tail would be missed
            raise UserError(f"{scenario.source}: disk.fsync: a year needs one histogram for all nodes")
        if isinstance(fsync, Histogram):
            values = _without_faults(scenario)
            start_ns, _ = _settle(values, "1min")
            scenario = with_slow_fsyncs(scenario, values, start_ns, partial(_does_harm, values, start_ns))
        causes = causes_of(scenario)
        timer_ns = topology_of(scenario).timer_ns
        arrivals = Arrivals(causes, max(RECOVERY_NS, 2 * timer_ns))
        if arrivals.idle < IDLE_MIN:
            raise UserError(
                f"{scenario.source}: faults come so often, or last so long, that the cluster is free of them "
                f"less than {IDLE_MIN:.1%} of the time. There are no separate incidents; use `leadersim run`"
            )
        values = _without_faults(scenario)
        start_ns, quiet = _settle(values)
        # Processes that start late miss the first run of a scheduled job.
        start_ns += topology_of(scenario).start_record.schedule_ns
        handover: tuple[dict[str, Any], ...] = ()
        if "session_lifetime" in scenario.protocol.spec.guarantees:
            handover, start_ns = _handover(values, start_ns)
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
        if any(quiet.values()) or not causes:
            kinds.append(Kind(QUIET, arrivals.idle * YEAR_S * SECOND / QUIET_NS))
        anomalies = tuple(name for name in quiet if name not in AFTER_ANOMALIES)
        entries = {"faults": scenario.as_dict().get("faults", ())}
        return cls(
            values | entries,
            arrivals,
            tuple(kinds),
            start_ns + SETTLED_NS,
            max(MIN_JITTER_NS, timer_ns),
            anomalies,
            handover,
        )

    @property
    def figures(self) -> tuple[str, ...]:
        """The names of all measured quantities, the most severe first."""
        return ("violations", *self.anomalies, *AFTER_ANOMALIES)

    def number(self, kind: int, position: int) -> int:
        """Return the number of an incident from its stratum and its position there, both from 0."""
        return position * len(self.kinds) + kind + 1

    def fraction(self, position: int) -> float:
        """Return the duration quantile of a position. The golden-ratio sequence spreads any prefix evenly."""
        return (0.5 + position * GOLDEN) % 1

    def scenario(self, number: int, recovery_factor: int = 1, who: str = "") -> tuple[dict[str, Any], int]:
        """Return an incident as a scenario mapping, and the time of its first fault in nanoseconds.

        `who` replaces the target that the stratum names.
        """
        position, kind = divmod(number - 1, len(self.kinds))
        stratum, stream = self.kinds[kind], Seed(number).stream("incident")
        first_ns = self.lead_ns + stream.randrange(0, self.jitter_ns)
        strikes: list[Strike] = []
        if stratum.band is not None:
            strikes = [(0, stratum.band.cause, self.arrivals.one(stratum.band, self.fraction(position)))]
        elif stratum.cause == SEVERAL:
            strikes = self.arrivals.several(stream)
        last_ns = max((at_ns + length_ns for at_ns, _, length_ns in strikes), default=QUIET_NS)
        recovery_ns = recovery_factor * self.arrivals.recovery_ns if strikes else 0
        changed = {
            "seed": number,
            "duration": write_duration(first_ns + last_ns + recovery_ns, "s", MS),
            "nodes": {
                **self.values.get("nodes", {}),
                "start": {"uniform": ("0s", write_duration(SPREAD_NS, "s", MS))},
            },
            "faults": (
                *(self._entry(first_ns, strike, who or stratum.who) for strike in strikes),
                *self.handover,
            ),
        }
        return self.values | changed, first_ns

    def _entry(self, first_ns: int, strike: Strike, who: str) -> dict[str, Any]:
        """Return a fault as an entry of `faults:` that occurs once."""
        at_ns, position, length_ns = strike
        cause = self.arrivals.causes[position]
        entry = {k: v for k, v in self.values["faults"][cause.index].items() if k not in ("rate", "seen")}
        # The loader rejects conflicting faults on one node at fixed times, but not at ranges of times.
        at = write_duration(first_ns + at_ns, "s", MS)
        timing = at if not at_ns else f"{at}..{write_duration(first_ns + at_ns + 1_000_000, 's', MS)}"
        key = "restart_after" if "restart_after" in entry else "for"
        length = {key: write_duration(max(length_ns, 1_000_000), "s", MS)} if key in entry else {}
        if "next_fsync" in entry.get("disk", ()) and entry["disk"]["next_fsync"] == entry.get("for"):
            entry["disk"] = {**entry["disk"], "next_fsync": length["for"]}
        return {"at": timing, **_retargeted(entry, who), **length}


def measure(incidents: Incidents, number: int, who: str = "") -> Rows:
    """Simulate an incident and return its row. Rerun it for longer if it has not ended.

    As in the table of runs, a censored figure is None and its lower bound has a column of its own.
    """
    for recovery_factor in (1, LONGER):
        values, first_ns = incidents.scenario(number, recovery_factor, who)
        metrics = _simulate(incidents, from_dict(values), number)
        timeline = metrics.facts.timeline
        is_split = bool(metrics["detail.at_end.split_brain"])
        # `not_recovered` leaves out the clients that a partition cuts off, whose outage goes on too.
        is_down = timeline.moments[-1].served < 1
        # A cluster that stays down is reported as such, and all its nodes may lack a quorum.
        absent = [] if is_down else _find_absent(metrics.facts, incidents.lead_ns)
        given_up = {record.node for record in metrics.facts.of(Exited) if record.restart_after_ns < 0}
        may_rejoin = not given_up.issuperset(absent)
        if not (is_split or is_down or may_rejoin or metrics["detail.at_end.pending_writes"]):
            break
    # One of several faults may well find its target gone already.
    missed = bool(metrics["detail.missed_faults"]) and len(values["faults"]) == 1 + len(incidents.handover)
    stratum = incidents.kinds[(number - 1) % len(incidents.kinds)]
    if missed and not who and stratum.who:
        # The fault strikes any contender, also while none leads, as between two runs of a scheduled job.
        return measure(incidents, number, ANYONE[0])
    figures = dict.fromkeys(incidents.anomalies, 0) | figures_of(metrics, first_ns)
    row: Row = {
        "cause": stratum.cause,
        "who": who or stratum.who,
        "seed": number,
        "recovery_factor": recovery_factor,
        "missed": missed,
        **_judged(metrics, figures),
        **figures,
    }
    if absent:
        row["findings"].append(Finding(REPAIR_ASSUMED, {"nodes": absent}, number))
    censored = []
    if is_split:
        censored.append("split_brain_time")
    if is_down:
        censored.append("downtime")
    if censored:  # the anomalies that have begun may go on too
        censored += [name for name in incidents.anomalies if row[name]]
    for name in censored:
        row |= {name: None, name + AT_LEAST: row[name]}
    return {"runs": [row]}


def _simulate(incidents: Incidents, scenario: Scenario, number: int) -> Metrics:
    """Simulate an incident. Its deviations and notes leave out the handover of the warm-up."""
    run = simulate(scenario, number, digest=False)
    if incidents.handover and type(run.records[-1]) is RunEnded:
        end = qualify_end(topology_of(scenario), run.records, incidents.lead_ns - SETTLED_NS)
        run = replace(run, records=[*run.records[:-1], end])
    return Metrics(run)


def _find_absent(facts: Facts, since_ns: int) -> list[str]:
    """Return the nodes that took part at `since_ns`, and are down or no longer members when the run ends."""
    assessed = facts.of(NodeAssessed)
    before = {record.node: record.has_quorum for record in assessed if record.at_ns < since_ns}
    after = {record.node: record.has_quorum for record in assessed}
    return [node for node, had_quorum in before.items() if had_quorum and not after[node]]


def _judged(metrics: Metrics, figures: Row) -> Row:
    """Return the `findings` of an incident, its `verdict`, the `reason` for that, and `violations`.

    The findings are the serious ones, and the notes on its faults. Two kinds do not count: those about the
    start-up, which the figures leave out, and warnings about what the run tested, which only all incidents
    together can settle.
    """
    start, verdict = metrics.facts.start, judge(metrics, (), (), estimated=["downtime"])
    summary = Summary("incident", start.protocol).add(rows_of(metrics, verdict, SUMMARY_METRICS, TABLES))
    absent = {metric_of(name) for name, value in figures.items() if not value}
    findings = [
        finding for finding in filter(_counts_in_a_year, summary.findings) if finding.metric not in absent
    ]
    codes = {finding.code for finding in findings}
    reason = next((reason for reason in verdict.reasons if reason in codes), "")
    return {
        "findings": findings,
        "verdict": verdict.status if reason else "pass",
        "reason": reason,
        "violations": int(not codes.isdisjoint(VIOLATIONS)),
    }


def _counts_in_a_year(finding: Finding) -> bool:
    if finding.severity is Severity.INCONCLUSIVE:
        return finding.code in _SPOILING
    return (finding.is_serious or finding.code in _NOTES) and finding.code not in _ABOUT_ONE_RUN


def metric_of(figure: str) -> str:
    """Return the name of the metric of a run that a figure of a year sums up."""
    return figure if figure in METRICS else anomaly_metric(figure)


def figures_of(metrics: Metrics, since_ns: int) -> Row:
    """Return the metrics of the part of a run from `since_ns` on, except for those that were not measured.

    Counting starts one client timeout earlier, because a write that was in flight when the fault occurred has
    been waiting since before it. `downtime` covers the whole of the outages that ended: a year does not
    stop at the incident's `duration`, and the length of one that did not end says nothing.
    """
    facts = metrics.facts
    since_ns -= facts.start.client_timeout_ns
    outages = [outage for outage in facts.outages if outage.from_ns >= since_ns]
    changes = [change for change in facts.leader_changes if change.new and change.new.since_ns >= since_ns]
    first_ns = facts.duration_ns if facts.first_leader_ns is None else facts.first_leader_ns
    earlier_ns = [outage.to_ns for outage in facts.outages if outage.from_ns < since_ns]
    from_ns = max(since_ns, first_ns, *earlier_ns)
    to_ns = next((outage.from_ns for outage in outages if not outage.recovered), facts.duration_ns)
    splits = [split for split in facts.split_brain if split.from_ns >= since_ns]
    anomalies: Row = {
        total.metric: sum(
            event.amount
            for event in facts.of(AnomalyDetected)
            if event.anomaly == total.metric and event.at_ns >= since_ns
        )
        for total in facts.of(AnomalyTotal)
        if "." not in total.metric and total.metric not in HEADLINE_ANOMALIES
    }
    if metrics["stale_writes"] is not None:
        anomalies["stale_writes"] = sum(write.at_ns >= since_ns for write in facts.stale_writes)
    for harm in ("lost_writes", "stale_reads"):
        if metrics[harm] is not None:
            anomalies[harm] = metrics[harm]
    rank = {metric: position for position, metric in enumerate(ANOMALY_CODES)}
    ordered = sorted(anomalies, key=lambda name: rank.get(metric_of(name), len(rank)))
    return {name: anomalies[name] for name in ordered} | {
        "split_brain_incidents": len(splits),
        "split_brain_time": sum(split.to_ns - split.from_ns for split in splits) / SECOND,
        "not_recovered": metrics["not_recovered"],
        "recovery_timeouts": metrics["recovery_timeouts"],
        "outages": len(outages),
        "leader_changes": len(changes),
        "downtime": measure_downtime_ns(facts.timeline, from_ns, to_ns) / SECOND,
    }


# The scenario -------------------------------------------------------------------------------------------


def _without_faults(scenario: Scenario) -> dict[str, Any]:
    return {key: value for key, value in scenario.as_dict().items() if key not in PLAIN_RUN}


def _settle(values: dict[str, Any], duration: str = "10min") -> tuple[int, Row]:
    """Return the time by which a leader is effective, and the highest figures of runs without faults."""
    start_ns = 0
    highest: Row = {}
    for seed in range(3):
        run = simulate(from_dict({**values, "duration": duration, "faults": ()}), seed, digest=False)
        metrics = Metrics(run)
        if metrics.facts.first_leader_ns is None:
            raise UserError(f"{values['name']}: no leader within {duration}, even without a fault")
        start_ns = max(start_ns, metrics.facts.first_leader_ns)
        figures = figures_of(metrics, start_ns + SPREAD_NS)
        highest |= {name: max(value, highest.get(name, 0)) for name, value in figures.items()}
    return start_ns + SPREAD_NS, highest


def _does_harm(values: dict[str, Any], start_ns: int, entry: dict[str, Any]) -> bool:
    """Return whether an entry of `faults:` that occurs once changes any figure, in a few runs."""
    fault = {"at": write_duration(start_ns), **entry}
    scenario = from_dict({**values, "duration": write_duration(start_ns + RECOVERY_NS), "faults": (fault,)})
    runs = (simulate(scenario, seed, digest=False) for seed in range(3))
    return any(any(figures_of(Metrics(run), start_ns).values()) for run in runs)


def _handover(values: dict[str, Any], start_ns: int) -> tuple[tuple[dict[str, Any], ...], int]:
    """Return a fault that replaces the first leader, and the time by which its successor works.

    Contenders that hold a session wait in a queue. Only the first leader begins its session and its work at
    the same instant, which keeps their timers in step. After a pause it therefore notices the end of its
    session before its next write more often than any later leader does, and causes fewer stale writes.
    """
    end_ns = start_ns + SPREAD_NS
    at = f"{write_duration(start_ns)}..{write_duration(end_ns)}"
    faults = ({"at": at, "stop": "leader", "restart_after": "1s", "description": "warm-up, not measured"},)
    scenario = from_dict({**values, "duration": write_duration(end_ns + 2 * SECOND), "faults": faults})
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
