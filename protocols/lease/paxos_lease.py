"""PaxosLease: a majority of the nodes grants the lease, without a disk and without synchronised clocks.

Every node is acceptor and proposer. Source: Trencseni, Gazso and Reinhardt, "PaxosLease: Diskless Paxos for
Leases", 2012 (arXiv:1209.4187).
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from protocols.api import (
    MS,
    SECOND,
    Assumptions,
    Group,
    Host,
    NodeId,
    ProtocolSpec,
    Role,
    message,
    parameter,
    record,
)
from protocols.lease.base import (
    Contender,
    Image,
    assume_bounds,
    rate_is_a_share,
    renewed_in_time,
    seconds,
    shortened,
)
from protocols.quorum import majority
from protocols.script import Gather, Script, Sleep


@dataclass(frozen=True, slots=True)
class PaxosLeaseParameters:
    """The settings of one group; all nodes share them."""

    nodes: int = parameter(3, "count", "Number of nodes.", 1)
    lease: int = parameter(7 * SECOND, "duration", "Length of a lease (T).", 1, kind="lease")
    max_lease: int = parameter(10 * SECOND, "duration", "Upper limit for the length of a lease (M).", 1)
    renew_interval: int = parameter(2 * SECOND, "duration", "Time between two renewals.", 1, kind="renewal")
    round_timeout: int = parameter(500 * MS, "duration", "A round without a majority ends after so long.", 1)
    backoff: int = parameter(500 * MS, "duration", "Longest random wait after a round that failed.", 1)
    rate_bound: float = parameter(0.001, "ratio", "Largest error of a clock's rate. Shortens the lease.", 0)
    pause_bound: int = parameter(
        0, "duration", "Longest pause to tolerate. It is taken off the lease.", 0, kind="pause_bound"
    )
    silent_restart: bool = parameter(True, "flag", "A restarted acceptor is silent for max_lease.")
    hold_for: int = parameter(
        0, "duration", "The owner stops renewing after so long; 0: it goes on.", 0, kind="hold_time"
    )
    unsafe: bool = parameter(False, "flag", "Accept settings that break the rules, to see what happens.")

    @property
    def validity(self) -> int:
        """Return how long an owner counts on its lease, in ns on its own clock."""
        return shortened(self.lease, self.rate_bound) - self.pause_bound


def check(parameters: PaxosLeaseParameters) -> Iterator[str]:
    """Yield one sentence for each rule that the settings break."""
    yield from rate_is_a_share(parameters.rate_bound)
    if parameters.unsafe:
        return
    yield from renewed_in_time(parameters.renew_interval, parameters.validity)
    lease, longest = seconds(parameters.lease), seconds(parameters.max_lease)
    if parameters.lease >= parameters.max_lease:
        yield (
            f"lease ({lease}) must be shorter than max_lease ({longest}), or a restarted acceptor speaks "
            "while a lease lasts that it forgot"
        )
    if not parameters.silent_restart:
        yield (
            "silent_restart: a restarted acceptor forgot what it accepted, and must be silent for max_lease "
            f"({longest})"
        )


# Messages -----------------------------------------------------------------------------------------

Ballot = int
"""run x 1,000,000 + restarts x 100 + the node's number: unique, across restarts too."""

RUN = 1_000_000


@message
class Accepted:
    """A proposal that an acceptor holds: `term` is the ballot with which its owner began to own."""

    ballot: Ballot
    owner: NodeId
    term: Ballot


@message
class Prepare:
    """Promise to answer no lower ballot, and tell what was accepted."""

    ballot: Ballot


@message
class Promise:
    """Promised; `accepted` is None when the acceptor holds no proposal (any more)."""

    ballot: Ballot
    accepted: Accepted | None


@message
class Propose:
    """Accept this for `lease` ns, on the acceptor's own clock."""

    ballot: Ballot
    proposal: Accepted
    lease: int


@message
class ProposeAccepted:
    """It is accepted."""

    ballot: Ballot


@message
class Rejected:
    """The acceptor promised a higher ballot."""

    ballot: Ballot
    promised: Ballot


@message
class Release:
    """The owner gives up the lease that it began under that ballot."""

    term: Ballot


@record
class Restarted:
    """How often this node was started: all that it writes to its disk. It makes ballots unique."""

    count: int


# The node -----------------------------------------------------------------------------------------


class PaxosLeaseNode(Contender):
    """Owns the lease from the moment when a majority accepted, until its own timer ends."""

    replies = (Promise, ProposeAccepted, Rejected)

    def __init__(self, host: Host, group: Group, parameters: PaxosLeaseParameters, image: Image) -> None:
        super().__init__(host)
        restarted = image.last(Restarted)
        self.parameters = parameters
        self.nodes = group.contenders
        self.majority = majority(len(group.contenders))
        self.promised: Ballot = 0
        self.accepted: Accepted | None = None
        self._restarts = restarted.count if restarted else 0
        self._number = group.contenders.index(host.id) + 1
        self._run = 0  # of the highest ballot heard of
        self._silent_until = 0
        self._giving_way = False  # after a release: others first
        self._lease_over = host.timer("accepted lease", self._on_lease_over)
        self.handlers = {
            **self.handlers,
            Prepare: self.on_prepare,
            Propose: self.on_propose,
            Release: self.on_release,
        }

    def start(self) -> None:
        """Count the start, be silent for the longest lease if it is a restart, and propose."""
        self.host.save(Restarted(self._restarts + 1))
        if self._restarts and self.parameters.silent_restart:
            self._silent_until = self.host.now() + self.parameters.max_lease
        super().start()

    # Acceptor -----------------------------------------------------------------------------------

    def on_prepare(self, source: NodeId, message: Prepare) -> None:
        """Promise, unless a higher ballot was promised."""
        if self._answers(source, message.ballot):
            self.host.send(source, Promise(message.ballot, self.accepted))

    def on_propose(self, source: NodeId, message: Propose) -> None:
        """Accept for the length of the lease, unless a higher ballot was promised or another node owns it.

        The source lets any higher ballot replace an accepted proposal. But a message may be older than the
        last restart, which made ballots low again. It would end the lease of an owner that counts on it.
        """
        if not self._answers(source, message.ballot):
            return
        if self.accepted is not None and self.accepted.owner != message.proposal.owner:
            self.host.send(source, Rejected(message.ballot, self.promised))
            return
        self.accepted = message.proposal
        self._lease_over.set(message.lease)
        self.learn(message.proposal.owner, message.proposal.term)
        self.host.send(source, ProposeAccepted(message.ballot))

    def on_release(self, source: NodeId, message: Release) -> None:
        """Forget the lease that its owner gives up."""
        if self.accepted is not None and self.accepted.term == message.term:
            self._lease_over.cancel()
            self._on_lease_over()

    def _answers(self, source: NodeId, ballot: Ballot) -> bool:
        if self.host.now() < self._silent_until:
            return False
        self._run = max(self._run, ballot // RUN)
        if ballot < self.promised:
            self.host.send(source, Rejected(ballot, self.promised))
            return False
        self.promised = ballot
        return True

    def _on_lease_over(self) -> None:
        """Forget what was accepted; a proposer that waits for that proposes at once."""
        self.accepted = None
        if self.term is None and not self._giving_way:
            self._script.wake()

    # Proposer -----------------------------------------------------------------------------------

    def run(self) -> Script:
        """Get the lease, extend it, and start again when it is lost."""
        parameters = self.parameters
        while True:
            yield from self.stagger(parameters.backoff)
            if self.accepted is not None and self.accepted.owner != self.host.id:
                yield Sleep(parameters.max_lease)  # woken when the accepted lease is over
            elif (yield from self._propose()):
                yield from self.keep(parameters.hold_for, parameters.renew_interval, self._backoff)

    def renew(self, term: Ballot) -> Script:
        """Extend the lease with a new ballot."""
        return (yield from self._propose())

    def release(self, term: Ballot | None) -> Script:
        """Tell all acceptors that the lease is free, and let others have it first."""
        if term is not None:
            for node in self.nodes:
                self.host.send(node, Release(term))
        self._giving_way = True
        yield Sleep(self.parameters.lease)
        self._giving_way = False

    def _propose(self) -> Script:
        """Prepare and propose once; return whether a majority accepted in time."""
        self._run += 1
        ballot = self._run * RUN + self._restarts * 100 + self._number
        if self.term is None:
            self.host.note("campaigned", ballot)
        promises = yield self._gather(Prepare(ballot), ballot, Promise)
        if sum(self._is_open(reply) for reply in promises.values()) < self.majority:
            return False
        start = self.clock()  # the own timer starts before any acceptor's can
        term = ballot if self.term is None else self.term
        proposal = Propose(ballot, Accepted(ballot, self.host.id, term), self.parameters.lease)
        replies = yield self._gather(proposal, ballot, ProposeAccepted)
        agreed = sum(type(reply) is ProposeAccepted for reply in replies.values())
        # A lease that ran out meanwhile is a new one, under a ballot of its own.
        if agreed < self.majority or term not in (ballot, self.term):
            return False
        self.hold(term, start + self.parameters.validity)
        return self.term is not None

    def _is_open(self, reply: Promise | Rejected) -> bool:
        """Return whether the acceptor would take a proposal: it holds none, or one of this node."""
        if isinstance(reply, Rejected):
            self._run = max(self._run, reply.promised // RUN)
            return False
        return reply.accepted is None or reply.accepted.owner == self.host.id

    def _gather(self, message: Prepare | Propose, ballot: Ballot, good: type) -> Gather:
        """Ask all; enough are a majority of good answers, or one too many of others."""

        def enough(replies: dict[NodeId, object]) -> bool:
            agreed = sum(type(reply) is good for reply in replies.values())
            return agreed >= self.majority or len(replies) == len(self.nodes)

        def matches(source: NodeId, reply: Any) -> bool:
            # Late promises arrive while acceptances are awaited.
            return type(reply) in (good, Rejected) and reply.ballot == ballot

        return Gather(self.nodes, message, self.parameters.round_timeout, matches, enough)

    def _backoff(self) -> int:
        return self.host.random.randrange(1, self.parameters.backoff + 1)


SPEC = ProtocolSpec(
    name="paxos-lease",
    summary="PaxosLease: a majority of the nodes grants the lease, without disk writes",
    parameters=PaxosLeaseParameters,
    roles=(Role("contender", "n", lambda parameters: parameters.nodes, PaxosLeaseNode, Image),),
    check=check,
    term_name="ballot",
    assume=assume_bounds,
    exclusive_leadership=True,
    # Nothing is on a disk, so that a node which restarted begins with low ballots, which a fence refuses.
    conditions=lambda parameters: dict.fromkeys(
        ("token_order", "monotone_term", "convergence"), Assumptions(down_at_once=0)
    ),
)
