"""Fencing: how a resource distinguishes the current leader from an old one. There are two methods.

*Ordered fencing tokens.* Tokens increase with every leadership. The resource rejects a request whose token is
lower than the highest that it has admitted (Kleppmann, "How to do distributed locking", 2016; sequencers in
Chubby, OSDI 2006, §2.4).

*Compare-and-set*, for tokens that are unique but unordered (Sanfilippo, "Is Redlock safe?", 2016; his version
sets the owner unconditionally, so a delayed leader can take ownership back). The resource has an owner and
admits that owner's requests. It also admits a sender that names the current owner as its predecessor, and the
sender then becomes the owner. The sender must name the owner that it knew *before it started to acquire the
lock*.

This is safe for the following reason. Suppose that A succeeds B as the owner. Then A named B, so B had been
the leader before A started to acquire the lock. Owners therefore follow each other in the true order of their
leaderships, regardless of clocks, pauses and network delays. The argument requires that no two leaderships
share a token, and that the resource is a single machine with durable state.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from protocols.api import message, record
from protocols.common.callbacks import check_result

if TYPE_CHECKING:
    from sim.engine.node import Node

# The resource's side ------------------------------------------------------------------------------


@record
class Admitted:
    """The last leader that a fenced resource admitted, which it stores durably. Token -1 means none yet.

    `generation` counts the admitted leaders, and so provides an order for unordered tokens.
    """

    token: int = -1
    generation: int = 0


NONE_ADMITTED = Admitted()


class Fence:
    """The rule by which a resource admits requests. This base class admits all of them: no fencing.

    Besides its term, a request may carry a `claim`: an explicit fencing token in `OrderedTokenFence`, and the
    expected current owner where fencing is by compare-and-set.
    """

    fenced = False
    meaning = "none"  # shown with --verbose
    reports_owner = False  # whether replies name the last admitted leader

    def token(self, term: int, claim: int | None) -> int:
        """Return the fencing token to store when this request is admitted."""
        return NONE_ADMITTED.token

    def passes(self, admitted: Admitted, term: int, claim: int | None) -> bool:
        """Return whether to admit a request that was sent in `term`."""
        return True


class OrderedTokenFence(Fence):
    """Fencing with ordered tokens. The token is the request's claim if it has one, and otherwise its term."""

    fenced = True
    meaning = "by rejecting any token lower than the highest it has seen"

    def token(self, term: int, claim: int | None) -> int:
        """Return the request's fencing token."""
        return term if claim is None else claim

    def passes(self, admitted: Admitted, term: int, claim: int | None) -> bool:
        """Admit a request whose token is at least the highest admitted so far."""
        return self.token(term, claim) >= admitted.token


class CompareAndSetFence(Fence):
    """Fencing by compare-and-set. The claim is the token of the owner that the sender expects to succeed."""

    fenced = True
    meaning = "by compare-and-set on the owner, because this protocol's tokens are not ordered"
    reports_owner = True

    def token(self, term: int, claim: int | None) -> int:
        """Return the sender's term, which identifies it as the owner."""
        return term

    def passes(self, admitted: Admitted, term: int, claim: int | None) -> bool:
        """Admit the owner, or a sender that names the owner as its predecessor."""
        return admitted.token in (term, claim)


def choose_fence(fenced: bool, ordered: bool) -> Fence:
    """Return the fencing rule of a resource. `ordered` is whether the leaders' tokens are ordered."""
    if not fenced:
        return Fence()
    return OrderedTokenFence() if ordered else CompareAndSetFence()


# The contender's side of compare-and-set fencing ----------------------------------------------------

OWNER_POLL_NS = 100_000_000
"""How often a non-leader polls for the owner. It is short, since leaders can change within 200 ms."""


@message
class OwnerQuery:
    """Asks a resource for the last leader that it admitted."""

    label = "get owner"


@message
class OwnerReply:
    """The reply to an `OwnerQuery`."""

    admitted: Admitted

    label = "current owner"


class OwnershipTracker:
    """Tracks the owner of a compare-and-set resource for one process of a contender.

    The contender polls the resource. When it starts to acquire the lock, it fixes the owner that it knows as
    its expected predecessor. Anything that it learns later applies only to its next attempt. A leader resigns
    if the resource rejects its request.
    """

    def __init__(self, node: Node, ask: Callable[[], None]) -> None:
        assert node.host is not None
        self._node = node
        self._ask = ask  # sends an `OwnerQuery`
        self._known: Admitted | None = None
        self._token: int | None = None  # of the latest attempt
        self._predecessor: int | None = None  # that this attempt expects
        self._poll_timer = node.host.timer("ask for the owner", self._on_poll)
        self._poll_timer.set(0)

    def begin(self, token: int) -> None:
        """Fix the expected predecessor, because the protocol starts to acquire the lock under `token`."""
        self._token = token
        self._predecessor = None if self._known is None else self._known.token

    def has_begun(self, token: int) -> bool:
        """Return whether the protocol has announced the attempt to acquire the lock under `token`."""
        return token == self._token

    def get_predecessor(self, token: int) -> int | None:
        """Return the expected predecessor of the leadership with this token, or None if it is unknown."""
        return self._predecessor if self.has_begun(token) else None

    def on_reply(self, term: int, accepted: bool, admitted: Admitted) -> None:
        """Learn the owner from a reply, and resign if the resource rejected the current leadership."""
        self.learn(admitted)
        if not accepted and self._node.leads() == term:
            resign(self._node)

    def learn(self, admitted: Admitted) -> None:
        """Note the owner that a reply names, unless a later reply has overtaken it."""
        if self._known is None or admitted.generation > self._known.generation:
            self._known = admitted

    def _on_poll(self) -> None:
        self._poll_timer.set(OWNER_POLL_NS)
        if self._node.leads() is None:
            self._ask()


def resign(node: Node) -> None:
    """Make a node give up its leadership, if its protocol supports resigning."""
    resign_method = getattr(node.process, "resign", None)
    if resign_method is not None:
        check_result(resign_method())
