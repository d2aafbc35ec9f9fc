"""The standard faults, as ordinary scenarios, and the search for the largest fault that a leader survives.

A seed fixes the phases of all timers, so each seed has its own threshold. A limit is the least threshold of
`LIMIT_RUNS` seeds. By Wilks' bound ("Determination of sample sizes for setting tolerance limits", 1941),
fewer than 3 % of the faults of that size then cross it, at 95 % confidence, whatever the distribution.
"""

from __future__ import annotations

import json
import math
from bisect import bisect_left
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import lru_cache
from itertools import chain, cycle
from string import Template
from typing import Any, Literal, NamedTuple

from analysis.measures.distribution import Distribution, Observed
from analysis.measures.metrics import Metrics
from leadersim._checking.systems.base import System
from leadersim._loading import from_dict
from protocols.api import SECOND
from sim.errors import UserError
from sim.run import simulate
from sim.scenario import Scenario
from sim.schema.quantities import written_duration
from sim.trace.expectation import PERCENTILES
from sim.trace.records import FaultStarted

LIMIT_RUNS = 100
FAILOVER_RUNS = PERCENTILES["p99"][1]
SUSPECTS = 3
"""The seeds with the most extreme failover times are tried first, because their limits often are too."""
SEEDS_MAX = 10_000
DRIFT_MAX = 60
"""The slowest clock that is tried, in percent."""

Kind = Literal["survives", "always", "stale"]
"""The largest fault without a loss of leadership, the smallest that always causes one, and the largest
without a stale leader."""


@dataclass(frozen=True)
class Probe:
    """One standard fault.

    Attributes:
        name: Its name in requirements and files.
        label: Its row on the screen. `{}` stands for the coordinator.
        fault: An entry of `faults:`, without a time. `$x` is the size, and `$hold` outlasts any timeout.
        needs: The trait that a system must have for it.
        noun: Its name in a sentence, if it has a size. Otherwise the failover time is measured.
    """

    name: str
    label: str
    fault: dict[str, Any]
    needs: str = ""
    noun: str = ""

    @property
    def is_drift(self) -> bool:
        """Whether the size is the rate error of the leader's clock in percent, and not a duration."""
        return self.name == "clock_drift"

    @property
    def is_of_service(self) -> bool:
        """Whether it measures the election among the coordinator's own servers."""
        return self.needs == "ensemble" and not self.noun


_CUT_OFF = {"partition": [["leader"], ["others"]]}
# A stalled disk matters only once a write waits for it.
_DURING_A_WRITE = {"event": "saving", "node": "leader", "nth": 4}
PROBES = {probe.name: probe for probe in (
    Probe("machine_dead", "leader's machine dead", {"power_off": "leader"}, "standby"),
    Probe("process_killed", "leader killed", {"crash": "leader"}),
    Probe("graceful_stop", "leader stopped (SIGTERM)", {"stop": "leader"}),
    Probe("server_dead", "{}'s own leader: machine dead", {"power_off": "leader"}, "ensemble"),
    Probe("server_killed", "{}'s own leader: killed", {"crash": "leader"}, "ensemble"),
    Probe("pause", "leader paused (GC)", {"pause": "leader", "for": "$x"}, "", "pause"),
    Probe("partition", "leader partitioned", {**_CUT_OFF, "for": "$x"}, "", "partition"),
    Probe("zone_partition", "same, with a {} minority",
          {"partition": [["leader", "minority"], ["others"]], "for": "$x"}, "ensemble", "zone partition"),
    Probe("coordinator_failover", "{}'s own leader down",
          {"crash": "service leader", "restart_after": "$x"}, "ensemble", "outage of {}'s leader"),
    Probe("coordinator_outage", "{} down", {"crash": "servers", "restart_after": "$x"}, "lease", "{} outage"),
    Probe("coordinator_latency", "{} slow (per reply)",
          {"degrade": {"from": "servers", "to": "contenders", "latency": "$x"}, "for": "$hold"},
          "lease", "{} latency"),
    Probe("peer_latency", "network slow (one way)", {"degrade": {"latency": "$x"}, "for": "$hold"},
          "log", "one-way latency"),
    Probe("disk_stall", "leader's disk stalled (fsync)",
          {"when": _DURING_A_WRITE, "disk": {"of": "leader", "stall": True}, "for": "$x"},
          "log", "disk stall"),
    Probe("clock_drift", "partitioned with a slow clock", {**_CUT_OFF, "for": "$hold"},
          "lease", "clock drift"),
)}  # fmt: skip


def probes(system: System) -> list[Probe]:
    """Return the probes that apply. The first is the failure of the leader that the headline reports."""
    found = [
        p for p in PROBES.values() if p.needs in ("", *system.traits) and p.name not in system.inapplicable
    ]
    return sorted(found, key=lambda probe: probe.name != system.slowest_failover)


def kinds(system: System, probe: Probe) -> tuple[Kind, ...]:
    """Return the limits that a probe has. A stale leader of a replicated log is harmless, and not sought."""
    lost: tuple[Kind, ...] = () if probe.is_drift else ("survives", "always")
    stale: tuple[Kind, ...] = ("stale",) if system.traits >= {"lease", "standby"} else ()
    return (*lost, *stale) if probe.noun else ()


# Scenarios --------------------------------------------------------------------------------------------


def environment(system: System, of_service: bool = False) -> dict[str, Any]:
    """Return the keys of a scenario that describe the cluster, its network and its disks."""
    if isinstance(system.fsync, int):
        median, p99 = written_duration(max(1, system.fsync // 8)), written_duration(system.fsync)
        fsync: dict[str, Any] = {"lognormal": {"median": median, "p99": p99}}
    else:
        edges = map(written_duration, system.fsync.edges[1:])
        fsync = {"histogram": {"buckets": dict(zip(edges, system.fsync.counts[1:], strict=True))}}
    latency = {"uniform": [written_duration(system.rtt_ns * percent // 100) for percent in (45, 55)]}
    return {"protocol": system.block(of_service), "network": {"latency": latency}, "disk": {"fsync": fsync}}


def scenario(system: System, probe: Probe, size: int = 0) -> dict[str, Any]:
    """Return a probe of one size as a scenario, which lasts until well after the fault."""
    timeout_ns, hold_ns = system.timeout_ns, (4 if probe.is_drift else 2) * system.timeout_ns
    slow_ns = system.fsync if isinstance(system.fsync, int) else 0
    first_ns, last_ns = (at_ns + 10 * system.rtt_ns + 4 * slow_ns for at_ns in system.window_ns)
    sizes = {"x": written_duration(size), "hold": written_duration(hold_ns)}
    fault = json.loads(Template(json.dumps(probe.fault)).substitute(sizes))
    values = environment(system, probe.is_of_service) | system.start()
    if "when" in fault:
        rate = f"{4 * SECOND / timeout_ns:.3f}/s"
        values["workload"] = {"name": "database-primary", "rate": rate, "clients": 1}
        last_ns += 3 * timeout_ns
    else:
        fault = {"at": f"{written_duration(first_ns)}..{written_duration(last_ns)}", **fault}
    if not probe.noun and "standby" not in system.traits:
        fault["restart_after"] = "1s"
    faults = [fault, *values.pop("faults", ())]
    if probe.is_drift:
        faults.append({"at": written_duration(first_ns), "clock": {"of": "leader", "rate": f"-{size}%"}})
    duration = written_duration(last_ns + max(size, hold_ns) + 3 * timeout_ns)
    return {"name": probe.name.replace("_", "-"), "duration": duration, **values, "faults": faults}


@lru_cache(maxsize=64)
def _shortened(system: System, name: str, size: int) -> Scenario:
    """Return the scenario of a probe, ending as soon as its outcome is known."""
    probe, timeout_ns = PROBES[name], system.timeout_ns
    # Without `lasting`, the run would end at the instant of the recovery, which then would not count.
    successor = {"event": "leader_serves", "nth": 2, "lasting": "1ms"}
    # A paused leader learns of its loss long after its successor was elected.
    until_lost = probe.noun and name != "pause"
    end: dict[str, Any] = {"stop_when": {"event": "leader_lost"} if until_lost else successor}
    if probe.noun:
        lasts_ns = size if "$hold" not in probe.fault.values() else timeout_ns
        end["stop_after_faults"] = written_duration(max(system.horizon_ns - lasts_ns, timeout_ns // 2))
    return from_dict(scenario(system, probe, size) | end)


def trial(system: System, name: str, size: int, seed: int) -> Metrics | None:
    """Run a probe once. Return None unless its fault met the cluster's first leader in office."""
    metrics = Metrics(simulate(_shortened(system, name, size), seed, "off"))
    facts = metrics.facts
    struck = next((fault for fault in facts.of(FaultStarted) if fault.fault == 0), None)
    if struck is None or struck.missed or facts.first_leader_ns is None:
        return None
    is_settled = facts.first_leader_ns <= struck.at_ns <= facts.leaderships[0].to_ns
    return metrics if is_settled else None


# Measurements -----------------------------------------------------------------------------------------


def observed(metrics: Metrics, name: str) -> Observed | None:
    """Return the value of a metric or its lower bound, or None if the run had nothing to measure."""
    bound, value = metrics.at_least(name), metrics[name]
    if bound is not None:
        return Observed(bound, censored=True)
    return None if value is None else Observed(value)


def time_of_change(metrics: Metrics) -> Observed | None:
    """Return the `failover_time` of a run with one fault, or its `handover_time` if that was planned."""
    return observed(metrics, "failover_time") or observed(metrics, "handover_time")


def failover(system: System, name: str, like: tuple[Observed, ...] = ()) -> Distribution | None:
    """Return the failover times after a probe without a size. It has too few runs if no leader is stable.

    Return None if the first runs have exactly the times `like`, which are those of another probe.
    """
    times = Distribution(name, "seconds")
    for seed in range(FAILOVER_RUNS + FAILOVER_RUNS // 10):
        metrics = trial(system, name, 0, seed)
        time = None if metrics is None else time_of_change(metrics)
        if time is None:
            continue
        times.add(seed, time)
        if times.runs == len(like) and like == tuple(chain(*times.by_seed.values())):
            return None
        if times.runs == FAILOVER_RUNS:
            break
    return times


class Limit(NamedTuple):
    """No run crossed the limit at `size`. The run of `seed` did at `beyond`, which is one step away.

    Sizes are nanoseconds, or percent for a clock. `seed` is None if the search ended at `size` without
    finding the limit. For the kind "always", `size` is 0 if even the largest fault was survived.
    """

    size: int
    beyond: int
    seed: int | None


def ratchet(crosses: Callable[[int, int], bool], top: int, seeds: Sequence[int]) -> tuple[int, int | None]:
    """Return the highest level up to `top` at which no seed crosses, and a seed that does one level higher.

    Each seed is tried at the lowest limit so far, and bisected only if it crosses there, as about ln(n) of n
    seeds do. The search ends when all seeds have passed at one level, so the result is observed and does not
    rest on monotonicity. Level 0 passes by definition.
    """
    level, witness, passed = top, None, 0
    for seed in cycle(seeds):
        if level == 0 or passed == len(seeds):
            break
        if crosses(level, seed):
            level = bisect_left(range(1, level), True, key=lambda lower: crosses(lower, seed))
            witness, passed = seed, 0
        passed += 1
    return level, witness


def limit(system: System, name: str, kind: Kind, suspects: tuple[int, ...] = (), reach_ns: int = 0) -> Limit:
    """Search for a limit among 100 to 1000 sizes of up to three timeouts, or up to `reach_ns`."""
    step_ns = 10 ** math.floor(math.log10(system.timeout_ns) - 1.5)
    sizes: Sequence[int] = range(0, max(3 * system.timeout_ns, reach_ns) + step_ns, step_ns)
    sizes = range(DRIFT_MAX + 1) if PROBES[name].is_drift else sizes
    sizes = [0, *sizes[:0:-1]] if kind == "always" else sizes
    seeds = [*dict.fromkeys([*suspects, *range(LIMIT_RUNS)])]
    used: dict[int, int] = {}

    def crosses(level: int, seed: int) -> bool:
        # A run whose fault met no leader proves nothing, so another seed takes its place.
        for other in range(used.get(seed, seed), SEEDS_MAX, SEEDS_MAX // 20):
            if (metrics := trial(system, name, sizes[level], other)) is not None:
                used[seed] = other
                break
        else:
            raise UserError(f"{system.title} has no stable leader for the fault {name}; raise the timeouts")
        return bool(metrics["stale_leader_time" if kind == "stale" else "leadership_lost"]) != (
            kind == "always"
        )

    top = len(sizes) - 1
    if kind == "stale":
        # A longer fault need not be worse here, so the first case is sought among sizes of all kinds.
        spread = ((top - int(number * 0.618 % 1 * top * 0.75), seed) for number, seed in enumerate(seeds))
        top, first = next((case for case in spread if crosses(*case)), (top, -1))
        if first < 0:
            return Limit(sizes[top], sizes[top], None)
    level, witness = ratchet(crosses, top, seeds)
    return Limit(sizes[level], sizes[min(level + 1, top)], None if witness is None else used[witness])
