"""Divide a leader change into phases.

Ongaro's dissertation (§9.4) measures "from when the old leader crashed until the other servers received the
new leader's first heartbeat", which is `announced` here.
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterator, Sequence
from operator import attrgetter
from typing import NamedTuple

from analysis.measures.succession import Leader
from analysis.measures.timeline import Timeline
from protocols.common.quorum import majority
from sim.trace.records import BecameLeader, Campaigned, FirstAnswerReceived, LeaderKnown, Record, get_start


class Phases(NamedTuple):
    """The phases of one election. `analysis.measures.columns` describes the durations.

    With the blocked time, the first four add up to the election time.
    In a protocol without candidates, all of it is detection.
    `campaigned_ns` is the time at which the winner became a candidate.
    """

    detection_ns: int | None = None
    failed_rounds_ns: int | None = None
    candidacy_ns: int | None = None
    votes_ns: int | None = None
    announced_ns: int | None = None
    answered_ns: int | None = None
    campaigned_ns: int | None = None


class Campaigns:
    """The candidacies, announcements and first answers of a run, each in time order."""

    def __init__(self, records: Sequence[Record], timeline: Timeline) -> None:
        self._timeline = timeline
        self._campaigned = [record for record in records if type(record) is Campaigned]
        self._answered = [record for record in records if type(record) is FirstAnswerReceived]
        self._announced = list(_announcements(records))
        self._candidacy_ns = {(r.node, r.term): r.at_ns for r in reversed(self._campaigned)}
        self._first_in_term_ns = {r.term: r.at_ns for r in reversed(self._campaigned)}

    def phases(self, failed_ns: int, old: Leader, new: Leader) -> Phases:
        """Return the phases of the election in which `new` replaced `old`."""
        elapsed_ns = self._timeline.electable_ns
        elected_ns = new.since_ns
        announced_ns = answered_ns = None
        if (new.node, new.term) != (old.node, old.term):  # both are recorded only once for each term
            announced_ns = _delay(self._announced, failed_ns, new.term)
            answered_ns = _delay(self._answered, failed_ns, new.term)
        winning_ns = self._candidacy_ns.get((new.node, new.term))
        if winning_ns is None or not old.since_ns <= winning_ns <= elected_ns:
            return Phases(
                elapsed_ns(failed_ns, elected_ns), announced_ns=announced_ns, answered_ns=answered_ns
            )
        # A candidacy may have begun before the leader failed.
        winning_ns = max(winning_ns, failed_ns)
        first_ns = min(winning_ns, failed_ns + (_delay(self._campaigned, failed_ns, old.term + 1) or 0))
        last_round_ns = max(first_ns, min(winning_ns, self._first_in_term_ns[new.term]))
        return Phases(
            detection_ns=elapsed_ns(failed_ns, first_ns),
            failed_rounds_ns=elapsed_ns(first_ns, last_round_ns),
            candidacy_ns=elapsed_ns(last_round_ns, winning_ns),
            votes_ns=elapsed_ns(winning_ns, elected_ns),
            announced_ns=announced_ns,
            answered_ns=answered_ns,
            campaigned_ns=winning_ns,
        )


def _announcements(records: Sequence[Record]) -> Iterator[BecameLeader | LeaderKnown]:
    """Yield each event with which a majority of the contenders came to know a leader."""
    contenders = set(get_start(records).contenders)
    informed: defaultdict[tuple[str, int], set[str]] = defaultdict(set)
    needed = majority(len(contenders))
    for record in records:
        if isinstance(record, (BecameLeader, LeaderKnown)) and record.node in contenders:
            leader = record.node if isinstance(record, BecameLeader) else record.leader
            nodes = informed[leader, record.term]
            if record.node not in nodes:
                nodes.add(record.node)
                if len(nodes) == needed:
                    yield record


def _delay(
    events: Sequence[BecameLeader | LeaderKnown | FirstAnswerReceived | Campaigned], since_ns: int, term: int
) -> int | None:
    """Return the time from `since_ns` to the next event whose term is at least `term`, if there is one."""
    first = bisect_left(events, since_ns, key=attrgetter("at_ns"))
    later = (events[index] for index in range(first, len(events)))
    return next((event.at_ns - since_ns for event in later if event.term >= term), None)
