"""What is checked about leaders: that there is one at a time, and that an old one does no harm.

SB1, SB2 and SB3 are levels of split brain: two think that they lead, two lead in one term, and a resource
accepts an effect of an old leader.
"""

from __future__ import annotations

from sim.invariants.base import History, Invariant, Report, forget_oldest


class ElectionSafety(Invariant):
    """At most one node ever leads in a term (Raft §5.2, Figure 3; SB2).

    Not two at once, and not one after the other either. This holds for every protocol whose terms are terms,
    revisions or fencing tokens, and nothing excuses it. The latest `RETAINED_MAX` terms are remembered.
    """

    name = "election_safety"

    def __init__(self, history: History, report: Report) -> None:
        super().__init__(history, report)
        self.leaders: dict[int, str] = {}
        self.service_leaders: dict[int, str] = {}

    def led(self, node: str, term: int) -> None:
        """Compare with the node that led in that term before."""
        self._compare(self.leaders, node, term)

    def service_led(self, node: str, term: int) -> None:
        """Do the same for the members of a service, whose terms are their own."""
        self._compare(self.service_leaders, node, term)

    def _compare(self, leaders: dict[int, str], node: str, term: int) -> None:
        leader = leaders.setdefault(term, node)
        if leader != node:
            evidence = f"term {term}: led by {leader} and by {node}"
            self.violated((term, leader, node), (leader, node), evidence)
        forget_oldest(leaders)


class MajorityVote(Invariant):
    """A server votes once in a term, and whoever is elected has the votes of a majority (Raft §5.2).

    A broken vote takes bad luck to bring two leaders in one term. So votes are judged themselves: those on
    disks, as a server that restarts knows of no others. Where disks show no votes, those count that were
    noted (`vote_granted`), and the leader's own. A protocol that does neither is left out.
    """

    name = "majority_vote"

    def __init__(self, history: History, report: Report) -> None:
        super().__init__(history, report)
        self._ever: set[str] = set()  # who was a voter at any time, where members change
        self._noted: dict[tuple[int, str], set[str]] = {}  # the voters, by term and candidate

    def membership(
        self, node: str, voters: tuple[str, ...], outgoing: tuple[str, ...], learners: tuple[str, ...]
    ) -> None:
        """Remember the voters. One that was removed may still have to lead (Dissertation §4.2.2)."""
        self._ever.update(voters, outgoing)

    def vote_granted(self, node: str, candidate: str, term: int) -> None:
        """Compare with the vote on the server's disk."""
        vote = self.view.durable_vote(node)
        if vote is None:
            self._noted.setdefault((term, candidate), set()).add(node)
            forget_oldest(self._noted)
        elif vote[0] == term and vote[1] not in (None, candidate):
            evidence = f"{node} votes for {candidate} in term {term}, in which it voted for {vote[1]}"
            self.violated((node, term), (node,), evidence)

    def led(self, node: str, term: int) -> None:
        """Count the votes."""
        on_disk = self.view.durable_vote(node) is not None
        if not on_disk and (term, node) not in self._noted:
            return
        if self._ever and node not in self._ever:
            self.violated((node, term), (node,), f"{node} leads in term {term}, though it never was a voter")
        for voters in self.history.voters.get(node, (self.view.servers,)):
            given = [voter for voter in voters if self._has_voted(voter, term, node)]
            if 2 * len(given) <= len(voters):
                evidence = f"{node} leads in term {term} with {len(given)} of {len(voters)} votes"
                nodes = (node, *(voter for voter in given if voter != node))
                self.violated((node, term), nodes, f"{evidence} on disk" if on_disk else evidence)

    service_led = led

    def _has_voted(self, voter: str, term: int, candidate: str) -> bool:
        """Return whether it has, or may have: a disk in a later term does not tell."""
        vote = self.view.durable_vote(voter)
        if vote is None:
            return voter == candidate or voter in self._noted.get((term, candidate), ())
        return vote[0] > term or vote == (term, candidate)


class TermOrigin(Invariant):
    """A term spreads only after a server has campaigned in it (Raft §5.1).

    Each new term deposes the leader. So a mere question must begin none, as with pre-vote (Dissertation
    §9.6). A candidate enters its term before it campaigns: the second server in a term is judged.
    """

    name = "term_origin"

    def __init__(self, history: History, report: Report) -> None:
        super().__init__(history, report)
        self._highest = 0  # of the campaigns, and of the terms that servers began the run with
        self._terms: dict[str, int] = {}

    def campaigned(self, node: str, term: int) -> None:
        """Others may enter that term from now on."""
        self._highest = max(self._highest, term)

    def term_seen(self, node: str, term: int) -> None:
        """Look for another server in a term without a campaign."""
        if node not in self._terms:
            self._highest = max(self._highest, term)
        self._terms[node] = term
        if term > self._highest:
            nodes = tuple(each for each, seen in self._terms.items() if seen == term)
            if len(nodes) > 1:
                self.violated(
                    term, nodes, f"{nodes[0]} and {nodes[1]} are in term {term}, which no campaign began"
                )


class MonotoneTerm(Invariant):
    """The term that a process has seen, and the one that a node leads, never decrease (Raft §5.1).

    Across a restart the term that a node has seen may decrease, since a term that was not yet durable is
    lost with the memory. The term that it *leads* may not: a leader has a majority (or the lock service)
    behind it, which never accepts a lower term again. Leading the same term again is allowed: a lease
    that was doubted and then renewed keeps its token.
    """

    name = "monotone_term"

    def __init__(self, history: History, report: Report) -> None:
        super().__init__(history, report)
        self._seen: dict[str, int] = {}
        self._led: dict[str, int] = {}

    def term_seen(self, node: str, term: int) -> None:
        """Compare with the term that this incarnation was in."""
        self._advance(self._seen, node, term, "was in")

    def led(self, node: str, term: int) -> None:
        """Compare with the term that this node led before, in any incarnation."""
        self._advance(self._led, node, term, "led")

    service_led = led

    def crashed(self, node: str) -> None:
        """The next incarnation goes on from what its disk knows."""
        self._seen.pop(node, None)

    def _advance(self, terms: dict[str, int], node: str, term: int, verb: str) -> None:
        before = terms.get(node, term)
        if term < before:
            evidence = f"{node} {verb} term {before}, and then term {term}"
            self.violated((node, verb, before, term), (node,), evidence)
        terms[node] = term


class ExclusiveLeadership(Invariant):
    """No two nodes think at the same time that they lead (Gray and Cheriton, "Leases", SOSP 1989; SB1).

    A lease promises that as long as its assumptions on clock rates and pauses hold. A quorum protocol such
    as Raft does not, so there it is measured and not judged. A paused node still believes, a crashed one
    does not. If leadership changes hands within one instant, the old leader must stop before the new one
    begins.
    """

    name = "exclusive_leadership"

    def __init__(self, history: History, report: Report) -> None:
        super().__init__(history, report)
        self._leading: dict[str, int] = {}

    def led(self, node: str, term: int) -> None:
        """Compare with all that believe now."""
        for other, led in self._leading.items():
            if other != node:
                evidence = f"{other} thinks that it leads in term {led}, {node} that it leads in term {term}"
                self.violated((other, led, node, term), (other, node), evidence)
        self._leading[node] = term

    def followed(self, node: str, reason: str) -> None:
        """The belief ends."""
        self._leading.pop(node, None)

    def crashed(self, node: str) -> None:
        """A dead process believes nothing."""
        self._leading.pop(node, None)


class TokenOrder(Invariant):
    """Who acquires a lease gets a higher token than all before (Burrows, "Chubby", USENIX OSDI 2006).

    Otherwise a fenced store refuses the rightful leader. To lead again under the same token is allowed.
    """

    name = "token_order"

    def __init__(self, history: History, report: Report) -> None:
        super().__init__(history, report)
        self._newest = (-1, "")

    def led(self, node: str, term: int) -> None:
        """Compare with the highest token so far."""
        highest, holder = self._newest
        if term < highest:
            evidence = f"{node} leads under {term} after {holder} led under {highest}"
            self.violated((node, term, highest), (node, holder), evidence)
        else:
            self._newest = term, node


class AnswerOrder(Invariant):
    """Once clients had an answer from a leader, no older leader answers what is asked later (Raft §8).

    The newer leader has a majority behind it. So an older one can commit nothing, and what it reads may be
    stale, whether or not anything was written since.
    """

    name = "answer_order"

    def answered_client(self, node: str, term: int, newest: int) -> None:
        """Compare with the newest term that had answered when this was asked."""
        if term < newest:
            evidence = f"{node} answered in term {term} what was asked after an answer from term {newest}"
            self.violated((node, term), (node,), evidence)


class AnswerOrigin(Invariant):
    """Only the leader of a term confirms commands in that term (Raft §8).

    A leader that was deposed must not answer the reads that still wait: no majority has confirmed them.
    """

    name = "answer_origin"

    def __init__(self, history: History, report: Report) -> None:
        super().__init__(history, report)
        self._led: dict[tuple[str, int], None] = {}

    def led(self, node: str, term: int) -> None:
        """Remember it: an answer may arrive long after."""
        self._led[node, term] = None
        forget_oldest(self._led)

    def answered_client(self, node: str, term: int, newest: int) -> None:
        """Require that the node has led that term."""
        if (node, term) not in self._led:
            self.violated((node, term), (node,), f"{node} answered in term {term}, which it never led")


class ReadLease(Invariant):
    """No server can be elected while an old leader may still read without asking anybody.

    The old one would miss what the new one commits (Gray and Cheriton, "Leases", SOSP 1989; for Raft: Ongaro,
    2014, §6.4.1). It is judged as soon as a majority has voted for another one, whether or not a client asks
    the old one just then: the last vote may be on its way for a moment, or for long.
    """

    name = "read_lease"

    def vote_granted(self, node: str, candidate: str, term: int) -> None:
        """Ask the old leaders if this vote elects the candidate; of the other votes, those on disks count."""
        vote, view = (term, candidate), self.view
        for voters in self.history.voters.get(candidate, (view.servers,)):
            given = [voter for voter in voters if voter == node or view.durable_vote(voter) == vote]
            if 2 * len(given) <= len(voters):
                return
        self.led(candidate, term)

    def led(self, node: str, term: int) -> None:
        """Ask all leaders of earlier terms. Votes may be long on the way, and then elect an old one."""
        if node not in self.view.servers:
            return
        for other, led in self.history.leading.items():
            if led < term and self.view.reads_alone(other):
                evidence = f"{node} can lead in term {term} within the read lease of {other}, of term {led}"
                self.violated((other, led, node, term), (other, node), evidence)

    service_led = led


class StaleWrite(Invariant):
    """A resource never accepts an effect of a lower term once a leader of a higher one wrote or read (SB3).

    An old leader still writes (Kleppmann, "How to do distributed locking", 2016). What the nodes believed
    does not matter here, nor whether the resource is fenced; only what it accepted does.
    """

    name = "stale_write"

    def __init__(self, history: History, report: Report) -> None:
        super().__init__(history, report)
        self._highest: dict[str, tuple[int, str]] = {}

    def effect(self, resource: str, node: str, term: int, accepted: bool, fenced: bool) -> None:
        """Compare with the highest term that the resource accepted before."""
        if not accepted:
            return
        highest, holder = self._highest.get(resource, (term, node))
        if term < highest:
            evidence = f"{resource} accepted term {term} of {node} after term {highest} of {holder}"
            self.violated((resource, node, term), (resource, node, holder), evidence)
        else:
            self._highest[resource] = (term, node)

    def answered_leader(self, resource: str, node: str, term: int) -> None:
        """A leader acts on what it has read, so what an older one changes afterwards is stale too."""
        self._highest[resource] = max((term, node), self._highest.get(resource, (term, node)))


class Fencing(Invariant):
    """The terms that a fenced resource accepts never decrease, not even across its restarts.

    The resource must keep its highest term on disk (Kleppmann, "How to do distributed locking", 2016;
    sequencers in Chubby, OSDI 2006, §2.4). `stale_write` judges the damage; this judges the mechanism that
    should prevent it, and says nothing about resources that do not fence.
    """

    name = "fencing"

    def __init__(self, history: History, report: Report) -> None:
        super().__init__(history, report)
        self._highest: dict[str, int] = {}

    def effect(self, resource: str, node: str, term: int, accepted: bool, fenced: bool) -> None:
        """Compare with the highest term that the resource ever accepted."""
        if not (accepted and fenced):
            return
        highest = self._highest.get(resource, term)
        if term < highest:
            evidence = f"{resource} is fenced at term {highest} and accepted term {term} of {node}"
            self.violated((resource, node, term), (resource, node), evidence)
        else:
            self._highest[resource] = term
