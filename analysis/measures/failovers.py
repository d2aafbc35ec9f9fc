"""Find the failovers of a run: their duration, their cause, and the leaders before and after.

A *failover* is a period without a working leader (see `analysis.measures.availability`) that follows the
first working leader. The initial election is therefore not a failover. `failovers` finds those of one run,
and `by_fault` groups those of many runs. Times are integer nanoseconds since the start of the run.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from operator import attrgetter
from typing import Any

from analysis.confidence import Estimate, quantile
from analysis.measures.availability import Interval, Timeline, overlaps_ns, timeline
from analysis.measures.state_history import ActiveFaults, started
from sim.trace.records import ClockChanged, FaultEnded, FaultStarted, Followed, Led, Record, RunStarted

_AT = attrgetter("at_ns")


@dataclass(frozen=True, slots=True)
class Failover:
    """The period from one working leader to the next.

    Attributes:
        planned: The leader resigned, or was the target of a planned fault (such as a transfer) within the
            preceding client timeout.
        fault: The fault that hit the old leader, its links or its majority, if any.
        new_leader: The next working leader, possibly the old one. None if the run ended first.
        election_ns: The time until the next leader was elected. None if the old leader resumed or no node
            won.
        down_ns: The time without a working leader. It is less than the duration if one worked briefly.
        recovery_ns: The part of `down_ns` in which a majority was up and connected.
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
        """The failover time, or the handover time if it was planned."""
        return self.to_ns - self.from_ns

    @property
    def led_on_ns(self) -> int:
        """How long the old leader kept working after the fault."""
        return 0 if self.fault is None else max(0, self.from_ns - self.fault.at_ns)

    @property
    def same_leader(self) -> bool:
        """Whether the old leader came back before another one worked."""
        return self.new_leader == self.old_leader


def failovers(records: Sequence[Record], line: Timeline | None = None) -> list[Failover]:
    """Return the failovers of a run in time order. Pass the timeline as `line` to avoid recomputing it.

    Unplanned gaps with less than the client timeout of service between them are merged. Otherwise a protocol
    whose new leaders fail immediately would look fast.
    """
    line = timeline(records) if line is None else line
    client_timeout_ns = started(records).client_timeout_ns
    merged: list[Failover] = []
    for failover in _gaps(records, line):
        if (
            merged
            and not (merged[-1].planned or failover.planned)
            and failover.from_ns - merged[-1].to_ns < client_timeout_ns
        ):
            merged[-1] = _joined(merged[-1], failover)
        else:
            merged.append(failover)
    return merged


def _gaps(records: Sequence[Record], line: Timeline) -> Iterator[Failover]:
    """Yield one failover for each gap between working leaders, in time order."""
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
        planned_faults = [fault for fault in recent if fault.planned and old in fault.targets]
        yield Failover(
            from_ns=since,
            to_ns=to,
            planned=bool(planned_faults) or (since, old) in released,
            fault=planned_faults[0]
            if planned_faults
            else _responsible_fault([*recent, *others], old, started(records)),
            old_leader=old,
            new_leader=new,
            election_ns=_election_ns(led, old, new, since, to),
            down_ns=to - since,
            recovery_ns=recovery_ns,
        )


def _election_ns(led: Sequence[Led], old: str, new: str | None, since: int, to: int) -> int | None:
    """Return how long after `since` the next leader was elected, or 0 if it was elected earlier.

    With `new` None, any winner counts, because `stop_when` may end a run before the winner starts working.
    """
    upto = bisect_right(led, to, key=_AT)
    at_ns = next((win.at_ns for win in reversed(led[:upto]) if win.node == new or new is None), None)
    if at_ns is None or (new in (old, None) and at_ns < since):
        return None
    return max(0, at_ns - since)


def _joined(first: Failover, second: Failover) -> Failover:
    """Merge two consecutive failovers, keeping the cause of the first if it has one."""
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


# The cause ---------------------------------------------------------------------------------------

Suspects = tuple[list[FaultStarted], list[FaultStarted]]


def _suspects(records: Sequence[Record], at: Sequence[int]) -> Iterator[Suspects]:
    """Yield two lists of candidate causes for each time in `at`.

    The first has the faults that started within the preceding client timeout, newest first. The second has
    the active faults, newest first, and then those that started within the following client timeout. A later
    fault can be the cause because a stall is dated from the start of the write that the fault interrupted.
    """
    client_timeout_ns = started(records).client_timeout_ns
    changes = [record for record in records if type(record) in (FaultStarted, FaultEnded, ClockChanged)]
    starts = [record for record in changes if type(record) is FaultStarted]
    now, taken = ActiveFaults(), 0
    for at_ns in at:
        upto = bisect_right(changes, at_ns, key=_AT)
        for change in changes[taken:upto]:
            now.apply(change)
        taken = upto
        first = bisect_left(starts, at_ns - client_timeout_ns, key=_AT)
        middle = bisect_right(starts, at_ns, key=_AT)
        after = starts[middle : bisect_right(starts, at_ns + client_timeout_ns, key=_AT)]
        yield starts[first:middle][::-1], [*reversed(now.on.values()), *after]


def _responsible_fault(
    suspects: Sequence[FaultStarted], leader: str, start: RunStarted
) -> FaultStarted | None:
    """Return the first fault that hit the leader, or helped to disable a majority or all stores."""
    hit = {node for fault in suspects for node in fault.targets}
    taken = set(start.servers) if 2 * len(hit.intersection(start.servers)) >= len(start.servers) else set()
    if hit.issuperset(start.resources):
        taken.update(start.resources)
    return next((f for f in suspects if leader in f.targets or not taken.isdisjoint(f.targets)), None)


# Many runs ---------------------------------------------------------------------------------------


@dataclass(slots=True)
class FailoverGroup:
    """The failovers that one fault of a scenario caused over many runs.

    Attributes:
        fault: The fault's index in the scenario, or None for failovers that no fault caused.
        durations: The durations in seconds, for each run that had such a failover.
        not_recovered: The number of failovers after which no leader worked again.
    """

    fault: int | None
    cause: str
    planned: bool
    durations: dict[Hashable, list[float]] = field(default_factory=dict)
    not_recovered: int = 0

    @property
    def median(self) -> Estimate:
        """The median duration and its confidence interval."""
        return quantile([*self.durations.values()], 0.5)

    @property
    def worst(self) -> float:
        """The longest duration."""
        return max(map(max, self.durations.values()))


def by_fault(
    rows: Iterable[tuple[Hashable, Mapping[str, Any]]], column: str = "duration_s"
) -> list[FailoverGroup]:
    """Group the failovers of many runs by the fault that caused them, in the order of the scenario.

    Each of `rows` pairs an identifier of the run with a row of its `failovers` table. `column` holds the
    duration to collect. Rows without that value, such as failovers without an election, are skipped.
    """
    groups: dict[tuple[bool, int, bool], FailoverGroup] = {}
    for run, row in rows:
        if row[column] is None:
            continue
        fault, planned = row["fault"], bool(row["planned"])
        key = fault is not None, fault or 0, planned
        group = groups.setdefault(key, FailoverGroup(fault, row["cause"] or "", planned))
        group.durations.setdefault(run, []).append(row[column])
        group.not_recovered += row["new_leader"] is None
    return [groups[key] for key in sorted(groups)]


def merge_groups(groups: Iterable[FailoverGroup]) -> FailoverGroup | None:
    """Merge the groups of several faults into one. Return None if there are none."""
    merged: FailoverGroup | None = None
    for group in groups:
        if merged is None:
            merged = FailoverGroup(group.fault, group.cause, group.planned)
        if group.cause != merged.cause:
            merged.cause = "fault"
        merged.not_recovered += group.not_recovered
        for run, durations in group.durations.items():
            merged.durations.setdefault(run, []).extend(durations)
    return merged
