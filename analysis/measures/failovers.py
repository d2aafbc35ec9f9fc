"""Every loss of the leader in a run: how long it lasted, what caused it, and who led before and after.

A leader *works* if it runs, leads, has served once, reaches what it needs, and has no write that waits for
longer than the bound (`analysis.measures.availability`). A *loss* is a time without a working leader,
after the first
one. The start of a run is no loss.

    failovers(records) -> list[Failover]      of one run
    by_fault(rows) -> list[FailoverGroup]     of many

All times are integer nanoseconds since the start of the run.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from operator import attrgetter
from typing import Any

from analysis.confidence import Estimate, quantile
from analysis.measures.availability import Interval, Timeline, overlaps_ns, timeline
from analysis.measures.state_history import FaultsOn, started
from sim.trace.records import ClockChanged, FaultEnded, FaultStarted, Followed, Led, Record, RunStarted

_AT = attrgetter("at_ns")


@dataclass(frozen=True, slots=True)
class Failover:
    """One loss, from the last working leader to the next one.

    planned: the leader gave up by itself, or had got a planned fault within the bound before.
    fault: the fault that hit the old leader, its links, or its majority; None if none did.
    new_leader: the next working leader, which may be the old one; None if the run ended without one.
    election_ns: until the next leader thought that it leads; None if the old one went on, or nobody won.
    down_ns: the time without a working leader; less than the whole if one worked for a moment in between.
    recovery_ns: the part of it in which a majority was up and connected.
    """

    from_ns: int
    to_ns: int
    planned: bool
    fault: FaultStarted | None
    old_leader: str
    new_leader: str | None
    election_ns: int | None
    down_ns: int
    recovery_ns: int

    @property
    def duration_ns(self) -> int:
        """How long it lasted: the fail-over time, or the hand-over time if it was planned."""
        return self.to_ns - self.from_ns

    @property
    def led_on_ns(self) -> int:
        """How long the old leader worked on after the fault; 0 if it stopped at once."""
        return 0 if self.fault is None else max(0, self.from_ns - self.fault.at_ns)

    @property
    def same_leader(self) -> bool:
        """Whether the old leader came back before another one worked."""
        return self.new_leader == self.old_leader


def failovers(records: Sequence[Record], line: Timeline | None = None) -> list[Failover]:
    """Return the losses of a run in order; `line` is the timeline of the records, if it is known already.

    Unplanned losses with less than the bound of service between them are one. Else a protocol that elects
    leaders which fail at once would look fast.
    """
    line = timeline(records) if line is None else line
    bound_ns = started(records).bound_ns
    found: list[Failover] = []
    for loss in _single(records, line):
        if found and not (found[-1].planned or loss.planned) and loss.from_ns - found[-1].to_ns < bound_ns:
            found[-1] = _joined(found[-1], loss)
        else:
            found.append(loss)
    return found


def _single(records: Sequence[Record], line: Timeline) -> Iterator[Failover]:
    """Yield a loss for each gap, in order."""
    leaders = [*line.leaders, (line.to_ns, None)]
    missing = [i for i, (_, leader) in enumerate(leaders) if leader == "" and i > 0]
    gaps: list[Interval] = [(leaders[i][0], leaders[i + 1][0]) for i in missing]
    recovery = overlaps_ns(gaps, line.quorum)
    led = [record for record in records if type(record) is Led]
    released = {
        (record.at_ns, record.node)
        for record in records
        if type(record) is Followed and record.reason == "released"
    }
    suspects = _suspects(records, [since for since, _ in gaps])
    for i, (since, to), recovery_ns, (recent, others) in zip(missing, gaps, recovery, suspects, strict=True):
        old, new = str(leaders[i - 1][1]), leaders[i + 1][1]
        orders = [fault for fault in recent if fault.planned and old in fault.targets]
        yield Failover(
            from_ns=since,
            to_ns=to,
            planned=bool(orders) or (since, old) in released,
            fault=orders[0] if orders else _blamed([*recent, *others], old, started(records)),
            old_leader=old,
            new_leader=new,
            election_ns=_election_ns(led, old, new, since, to),
            down_ns=to - since,
            recovery_ns=recovery_ns,
        )


def _election_ns(led: Sequence[Led], old: str, new: str | None, since: int, to: int) -> int | None:
    """Return how long after `since` the next leader began to think that it leads; 0 if it did before.

    A run may be stopped as soon as there is one, before it works.
    """
    upto = bisect_right(led, to, key=_AT)
    at_ns = next((one.at_ns for one in reversed(led[:upto]) if one.node == new or new is None), None)
    if at_ns is None or (new in (old, None) and at_ns < since):
        return None
    return max(0, at_ns - since)


def _joined(first: Failover, second: Failover) -> Failover:
    """Return two losses as one, which is named after the first."""
    election_ns = None if second.new_leader is None else first.election_ns
    if second.election_ns is not None:
        election_ns = second.from_ns + second.election_ns - first.from_ns
    return replace(
        first,
        to_ns=second.to_ns,
        fault=first.fault or second.fault,
        new_leader=second.new_leader,
        election_ns=election_ns,
        down_ns=first.down_ns + second.down_ns,
        recovery_ns=first.recovery_ns + second.recovery_ns,
    )


# The fault to blame ------------------------------------------------------------------------------

Suspects = tuple[list[FaultStarted], list[FaultStarted]]


def _suspects(records: Sequence[Record], at: Sequence[int]) -> Iterator[Suspects]:
    """Yield for each instant the faults that began within the bound before it, the newest first, and others.

    The others are those still on, the newest first, and those that began within the bound after it: a write
    that was under way when a fault struck has waited since before.
    """
    bound_ns = started(records).bound_ns
    changes = [record for record in records if type(record) in (FaultStarted, FaultEnded, ClockChanged)]
    begun = [record for record in changes if type(record) is FaultStarted]
    now, taken = FaultsOn(), 0
    for at_ns in at:
        upto = bisect_right(changes, at_ns, key=_AT)
        for change in changes[taken:upto]:
            now.apply(change)
        taken = upto
        first, middle = bisect_left(begun, at_ns - bound_ns, key=_AT), bisect_right(begun, at_ns, key=_AT)
        after = begun[middle : bisect_right(begun, at_ns + bound_ns, key=_AT)]
        yield begun[first:middle][::-1], [*reversed(now.on.values()), *after]


def _blamed(suspects: Sequence[FaultStarted], leader: str, start: RunStarted) -> FaultStarted | None:
    """Return the first fault that hit the leader or its links, or helped to take what it needs."""
    hit = {node for fault in suspects for node in fault.targets}
    taken = set(start.servers) if 2 * len(hit.intersection(start.servers)) >= len(start.servers) else set()
    if hit.issuperset(start.resources):
        taken.update(start.resources)
    return next((f for f in suspects if leader in f.targets or not taken.isdisjoint(f.targets)), None)


# Many runs ---------------------------------------------------------------------------------------


@dataclass(slots=True)
class FailoverGroup:
    """The losses that one fault of a scenario caused in many runs, in seconds.

    fault: its number in the scenario; None if none hit the leader. lengths: the losses of each run that had
    any. not_recovered: how many had no end, since no leader worked again.
    """

    fault: int | None
    cause: str
    planned: bool
    durations: dict[Hashable, list[float]] = field(default_factory=dict)
    not_recovered: int = 0

    @property
    def median(self) -> Estimate:
        """The median, with its interval."""
        return quantile([*self.durations.values()], 0.5)

    @property
    def worst(self) -> float:
        """The longest."""
        return max(map(max, self.durations.values()))


def by_fault(
    rows: Iterable[tuple[Hashable, Mapping[str, Any]]], length: str = "duration_s"
) -> list[FailoverGroup]:
    """Return the losses of many runs by the fault that caused them, in the order of the scenario.

    `rows` are the name of a run and a row of its table `failovers`; `length` is the column that counts. A loss
    without it, such as one without an election, is left out.
    """
    found: dict[tuple[bool, int, bool], FailoverGroup] = {}
    for run, row in rows:
        if row[length] is None:
            continue
        fault, planned = row["fault"], bool(row["planned"])
        key = fault is not None, fault or 0, planned
        each = found.setdefault(key, FailoverGroup(fault, row["cause"] or "", planned))
        each.durations.setdefault(run, []).append(row[length])
        each.not_recovered += row["new_leader"] is None
    return [found[key] for key in sorted(found)]


def merge_groups(caused: Iterable[FailoverGroup]) -> FailoverGroup | None:
    """Return the losses of several faults as those of one; None if there are none."""
    made: FailoverGroup | None = None
    for each in caused:
        if made is None:
            made = FailoverGroup(each.fault, each.cause, each.planned)
        if each.cause != made.cause:
            made.cause = "fault"
        made.not_recovered += each.not_recovered
        for run, lengths in each.durations.items():
            made.durations.setdefault(run, []).extend(lengths)
    return made
