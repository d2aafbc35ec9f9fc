"""What may help a cluster: single settings and mitigations that are worth trying, the cheapest first.

    for remedy in remedies(scenario):
        load(path, [*overrides, remedy.setting])

Nothing is run here. Whether a remedy helps against the faults at hand is for the caller to find out.
Each is accepted by the rules of the product, and lets the protocol tolerate no less than before.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import Field, dataclass, fields, replace
from typing import Any

from protocols.api import Assumptions, ProtocolSpec
from protocols.registry import BUILT_IN
from sim.faults.process import Pause
from sim.rng.distributions import Distribution
from sim.rng.sampling import quantiles
from sim.scenario import Scenario
from sim.scenario.components import Choice
from sim.schema.quantities import written_duration


@dataclass(frozen=True, slots=True)
class Mitigation:
    """A changed value of a scenario, as `--set` takes it, and in words what it costs."""

    setting: str
    cost: str


HALF, TWICE = 0.5, 2
Change = float | int | str | bool

CHANGES: tuple[tuple[str, Change, str], ...] = (
    # The parameters, the factor or the new value, and what that costs; the cheapest first.
    ("validity_from", "send", "nothing"),
    ("time", "statement", "nothing"),
    ("is_leader", "callbacks", "a component that loses its lease has to start again"),
    (
        "retry_period renew_interval renew_fraction heartbeat_interval heartbeat_period heartbeat_ticks "
        "poll_interval refresh_period",
        HALF,
        "more messages",
    ),
    ("waiters", "notify", "the server tells each waiter"),
    ("pre_vote sync_reads quorum_connected", True, "more messages in each election"),
    ("check_quorum", True, "a leader that reaches no majority steps down"),
    ("synchronous", True, "each write waits for the standby"),
    ("persistence", "always", "each write waits for the disk"),
    ("renew_deadline", HALF, "a shorter loss of contact makes a healthy leader give up"),
    (
        "election_timeout election_ticks failure_timeout view_change_timeout",
        HALF,
        "a shorter delay starts an election",
    ),
    (
        "lease_duration ttl lease session_timeout",
        HALF,
        "a shorter loss of contact makes a healthy leader give up",
    ),
    ("lease_duration ttl lease session_timeout", TWICE, "a dead leader is replaced later"),
    (
        "election_timeout election_ticks failure_timeout view_change_timeout",
        TWICE,
        "a dead leader is replaced later",
    ),
)
NEEDS = {"election_ticks": "tick", "heartbeat_ticks": "tick"}
"""Parameters that have no effect while another one is 0."""
PAUSE_COST = "the holder counts on its lease for a shorter time"
FENCE_COST = "the store has to check the term of each write"


def remedies(scenario: Scenario) -> list[Mitigation]:
    """Return what is worth trying for a scenario, the cheapest first.

    What breaks a rule now, and was let pass by `unsafe: true`, is put right first.
    """
    protocol = scenario.protocol
    found: dict[str, Mitigation] = {}
    for remedy in (*_repairs(protocol), *_changes(protocol), *_longer_pauses(scenario), *fence(scenario)):
        found.setdefault(remedy.setting, remedy)
    return list(found.values())


def _repairs(protocol: Choice) -> Iterator[Mitigation]:
    """Yield the usual value of each parameter that breaks a rule."""
    usual = {each.name: each.values() for each in protocol.spec.presets}.get(protocol.preset, {})
    broken = _broken(protocol.spec, protocol.parameters)
    for field in fields(protocol.parameters) if broken else ():
        value = usual.get(field.name, field.default)
        if _broken(protocol.spec, replace(protocol.parameters, **{field.name: value})) < broken:
            yield Mitigation(_setting(field, value), "nothing: the present value breaks a rule")


def _changes(protocol: Choice) -> Iterator[Mitigation]:
    declared = {field.name: field for field in fields(protocol.parameters)}
    listed = [(name, change, cost) for names, change, cost in CHANGES for name in names.split()]
    if protocol.name not in BUILT_IN:  # of somebody's own protocol only the units are known
        times = [field.name for field in declared.values() if field.metadata["unit"].startswith("duration")]
        listed += [(name, factor, "not known") for name in times for factor in (HALF, TWICE)]
    for name, change, cost in listed:
        if name in declared and (name not in NEEDS or getattr(protocol.parameters, NEEDS[name])):
            field, value = declared[name], getattr(protocol.parameters, name)
            new = _changed(field, value, change)
            if new != value and _is_allowed(protocol, field, new):
                yield Mitigation(_setting(field, new), cost)


def _changed(field: Field[Any], value: Any, change: Change) -> Any:
    if isinstance(change, str | bool):
        return change
    if field.metadata["unit"] == "duration_range":
        return tuple(int(end * change) for end in value)
    return value * change if field.metadata["unit"] == "ratio" else int(value * change)


def _longer_pauses(scenario: Scenario) -> Iterator[Mitigation]:
    """Yield the longest pause of the scenario as one to tolerate, or a part that the lease has room for."""
    protocol = scenario.protocol
    field = next((each for each in fields(protocol.parameters) if each.name == "pause_bound"), None)
    tolerated = protocol.spec.assumed(protocol.parameters).pause_ns
    if field is None or tolerated is None:  # without such a parameter, or where it has no effect
        return
    longest = max(
        (_longest_ns(fault.length_ns) for fault in scenario.faults if isinstance(fault, Pause)), default=0
    )
    parts = (longest // part for part in (1, 2, 4))
    bound = next((part for part in parts if part > tolerated and _is_allowed(protocol, field, part)), None)
    if bound is not None:
        yield Mitigation(_setting(field, bound), PAUSE_COST)


def _longest_ns(length: int | Distribution | None) -> int:
    """Return a length, or the one that 99 of 100 draws do not exceed."""
    return length or 0 if isinstance(length, int | None) else quantiles(length, [0.99])[0]


def fence(scenario: Scenario) -> Iterator[Mitigation]:
    """Yield the fence, if the scenario has a store that could have one and has not."""
    workload = scenario.workload
    if workload is None or getattr(workload.parameters, "fenced", True):
        return
    fenced = replace(workload.parameters, fenced=True)
    if workload.spec.resources(fenced, scenario.protocol.spec) and not [*workload.spec.check(fenced)]:
        yield Mitigation("workload.fenced=true", FENCE_COST)


# What is accepted and safe --------------------------------------------------------------------------


def _broken(spec: ProtocolSpec, parameters: Any) -> int:
    """Return how many rules the parameters break; one that is called `unsafe` excuses none."""
    checked = replace(parameters, unsafe=False) if getattr(parameters, "unsafe", False) else parameters
    return len([*spec.check(checked)])


def _is_allowed(protocol: Choice, field: Field[Any], value: Any) -> bool:
    """Return whether a new value breaks no rule, and needs no more of clocks, pauses and delays."""
    spec, old = protocol.spec, protocol.parameters
    lowest = min(value) if isinstance(value, tuple) else value
    if not isinstance(lowest, str | bool) and lowest < max(field.metadata["minimum"] or 0, 1e-3):
        return False
    new = replace(old, **{field.name: value})
    return _broken(spec, new) <= _broken(spec, old) and _tolerates(spec.assumed(new), spec.assumed(old))


def _tolerates(new: Assumptions, old: Assumptions) -> bool:
    """Return whether `new` tolerates all that `old` does; None is no limit."""
    bounds = ("clock_rate_ppm", "pause_ns", "clock_error_ns", "delay_ns")
    pairs = [(getattr(new, bound), getattr(old, bound)) for bound in bounds]
    return all(ours is None or (theirs is not None and ours >= theirs) for ours, theirs in pairs)


def _setting(field: Field[Any], value: Any) -> str:
    """Return a value of the protocol as `--set` takes it."""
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
