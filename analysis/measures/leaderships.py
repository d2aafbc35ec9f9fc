"""Find the intervals in which each node considered itself leader."""

from collections.abc import Sequence
from dataclasses import dataclass

from sim.trace.records import BecameLeader, Crashed, LostLeadership, Record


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


def find_leaderships(records: Sequence[Record]) -> list[Leadership]:
    """Return the leaderships of a run, ordered by their start.

    A crash ends a leadership. A pause does not, because the process may resume in the middle of an action. A
    leadership that starts and ends at the same instant is included, since its term was won.
    """
    # A leader that crashes often steps down first, at the same instant.
    crashes = {(record.node, record.at_ns) for record in records if type(record) is Crashed}
    current: dict[str, BecameLeader] = {}
    found = []
    for record in records:
        if not isinstance(record, (BecameLeader, LostLeadership, Crashed)):
            continue
        node = record.node
        led = current.get(node)
        if led and not (type(record) is BecameLeader and record.term == led.term):
            reason = record.reason if type(record) is LostLeadership else "new term"
            ended_by = "crash" if (node, record.at_ns) in crashes else reason
            found.append(Leadership(led.node, led.term, led.at_ns, record.at_ns, ended_by))
            del current[node]
        if type(record) is BecameLeader:
            current.setdefault(node, record)
    found += [Leadership(led.node, led.term, led.at_ns, records[-1].at_ns, "end") for led in current.values()]
    return sorted(found, key=lambda leadership: (leadership.from_ns, leadership.term, leadership.node))
