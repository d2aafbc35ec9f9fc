"""Measures: functions from a run's result to a number, or to None if the event never occurred.

The last word of a name is the unit. A function of what follows faults returns a number for each of them.
"""

import math
from bisect import bisect_left
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from itertools import accumulate, pairwise

from leadersim import Result
from sim.trace.records import (
    BecameLeader,
    Campaigned,
    Crashed,
    FaultEnded,
    FaultStarted,
    LeaderKnown,
    LostLeadership,
    Operation,
    Record,
    RunEnded,
)

MS = 1e6


def split_vote_share(result: Result) -> float:
    """Return 1 if nobody was elected in the first term, else 0."""
    return float(not any(type(record) is BecameLeader and record.term == 1 for record in result.records))


def elected_share(result: Result) -> float:
    """Return 1 if anybody was ever elected, else 0."""
    return float(any(type(record) is BecameLeader for record in result.records))


def stable_leader_ms(result: Result) -> float | None:
    """Return when the last leader was elected, of a run that such a leader ends."""
    end = result.records[-1]
    elected_ns = [record.at_ns for record in result.records if type(record) is BecameLeader]
    stopped = type(end) is RunEnded and end.reason != "duration"
    return elected_ns[-1] / MS if stopped and elected_ns else None


def heard_ms(result: Result) -> float | None:
    """Return how long after the leader's crash another server first heard of the next leader."""
    leading: dict[str, int] = {}
    crashed_ns, term = None, 0
    for record in result.records:
        if type(record) is BecameLeader:
            leading[record.node] = record.term
        elif type(record) is Crashed and crashed_ns is None:
            crashed_ns, term = record.at_ns, leading.get(record.node, 0)
        elif crashed_ns is not None and _is_news(record, term):
            return float(record.at_ns - crashed_ns) / MS
    return None


def _is_news(record: Record, term: int) -> bool:
    """Return whether a node hears of another one that leads in a later term."""
    return type(record) is LeaderKnown and record.term > term and record.node != record.leader


def leader_overlap_ms(result: Result) -> float:
    """Return the longest time for which two nodes thought at once that they lead."""
    return (result.metrics["stale_leaders.longest"] or 0) * 1000


# While links are cut -------------------------------------------------------------------------------


def outage_share(result: Result) -> float:
    """Return the longest outage of the system within the partition, as a fraction of the partition."""
    begun_ns, ended_ns = _partition(result)
    inside = (min(to, ended_ns) - max(since, begun_ns) for since, to in result.metrics.facts.timeline.gaps)
    return max([0, *inside]) / (ended_ns - begun_ns)


def elections(result: Result) -> float:
    """Return how many leaders were elected during the partition."""
    return _elected(result, *_partition(result))


def late_elections(result: Result) -> float:
    """Return how many leaders were elected in its second half."""
    begun_ns, ended_ns = _partition(result)
    return _elected(result, (begun_ns + ended_ns) // 2, ended_ns)


def _elected(result: Result, from_ns: int, to_ns: int) -> float:
    return float(sum(type(r) is BecameLeader and from_ns <= r.at_ns < to_ns for r in result.records))


def _partition(result: Result) -> tuple[int, int]:
    """Return when the last partition began and when it ended."""
    begun = [r for r in result.records if type(r) is FaultStarted and r.action == "partition"]
    ended = (r.at_ns for r in result.records if type(r) is FaultEnded and r.fault == begun[-1].fault)
    return begun[-1].at_ns, next(ended, result.records[-1].at_ns)


# After each fault -----------------------------------------------------------------------------------

Numbers = tuple[float | None, ...]


@dataclass(frozen=True, slots=True)
class Episode:
    """Everything from one fault to the next; `leader` led when it came.

    `led_ms` is the election time after the fault as users see it, or None if there is none.
    """

    leader: str
    fault_ns: int
    records: Sequence[Record]
    led_ms: float | None

    @property
    def stepped_down_ms(self) -> float | None:
        """How long after the fault the old leader no longer thought that it leads."""
        return self._after(
            r.at_ns for r in self.records if type(r) is LostLeadership and r.node == self.leader
        )

    def _after(self, times_ns: Iterable[int]) -> float | None:
        return next(((at_ns - self.fault_ns) / MS for at_ns in times_ns), None)


def trials(result: Result) -> list[Episode]:
    """Return the trials of a run, which follow each other in one world; none before somebody led.

    Processes live on and keep the phases of their ticks, or start again. So the trials of a run resemble
    each other, and runs differ: as it was when real systems were measured.
    """
    records = result.records
    starts = [number for number, record in enumerate(records) if type(record) is FaultStarted]
    found = []
    leader, seen = "", 0
    for start, stop in pairwise([*starts, len(records)]):
        leader = next((r.node for r in reversed(records[seen:start]) if type(r) is BecameLeader), leader)
        seen = start
        if leader:
            changes = (each for each in result.metrics.facts.leader_changes if each.fault is records[start])
            election = next((change.election for change in changes), None)
            led_ms = election.value * 1000 if election and not election.censored else None
            found.append(Episode(leader, records[start].at_ns, records[start + 1 : stop], led_ms))
    return found


def leader_ms(result: Result) -> Numbers:
    """Return the election time after each fault."""
    return tuple(trial.led_ms for trial in trials(result))


def last_leader_ms(result: Result) -> float | None:
    """Return the same for the newest fault after which another node led."""
    return next((led_ms for led_ms in reversed(leader_ms(result)) if led_ms is not None), None)


def step_down_ms(result: Result) -> Numbers:
    """Return how long after each fault the old leader no longer thought that it leads."""
    return tuple(trial.stepped_down_ms for trial in trials(result))


def overlap_ms(result: Result) -> Numbers:
    """Return for how long two leaders overlapped after each fault."""
    pairs = ((trial.led_ms, trial.stepped_down_ms) for trial in trials(result))
    return tuple(None if led is None or down is None else max(0.0, down - led) for led, down in pairs)


def several_campaigns_share(result: Result) -> Numbers:
    """Return 1 for each fault after which it took more than one campaign to replace the leader, else 0."""
    return tuple(
        None if trial.led_ms is None else float(_campaigns(trial, trial.led_ms) > 1)
        for trial in trials(result)
    )


def _campaigns(trial: Episode, led_ms: float) -> int:
    """Return how many campaigns there were, of others than the old leader, until another one led."""
    others = (r for r in trial.records if type(r) is Campaigned and r.node != trial.leader)
    return sum((r.at_ns - trial.fault_ns) / MS <= led_ms for r in others)


def acknowledged_writes(result: Result) -> Numbers:
    """Return how many writes that were begun during each fault the old leader acknowledged before its end.

    The run must have kept its operations. None if nothing was written on its side: then every write was
    acknowledged by somebody else.
    """
    writes = [each for each in result.details if type(each) is Operation and each.command[0] == "put"]
    return tuple(_acknowledged(writes, trial) for trial in trials(result))


def _acknowledged(writes: Sequence[Operation], trial: Episode) -> float | None:
    ended_ns = next((r.at_ns for r in trial.records if type(r) is FaultEnded), math.inf)
    late = [each for each in writes if trial.fault_ns <= each.at_ns < ended_ns]
    if all(each.node not in ("", trial.leader) for each in late):
        return None
    return float(sum(each.node == trial.leader and each.completed_at_ns < ended_ns for each in late))


# Stale reads ----------------------------------------------------------------------------------------


def stale_read_share(result: Result) -> float:
    """Return 1 if a client read what had certainly been overwritten before, else 0.

    The run must have kept its operations. A read is stale if a write was acknowledged before the read was
    invoked, and was itself invoked after every write of the value read had been acknowledged. That is
    no linearizable history, whatever the rest of it; the converse does not hold.
    """
    operations = [record for record in result.details if type(record) is Operation]
    keys = dict.fromkeys(operation.command[1] for operation in operations)
    return float(any(_stale([each for each in operations if each.command[1] == key]) for key in keys))


def _stale(operations: list[Operation]) -> bool:
    writes = [each for each in operations if each.command[0] == "put"]
    over_ns: dict[object, float] = {None: -1.0}  # when the last write of a value was surely over
    for write in writes:
        value = write.command[2]
        over_ns[value] = max(over_ns.get(value, -1.0), _end(write))
    done = sorted((write.completed_at_ns, write.at_ns) for write in writes if write.outcome == "ok")
    newest = [-math.inf, *accumulate((begun for _, begun in done), max)]
    reads = (each for each in operations if each.command[0] == "get" and each.outcome == "ok")
    return any(
        newest[bisect_left(done, (read.at_ns, -1))] > over_ns.get(read.value, math.inf) for read in reads
    )


def _end(write: Operation) -> float:
    """Return when a write was over; one of which nobody knows what became may take effect at any time."""
    if write.outcome == "fail":
        return -1.0
    return write.completed_at_ns if write.outcome == "ok" else math.inf


# The results of the demo -------------------------------------------------------------------------------


def availability_share(result: Result) -> float:
    """Return the metric `availability`."""
    return _read_metric(result, "availability")


def election_ms(result: Result) -> float:
    """Return the metric `election_time`, which is infinite if nobody was elected."""
    return (
        math.inf if result.metrics["election_time"] is None else 1000 * _read_metric(result, "election_time")
    )


def split_brain_ms(result: Result) -> float:
    """Return for how long two nodes led at once."""
    return 1000 * _read_metric(result, "split_brain_time")


def split_brain_share(result: Result) -> float:
    """Return 1 if two nodes ever led at once, else 0."""
    return float(_read_metric(result, "split_brain_incidents") > 0)


def _read_metric(result: Result, name: str) -> float:
    value = result.metrics[name]
    assert value is not None, f"the run has no {name}"
    return value
