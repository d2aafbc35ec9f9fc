"""Find the elections of a run, and measure each by four definitions and by phase.

There is an election at the start of the run, and one for each transition to a new leadership (see
`analysis.measures.outages`). It is dated from when the old leader lost contact with a majority, stopped being
effective or was challenged by the winner, whichever came first.

Ongaro's dissertation (§9.4) measures "from when the old leader crashed until the other servers received the
new leader's first heartbeat" (announced). Omni-Paxos (EuroSys 2023) measures the gap between decided
proposals (served).
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from operator import attrgetter

from analysis.measures.outages import Transition
from analysis.measures.state_history import started
from analysis.measures.timeline import Timeline
from sim.trace.records import Answered, Campaigned, LeaderKnown, Led, Record

ELECTED = {
    "elected": "until a new leader was elected",
    "announced": "until a majority of the contenders knew the new leader",
    "served": "until a new leader was effective",
    "answered": "until a client saw the first success from the new leader",
}
"""The four points at which an election can be considered over. `Election` has `<name>_ns` for each."""
PHASES = {
    "detection": "from the fault to the first candidacy",
    "candidacy": "from the first candidacy to the winning one, including failed rounds",
    "votes": "from the winning candidacy until the winner considered itself leader",
    "first_service": "from the win until a new leader was effective",
}
"""The phases of an election, in order. `Election` has `<name>_ns` for each."""
_AT = attrgetter("at_ns")


@dataclass(frozen=True, slots=True)
class Election:
    """One election. All durations count from `fault_at_ns`, and are None if the run ended first.

    The attributes that are columns of the `elections` table are described in `analysis.measures.columns`.

    Attributes:
        announced_ns: Until a majority of all contenders, running or not, knew the same leader of `new_term`
            or a later term. The leader itself counts.
        served_ns: Until `serving_leader` was effective.
        answered_ns: Until a client saw a success from `new_term` or a later term.
        first_candidacy_ns: Until the first candidacy for a higher term.
        winning_candidacy_ns: Until the candidacy of `new_leader` for `new_term`, or 0 if it began earlier.
        last_round_began_ns: Until the first candidacy of any node for `new_term`.
        until_outage_ns: Until the old leader stopped being effective, or a successor was elected.
    """

    fault_at_ns: int
    cause: str
    old_leader: str
    old_term: int
    new_leader: str | None
    new_term: int | None
    serving_leader: str | None
    serving_term: int | None
    elected_ns: int | None
    announced_ns: int | None
    served_ns: int | None
    answered_ns: int | None
    end_ns: int
    first_candidacy_ns: int | None
    winning_candidacy_ns: int | None
    last_round_began_ns: int | None
    split_rounds: int
    until_outage_ns: int

    @property
    def not_recovered(self) -> bool:
        """Whether the run ended before a new leader was effective."""
        return self.served_ns is None

    @property
    def detection_ns(self) -> int | None:
        """From the fault to the first candidacy."""
        return self.first_candidacy_ns

    @property
    def candidacy_ns(self) -> int | None:
        """From the first candidacy to the one that won, failed rounds included."""
        return _difference(self.winning_candidacy_ns, self.first_candidacy_ns)

    @property
    def failed_rounds_ns(self) -> int | None:
        """The part of candidacy before any node was a candidate in the term that was won."""
        return _difference(self.last_round_began_ns, self.first_candidacy_ns)

    @property
    def last_round_ns(self) -> int | None:
        """The rest of candidacy. It is positive if the winner was not the first candidate in its term."""
        return _difference(self.winning_candidacy_ns, self.last_round_began_ns)

    @property
    def votes_ns(self) -> int | None:
        """From the winning candidacy until the winner considered itself leader."""
        return _difference(self.elected_ns, self.winning_candidacy_ns)

    @property
    def first_service_ns(self) -> int | None:
        """From the win to the first commit, which may be by a later leader if the winner failed first."""
        return _difference(self.served_ns, self.elected_ns)


def _difference(later: int | None, earlier: int | None) -> int | None:
    return None if later is None or earlier is None else later - earlier


def elections(records: Sequence[Record], line: Timeline, transitions: Sequence[Transition]) -> list[Election]:
    """Return the elections of a run in time order, starting with the initial one.

    If the first new leader fails before it has served, the election continues. `new_leader` is then the first
    winner, and `serving_leader` the one that served.
    """
    history = _History(records)
    to_ns, first, _ = line.changes[1] if len(line.changes) > 1 else (line.to_ns, None, 0)
    winner = next((record for record in records if type(record) is Led), None)
    initial = Transition(0, to_ns, "failover", None, "start", Led(0, "", 0), first, winner, 0, 0, 0)
    result, earliest_ns = [], 0
    for transition in (initial, *transitions):
        # An old leader that is effective again after its successor has failed was not elected.
        if transition.kind != "interruption" and not (
            transition.new and transition.new.at_ns < transition.old.at_ns
        ):
            result.append(history.election(transition, earliest_ns))
        earliest_ns = transition.to_ns
    return result


class _History:
    """The candidacies, winners, announcements and answers of a run, each in order of time."""

    __slots__ = (
        "announced", "answered", "campaigned", "candidacy_at_ns", "ended_at_ns", "first_in_term", "won",
    )  # fmt: skip

    def __init__(self, records: Sequence[Record]) -> None:
        self.ended_at_ns = records[-1].at_ns
        self.campaigned = [r for r in records if type(r) is Campaigned]
        self.answered = [r for r in records if type(r) is Answered]
        self.candidacy_at_ns = {(r.node, r.term): r.at_ns for r in reversed(self.campaigned)}
        self.first_in_term = {r.term: r.at_ns for r in reversed(self.campaigned)}
        self.won = {r.term for r in records if type(r) is Led}
        self.announced = list(_announcements(records))

    def election(self, transition: Transition, earliest_ns: int) -> Election:
        """Measure the election of a transition. The old leader has been effective since `earliest_ns`."""
        old, winner, new, since = transition.old, transition.winner, transition.new, transition.quorum_lost_ns
        first = _first(self.campaigned, since, old.term + 1)
        winning = last_round = None
        if winner is not None:
            winning = self.candidacy_at_ns.get((winner.node, winner.term))
            if winning is None or not old.at_ns <= winning <= winner.at_ns:
                # The protocol has no candidacies, or the winner needed none.
                since, first, winning = min(since, winner.at_ns), None, None
            else:
                if since == transition.from_ns and (transition.fault is None or winner.at_ns <= since):
                    since = min(since, winner.at_ns, max(winning, earliest_ns))
                since = min(since, winner.at_ns)
                winning = max(winning, since)
                first = winning if first is None else min(first, winning)
                last_round = max(first, min(winning, self.first_in_term[winner.term]))
        new_term = None if winner is None else winner.term
        upto = bisect_right(self.campaigned, transition.to_ns, key=_AT)
        campaigns = self.campaigned[bisect_left(self.campaigned, since, key=_AT) : upto]
        return Election(
            fault_at_ns=since,
            cause=transition.cause,
            old_leader=old.node,
            old_term=old.term,
            new_leader=None if winner is None else winner.node,
            new_term=new_term,
            serving_leader=None if new is None else new.node,
            serving_term=None if new is None else new.term,
            elected_ns=None if winner is None else winner.at_ns - since,
            announced_ns=_difference(_first(self.announced, since, new_term), since),
            served_ns=None if new is None else transition.to_ns - since,
            answered_ns=_difference(_first(self.answered, since, new_term), since),
            end_ns=self.ended_at_ns - since,
            first_candidacy_ns=_difference(first, since),
            winning_candidacy_ns=_difference(winning, since),
            last_round_began_ns=_difference(last_round, since),
            split_rounds=len({c.term for c in campaigns if c.term > old.term} - self.won),
            until_outage_ns=min(transition.from_ns, winner.at_ns if winner else transition.to_ns) - since,
        )


def _announcements(records: Sequence[Record]) -> Iterable[LeaderKnown]:
    """Yield each event with which a majority of the contenders came to know a leader."""
    contenders = started(records).contenders
    majority = len(contenders) // 2 + 1
    informed: dict[tuple[str, int], set[str]] = {}
    for record in records:
        if type(record) in (Led, LeaderKnown) and record.node in contenders:
            leader = record.node if type(record) is Led else record.leader
            nodes = informed.setdefault((leader, record.term), set())
            before = len(nodes)
            nodes.add(record.node)
            if before < len(nodes) == majority:
                yield record


def _first(events: Sequence[Record], since_ns: int, term: int | None) -> int | None:
    """Return the time of the first event at or after `since_ns` whose term is at least `term`."""
    if term is None:
        return None
    start = bisect_left(events, since_ns, key=_AT)
    return next((events[i].at_ns for i in range(start, len(events)) if events[i].term >= term), None)
