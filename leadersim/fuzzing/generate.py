"""Draws the worlds of a hunt: each is a scenario, and a function of the protocol and of its number.

A world stays inside what the protocol assumes, so that whatever breaks in it is a bug. Everything is on the
protocol's own time scale.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from dataclasses import dataclass, fields, replace
from functools import lru_cache
from typing import Any

from leadersim.fuzzing.oracle import STEPS
from leadersim.fuzzing.probe import EventProfile, ProbeResult, probe, profile_events
from leadersim.fuzzing.random_faults import Entry, FaultContext, by_chance, log_uniform, us
from leadersim.fuzzing.random_parameters import ParameterSampler, timeouts_of
from leadersim.fuzzing.targeted_faults import aimed, bad_network, unrest
from protocols import registry
from protocols.api import Assumptions, fields_of_kind
from sim.rng.streams import Seed, Stream
from sim.schema.quantities import duration
from sim.workloads.registry import keeps_log

APART = 1_000_000
"""Hunts with different seeds begin so many worlds apart."""
OPENINGS = ("", "leader", "minority with the leader")
"""Who dies for good in the first worlds of a hunt. Nothing else happens there, and nothing is changed."""
FAMILY = 5
"""So many worlds in a row are of one kind. Aimed ones share their settings, and a census."""
UNAIMED = 4
"""One of so many families is left to chance."""
CALM = 0.3
"""In this share of its worlds hardly anything goes wrong: then a leader is to stay."""
PACES = 40
"""An aimed world is long enough for so many changes of the leader."""
PPM = 9000
"""How wrong clocks are where a protocol says nothing of them."""


@dataclass(frozen=True, slots=True)
class SampledConfig:
    """The settings of one world, and what the protocol does with them."""

    parameters: Any
    times: list[int]
    tolerates: Assumptions
    latency_ns: float
    seen: ProbeResult

    def lengths(
        self, rng: Stream, steps: int, calm: bool, recovers: bool
    ) -> tuple[float, float, float, float]:
        """Return the pace of the world, and how long it has for faults, to recover, and to stay as it is.

        The pace is how long it takes to replace a leader. All must fit into so many steps of the engine, half
        of which are for clients and faults.
        """
        replaced, times = self.seen.replaced_ns, self.times
        pace = replaced or rng.choice(sorted(times)[-3:])
        most = 0.5 * steps / self.seen.steps_per_ns if self.seen.steps_per_ns else 1e18
        within = (8 * pace if replaced else 2 * sum(times)) + 20 * self.latency_ns
        if calm:  # what is to be steady must have settled, whatever its timers
            within = max(within, 2 * sum(times))
        within = min(within, 1e18 if calm else 0.5 * most) if recovers else 0
        hold_times = fields_of_kind(self.parameters, "hold_time")
        resigns = any(getattr(self.parameters, field.name) for field in hold_times)
        steady = min(10 * max(times), most) if calm and not resigns else 0
        span = min(pace * log_uniform(rng, 5, 30), max(3 * pace, most - within - steady))
        return pace, max(span, 20 * self.latency_ns + 100_000), within, steady


@dataclass(frozen=True, slots=True)
class CaseGroup:
    """What some aimed worlds have in common."""

    cluster: Entry  # the keys of their scenarios
    ground: FaultContext
    within_ns: float  # to recover in; 0: they need not
    endings: list[Entry]  # who may stay away when all is healed
    seen: EventProfile


class CaseGenerator:
    """The worlds of one protocol."""

    tries = 4
    """So many settings are drawn until one replaces a dead leader soon."""

    def __init__(self, name: str, keep: Collection[str] = ()) -> None:
        """Draw for the protocol of that name; settings in `keep` stay at their defaults."""
        self.name = name
        self.spec = registry.get(name)
        self.settings = ParameterSampler(self.spec, keep)
        self._log = keeps_log(self.spec)
        self._family = lru_cache(maxsize=1)(self._draw_family)

    def case(self, number: int) -> dict[str, Any]:
        """Return the scenario of that number, as a file would have it. Its seed is the number."""
        rng = Seed(number).stream(f"hunt {self.name}")
        if number % APART // FAMILY % UNAIMED:
            return self._aimed(rng, number)
        first = number % APART < len(OPENINGS)
        return self.unaimed(rng, number, first, first or rng.chance(CALM))

    def unaimed(self, rng: Stream, number: int, first: bool = False, calm: bool = False) -> Entry:
        """Return a world in which faults come by chance; `first`: one of the `OPENINGS`."""
        recovers = calm or rng.chance(0.35)
        stage = self.stage(rng, calm, recovers, first)
        lengths = stage.lengths(rng, max(STEPS) if recovers else STEPS[number % len(STEPS)], calm, recovers)
        pace, span, within, steady = lengths
        ground = self._ground(stage, pace, span)
        count = 0 if first else rng.randrange(0, 2) if calm else round(log_uniform(rng, 1, 10))
        ending = rng.choice(self._endings(stage)) if steady and not first else {}
        case = self._head(number, within if first else span, within * (3 if ending else 1), steady=steady)
        case |= self._cluster(rng, stage, ground, min(stage.times), within, calm)
        self._end(case, ending)
        if first:
            case["clocks"] = {}
            if OPENINGS[number % APART] and stage.tolerates.down_at_once is None:
                case["liveness"]["without"] = OPENINGS[number % APART]
        return case | {"faults": by_chance(rng, ground, count)}

    def _aimed(self, rng: Stream, number: int) -> Entry:
        """Return the world of its family, with faults at events that were seen there."""
        family = self._family(number // FAMILY)
        pace, within = family.ground.pace_ns, family.within_ns
        span = pace * (log_uniform(rng, 3, 15) if within else PACES)
        # A cluster may serve once more, and only then meet what the faults left behind.
        settle = pace * log_uniform(rng, 1, 3) if within and rng.chance(0.6) else 0
        if within:  # the steps must last until the end
            most = 0.6 * max(STEPS) * family.seen.step_ns
            span = max(2 * pace, min(span, most - within - settle))
        case = self._head(number, span, within, settle=settle) | family.cluster
        if within:
            self._end(case, rng.choice(family.endings))
        faults = aimed(rng, replace(family.ground, span_ns=span), family.seen)
        return case | {"faults": [*family.cluster["faults"], *faults]}

    def _draw_family(self, number: int) -> CaseGroup:
        rng = Seed(number).stream(f"hunt {self.name} family")
        recovers = rng.chance(0.55)
        usual = self.stage(rng, False, recovers, False)
        slow = self._slowed(rng, usual)
        pace = max(slow.seen.replaced_ns or rng.choice(sorted(slow.times)[-3:]), 4 * slow.latency_ns)
        within = 5 * pace + 20 * usual.latency_ns if recovers else 0
        ground = self._ground(slow, pace, PACES * pace)
        # Where the cluster must recover, the bad network is a fault that ends.
        stage = usual if recovers else slow
        beat = pace * (log_uniform(rng, 0.2, 1) if self._log else 1)
        cluster = self._cluster(rng, stage, self._ground(stage, pace, 0), beat, within, False)
        cluster["faults"] = unrest(rng, ground) + ([bad_network(rng, ground)] if recovers else [])
        if rng.chance(0.3):  # logs stay alike then, and everybody can be elected
            del cluster["workload"]
        seen = profile_events(self._head(number, 12 * pace) | cluster)
        return CaseGroup(cluster, ground, within, self._endings(stage), seen)

    def _slowed(self, rng: Stream, stage: SampledConfig) -> SampledConfig:
        """Return the stage with a slow network, if leaders are still replaced: more can happen in between."""
        latency = stage.seen.replaced_ns * log_uniform(rng, 0.005, 0.15)
        latency = min(latency, (stage.tolerates.delay_ns or 1e18) / 4)
        while latency > 1.5 * stage.latency_ns:
            seen = self._rehearse(rng, stage.parameters, latency)
            if seen.replaced_ns:
                return replace(stage, latency_ns=latency, seen=seen)
            latency /= 4
        return stage

    def _rehearse(self, rng: Stream, parameters: Any, latency: float) -> ProbeResult:
        if self.spec.runner is not None:
            return ProbeResult()
        protocol = {"name": self.name, **self.settings.written(parameters)}
        return probe(protocol, latency, 50 * sum(timeouts_of(self.spec, parameters)), rng.chance(0.6))

    def _endings(self, stage: SampledConfig) -> list[Entry]:
        """Return who may stay away when all else is healed."""
        found: list[Entry] = [{}, {}]
        if stage.tolerates.down_at_once is None:
            found += [{"without": "minority"}, {"without": "leader"}]
        if "step_down" in self.spec.guarantees_for(stage.parameters):
            found.append({"cut_off": "leader"})
        return found

    def _end(self, case: Entry, ending: Entry) -> None:
        """Give a world one of these endings."""
        if ending:
            case["liveness"] |= ending
            if not self._log:  # only the dead may know the highest term, and a fenced store insists on it
                case.pop("workload", None)

    def _head(self, number: int, span: float, within: float = 0, **phases: float) -> Entry:
        """Return the name of a world, and how long it has for faults, to recover, and for other phases."""
        phases = {"heal_at": span, "within": within, **phases}
        liveness = {key: us(length) for key, length in phases.items() if length}
        return {
            "schema": 2,
            "name": f"fuzz-{re.sub('[^a-z0-9]+', '-', self.spec.name.lower()).strip('-')}",
            "description": f"Case {number} of leadersim fuzz {self.name}.",
            "seed": number,
            "duration": us(sum(phases.values()) + 10_000),
            **({"liveness": liveness} if within else {}),
        }

    def _ground(self, stage: SampledConfig, pace: float, span: float) -> FaultContext:
        victims, has_service = self._victims(stage.tolerates), len(self.spec.roles) > 1
        return FaultContext(
            stage.times,
            stage.latency_ns,
            span,
            pace,
            stage.tolerates,
            stage.seen.orders,
            victims,
            has_service,
        )

    def _cluster(
        self, rng: Stream, stage: SampledConfig, ground: FaultContext, beat: float, within: float, calm: bool
    ) -> Entry:
        """Return protocol, machines and clients; these send and wait on the time scale of `beat`."""
        fsync = 0 if calm or rng.chance(0.3) else stage.latency_ns * log_uniform(rng, 0.1, 10)
        if within:  # nobody is elected where it takes longer to save a vote than to wait for one
            fsync = min(fsync, 0.1 * min(stage.times))
        return {
            "protocol": {"name": self.name, **self.settings.written(stage.parameters)},
            "network": self._network(rng, ground, calm, bool(within)),
            "clocks": self._clocks(rng, ground, stage.parameters),
            "disk": _disk(rng, fsync) if fsync else {},
            "tie_break": rng.choice(("fifo", "seeded")),
            "workload": self._workload(rng, beat, stage.latency_ns, fsync, within, calm),
        }

    def stage(self, rng: Stream, calm: bool, recovers: bool, first: bool) -> SampledConfig:
        """Return settings and a latency, mostly with which a leader that dies is soon replaced."""
        for _ in range(self.tries):
            parameters = self.settings.default if first else self.settings.draw(rng, calm)
            times, tolerates = timeouts_of(self.spec, parameters), self._bears(rng, parameters)
            least = 0.002 if calm else log_uniform(rng, 0.003, 0.2 if recovers else 0.7)
            latency = min(least * min(times), (tolerates.delay_ns or 1e18) / 4)
            seen = self._rehearse(rng, parameters, latency)
            stage = SampledConfig(parameters, times, tolerates, latency, seen)
            if seen.replaced_ns or rng.chance(0.2):
                break
        return stage

    def _bears(self, rng: Stream, parameters: Any) -> Assumptions:
        """Return what nothing goes beyond; mostly also what single promises take."""
        tolerates, conditions = self.spec.assumed(parameters), self.spec.conditions(parameters)
        strict = rng.chance(0.7)
        for condition in conditions.values():
            if condition is not None and strict:
                tolerates = _stricter(tolerates, condition)
        return tolerates

    def _victims(self, tolerates: Assumptions) -> tuple[str, ...]:
        """Return the only nodes that may crash, if only so many may be down at once."""
        if tolerates.down_at_once is None:
            return ()
        role = self.spec.roles[-1]
        return tuple(f"{role.prefix}{number + 1}" for number in range(tolerates.down_at_once))

    def _network(self, rng: Stream, ground: FaultContext, calm: bool, recovers: bool) -> Entry:
        latency = ground.latency_ns
        spread = {"uniform": [us(latency * 0.2), us(latency * 1.8)]}
        if calm:
            return {"latency": rng.choice((spread, us(latency)))}
        # Where much is lost for ever, tight timers lose their leaders for ever too.
        loss = rng.choice(("0%", "1%") if recovers else ("0%", "0%", "1%", "5%", "10%"))
        if ground.tolerates.delay_ns is not None:
            return {"latency": spread, "loss": loss}
        found: Entry = {"latency": rng.choice((spread, us(latency), {"exponential": {"mean": us(latency)}}))}
        found["loss"] = loss
        # Where all wait for what is held back, everything is slow, and clients that ask again keep it so.
        found["fifo"] = rng.chance(0.15) and not recovers
        if rng.chance(0.5):  # copies that come long after, and whatever is overtaken
            far = rng.choice(ground.times) * log_uniform(rng, 0.1, 2)
            by = us(4 * latency if recovers or rng.chance(0.4) else far)
            found["duplicate"] = rng.choice(("0%", "5%", "30%"))
            found["reorder"] = {"share": rng.choice(("2%", "20%", "50%")), "by": {"uniform": ["0s", by]}}
        return found

    def _clocks(self, rng: Stream, ground: FaultContext, parameters: Any) -> Entry:
        """Return clocks that are as wrong as they may be, or something between."""
        tolerates = ground.tolerates
        ppm = PPM if tolerates.clock_rate_ppm is None else min(300_000, tolerates.clock_rate_ppm)
        error = max(ground.times) if tolerates.clock_error_ns is None else tolerates.clock_error_ns
        between: Any = {"uniform": [f"-{ppm}ppm", f"{ppm}ppm"]}
        signs = rng.choice((("", "-"), ("-", "")))
        contender = self.spec.roles[0]
        half = range(1, 1 + max(1, contender.count(parameters) // 2))
        extreme = {"all": f"{signs[0]}{ppm}ppm"}
        extreme |= {f"{contender.prefix}{number}": f"{signs[1]}{ppm}ppm" for number in half}
        if rng.chance(0.15):  # perfect clocks: then what is drawn alike happens at once
            return {}
        offset = {"uniform": [f"-{us(error * 0.4)}", us(error * 0.4)]} if error >= 10_000 else "0s"
        return {"drift": extreme if rng.chance(0.4) else between, "offset": offset}

    def _workload(
        self, rng: Stream, beat: float, latency: float, fsync: float, within: float, calm: bool
    ) -> Entry:
        """Return clients of a replicated log, or writes to a fenced store; few or many."""
        # With few commands there is time for more elections, with many the logs of two leaders differ.
        gap_ns = beat * (log_uniform(rng, 0.05, 1) if rng.chance(0.6) else log_uniform(rng, 1, 40))
        if within:  # a leader has recovered when it has served somebody, so it must have time to
            busy = 5 * (latency + fsync) if self._log else 0
            gap_ns = min(max(gap_ns, within / 300, busy), within / 10)
        rate = f"{max(1, round(60e9 / gap_ns))}/min"
        patience = max(latency * 4, beat * log_uniform(rng, 0.2, 2))
        loyal = rng.chance(0.6) and not within  # whoever waits for a new leader must find it
        if not self._log:
            has_tokens = self.spec.runner is None
            if has_tokens and not calm and rng.chance(0.3):  # whoever leads soon gives it up
                held, long = us(gap_ns), us(2 * gap_ns)
                lock = {"hold": [held, held], "gap": held, "told_within": long, "fenced": True}
                return {"name": "distributed-lock", **lock}
            return {"name": "external-store", "rate": rate, "fenced": has_tokens}
        return {
            "name": "database-primary",
            "rate": rate,
            "clients": rng.choice((2, 3, 5)),
            "loyal": loyal,
            "reads": rng.choice(("30%", "50%", "70%", "100%" if within else "95%")),
            "keys": rng.choice((1, 1, 2, 3)),
            # One client soon asks elsewhere, while another still hears from a leader that was deposed.
            "attempt_timeout": us(patience),
            "deadline": us(patience if loyal else 4 * patience),
            "retry_interval": us(patience * 0.6),
        }


def _disk(rng: Stream, fsync_ns: float) -> Entry:
    fsync = duration(us(fsync_ns))
    slow = {
        "lognormal": {"median": us(fsync), "p99": us(4 * fsync)}
    }  # always the same shape, which is cached
    return {"fsync": rng.choice((us(fsync), slow)), "torn_writes": rng.choice(("0%", "50%", "100%"))}


def _stricter(one: Assumptions, other: Assumptions) -> Assumptions:
    """Return what keeps both."""
    both: dict[str, Any] = {}
    for each in fields(Assumptions):
        values = [getattr(one, each.name), getattr(other, each.name)]
        known = [value for value in values if value is not None]
        both[each.name] = min(known, default=None)
    return Assumptions(**both)
