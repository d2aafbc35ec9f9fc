"""The metrics of one run. `sim.metrics` lists them with unit and meaning; here is how each is computed."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import pairwise

from analysis.formatting import format_value
from analysis.measures.availability import Outage, Timeline, outages, overlaps_ns, timeline, total_ns
from analysis.measures.election_phases import Election, elections
from analysis.measures.failovers import Failover, failovers
from analysis.measures.split_brain import (
    Incident,
    Leadership,
    incidents,
    leaderships,
    lost_writes,
    overlaps,
    same_terms,
    stale_writes,
)
from analysis.measures.state_history import started
from protocols.api import SECOND
from sim.metrics import DAMAGE, DETAIL, METRICS, VIOLATION_PREFIX
from sim.renames import rename_hint
from sim.trace.records import (
    Campaigned,
    Damaged,
    DamageTotal,
    EffectJudged,
    FaultStarted,
    Led,
    Record,
    Violated,
)
from sim.trace.run_data import Run

Value = float | int | None
LIVENESS = frozenset({"convergence", "stability"})
"""Properties whose violation is no violation of safety."""
ELECTION = DETAIL + "election."


class Facts:
    """The analyses of one run, each made when it is first asked for, and only once."""

    def __init__(self, run: Run) -> None:
        self.run = run

    def of(self, kind: type) -> list[Record]:
        """Return the records of that kind."""
        return self._by_kind.get(kind, [])

    @cached_property
    def _by_kind(self) -> dict[type, list[Record]]:
        found: dict[type, list[Record]] = {}
        for record in self.run.records:
            found.setdefault(type(record), []).append(record)
        return found

    @property
    def duration_ns(self) -> int:
        """The length of the run."""
        return int(self.run.records[-1].at_ns - self.run.records[0].at_ns)

    @cached_property
    def elections(self) -> list[Election]:
        """See `analysis.measures.election_phases`."""
        led_on = {loss.fault.at_ns: loss.led_on_ns for loss in self.failovers if loss.fault is not None}
        found = elections(self.run.records)
        return [replace(one, led_on_ns=led_on.get(one.fault_at_ns, 0)) for one in found]

    @cached_property
    def leaderships(self) -> list[Leadership]:
        """See `analysis.measures.split_brain`."""
        return leaderships(self.run.records)

    @cached_property
    def incidents(self) -> list[Incident]:
        """Every incident with its cause; see `analysis.measures.split_brain`."""
        return incidents(self.run.records, self.leaderships)

    def incidents_of(self, kind: str) -> list[Incident]:
        """Return the incidents of one kind without their causes, which take time to find."""
        if kind in ("overlap", "same_term"):
            return {"overlap": overlaps, "same_term": same_terms}[kind](self.leaderships)
        return {"stale_write": stale_writes, "lost_write": lost_writes}[kind](self.run.records)

    @cached_property
    def timeline(self) -> Timeline:
        """See `analysis.measures.availability`."""
        return timeline(self.run.records)

    @cached_property
    def failovers(self) -> list[Failover]:
        """See `analysis.measures.failovers`."""
        return failovers(self.run.records, self.timeline)

    @property
    def unplanned_failovers(self) -> list[Failover]:
        """The losses that nobody had planned."""
        return [loss for loss in self.failovers if not loss.planned]

    @property
    def first_worked_ns(self) -> int | None:
        """When the first leader worked; None if none ever did."""
        return next((at_ns for at_ns, leader in self.timeline.leaders if leader), None)

    @cached_property
    def outages(self) -> list[Outage]:
        """See `analysis.measures.availability`."""
        return outages(self.run.records, self.run.tally, self.timeline)


class Metrics(Mapping[str, Value]):
    """The metrics of one run by name, in the order of `METRICS`, then `violations.<property>` as found.

    Times are seconds, shares from 0 to 1, counts integers; None where there was nothing to measure. Each is
    computed when it is first read. `violations.<property>` is 0 for a property that was not violated.

    Raises:
        KeyError: there is no metric of that name.
    """

    def __init__(self, run: Run) -> None:
        self.facts = Facts(run)
        self._values: dict[str, Value] = {}

    def __getitem__(self, name: str) -> Value:
        if name not in self._values:
            self._values[name] = self._compute(name)
        return self._values[name]

    def _compute(self, name: str) -> Value:
        if name in _LONGEST:
            length_ns, is_open = max(_LONGEST[name](self.facts), default=(None, False))
            return None if is_open else _seconds(length_ns)
        if name in _HEADLINES:
            return _HEADLINES[name](self.facts)
        if name in METRICS:
            group, _, rest = name.removeprefix(DETAIL).partition(".")
            return _GROUPS[group](self.facts, rest)
        if not name.startswith(VIOLATION_PREFIX):
            raise KeyError(f"unknown metric '{name}'{rename_hint('metric', name)}")
        violated = name.removeprefix(VIOLATION_PREFIX)
        return len([found for found in self.facts.of(Violated) if found.property == violated])

    def __iter__(self) -> Iterator[str]:
        yield from METRICS
        yield from sorted({VIOLATION_PREFIX + found.property for found in self.facts.of(Violated)})

    def __len__(self) -> int:
        return sum(1 for _ in self)

    def at_least(self, name: str) -> float | None:
        """Return a lower limit of a time that is None since there was no new leader when the run ended."""
        if name in _LONGEST:
            parts = _LONGEST[name](self.facts)
        elif name.startswith(ELECTION) and name.endswith(".longest"):
            parts = _until(self.facts, name.split(".")[2])
        else:
            return None
        length_ns, is_open = max(parts, default=(None, False))
        return _seconds(length_ns) if is_open else None


def _seconds(length_ns: float | int | None) -> float | None:
    return None if length_ns is None else length_ns / SECOND


# What people ask first ----------------------------------------------------------------------------

Part = tuple[int, bool]
"""A length in ns, and whether the run ended before it was over."""


def _startup(facts: Facts) -> list[Part]:
    first_ns = facts.first_worked_ns
    return [(facts.duration_ns, True)] if first_ns is None else [(first_ns - facts.timeline.from_ns, False)]


def _elections_won(facts: Facts) -> list[Part]:
    won = [(loss.election_ns, False) for loss in facts.unplanned_failovers if loss.election_ns is not None]
    lost = (
        loss for loss in facts.unplanned_failovers if loss.new_leader is None and loss.election_ns is None
    )
    return won + [(loss.duration_ns, True) for loss in lost]


_LONGEST: dict[str, Callable[[Facts], list[Part]]] = {
    "failover_time": lambda facts: [
        (loss.duration_ns, loss.new_leader is None) for loss in facts.unplanned_failovers
    ],
    "election_time": _elections_won,
    "recovery_time": lambda facts: [
        (loss.recovery_ns, loss.new_leader is None) for loss in facts.unplanned_failovers
    ],
    "handover_time": lambda facts: [
        (loss.duration_ns, loss.new_leader is None) for loss in facts.failovers if loss.planned
    ],
    "startup_time": _startup,
}
"""Times of which a run may have several: its metric is the longest."""


def _downtime_ns(facts: Facts) -> int:
    """Return the time without a working leader after the first one; all of the run if there was none."""
    startup_ns, is_open = _startup(facts)[0]
    return startup_ns if is_open else total_ns(facts.timeline.system_gaps) - startup_ns


def _availability_after_start(facts: Facts) -> Value:
    startup_ns, is_open = _startup(facts)[0]
    length_ns = facts.duration_ns - (0 if is_open else startup_ns)
    return 1 - _downtime_ns(facts) / length_ns if length_ns else None


def _stale_writes(facts: Facts) -> Value:
    return len(facts.incidents_of("stale_write")) if started(facts.run.records).resources else None


def _lost_writes(facts: Facts) -> Value:
    """Return how many were lost; None if nobody was there who could miss one."""
    totals = [total.value for total in facts.of(DamageTotal) if total.metric == "updates_lost"]
    count = len(facts.incidents_of("lost_write")) + sum(totals)
    return count if count or totals or facts.run.tally.ended else None


def _failed_writes(facts: Facts) -> Value:
    tally = facts.run.tally
    return 1 - tally.good / tally.ended if tally.ended else None


_HEADLINES: dict[str, Callable[[Facts], Value]] = {
    "downtime": lambda facts: _downtime_ns(facts) / SECOND,
    "availability": _availability_after_start,
    "leader_changes": lambda facts: len(_leader_changes(facts)),
    "split_brain_time": lambda facts: total_ns(facts.timeline.two_leaders) / SECOND,
    "split_brain_incidents": lambda facts: len(facts.timeline.two_leaders),
    "stale_writes": _stale_writes,
    "lost_writes": _lost_writes,
    "same_term": lambda facts: len(facts.incidents_of("same_term")),
    "failed_writes": _failed_writes,
    "messages_per_second": lambda facts: _messages_per_second(facts),
}


# One function for each group of metrics. It gets what comes after the first dot of the name. ------


def _until(facts: Facts, end: str) -> list[Part]:
    """Return the lengths of all elections, until one of `sim.metrics.ELECTED`."""
    lengths = [(getattr(row, f"{end}_ns"), row.end_ns) for row in facts.elections]
    return [(end_ns, True) if length_ns is None else (length_ns, False) for length_ns, end_ns in lengths]


def _election(facts: Facts, rest: str) -> Value:
    """Return the shortest or longest election, or the mean of a phase over those that completed it."""
    name, _, extreme = rest.partition(".")
    if extreme == "shortest":
        return _seconds(min((length for length, is_open in _until(facts, name) if not is_open), default=None))
    if extreme:
        length_ns, is_open = max(_until(facts, name), default=(None, False))
        return None if is_open else _seconds(length_ns)
    lengths = [getattr(row, f"{name}_ns") for row in facts.elections]
    complete = [length for length in lengths if length is not None]
    return _seconds(sum(complete) / len(complete)) if complete else None


def _split_votes(facts: Facts, rest: str) -> Value:
    return len({each.term for each in facts.of(Campaigned)} - {led.term for led in facts.of(Led)})


def _leader_changes(facts: Facts) -> list[Leadership]:
    """Return the first leadership of each term that another node led than the term before."""
    first_in_term: dict[int, Leadership] = {}
    for one in facts.leaderships:
        first_in_term.setdefault(one.term, one)
    ordered = [first_in_term[term] for term in sorted(first_in_term)]
    return [new for old, new in pairwise(ordered) if new.node != old.node]


def _early_faults(facts: Facts, rest: str) -> Value:
    """Return how many faults found no working leader that they could take, but for the state at the start."""
    first_ns = facts.first_worked_ns
    begun = [fault.at_ns for fault in facts.of(FaultStarted) if fault.at_ns > 0]
    return len(begun) if first_ns is None else sum(at_ns < first_ns for at_ns in begun)


def _unforced_changes(facts: Facts, rest: str) -> Value:
    """Return how many changes belong to an election without a fault on the old leader."""
    won = [(row.new_term, row.cause) for row in facts.elections if row.new_term is not None]
    terms = [term for term, _ in won]  # increasing, since each election is for a higher term
    last_upto = [bisect_right(terms, change.term) - 1 for change in _leader_changes(facts)]
    return sum(i >= 0 and won[i][1] == "unforced" for i in last_upto)


def _highest_term(facts: Facts, rest: str) -> Value:
    return max((record.term for record in facts.of(Led) + facts.of(Campaigned)), default=0)


def _of_lengths(lengths: Sequence[int], statistic: str) -> Value:
    """Return their number, or "total" or "longest" in seconds: 0 if there are none."""
    if not statistic:
        return len(lengths)
    return (sum(lengths) if statistic == "total" else max(lengths, default=0)) / SECOND


def _writes(facts: Facts, rest: str) -> Value:
    if rest == "accepted":
        return facts.run.effects_accepted
    return sum(not effect.accepted for effect in facts.of(EffectJudged))


def _damage(facts: Facts, rest: str) -> Value:
    """Return what the workload measured; None if it measures nothing of the kind."""
    totals = {total.metric: total.value for total in facts.of(DamageTotal)}
    if not rest:
        return sum(harm.amount for harm in facts.of(Damaged)) if totals else None
    value = totals.get(rest)
    return _seconds(value) if DAMAGE[rest].unit == "seconds" else value


def _outages(facts: Facts, rest: str) -> Value:
    if rest in ("with_majority", "no_majority"):
        gaps = facts.timeline.system_gaps
        with_majority = sum(overlaps_ns(gaps, facts.timeline.quorum))
        return (with_majority if rest == "with_majority" else total_ns(gaps) - with_majority) / SECOND
    view, _, statistic = rest.partition(".")
    if view != "client":
        found: Sequence[tuple[int, int]] = getattr(facts.timeline, f"{view}_gaps")
    elif statistic and not facts.run.tally.ended:
        return None
    else:
        found = facts.run.tally.outages
    return _of_lengths([to - since for since, to in found], statistic)


def _operations(facts: Facts, rest: str) -> Value:
    return int(getattr(facts.run.tally, rest or "ended"))


def _latency(facts: Facts, rest: str) -> Value:
    """Return a percentile of the latencies, which are counted by length: the smallest that covers it."""
    latencies = facts.run.tally.latencies
    share = 100 if rest == "longest" else int(rest.removeprefix("p"))
    wanted, upto = share * sum(latencies.values()), 0
    for length_ns in sorted(latencies):
        upto += 100 * latencies[length_ns]
        if upto >= wanted:
            return _seconds(length_ns)
    return None


def _bytes(facts: Facts, rest: str) -> Value:
    return facts.run.costs.bytes if facts.run.costs.weigh else None


def _messages_per_second(facts: Facts) -> Value:
    return facts.run.costs.messages * SECOND / facts.duration_ns if facts.duration_ns else None


def _violations(facts: Facts, rest: str) -> Value:
    found = facts.of(Violated)
    if rest == "assumptions_broken":
        return sum(bool(each.broken_assumption) for each in found)
    return sum(not each.broken_assumption and each.property not in LIVENESS for each in found)


_GROUPS: dict[str, Callable[[Facts, str], Value]] = {
    "election": _election,
    "elections": lambda facts, rest: (
        sum(row.not_recovered for row in facts.elections) if rest else len(facts.elections)
    ),
    "early_faults": _early_faults,
    "split_votes": _split_votes,
    "unforced_changes": _unforced_changes,
    "leaderships": lambda facts, rest: len(facts.leaderships),
    "highest_term": _highest_term,
    "overlaps": lambda facts, rest: _of_lengths(
        [each.duration_ns for each in facts.incidents_of("overlap")], rest
    ),
    "writes": _writes,
    "anomalies": _damage,
    "outages": _outages,
    "operations": _operations,
    "latency": _latency,
    "messages": lambda facts, rest: facts.run.costs.messages,
    "bytes": _bytes,
    "disk_syncs": lambda facts, rest: facts.run.costs.fsyncs,
    "violations": _violations,
}


def format_metric(name: str, value: float | None) -> str:
    """Format the value of a metric in its unit."""
    return format_value(value, METRICS[name].unit if name in METRICS else "count")
