"""Decides whether the client history of a run is linearizable, with one register for each key.

In general that is NP-complete. If all writes of a key have distinct values, however, each read names its
write, and no search is needed. Call a write and the reads of its value a *cluster*. In a linearization, the
operations of a cluster are adjacent, and the write comes first. So cluster A must come before cluster B if
any operation of A precedes any operation of B. The history of a key is linearizable if and only if:

1. every value that was read was written, and no read precedes its write;
2. no operation of a cluster precedes a read that found the key empty; and
3. no two clusters must each come before the other.

Longer cycles need no check. In a cycle, take the cluster whose first return is the earliest. Whatever must
come after another cluster of the cycle must come after this one too, and that includes its own predecessor.

One operation *precedes* another if it returned strictly before the other was called. Operations that only
touch are concurrent, because the trace does not say in which order the events of one instant happened. A
write with an unknown outcome precedes nothing: it may take effect at any time after its call, or never.

Source: Herlihy and Wing, "Linearizability" (TOPLAS 1990), whose theorem 1 allows checking each key alone;
Gibbons and Korach, "Testing shared memories" (SIAM Journal on Computing, 1997). The time between the first
return and the last call of a cluster is its *zone* in Golab, Li and Shah, "Analyzing consistency properties
for fun and profit" (PODC 2011).
"""

import math
from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from operator import attrgetter

from sim.trace.expectation import VIOLATION_PREFIX
from sim.trace.records import Operation, Record, Violated
from sim.trace.run_data import Run

PROPERTY = "linearizability"
METRIC = f"{VIOLATION_PREFIX}{PROPERTY}"
"""A scenario that names this metric under `expect:` has its client history checked."""


@dataclass(frozen=True, slots=True)
class Linearizable:
    """The history is linearizable, and at least one read in it returned."""


@dataclass(frozen=True, slots=True)
class NotLinearizable:
    """The history is not linearizable.

    Attributes:
        operations: The operations that contradict each other, all of one key.
        contradiction: A clause that says how they do.
    """

    operations: tuple[Operation, ...]
    contradiction: str

    @property
    def at_ns(self) -> int:
        """When the last of the successful operations returned."""
        return max(operation.completed_at_ns for operation in self.operations if operation.outcome == "ok")

    @property
    def evidence(self) -> str:
        """A sentence that names the operations."""
        return f"key {self.operations[0].command[1]!r} cannot be linearized: {self.contradiction}"


@dataclass(frozen=True, slots=True)
class Undecided:
    """The history is not of the kind that can be checked, or has nothing to check."""

    reason: str


Decision = Linearizable | NotLinearizable | Undecided


def check(details: Iterable[Record]) -> Decision:
    """Decide whether the client operations among the detailed records of a run are linearizable."""
    operations = [record for record in details if type(record) is Operation]
    if not operations:
        return Undecided("the trace has no client operations")
    # An operation that failed certainly had no effect.
    operations = [operation for operation in operations if operation.outcome != "fail"]
    if reason := _explain_unsupported(operations):
        return Undecided(reason)
    writes: defaultdict[Hashable, dict[Hashable, Operation]] = defaultdict(dict)  # by key and value
    reads: defaultdict[Hashable, list[Operation]] = defaultdict(list)  # by key
    for operation in operations:
        match operation.command:
            case ("put", key, value):
                writes[key][value] = operation
            case ("get", key) if operation.outcome == "ok":
                reads[key].append(operation)
    if not reads:
        return Undecided("no read returned, and writes alone are always linearizable")
    conflicts = [conflict for key in reads for conflict in _conflicts(writes[key], reads[key])]
    if conflicts:
        return min(conflicts, key=attrgetter("at_ns"))
    return Linearizable()


def record_violation(run: Run) -> None:
    """Check a run, and insert any violation into its records just before `RunEnded`."""
    if any(type(record) is Violated and record.property == PROPERTY for record in run.records):
        return  # a stale read has shown it during the run
    decision = check(run.details)
    if isinstance(decision, NotLinearizable):
        clients = tuple(dict.fromkeys(operation.client for operation in decision.operations))
        run.records.insert(-1, Violated(run.records[-1].at_ns, PROPERTY, clients, decision.evidence, ""))


def _explain_unsupported(operations: Iterable[Operation]) -> str:
    """Return why the operations are not just reads and writes of distinct values, or "" if they are."""
    written: set[tuple[Hashable, Hashable]] = set()
    for operation in operations:
        try:
            hash((operation.command, operation.value))
        except TypeError:
            return "a key or value is mutable, such as a list; use numbers or strings"
        match operation.command:
            case ("get", _):
                pass
            case ("put", key, None):
                return f"None was written to key {key!r}, which a read cannot tell from no write"
            case ("put", key, value):
                if (key, value) in written:
                    return f"{value!r} was written to key {key!r} twice; values must be distinct"
                written.add((key, value))
            case command:
                return f"only get and put can be checked, and a client sent {command!r}"
    return ""


# One key -----------------------------------------------------------------------------------------


def _return_ns(operation: Operation) -> float:
    """Return the time by which an operation had certainly taken effect."""
    return operation.completed_at_ns if operation.outcome == "ok" else math.inf


def _precedes(first: Operation, second: Operation) -> bool:
    return _return_ns(first) < second.at_ns


class _Cluster:
    """A write and the reads of its value. Its zone lies between `first_returned` and `last_called`."""

    def __init__(self, operations: Sequence[Operation]) -> None:
        self._operations = operations
        self.first_returned = min(operations, key=_return_ns)
        self.last_called = max(operations, key=attrgetter("at_ns"))

    def must_come_before(self, other: _Cluster) -> bool:
        """Return whether any of its operations precedes any of the other's."""
        return _precedes(self.first_returned, other.last_called)

    def first_after(self, other: _Cluster) -> Operation:
        """Return the first of its operations to show that the other cluster must come before it."""
        later = (operation for operation in self._operations if _precedes(other.first_returned, operation))
        return min(later, key=_return_ns)


def _conflicts(writes: dict[Hashable, Operation], reads: Sequence[Operation]) -> Iterator[NotLinearizable]:
    """Yield at least one conflict if the operations of a key break one of the three conditions."""
    by_value = {value: [write] for value, write in writes.items()}
    empty_reads = []
    for read in reads:
        if read.value is None:
            empty_reads.append(read)
        elif read.value not in writes:
            yield NotLinearizable(
                (read,), f"{_describe(read)}, but no write of that value can have taken effect"
            )
        elif _precedes(read, writes[read.value]):
            yield _in_wrong_order(read, writes[read.value])
        else:
            by_value[read.value].append(read)
    clusters = sorted(
        map(_Cluster, by_value.values()), key=lambda cluster: _return_ns(cluster.first_returned)
    )
    if not clusters:
        return
    for read in empty_reads:
        if _precedes(clusters[0].first_returned, read):
            yield _in_wrong_order(clusters[0].first_returned, read)
    yield from _cycles(clusters)


def _cycles(clusters: Sequence[_Cluster]) -> Iterator[NotLinearizable]:
    """Yield a conflict for some pairs of clusters that must each come before the other, if there are any.

    The clusters are sorted by their first return. It is enough to compare each with one earlier cluster, the
    one with the latest call. If it conflicts with another earlier cluster but not with that one, then those
    two conflict with each other, and a conflict has been found already.
    """
    latest = clusters[0]
    for cluster in clusters[1:]:
        if latest.must_come_before(cluster) and cluster.must_come_before(latest):
            yield _in_both_orders(latest, cluster)
        if cluster.last_called.at_ns > latest.last_called.at_ns:
            latest = cluster


# Evidence ----------------------------------------------------------------------------------------


def _in_wrong_order(*operations: Operation) -> NotLinearizable:
    """Return the conflict of operations each of which precedes the next."""
    return NotLinearizable(operations, _in_sequence(*operations))


def _in_both_orders(old: _Cluster, new: _Cluster) -> NotLinearizable:
    """Return the conflict of two clusters that must each come before the other."""
    old_then_new = old.first_returned, new.first_after(old)
    new_then_old = new.first_returned, old.first_after(new)
    if old_then_new[1] is new_then_old[0]:  # as in an ordinary stale read
        return _in_wrong_order(old.first_returned, *new_then_old)
    contradiction = f"{_in_sequence(*old_then_new)}; but {_in_sequence(*new_then_old)}"
    return NotLinearizable((*old_then_new, *new_then_old), contradiction)


def _in_sequence(*operations: Operation) -> str:
    return ", then ".join(map(_describe, operations))


def _describe(operation: Operation) -> str:
    if operation.command[0] == "put":
        action = f"wrote {operation.command[2]!r}"
    elif operation.value is None:
        action = "found no value"
    else:
        action = f"read {operation.value!r}"
    called = f"{operation.at_ns / 1e9:.6f} s"
    if operation.outcome == "ok":
        return f"{operation.client} {action} ({called} to {operation.completed_at_ns / 1e9:.6f} s)"
    return f"{operation.client} {action} (from {called}, outcome unknown)"
