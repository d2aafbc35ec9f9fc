"""Which node thought when that it leads, and the incidents of split brain that follow from it.

Their kinds are the keys of `sim.metrics.SPLIT_BRAIN`.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

from analysis.measures.state_history import causes_at
from sim.trace.records import LOST_STATE, Crashed, EffectJudged, Followed, Led, Record, Violated


@dataclass(frozen=True, slots=True)
class Leadership:
    """One maximal interval in which `node` thought that it leads in the term `term`.

    ended_by: "crash"; "new term" if it went on in another term; "end" of the run; otherwise the reason that
    the protocol gave.
    """

    node: str
    term: int
    from_ns: int
    to_ns: int
    ended_by: str

    @property
    def duration_ns(self) -> int:
        """How long it lasted."""
        return self.to_ns - self.from_ns


def leaderships(records: Sequence[Record]) -> list[Leadership]:
    """Return the leaderships of a run in order of their beginning.

    A crash ends a leadership. A pause does not: the process may wake up in mid-step. A leadership that
    begins and ends at one instant is listed with length 0, since its term was won.
    """
    book = _Book()
    for record in records:
        kind = type(record)
        if kind is Led:
            book.begin(record)
        elif kind is Followed:
            book.end(record.node, record.at_ns, record.reason)
        elif kind is Crashed:
            book.crash(record)
    for node in list(book.open):
        book.end(node, records[-1].at_ns, "end")
    return sorted(book.closed, key=lambda found: (found.from_ns, found.term, found.node))


class _Book:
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
        # Before a crash there is often a Followed at the same instant.
        for i in range(len(self.closed) - 1, -1, -1):
            if self.closed[i].to_ns != record.at_ns:
                break
            if self.closed[i].node == record.node:
                self.closed[i] = replace(self.closed[i], ended_by="crash")


# Split brain -------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Incident:
    """One incident of split brain. One that happened at an instant has from_ns = to_ns.

    `nodes` and `terms` belong together; lost state has no terms. `detail` says what else is known.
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
        """How long it lasted."""
        return self.to_ns - self.from_ns


def incidents(records: Sequence[Record], led: Sequence[Leadership] | None = None) -> list[Incident]:
    """Return all incidents in order of their beginning, with the cause of each (see `causes_at`).

    A stale write has the cause of the overlap in which its leader took part, if there was one. `led` are
    the leaderships of the records, if they are known already.
    """
    led = leaderships(records) if led is None else led
    found = [*overlaps(led), *same_terms(led), *stale_writes(records), *lost_writes(records)]
    found.sort(key=lambda incident: incident.from_ns)
    causes = causes_at(records, [incident.from_ns for incident in found])
    deposed: dict[tuple[str, int], str] = {}
    for i, (incident, cause) in enumerate(zip(found, causes, strict=True)):
        leaders = list(zip(incident.nodes, incident.terms, strict=False))
        if incident.kind == "overlap":
            deposed |= dict.fromkeys(leaders, cause)
        elif incident.kind == "stale_write":
            cause = deposed.get(leaders[0], cause)
        found[i] = replace(incident, cause=cause)
    return found


def overlaps(led: Sequence[Leadership]) -> list[Incident]:
    """Return each maximal interval in which nodes thought that they lead, in different terms.

    Raft allows it: an old leader goes on until it hears of the new one. `nodes` and `terms` are those of all
    leaders of the interval, in order of term.
    """
    led = [one for one in led if one.from_ns < one.to_ns]
    if not _overlap(led):
        return []
    found: list[Incident] = []
    edges = sorted({at_ns for one in led for at_ns in (one.from_ns, one.to_ns)})
    leading: list[Leadership] = []
    waiting = list(reversed(led))
    open_since, involved = -1, dict[Leadership, None]()
    for at_ns in edges:
        leading = [one for one in leading if one.to_ns > at_ns]
        while waiting and waiting[-1].from_ns == at_ns:
            leading.append(waiting.pop())
        if len({one.term for one in leading}) > 1:
            open_since = at_ns if open_since < 0 else open_since
            involved |= dict.fromkeys(leading)
        elif open_since >= 0:
            found.append(_incident("overlap", open_since, at_ns, involved))
            open_since, involved = -1, {}
    return found


def _overlap(led: Sequence[Leadership]) -> bool:
    busy_until = -1
    for one in led:
        if one.from_ns < busy_until:
            return True
        busy_until = max(busy_until, one.to_ns)
    return False


def same_terms(led: Sequence[Leadership]) -> list[Incident]:
    """Return one incident for each term in which two or more nodes led, at once or not.

    It lasts from when the second node begins to lead in that term until no node ever leads in it again.
    """
    by_term: dict[int, list[Leadership]] = {}
    for one in led:
        by_term.setdefault(one.term, []).append(one)
    found: list[Incident] = []
    for together in by_term.values():
        second = next((one for one in together if one.node != together[0].node), None)
        if second is not None:
            to_ns = max(one.to_ns for one in together)
            found.append(_incident("same_term", second.from_ns, to_ns, together))
    return found


def _incident(kind: str, from_ns: int, to_ns: int, involved: Iterable[Leadership]) -> Incident:
    pairs = sorted({(one.term, one.node) for one in involved})
    return Incident(kind, from_ns, to_ns, tuple(n for _, n in pairs), tuple(e for e, _ in pairs))


def stale_writes(records: Sequence[Record]) -> list[Incident]:
    """Return the stale writes: a resource accepted a write of a lower term than one before."""
    return [
        Incident(
            "stale_write", record.at_ns, record.at_ns, (record.node,), (record.term,),
            detail=f"{record.resource} had seen term {record.highest}",
        )
        for record in records
        if type(record) is EffectJudged and record.accepted and record.term < record.highest
    ]  # fmt: skip


def lost_writes(records: Sequence[Record]) -> list[Incident]:
    """Return each violation of a property in `LOST_STATE`, also one after an assumption was broken."""
    return [
        Incident(
            "lost_write", record.at_ns, record.at_ns, record.nodes, (),
            detail=f"{record.property}: {record.evidence}",
        )
        for record in records
        if type(record) is Violated and record.property in LOST_STATE
    ]  # fmt: skip
