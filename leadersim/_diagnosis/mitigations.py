"""Candidate mitigations: single changes of a scenario's settings that are worth trying, the cheapest first.

Nothing is simulated here; `explain` tests whether a candidate helps. The candidates come from the `kind` of
each protocol parameter. Each passes the protocol's own validation and does not narrow its fault model.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import Field, dataclass, fields, replace
from typing import Any

from analysis.answers import Severity
from analysis.measures.timeline import OutageReason
from analysis.result import Result
from analysis.summary.findings import UNTESTED
from protocols.api import Assumptions, ParameterKind, ProtocolSpec, effective_fields, fields_of_kind
from sim.faults.process import Pause
from sim.rng.distributions import Distribution
from sim.rng.sampling import quantiles
from sim.scenario import Scenario
from sim.scenario.components import Component
from sim.schema.quantities import written_duration


@dataclass(frozen=True, slots=True)
class Mitigation:
    """A change of one setting that may prevent a failure.

    Attributes:
        setting: The change as `--set` takes it, such as `protocol.ttl=15s`.
        cost: The drawback of the change, in words.
    """

    setting: str
    cost: str


HALF, TWICE = 0.5, 2
_UNKNOWN = "not known"
_GIVES_UP_SOONER = "a shorter loss of contact makes a healthy leader give up"
_REPLACED_LATER = "a dead or paused leader is replaced later, and longer faults can still cause this"
STEPS: tuple[tuple[ParameterKind, float, str], ...] = (
    # The kind, the factor and the cost, the cheapest first. A flag or text declares its own change and cost.
    ("validity", 1, _UNKNOWN),
    ("renewal", HALF, "more messages"),
    ("heartbeat", HALF, "more messages"),
    ("poll", HALF, "more messages"),
    ("safeguard", 1, _UNKNOWN),
    ("renew_deadline", HALF, _GIVES_UP_SOONER),
    ("election_timeout", HALF, "a shorter delay starts an election"),
    ("lease", HALF, _GIVES_UP_SOONER),
    ("lease", TWICE, _REPLACED_LATER),
    ("election_timeout", TWICE, _REPLACED_LATER),
)


def mitigations(scenario: Scenario) -> list[Mitigation]:
    """Return the candidate mitigations for a scenario, the cheapest first.

    Repairs of invalid settings, which only `unsafe: true` let through, come before all others.
    """
    protocol = scenario.protocol
    by_setting: dict[str, Mitigation] = {}
    for candidate in (*_repairs(protocol), *_changes(protocol), *_longer_pauses(scenario), *fence(scenario)):
        by_setting.setdefault(candidate.setting, candidate)
    return list(by_setting.values())


def _repairs(protocol: Component) -> Iterator[Mitigation]:
    """Yield the default (or preset) value of each parameter that breaks a validation rule."""
    defaults = {preset.name: preset.values() for preset in protocol.spec.presets}.get(protocol.preset, {})
    broken = broken_rules(protocol.spec, protocol.parameters)
    for field in fields(protocol.parameters) if broken else ():
        value = defaults.get(field.name, field.default)
        if broken_rules(protocol.spec, replace(protocol.parameters, **{field.name: value})) < broken:
            yield Mitigation(_setting(field, value), "none; the present value breaks a rule")


def _changes(protocol: Component) -> Iterator[Mitigation]:
    """Yield the changes of single parameters that have an effect and are allowed."""
    parameters = protocol.parameters
    for field, new, cost in _candidates(parameters):
        if new != getattr(parameters, field.name) and _is_allowed(protocol, field, new):
            # A program may replace a value that it does not accept, as Patroni does.
            adjusted = getattr(replace(parameters, **{field.name: new}), "adjustment", "")
            yield Mitigation(_setting(field, new), f"{cost}; {adjusted}" if adjusted else cost)


def _candidates(parameters: Any) -> Iterator[tuple[Field[Any], Any, str]]:
    """Yield each parameter that has an effect, with a value to try and the cost of that."""
    effective = effective_fields(parameters)
    for kind, factor, cost in STEPS:
        for field in (each for each in effective if each.metadata["kind"] == kind):
            if declared := field.metadata["mitigation"]:
                yield field, declared[0], declared[1]
            else:
                yield field, _scaled(parameters, field, factor), cost
    if not any(field.metadata["kind"] for field in fields(parameters)):
        # Only the units are known. A name such as `ttl` is no evidence of what a change costs.
        for field in effective:
            if field.metadata["unit"].startswith("duration"):
                yield from ((field, _scaled(parameters, field, factor), _UNKNOWN) for factor in (HALF, TWICE))


def _scaled(parameters: Any, field: Field[Any], factor: float) -> Any:
    value = getattr(parameters, field.name)
    if field.metadata["unit"] == "duration_range":
        return tuple(int(end * factor) for end in value)
    return value * factor if field.metadata["unit"] == "ratio" else int(value * factor)


def _longer_pauses(scenario: Scenario) -> Iterator[Mitigation]:
    """Yield a pause bound that covers the scenario's longest pause, or else a half or a quarter of it."""
    protocol = scenario.protocol
    field = next(iter(fields_of_kind(protocol.parameters, "pause_bound")), None)
    tolerated = protocol.spec.assumed(protocol.parameters).pause_ns
    if field is None or tolerated is None:  # there is no such parameter, or it has no effect
        return
    longest = max(
        (_longest_ns(fault.duration_ns) for fault in scenario.faults if isinstance(fault, Pause)), default=0
    )
    parts = (longest // part for part in (1, 2, 4))
    bound = next((part for part in parts if part > tolerated and _is_allowed(protocol, field, part)), None)
    if bound is not None:
        yield Mitigation(_setting(field, bound), "the holder counts on its lease for a shorter time")


def _longest_ns(length: int | Distribution | None) -> int:
    """Return a fixed duration, or the 99th percentile of a distribution."""
    if isinstance(length, int | None):
        return length or 0
    return quantiles(length, [0.99])[0]


def fence(scenario: Scenario) -> Iterator[Mitigation]:
    """Yield fencing, if the workload has a store that supports it and it is off."""
    workload = scenario.workload
    if workload is None or getattr(workload.parameters, "fenced", True):
        return
    fenced = replace(workload.parameters, fenced=True)
    if workload.spec.resources(fenced, scenario.protocol.spec) and not [*workload.spec.check(fenced)]:
        yield Mitigation(
            "workload.fenced=true",
            "the store has to check the term of each write; this does not prevent split brain",
        )


# What is accepted and safe --------------------------------------------------------------------------


def likely_mitigations(incident: Result, scenario: Scenario) -> Iterator[Mitigation]:
    """Yield the usual remedies for what happened."""
    if incident.metrics["stale_writes"]:  # only fencing also prevents them under longer faults
        yield from fence(scenario)
    if any(outage.main_reason is OutageReason.NO_QUORUM for outage in incident.metrics.facts.outages):
        parameters = scenario.protocol.parameters
        name = "servers" if hasattr(parameters, "servers") else "nodes"
        yield Mitigation(f"protocol.{name}={getattr(parameters, name) + 2}", "two more machines")


def tolerated_findings(incident: Result, explained: str) -> frozenset[str]:
    """Return the codes of the findings that do not disqualify a mitigation, because it cannot prevent them.

    `explained` is the metric of the finding that it has to prevent.
    """
    found = incident.summary.findings
    tolerated = {finding.code for finding in found if finding.severity is Severity.INCONCLUSIVE}
    tolerated |= {finding.code for finding in found if finding.code in (*UNTESTED, "unsafe-settings")}
    if incident.metrics["detail.at_end.pending_writes"] and explained == "longest_outage":
        tolerated.add("stale-writes-pending")
    if incident.metrics["not_recovered"]:  # the faults may have ended the cluster for good
        tolerated.add("not-recovered")
    if any(span.start.random for span in incident.metrics.facts.faults):  # some seeds are unlucky
        tolerated.update(UNTESTED)
    if explained == "lost_writes" and incident.scenario and incident.scenario.protocol.spec.replication:
        # Synchronous replication saves the writes of a replaced primary, but that remains a primary.
        tolerated |= {finding.code for finding in found if finding.code == "split-brain"}
    if incident.verdict.ok and explained != "longest_outage":  # the scenario may demand the very harm
        tolerated |= {"expectation-failed", "expectation-undecided", "nothing-to-time", "precondition-failed"}
    return frozenset(tolerated)


def broken_rules(spec: ProtocolSpec, parameters: Any) -> int:
    """Return how many validation rules the parameters break, ignoring `unsafe: true`."""
    checked = replace(parameters, unsafe=False) if getattr(parameters, "unsafe", False) else parameters
    return len([*spec.check(checked)])


def _is_allowed(protocol: Component, field: Field[Any], value: Any) -> bool:
    """Return whether a new value breaks no further rule and does not narrow the fault model."""
    spec, old = protocol.spec, protocol.parameters
    lowest = min(value) if isinstance(value, tuple) else value
    if not isinstance(lowest, str | bool) and lowest < max(field.metadata["minimum"] or 0, 1e-3):
        return False
    new = replace(old, **{field.name: value})
    return broken_rules(spec, new) <= broken_rules(spec, old) and _tolerates(
        spec.assumed(new), spec.assumed(old)
    )


def _tolerates(new: Assumptions, old: Assumptions) -> bool:
    """Return whether `new` tolerates all that `old` does; None is no limit."""
    bounds = ("clock_rate_ppm", "pause_ns", "clock_error_ns", "delay_ns")
    pairs = [(getattr(new, bound), getattr(old, bound)) for bound in bounds]
    return all(ours is None or (theirs is not None and ours >= theirs) for ours, theirs in pairs)


def _setting(field: Field[Any], value: Any) -> str:
    """Return a parameter's value as `--set` takes it."""
    unit = field.metadata["unit"]
    if unit == "duration":
        text = written_duration(value)
    elif unit == "duration_range":
        text = f"[{', '.join(map(written_duration, value))}]"
    elif unit == "flag":
        text = str(value).lower()
    else:
        text = f"{value:.3g}" if isinstance(value, float) else str(value)
    return f"protocol.{field.name}={text}"
