"""PaxosLease: a majority of the nodes grants the lease, without disk writes or synchronised clocks.

Every node is both acceptor and proposer. Source: Trencseni, Gazso and Reinhardt, "PaxosLease: Diskless Paxos
for Leases", 2012 (arXiv:1209.4187).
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
    check_rate_bound,
    pause_bound_parameter,
    rate_bound_parameter,
    release_on_stop_parameter,
    renewed_in_time,
    seconds,
    shortened,
    unsafe_parameter,
)
from protocols.quorum import majority
from protocols.script import Gather, Script, Sleep


@dataclass(frozen=True, slots=True)
class PaxosLeaseParameters:
    """The settings of one group; all nodes share them."""

    nodes: int = parameter(3, "count", "Number of nodes. Each is both proposer and acceptor.", 1)
    lease: int = parameter(
        7 * SECOND,
        "duration",
        "Lease duration (T in the paper). Must be shorter than max_lease.",
        1,
        kind="lease",
    )
    max_lease: int = parameter(
        10 * SECOND,
        "duration",
        "Upper bound on the lease duration (M in the paper), and how long a restarted acceptor waits.",
        1,
    )
    renew_interval: int = parameter(
        2 * SECOND,
        "duration",
        "Interval between renewals. Must be shorter than lease minus the safety margins.",
        1,
        kind="renewal",
    )
    round_timeout: int = parameter(
        500 * MS,
        "duration",
        "How long a proposer waits for a majority in each phase before it abandons the round.",
        1,
    )
    backoff: int = parameter(
        500 * MS,
        "duration",
        "Upper bound on the random delay before a proposer starts or retries a round.",
        1,
    )
    rate_bound: float = rate_bound_parameter()
    pause_bound: int = pause_bound_parameter()
    silent_restart: bool = parameter(
        True,
        "flag",
        "After a restart, an acceptor ignores proposers for max_lease, because it has forgotten what it "
        "accepted. Disabling this is unsafe.",
    )
    hold_for: int = parameter(
        0,
        "duration",
        "How long the owner holds the lease before it releases it voluntarily. 0 means indefinitely.",
        0,
        kind="hold_time",
    )
    release_on_stop: bool = release_on_stop_parameter(True)
    unsafe: bool = unsafe_parameter()

    @property
    def validity(self) -> int:
        """Return how long an owner treats its lease as valid, in ns on its own clock."""
        return shortened(self.lease, self.rate_bound) - self.pause_bound


def check(parameters: PaxosLeaseParameters) -> Iterator[str]:
    """Yield an error message for each rule that the parameters break."""
    yield from check_rate_bound(parameters.rate_bound)
    if parameters.unsafe:
        return
    yield from renewed_in_time(parameters.renew_interval, parameters.validity)
    lease, longest = seconds(parameters.lease), seconds(parameters.max_lease)
    if parameters.lease >= parameters.max_lease:
        yield (
            f"lease ({lease}) must be shorter than max_lease ({longest}), or a restarted acceptor votes "
            "while a lease that it has forgotten is still valid"
        )
    if not parameters.silent_restart:
        yield (
            "silent_restart: a restarted acceptor has forgotten what it accepted, and must not vote for "
            f"max_lease ({longest})"
        )


# Messages -----------------------------------------------------------------------------------------

Ballot = int
"""A ballot number, unique even across restarts: run x 1,000,000 + restarts x 100 + node number."""

RUN = 1_000_000


@message
class Accepted:
    """An accepted proposal. `term` is the ballot with which the owner first acquired the lease."""

    ballot: Ballot
    owner: NodeId
    term: Ballot


@message
class Prepare:
    """Asks an acceptor to reject lower ballots and to report its accepted proposal."""

    ballot: Ballot


@message
class Promise:
    """An acceptor's promise. `accepted` is None if it holds no unexpired proposal."""

    ballot: Ballot
    accepted: Accepted | None


@message
class Propose:
    """Asks an acceptor to accept a proposal, and to keep it for `lease` nanoseconds by its own clock."""

    ballot: Ballot
    proposal: Accepted
    lease: int


@message
class ProposeAccepted:
    """Confirms that the acceptor accepted the proposal."""

    ballot: Ballot


@message
class Rejected:
    """The acceptor has promised a higher ballot, or holds another node's lease."""

    ballot: Ballot
    promised: Ballot


@message
class Release:
    """The owner releases the lease that it acquired with ballot `term`."""

    term: Ballot


@record
class Restarted:
    """The number of times this node has started, which keeps ballots unique. Nothing else is persisted."""

    count: int


# The node -----------------------------------------------------------------------------------------


class PaxosLeaseNode(Contender):
    """A node that owns the lease from when a majority accepts it until its local timer expires."""

    replies = (Promise, ProposeAccepted, Rejected)

    def __init__(self, host: Host, group: Group, parameters: PaxosLeaseParameters, image: Image) -> None:
        super().__init__(host, release_on_stop=parameters.release_on_stop)
        restarted = image.last(Restarted)
        self.parameters = parameters
        self.nodes = group.contenders
        self.majority = majority(len(group.contenders))
        self.promised: Ballot = 0
        self.accepted: Accepted | None = None
        self._restarts = restarted.count if restarted else 0
        self._number = group.contenders.index(host.id) + 1
        self._run = 0  # the highest run number seen in a ballot
        self._silent_until = 0
        self._giving_way = False  # true while yielding to other nodes after a release
        self._lease_over = host.timer("accepted lease", self._on_lease_over)
        self.handlers = {
            **self.handlers,
            Prepare: self.on_prepare,
            Propose: self.on_propose,
            Release: self.on_release,
        }

    def start(self) -> None:
        """Persist the start count and start proposing. After a restart, do not vote for max_lease."""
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
        """Accept for the lease duration, unless a higher ballot was promised or another node is the owner.

        The paper lets any higher ballot replace an accepted proposal. However, restarts reset ballots to low
        values, so a delayed message from before a restart could end a lease that its owner still relies on.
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
        """Forget the lease that its owner has released."""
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
        """Forget the accepted proposal, and wake the local proposer if it is waiting for the lease."""
        self.accepted = None
        if self.term is None and not self._giving_way:
            self._script.wake()

    # Proposer -----------------------------------------------------------------------------------

    def run(self) -> Script:
        """Acquire the lease, extend it until it is lost, and repeat."""
        parameters = self.parameters
        while True:
            yield from self.stagger(parameters.backoff)
            if self.accepted is not None and self.accepted.owner != self.host.id:
                yield Sleep(parameters.max_lease)  # woken when the accepted lease is over
            elif (yield from self._propose()) and (
                yield from self.keep(parameters.hold_for, parameters.renew_interval, self._backoff)
            ):
                self._giving_way = True
                yield Sleep(parameters.lease)
                self._giving_way = False

    def renew(self, term: Ballot) -> Script:
        """Extend the lease with a new ballot."""
        return (yield from self._propose())

    def release(self, term: Ballot | None) -> Script:
        """Send the release to all acceptors."""
        if term is not None:
            for node in self.nodes:
                self.host.send(node, Release(term))
        yield from ()

    def _propose(self) -> Script:
        """Prepare and propose once; return whether a majority accepted in time."""
        self._run += 1
        ballot = self._run * RUN + self._restarts * 100 + self._number
        if self.term is None:
            self.host.note("campaigned", ballot)
        promises = yield self._gather(Prepare(ballot), ballot, Promise)
        if sum(self._is_open(reply) for reply in promises.values()) < self.majority:
            return False
        start = self.clock()  # the proposer's timer must start before any acceptor's
        term = ballot if self.term is None else self.term
        proposal = Propose(ballot, Accepted(ballot, self.host.id, term), self.parameters.lease)
        replies = yield self._gather(proposal, ballot, ProposeAccepted)
        agreed = sum(type(reply) is ProposeAccepted for reply in replies.values())
        # If the lease expired during this round, it must be acquired again with a new term.
        if agreed < self.majority or term not in (ballot, self.term):
            return False
        self.hold(term, start + self.parameters.validity)
        return self.term is not None

    def _is_open(self, reply: Promise | Rejected) -> bool:
        """Return whether the acceptor is free to accept: it holds no proposal, or one from this node."""
        if isinstance(reply, Rejected):
            self._run = max(self._run, reply.promised // RUN)
            return False
        return reply.accepted is None or reply.accepted.owner == self.host.id

    def _gather(self, message: Prepare | Propose, ballot: Ballot, good: type) -> Gather:
        """Send to all nodes, and wait until a majority has replied with `good` or all have replied."""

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
    # Ballots are not persisted, so a restarted node uses low ballots, which a fenced resource rejects.
    conditions=lambda parameters: dict.fromkeys(
        ("token_order", "monotone_term", "convergence"), Assumptions(down_at_once=0)
    ),
)
