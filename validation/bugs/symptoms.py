"""What each bug looks like in a run, so that a scenario which fails for another reason does not count.

The docstring of each symptom is shown on the page.
"""

from collections.abc import Sequence
from math import inf
from typing import NamedTuple

from protocols.api import SECOND
from sim.trace.records import BecameLeader, FaultEnded, FaultStarted, LostLeadership, Record

NONVOTER = "n4"


class Leadership(NamedTuple):
    """When a node considered itself leader, in seconds. `end` is infinite if it did until the run ended."""

    node: str
    start: float
    end: float = inf


class History(NamedTuple):
    """The leaderships of a run, and the last times at which a fault started and ended, in seconds."""

    leaderships: list[Leadership]
    struck: float
    healed: float = inf

    @classmethod
    def of(cls, records: Sequence[Record]) -> History:
        """Read the records of a run."""
        leaderships: list[Leadership] = []
        current: dict[str, int] = {}
        struck = healed = inf
        for record in records:
            now = record.at_ns / SECOND
            match record:
                case BecameLeader():
                    current[record.node] = len(leaderships)
                    leaderships.append(Leadership(record.node, now))
                case LostLeadership():
                    index = current.pop(record.node)
                    leaderships[index] = leaderships[index]._replace(end=now)
                case FaultStarted():
                    struck = now
                case FaultEnded():
                    healed = now
        return cls(leaderships, struck, healed)

    @property
    def successors(self) -> list[Leadership]:
        """The leaderships that began after the last fault did."""
        return [each for each in self.leaderships if each.start > self.struck]

    def leaders(self, start: float, end: float) -> list[Leadership]:
        """Return the leaderships that overlap a period."""
        return [each for each in self.leaderships if each.start < end and each.end > start]


def two_successors(run: History) -> bool:
    """Two replicas that were both elected after the pause began lead together for over 9 s."""
    if len(run.successors) < 2:
        return False
    first, second = run.successors[:2]
    return min(first.end, second.end) - second.start > 9


def waits_for_expiry(run: History) -> bool:
    """The successor is elected more than 14 s after SIGTERM, which is when the Lease expires."""
    return bool(run.successors) and run.successors[0].start > run.struck + 14


def never_elects(run: History) -> bool:
    """There were leaders before, but there is none from the return of n3 until the run ends."""
    return bool(run.leaderships) and run.healed < inf and not run.leaders(run.healed, inf)


def no_successor(run: History) -> bool:
    """Two of three nodes are healthy and connected, and neither leads in the 10 s after the crash."""
    return bool(run.leaderships) and run.struck < inf and not run.leaders(run.struck, run.struck + 10)


def elects_late(run: History) -> bool:
    """No node leads in the 10 s after n1 has restarted, which are at least five election timeouts."""
    return bool(run.leaderships) and run.healed < inf and not run.leaders(run.healed, run.healed + 10)


def deposed_on_return(run: History) -> bool:
    """The leader outlasts the node's absence, and steps down after the node has returned."""
    return any(each.start < run.healed < each.end < inf for each in run.leaderships)


def never_steps_down(run: History) -> bool:
    """The majority elects a successor, and the old leader still leads when the run ends."""
    return bool(run.successors) and any(each.end == inf for each in run.leaders(0, run.struck))


def nonvoter_leads(run: History) -> bool:
    """The next leader is the node without a vote."""
    return bool(run.successors) and run.successors[0].node == NONVOTER
