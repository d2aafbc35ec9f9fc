"""Fences: how a resource tells the leader of today from an old one.

*By order*: tokens rise with every leadership. The resource rejects a request under a lower token than it
has let in (Kleppmann, "How to do distributed locking", 2016; sequencers in Chubby, OSDI 2006, §2.4).

*By compare-and-set*, where tokens only tell leaderships apart (Sanfilippo, "Is Redlock safe?", 2016; there
the owner is set without a condition, so that a late leader can take it back). The resource has an owner.
It lets in its owner. It also lets in a sender that names this owner as its predecessor, which makes the
sender the owner. The name must be that of the owner *before the sender began to acquire the lock*.

Why that is safe: say that A becomes the owner after B. The owner that A had read was B, or came after B. So
B led before A began to acquire. Leaders follow each other at the resource as they did in truth, whatever
clocks, pauses and networks do. No two leaderships may have the same token, and the resource must be one
machine that forgets nothing.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from protocols.api import Handler, NodeId, message, record
from sim.errors import UserError

if TYPE_CHECKING:
    from sim.engine.node import Node

# The resource's side ------------------------------------------------------------------------------


@record
class Admitted:
    """Which leader a resource let in last: what a fenced resource must not forget. -1: none yet.

    `generation` counts the leaders that were let in. It is an order where tokens have none.
    """

    token: int = -1
    generation: int = 0


NOBODY = Admitted()


class Fence:
    """Decides what a resource lets in. This one lets in everything and remembers nothing.

    `claim` comes with a request; what it means depends on the fence.
    """

    fenced = False
    meaning = "none"  # for users
    teaches = False  # whether an answer names the leader that was let in last

    def token(self, term: int, claim: int | None) -> int:
        """Return what to remember of a leader that is let in."""
        return NOBODY.token

    def passes(self, admitted: Admitted, term: int, claim: int | None) -> bool:
        """Return whether to let in a request under `term`."""
        return True


class ByOrder(Fence):
    """Keeps the highest token. A claim, if there is one, is a token with an order in place of the term."""

    fenced = True
    meaning = "by the order of tokens"

    def token(self, term: int, claim: int | None) -> int:
        """Return what has an order."""
        return term if claim is None else claim

    def passes(self, admitted: Admitted, term: int, claim: int | None) -> bool:
        """Let in what is not lower than the highest so far."""
        return self.token(term, claim) >= admitted.token


class ByOwner(Fence):
    """Compares and sets. A claim is the token of the owner that the sender expects to succeed."""

    fenced = True
    meaning = "by compare-and-set on the owner: tokens have no order"
    teaches = True

    def token(self, term: int, claim: int | None) -> int:
        """Return the new owner."""
        return term

    def passes(self, admitted: Admitted, term: int, claim: int | None) -> bool:
        """Let in the owner, and its successor."""
        return admitted.token in (term, claim)


def fence_for(fenced: bool, ordered: bool) -> Fence:
    """Return the fence of a resource, which depends on whether the tokens of leaders are `ordered`."""
    if not fenced:
        return Fence()
    return ByOrder() if ordered else ByOwner()


# The contender's side, where the fence compares and sets ---------------------------------------------

ASK_EVERY = 100_000_000
"""A contender that does not lead asks so often, in ns: leaders may follow each other within 200 ms."""


@message
class OwnerQuery:
    """Which leader was let in last?"""


@message
class OwnerReply:
    """That one."""

    admitted: Admitted


class Claim:
    """What one process of a contender knows of the owner of a resource.

    It asks from time to time. The owner that it knows when it begins to acquire the lock is the one that it
    expects to succeed. What it hears later is for its next attempt. A leader that is refused resigns.
    """

    def __init__(self, node: Node, resource: NodeId) -> None:
        assert node.host is not None
        self._node = node
        self._host = node.host
        self._resource = resource
        self._known: Admitted | None = None
        self._attempt: tuple[int, int | None] | None = None  # its token, and the owner that it expects
        self._ask = self._host.timer("ask for the owner", self._on_ask)
        self._ask.set(0)
        self.handlers: Mapping[type, Handler] = {OwnerReply: self._on_reply}

    def begin(self, token: int) -> None:
        """Begin an attempt: the protocol starts to acquire what `token` will stand for."""
        self._attempt = token, None if self._known is None else self._known.token

    def check(self, protocol: str, token: int) -> None:
        """Refuse a protocol that leads under `token` without having announced that attempt."""
        if self._attempt is None or self._attempt[0] != token:
            raise UserError(
                f"{protocol} has terms without an order and does not note `acquiring` before it acquires "
                "one, so that nothing can be fenced"
            )

    def expected(self, token: int) -> int | None:
        """Return the owner that the leadership of that token expects to succeed; None: it knows of none."""
        return self._attempt[1] if self._attempt is not None and self._attempt[0] == token else None

    def answered(self, term: int, accepted: bool, admitted: Admitted) -> None:
        """Learn from an answer of the resource; resign if it refused the present leadership."""
        self._learn(admitted)
        if not accepted and self._node.leads() == term:
            resign(self._node)

    def _learn(self, admitted: Admitted) -> None:
        # Answers may overtake each other.
        if self._known is None or admitted.generation > self._known.generation:
            self._known = admitted

    def _on_ask(self) -> None:
        self._ask.set(ASK_EVERY)
        if self._node.leads() is None:
            self._host.send(self._resource, OwnerQuery())

    def _on_reply(self, source: NodeId, reply: OwnerReply) -> None:
        self._learn(reply.admitted)


def resign(node: Node) -> None:
    """Let the process of a node give up its leadership, if its protocol can."""
    give_up = getattr(node.process, "resign", None)
    if give_up is not None:
        give_up()
