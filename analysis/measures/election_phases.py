"""Find the elections of a run, and measure each by four definitions and by phase.

An election starts when a new leader is needed. The *old leader* is the node that the previous election
brought into service. A new leader is needed when the old one:

- crashes ("crash") or is paused ("pause");
- is partitioned from a majority of the servers, or from a service that has one ("partition");
- loses its majority because too many servers fail ("quorum").

A new leader is also needed when the old one steps down, or another node becomes leader in a higher term. The
cause is then the action of another active fault on the old leader (such as "disk"), "partition" if some of
its links are cut, or else "unforced". An election ends when a leader has served. It is *averted* if the old
leader recovers before a new one is elected, for example because its lease outlasts the fault.

Ongaro's dissertation (§9.4) measures "from when the old leader crashed until the other servers received the
new leader's first heartbeat" (announced). Omni-Paxos (EuroSys 2023) measures the gap between decided
proposals (served).
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from operator import attrgetter

from analysis.measures.state_history import ActiveFaults, instants, started
from sim.trace.cluster_state import State
from sim.trace.records import Answered, Campaigned, Crashed, LeaderKnown, Led, Record, Served

ELECTED = {
    "elected": "until a running node considered itself leader in a higher term",
    "announced": "until a majority of the contenders knew the new leader",
    "served": "until the new leader committed its first command",
    "answered": "until a client saw the first success from the new leader",
}
"""The four points at which an election can be considered over. `Election` has `<name>_ns` for each."""
PHASES = {
    "detection": "from the fault to the first candidacy",
    "candidacy": "from the first candidacy to the winning one, including failed rounds",
    "votes": "from the winning candidacy until the winner considered itself leader",
    "first_service": "from the win to the first commit",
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
        served_ns: Until `serving_leader`, a leader of `new_term` or a later term, committed a command.
        answered_ns: Until a client saw a success from `new_term` or a later term.
        first_candidacy_ns: Until the first candidacy for a higher term.
        winning_candidacy_ns: Until the candidacy of `new_leader` for `new_term`, or 0 if it began earlier.
        last_round_began_ns: Until the first candidacy of any node for `new_term`.
        led_on_ns: Until the old leader stopped working. `Facts.elections` fills it in from the failovers.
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
    led_on_ns: int = 0

    @property
    def not_recovered(self) -> bool:
        """Whether the run ended before any node became leader in a higher term."""
        return self.elected_ns is None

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


def elections(records: Sequence[Record]) -> list[Election]:
    """Return the elections of a run in time order, starting with the initial one.

    If the first new leader fails before it has served, the election continues. `new_leader` is then the first
    winner, and `serving_leader` the one that served.

    Raises:
        ValueError: The records do not begin with RunStarted.
    """
    history = _History(records)
    return [history.election(progress) for progress in search_elections(records).elections]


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

    def election(self, progress: ElectionProgress) -> Election:
        since, new_term = progress.fault_at_ns, progress.new_term
        winning = self._winning(progress)
        first = self._first_candidacy(progress, winning)
        return Election(
            fault_at_ns=since,
            cause=progress.cause,
            old_leader=progress.old_leader,
            old_term=progress.old_term,
            new_leader=progress.new_leader,
            new_term=new_term,
            serving_leader=progress.serving_leader,
            serving_term=progress.serving_term,
            elected_ns=_difference(progress.elected_at_ns, since),
            announced_ns=_difference(_first(self.announced, since, new_term), since),
            served_ns=_difference(progress.served_at_ns, since),
            answered_ns=_difference(_first(self.answered, since, new_term), since),
            end_ns=self.ended_at_ns - since,
            first_candidacy_ns=_difference(first, since),
            winning_candidacy_ns=_difference(winning, since),
            last_round_began_ns=_difference(self._last_round_began(progress, first, winning), since),
            split_rounds=self._split_rounds(progress),
        )

    def _winning(self, progress: ElectionProgress) -> int | None:
        """Return when the winner became a candidate, or the time of the fault if that was earlier."""
        if progress.elected_at_ns is None or progress.new_leader is None or progress.new_term is None:
            return None
        at_ns = self.candidacy_at_ns.get((progress.new_leader, progress.new_term))
        if at_ns is None or at_ns > progress.elected_at_ns:
            return None
        return max(at_ns, progress.fault_at_ns)

    def _first_candidacy(self, progress: ElectionProgress, winning: int | None) -> int | None:
        first = _first(self.campaigned, progress.fault_at_ns, progress.old_term + 1)
        if winning is None:
            # The protocol has no candidacies, or the winner needed none.
            return None if progress.elected_at_ns is not None else first
        return winning if first is None else min(first, winning)

    def _last_round_began(
        self, progress: ElectionProgress, first: int | None, winning: int | None
    ) -> int | None:
        if first is None or winning is None:
            return None
        assert progress.new_term is not None
        return max(first, min(winning, self.first_in_term.get(progress.new_term, winning)))

    def _split_rounds(self, progress: ElectionProgress) -> int:
        to = self.ended_at_ns if progress.served_at_ns is None else progress.served_at_ns
        since = bisect_left(self.campaigned, progress.fault_at_ns, key=_AT)
        upto = bisect_left(self.campaigned, to + 1, key=_AT)
        tried = {c.term for c in self.campaigned[since:upto] if c.term > progress.old_term}
        return len(tried - self.won)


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


# The search --------------------------------------------------------------------------------------


@dataclass(slots=True)
class ElectionProgress:
    """The progress of one election during the search. Fields are None until their event has happened."""

    fault_at_ns: int
    cause: str
    old_leader: str  # "" at the start of the run
    old_term: int  # 0 at the start of the run
    new_leader: str | None = None
    new_term: int | None = None
    elected_at_ns: int | None = None
    serving_leader: str | None = None
    serving_term: int | None = None
    served_at_ns: int | None = None
    recovered_at_ns: int | None = None


@dataclass(frozen=True, slots=True)
class SearchResult:
    """The elections of a run in time order, and the number of averted ones."""

    elections: tuple[ElectionProgress, ...]
    averted: int


def search_elections(records: Sequence[Record]) -> SearchResult:
    """Find each time that a new leader was needed, including the start of the run.

    The old leader has recovered if it considers itself leader and has a quorum for one client timeout, or
    until the end of the run. The wait excludes a leader that resumes only to step down.
    """
    start = started(records)
    search = _Search(State.of(start), start.at_ns, start.client_timeout_ns)
    for at_ns, simultaneous in instants(records):
        changed = search.apply(simultaneous)
        while changed:
            changed = search.step(at_ns)
    return search.finish()


class _Search:
    """Replays the trace instant by instant. At any time there is either an open election or a leader."""

    __slots__ = (
        "averted", "candidacies", "client_timeout_ns", "crashed", "done", "faults", "leader", "open",
        "served", "since_ns", "state",
    )  # fmt: skip

    def __init__(self, state: State, at_ns: int, client_timeout_ns: int) -> None:
        self.state = state
        self.client_timeout_ns = client_timeout_ns
        self.done: list[ElectionProgress] = []
        self.averted = 0
        self.open: ElectionProgress | None = ElectionProgress(at_ns, "start", "", 0)
        self.leader = ("", 0)  # the node and its term
        self.since_ns = at_ns  # when it began to serve
        self.candidacies: dict[tuple[str, int], int] = {}
        self.faults = ActiveFaults()
        self.crashed: set[str] = set()  # at this instant
        self.served: list[Served] = []  # at this instant

    def apply(self, simultaneous: Sequence[Record]) -> bool:
        """Apply the events of one instant, and return whether any of them can matter to `step`."""
        self.crashed.clear()
        self.served.clear()
        changed = False
        for record in simultaneous:
            kind = type(record)
            if kind is Campaigned:
                self.candidacies.setdefault((record.node, record.term), record.at_ns)
            elif kind is Served:
                self.served.append(record)
            elif kind is Crashed:
                self.crashed.add(record.node)
            else:
                self.faults.apply(record)
            changed |= self.state.apply(record)
        return changed or bool(self.served)

    def step(self, at_ns: int) -> bool:
        """Make at most one state transition, and return whether there was one."""
        if self.open is None:
            return self._watch_leader(at_ns)
        if self.open.elected_at_ns is None:
            return self._await_new_leader(self.open, at_ns)
        return self._await_service(self.open, at_ns)

    def _watch_leader(self, at_ns: int) -> bool:
        node, term = self.leader
        highest = self.state.newest_leader()
        if not self._leads(node, term):
            # It may have crashed and started again at one instant.
            reason = "crash" if node in self.crashed else self.state.why_cannot_lead(node)
            self._open_election(at_ns, reason or self._fault_on(node))
        elif highest is not None and highest[0] > term:
            # The old leader was healthy, so the election is dated from the other node's candidacy.
            candidacy = self.candidacies.get((highest[1], highest[0]), at_ns)
            self._open_election(max(candidacy, self.since_ns), self._fault_on(node))
        else:
            return False
        return True

    def _leads(self, node: str, term: int) -> bool:
        return self.state.leader_terms.get(node) == term and self.state.has_quorum(node)

    def _fault_on(self, node: str) -> str:
        fault = self.faults.latest_on(node)
        if fault is not None:
            return fault.action
        return "partition" if self.state.has_cut_link(node) else "unforced"

    def _open_election(self, fault_at_ns: int, cause: str) -> None:
        self.open = ElectionProgress(fault_at_ns, cause, *self.leader)

    def _await_new_leader(self, progress: ElectionProgress, at_ns: int) -> bool:
        if (
            progress.recovered_at_ns is not None
            and at_ns - progress.recovered_at_ns >= self.client_timeout_ns
        ):
            return self._avert()
        highest = self.state.newest_leader()
        if highest is not None and highest[0] > progress.old_term:
            progress.elected_at_ns = at_ns
            progress.new_term, progress.new_leader = highest
            return True
        return self._await_recovery(progress, at_ns)

    def _await_recovery(self, progress: ElectionProgress, at_ns: int) -> bool:
        if self._leads(progress.old_leader, progress.old_term):
            if progress.recovered_at_ns is None:
                progress.recovered_at_ns = at_ns
        elif progress.recovered_at_ns is not None:
            if self.state.leader_terms.get(progress.old_leader) == progress.old_term:
                return self._avert()  # another fault has hit it, which starts the next election
            progress.recovered_at_ns = None
        return False

    def _avert(self) -> bool:
        self.averted += 1
        self.open = None
        return True

    def _await_service(self, progress: ElectionProgress, at_ns: int) -> bool:
        assert progress.new_term is not None
        for served in self.served:
            if served.term >= progress.new_term:
                progress.served_at_ns = self.since_ns = at_ns
                progress.serving_leader, progress.serving_term = self.leader = served.node, served.term
                self.done.append(progress)
                self.open = None
                return True
        return False

    def finish(self) -> SearchResult:
        """Close the search at the end of the run."""
        progress = self.open
        if progress is not None and progress.elected_at_ns is None and progress.recovered_at_ns is not None:
            self._avert()
        if self.open is not None:
            self.done.append(self.open)
        return SearchResult(tuple(self.done), self.averted)
