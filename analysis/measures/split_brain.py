"""Find when each node considered itself leader, and the split-brain incidents that follow from that.

The public function `incidents` in `analysis.tables.per_run` defines the four kinds of incident.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

from analysis.measures.state_history import causes_at
from sim.trace.records import LOST_STATE, Crashed, Followed, Led, Record, Violated, WriteJudged


@dataclass(frozen=True, slots=True)
class Leadership:
    """A maximal interval in which `node` considered itself leader in `term`.

    `ended_by` is "crash", "new term" if the node continued as leader of another term, "end" if the run ended,
    or the reason that the protocol gave for stepping down.
    """

    node: str
    term: int
    from_ns: int
    to_ns: int
    ended_by: str

    @property
    def duration_ns(self) -> int:
        """The duration of the leadership."""
        return self.to_ns - self.from_ns


def leaderships(records: Sequence[Record]) -> list[Leadership]:
    """Return the leaderships of a run, ordered by their start.

    A crash ends a leadership. A pause does not, because the process may resume in the middle of an action. A
    leadership that starts and ends at the same instant is included, since its term was won.
    """
    tracker = _LeadershipTracker()
    for record in records:
        kind = type(record)
        if kind is Led:
            tracker.begin(record)
        elif kind is Followed:
            tracker.end(record.node, record.at_ns, record.reason)
        elif kind is Crashed:
            tracker.crash(record)
    for node in list(tracker.open):
        tracker.end(node, records[-1].at_ns, "end")
    return sorted(
        tracker.closed, key=lambda leadership: (leadership.from_ns, leadership.term, leadership.node)
    )


class _LeadershipTracker:
    __slots__ = ("closed", "open")

    def __init__(self) -> None:
        self.open: dict[str, Led] = {}
        self.closed: list[Leadership] = []

    def begin(self, led: Led) -> None:
        before = self.open.get(led.node)
        if before is None or before.term != led.term:
            self.end(led.node, led.at_ns, "new term")
            self.open[led.node] = led

    def end(self, node: str, at_ns: int, reason: str) -> None:
        led = self.open.pop(node, None)
        if led is not None:
            self.closed.append(Leadership(node, led.term, led.at_ns, at_ns, reason))

    def crash(self, record: Crashed) -> None:
        self.end(record.node, record.at_ns, "crash")
        # A crash often comes right after a Followed at the same instant, which has closed the leadership.
        for i in range(len(self.closed) - 1, -1, -1):
            if self.closed[i].to_ns != record.at_ns:
                break
            if self.closed[i].node == record.node:
                self.closed[i] = replace(self.closed[i], ended_by="crash")


# Split brain -------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Incident:
    """A split-brain incident. An instantaneous one has `from_ns == to_ns`.

    `terms` has the term of each of `nodes`, and is empty for a lost write. `detail` has further evidence.
    """

    kind: str
    from_ns: int
    to_ns: int
    nodes: tuple[str, ...]
    terms: tuple[int, ...]
    cause: str = ""
    detail: str = ""

    @property
    def duration_ns(self) -> int:
        """The duration of the incident."""
        return self.to_ns - self.from_ns


def incidents(records: Sequence[Record], led: Sequence[Leadership] | None = None) -> list[Incident]:
    """Return all incidents, ordered by their start, each with its cause (see `causes_at`).

    A stale write takes the cause of the overlap that its leader was part of, if any. Pass the leaderships as
    `led` to avoid recomputing them.
    """
    led = leaderships(records) if led is None else led
    result = [*overlaps(led), *same_terms(led), *stale_writes(records), *lost_writes(records)]
    result.sort(key=lambda incident: incident.from_ns)
    causes = causes_at(records, [incident.from_ns for incident in result])
    deposed: dict[tuple[str, int], str] = {}
    for i, (incident, cause) in enumerate(zip(result, causes, strict=True)):
        leaders = list(zip(incident.nodes, incident.terms, strict=False))
        if incident.kind == "overlap":
            deposed |= dict.fromkeys(leaders, cause)
        elif incident.kind == "stale_write":
            cause = deposed.get(leaders[0], cause)
        result[i] = replace(incident, cause=cause)
    return result


def overlaps(led: Sequence[Leadership]) -> list[Incident]:
    """Return each maximal interval in which several nodes considered themselves leader in different terms.

    Raft allows this: an old leader continues until it hears of the new one. `nodes` and `terms` list all
    leaders during the interval, ordered by term.
    """
    led = [leadership for leadership in led if leadership.from_ns < leadership.to_ns]
    if not _overlap(led):
        return []
    result: list[Incident] = []
    edges = sorted({at_ns for leadership in led for at_ns in (leadership.from_ns, leadership.to_ns)})
    leading: list[Leadership] = []
    waiting = list(reversed(led))
    open_since, involved = -1, dict[Leadership, None]()
    for at_ns in edges:
        leading = [leadership for leadership in leading if leadership.to_ns > at_ns]
        while waiting and waiting[-1].from_ns == at_ns:
            leading.append(waiting.pop())
        if len({leadership.term for leadership in leading}) > 1:
            open_since = at_ns if open_since < 0 else open_since
            involved |= dict.fromkeys(leading)
        elif open_since >= 0:
            result.append(_incident("overlap", open_since, at_ns, involved))
            open_since, involved = -1, {}
    return result


def _overlap(led: Sequence[Leadership]) -> bool:
    busy_until = -1
    for leadership in led:
        if leadership.from_ns < busy_until:
            return True
        busy_until = max(busy_until, leadership.to_ns)
    return False


def same_terms(led: Sequence[Leadership]) -> list[Incident]:
    """Return one incident for each term with two or more leaders, simultaneous or not.

    The incident starts with the second node's leadership and ends with the last leadership in that term.
    """
    by_term: dict[int, list[Leadership]] = {}
    for leadership in led:
        by_term.setdefault(leadership.term, []).append(leadership)
    result: list[Incident] = []
    for in_term in by_term.values():
        second = next((leadership for leadership in in_term if leadership.node != in_term[0].node), None)
        if second is not None:
            to_ns = max(leadership.to_ns for leadership in in_term)
            result.append(_incident("same_term", second.from_ns, to_ns, in_term))
    return result


def _incident(kind: str, from_ns: int, to_ns: int, involved: Iterable[Leadership]) -> Incident:
    pairs = sorted({(leadership.term, leadership.node) for leadership in involved})
    return Incident(kind, from_ns, to_ns, tuple(n for _, n in pairs), tuple(e for e, _ in pairs))


def stale_writes(records: Sequence[Record]) -> list[Incident]:
    """Return the writes that a resource accepted although it had already seen a higher term."""
    return [
        Incident(
            "stale_write", record.at_ns, record.at_ns, (record.node,), (record.term,),
            detail=f"{record.resource} had seen term {record.highest}",
        )
        for record in records
        if type(record) is WriteJudged and record.accepted and record.term < record.highest
    ]  # fmt: skip


def lost_writes(records: Sequence[Record]) -> list[Incident]:
    """Return each violation of a property in `LOST_STATE`, even after an assumption was broken."""
    return [
        Incident(
            "lost_write", record.at_ns, record.at_ns, record.nodes, (),
            detail=f"{record.property}: {record.evidence}",
        )
        for record in records
        if type(record) is Violated and record.property in LOST_STATE
    ]  # fmt: skip
