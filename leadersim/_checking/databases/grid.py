"""The faults that a primary with replicas is put through, as ordinary scenarios, and their figures.

There is no search for limits, because a run of real Patroni is too slow for one. Each fault has a few sizes
and a few runs. The runs inject it at evenly spaced instants of the system's cycle, so that even five cover
the range of the outcomes.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Sequence
from string import Template
from typing import Any, NamedTuple

from analysis.measures.distribution import Distribution, Observed
from analysis.measures.metrics import Metrics
from leadersim._checking import battery
from leadersim._checking.measurements import Figure, Measurements, Question
from leadersim._checking.systems.database import LAGGING, Case, Database
from leadersim._loading import from_dict
from protocols.api import MS, SECOND
from sim.run import simulate
from sim.scenario.model import VERSION
from sim.schema.quantities import written_duration
from sim.trace.expectation import PERCENTILES
from sim.trace.records import FaultStarted
from sim.workloads.replicated_database import MISSED_CHECKS

CLIENTS, WRITES_PER_SECOND = 2, 10
FAULTS: dict[str, tuple[str, dict[str, Any]]] = {
    "machine_dead": ("$primary's machine dead", {"power_off": "leader"}),
    "replication_lag": ("same, replicas $x behind", {"power_off": "leader"}),
    "shared_machine_dead": ("same, with one $server on it", {"power_off": ["leader", "s1"]}),
    "graceful_stop": ("$primary stopped (SIGTERM)", {"stop": "leader"}),
    "replicas_down": ("all replicas down for $x", {"power_off": "followers", "restart_after": "$x"}),
    "partition": (
        "$primary partitioned for $x",
        {"partition": [["leader", "c1"], ["others", "c2"]], "for": "$x"},
    ),
}
"""The label and the entry of `faults:` of the faults that all systems have. `$x` is the size."""
MEASURES = {"outage": "seconds", "lost_writes": "count", "lost_write_period": "seconds"}
_UNITS = MEASURES | {"failover": "seconds"}
_TIMED = {"failover_time": "machine_dead", "graceful_stop": "graceful_stop"}
"""The groups of figures that are percentiles of a failover time, and the fault of each."""
_FAILOVERS = ("machine_dead", "replication_lag", "shared_machine_dead", "graceful_stop")
_IDLE = ("machine_dead", "shared_machine_dead")
"""These lose nothing only because the simulated replicas keep up, so they have no figure for lost writes."""


class Outcome(NamedTuple):
    """What one run showed.

    Attributes:
        is_settled: Whether the fault met the first primary in office.
        failover: The metric `failover_time` or `handover_time`, or 0 if the run has neither.
        outage: The metric `longest_outage`.
    """

    is_settled: bool
    is_demoted: bool
    is_replaced: bool
    failover: Observed
    outage: Observed
    lost_writes: Observed
    lost_write_period: Observed


def label(system: Database, case: Case) -> str:
    """Return a fault in words."""
    words = {"primary": system.primary_noun, "server": system.coordinator, "x": size_text(case.size_ns)}
    return Template((FAULTS | system.own_faults)[case.name][0]).substitute(words)


def size_text(size_ns: int) -> str:
    """Return the size of a fault without rounding it."""
    return f"{size_ns / SECOND:g} s"


def runs(system: Database, case: Case) -> int:
    """Return the number of runs of a fault."""
    return system.failover_runs if case.name == "machine_dead" else system.runs


def _attempt_ns(system: Database) -> int:
    return max(300 * MS, 5 * system.rtt_ns)


def _patience_ns(system: Database) -> int:
    return max(SECOND, 2 * _attempt_ns(system))


def environment(system: Database) -> dict[str, Any]:
    """Return the keys of a scenario that describe the cluster and its clients."""
    attempt_ns, patience = _attempt_ns(system), written_duration(_patience_ns(system))
    workload = {
        "name": "database-primary",
        "clients": CLIENTS,
        "rate": f"{WRITES_PER_SECOND}/s",
        "arrival": "steady",
        "attempt_timeout": written_duration(attempt_ns),
        "deadline": patience,
        "health_check": written_duration(system.health_check_ns),
    }
    return battery.environment(system) | {"workload": workload, "client_timeout": patience}


def scenario(system: Database, case: Case, number: int) -> dict[str, Any]:
    """Return one run of a fault."""
    first_ns, last_ns = (at_ns + 50 * system.rtt_ns for at_ns in system.window_ns)
    at_ns = round(first_ns + (last_ns - first_ns) * (2 * number + 1) // (2 * runs(system, case)), -6)
    text = json.dumps((FAULTS | system.own_faults)[case.name][1])
    fault = json.loads(Template(text).substitute(x=written_duration(case.size_ns)))
    faults = [{"at": written_duration(at_ns), **fault}]
    if case.name == LAGGING.name:
        cut = {"cut": {"from": "leader", "to": "followers"}, "for": written_duration(case.size_ns)}
        faults.insert(0, {"at": written_duration(at_ns - case.size_ns), **cut})
    end: dict[str, Any] = {"duration": written_duration(at_ns + case.size_ns + system.settling_ns)}
    if case.name in _FAILOVERS:
        # The outage goes on until the clients have found the new primary.
        finding_ns = 2 * _patience_ns(system) + (MISSED_CHECKS + 1) * system.health_check_ns
        successor = {"event": "leader_serves", "nth": 2, "lasting": written_duration(finding_ns)}
        end = {"duration": written_duration(at_ns + system.horizon_ns), "stop_when": successor}
    name = case.name.replace("_", "-") + f"-{case.size_ns / SECOND:g}s".replace(".", "-") * bool(case.size_ns)
    return {
        "schema": VERSION,
        "name": name,
        "seed": system.seed(number),
        **end,
        **environment(system),
        "faults": faults,
    }


def trial(system: Database, case: Case, number: int) -> Outcome:
    """Simulate one run of a fault."""
    metrics = Metrics(simulate(from_dict(scenario(system, case, number)), system.seed(number), "off"))
    facts = metrics.facts
    struck = next(iter(facts.of(FaultStarted)), None)
    return Outcome(
        bool(
            struck
            and not struck.missed
            and facts.first_leader_ns is not None
            and not metrics["detail.early_faults"]
        ),
        bool(metrics["leadership_lost"] or metrics["leader_changes"]),
        any(change.new and change.new.node != change.old.node for change in facts.leader_changes),
        battery.time_of_change(metrics) or Observed(0.0),
        battery.observed(metrics, "longest_outage") or Observed(0.0),
        Observed(metrics["lost_writes"] or 0),
        Observed(metrics["lost_write_period"] or 0.0),
    )


def _questions(system: Database, case: Case) -> list[Question]:
    return [(trial, system, case, number) for number in range(runs(system, case))]


def prepare(measured: Measurements, rows: Iterable[tuple[Database, Case]]) -> None:
    """Simulate all runs of these faults, in parallel."""
    measured.ask(question for row in rows for question in _questions(*row))


class Row:
    """The runs of one fault on one configuration."""

    def __init__(self, measured: Measurements, system: Database, case: Case) -> None:
        self.system, self.case, self.label = system, case, label(system, case)
        prepare(measured, [(system, case)])
        self.outcomes: list[Outcome] = [measured.answers[question] for question in _questions(system, case)]
        self.demoted = sum(outcome.is_demoted for outcome in self.outcomes)
        self.replaced = sum(outcome.is_replaced for outcome in self.outcomes)

    @property
    def measures(self) -> list[str]:
        """The names in `MEASURES` that it has figures for."""
        return ["outage"] if self.case.name in _IDLE else [*MEASURES]

    def _field(self, measure: str) -> str:
        """Return the field of the outcomes that gives a measure.

        After a partition with a failover, the client beside the old primary stays cut off whatever the
        settings are. The time to recovery is therefore that of the failover.
        """
        is_failover = self.case.name == "partition" and all(
            o.is_replaced and o.failover.value for o in self.outcomes
        )
        return "failover" if measure == "outage" and is_failover else measure

    def distribution(self, measure: str) -> Distribution:
        """Return a field of the outcomes by the number of the run."""
        field = self._field(measure)
        by_run = {number: [getattr(outcome, field)] for number, outcome in enumerate(self.outcomes)}
        return Distribution(self.label, _UNITS[measure], by_run)

    def figure(self, measure: str, statistic: str = "max") -> Figure:
        """Return a percentile of a field of the outcomes."""
        values = self.distribution(measure)
        observed = values.percentile(statistic)
        assert observed is not None
        return Figure(*observed, values.format(observed) if observed.value else "0")

    def as_dict(self) -> dict[str, Any]:
        """Return it as JSON values."""
        found = {
            name: self.distribution(name).as_dict() if name in self.measures else None for name in MEASURES
        }
        size = self.case.size_ns / SECOND or None
        return {
            "fault": self.case.name,
            "size": size,
            "runs": len(self.outcomes),
            "demoted": self.demoted,
            "replaced": self.replaced,
            **found,
        }

    def scenarios(self, prefix: str = "") -> Iterator[dict[str, Any]]:
        """Yield the run behind each figure. One that gives several is named after the first."""
        figures: dict[int, list[tuple[str, str]]] = {}
        measures = [*self.measures, "failover"] if self.case.name in _TIMED.values() else self.measures
        for measure in map(self._field, measures):
            for statistic in ("max", *statistics(len(self.outcomes))[:-1]):
                value = self.figure(measure, statistic).value
                numbers = [
                    n for n, outcome in enumerate(self.outcomes) if getattr(outcome, measure).value == value
                ]
                number = next((n for n in figures if n in numbers), numbers[0])
                figures.setdefault(number, []).append((measure, statistic))
        for index, (number, names) in enumerate(figures.items()):
            values = scenario(self.system, self.case, number)
            listed = ", ".join(f"{' '.join(name)} = {self.figure(*name).text}" for name in names)
            suffix = "-{}-{}".format(*names[0]).replace("_", "-") * bool(index)
            head = {"name": prefix + values["name"] + suffix, "description": f"{self.label}: {listed}."}
            yield {"schema": VERSION, **head} | values | head


def statistics(count: int) -> list[str]:
    """Return the percentiles that so many runs support."""
    return [name for name in ("p50", "p99", "max") if count >= PERCENTILES[name][1]]


def figure_names(system: Database) -> list[str]:
    """Return the figures that requirements and comparisons can name, such as `lost_writes.partition`."""
    names = [*dict.fromkeys(case.name for case in system.cases())]
    return [
        *(f"failover_time.{statistic}" for statistic in statistics(system.failover_runs)),
        *(f"graceful_stop.{statistic}" for statistic in statistics(system.runs)),
        *(f"survives.{name}" for name in names if name in ("pause", "partition", "coordinator_outage")),
        *(
            f"{measure}.{name}"
            for measure in MEASURES
            for name in [*names, "any"]
            if measure == "outage" or name not in _IDLE
        ),
    ]


def sources(grid: Sequence[Case], name: str, reach_ns: int = 0) -> list[Case]:
    """Return the faults that a figure comes from. `reach_ns` adds the size that a requirement names."""
    group, _, fault = name.partition(".")
    fault = _TIMED.get(group, fault)
    cases = [case for case in grid if fault in (case.name, "any")]
    return sorted({*cases, Case(fault, reach_ns)}) if group == "survives" and reach_ns else cases


def figure(measured: Measurements, system: Database, name: str, cases: Sequence[Case]) -> Figure:
    """Return one of `figure_names`: a percentile, the worst run, or the largest size survived."""
    group, _, statistic = name.partition(".")
    if group in MEASURES:
        figures = (Row(measured, system, case).figure(group) for case in cases)
        return max(figures, key=lambda each: (each.censored, each.value))
    if group in _TIMED:
        return Row(measured, system, cases[0]).figure("failover", statistic)
    size_ns = 0
    for case in cases:
        if Row(measured, system, case).demoted:
            return Figure(
                size_ns / SECOND, False, size_text(size_ns) if size_ns else f"under {size_text(case.size_ns)}"
            )
        size_ns = case.size_ns
    return Figure(size_ns / SECOND, True, f"at least {size_text(size_ns)}")
