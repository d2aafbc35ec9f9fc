"""Distributed lock: the leader holds a lock, and only its holder may be in the critical section.

The holder enters the section at a resource, reads what it protects, holds on for a while, writes and leaves.
Then it resigns, if its protocol can, so that a waiter is told. The write replaces what was read. If another
node wrote in between, that update is lost (the set of Jepsen's etcd 3.4.3 lock tests).

A holder that learns that it lost the lock leaves at once and writes nothing. A paused holder cannot learn it.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from protocols.api import MS, NodeId, parameter, record
from sim.rng.distributions import Uniform
from sim.workloads.application import Application, Applications
from sim.workloads.fencing import resign
from sim.workloads.registry import BUILT_IN, RESOURCE, Added, WorkloadSpec
from sim.workloads.resource import Action, Effect, EffectReply, Resource, ResourceImage, Truth

if TYPE_CHECKING:
    from sim.engine.node import Node
    from sim.engine.world import World

VISITS = 1_000_000
"""Each incarnation of a process has so many numbers for its visits."""


@dataclass(frozen=True, slots=True)
class Parameters:
    """How long the lock is held, and how soon it is wanted again."""

    hold: tuple[int, int] = parameter(
        (100 * MS, 100 * MS), "duration_range", "time in the critical section, uniform between two ends", 0
    )
    gap: int = parameter(100 * MS, "duration", "the next section of a holder that cannot resign", 1)
    resign: bool = parameter(True, "flag", "give up the lock after each section, if the protocol can")
    told_within: int = parameter(
        10_000 * MS, "duration", "a lock that is free for so long has waiters that were never told", 1
    )
    retry: int = parameter(300 * MS, "duration", "a request unanswered for so long is repeated", 1)
    fenced: bool = parameter(False, "flag", "the section rejects requests of old holders")


def check(parameters: Parameters) -> Iterable[str]:
    """Return the rules that the parameters break."""
    if parameters.told_within <= parameters.gap:
        yield "told_within is not longer than gap"


class Holder(Application):
    """The holder of the lock: enters, holds on, writes and leaves, and resigns."""

    def __init__(self, node: Node, world: World, parameters: Parameters, visits: Visits) -> None:
        super().__init__(node, world, parameters.fenced, parameters.retry, Uniform(*parameters.hold))
        self._parameters = parameters
        self._visits = visits
        self._next = self.host.timer("next section", self._check)
        self._visit = node.incarnation * VISITS

    def start(self, term: int) -> None:
        """Enter as soon as possible."""
        self._next.set(0)

    def stop(self) -> None:
        """Be out of the section, with nothing written."""
        self._next.cancel()
        super().stop()
        self._visits.leave(self.host.id, self._visit)

    def _check(self) -> None:
        term = self.node.leads()
        if term is not None:
            self._visit += 1
            visit = self._visit
            self.calls.effect(term, ("enter", visit), lambda reply: self._entered(term, visit, reply))

    def _entered(self, term: int, visit: int, reply: EffectReply) -> None:
        if reply.accepted and reply.result is not None:
            # When the section ends, it acts on what was checked before: a pause may lie in between.
            leave = "leave", visit, reply.result
            self.work(lambda: self.calls.effect(term, leave, lambda reply: self._left()))
        else:
            self._next.set(self._parameters.gap)

    def _left(self) -> None:
        self._next.set(self._parameters.gap)  # unless it leads no longer by then
        if self._parameters.resign:
            resign(self.node)


@record
class Written:
    """What the resource must not forget: how often it was written, and in which visit of a node."""

    version: int
    node: NodeId
    visit: int


class SectionImage(ResourceImage):
    """The disk of the resource that the section protects."""

    def __init__(self) -> None:
        super().__init__()
        self.version = 0
        self.left: dict[NodeId, int] = {}  # the last visit that each node ended

    def keep(self, record: Written) -> None:
        """Fold one record."""
        self.version = record.version
        self.left[record.node] = record.visit


class Section(Resource):
    """The resource: is entered (and read), and left (and written)."""

    image: SectionImage

    def perform(self, source: NodeId, effect: Effect) -> int | None:
        """Enter, or write and leave; return the version before, None if that visit is over already."""
        kind, visit = effect.action[:2]
        before = self.image.version
        if visit <= self.image.left.get(source, -1):
            return None
        if kind == "leave":
            self.write(Written(before + 1, source, visit))
        return before


class Visits(Truth):
    """The truth about the section: who is in it, what was overwritten, and how long nobody was."""

    def __init__(self, world: World, parameters: Parameters) -> None:
        super().__init__(world, SPEC.anomalies)
        self._parameters = parameters
        self._inside: dict[NodeId, tuple[int, int]] = {}  # term and visit
        self._over: dict[NodeId, int] = {}  # the last visit that each node ended
        self._holder = ""  # who entered last
        self._free_since: int | None = None
        world.trace.listen("followed", self._followed)
        world.trace.listen("crashed", self._crashed)

    def happened(self, resource: NodeId, node: NodeId, term: int, action: Action, result: Any) -> None:
        """A node entered, or wrote over version `result` what it made of another version, and left."""
        kind, visit, *read = action
        if result is None:
            return
        if kind == "enter":
            self._enter(node, term, visit)
            return
        self.leave(node, visit)
        if read[0] != result:
            detail = f"wrote over version {result}, having read version {read[0]}"
            self.count("updates_lost", resource, node, term, detail, result - read[0])

    def _enter(self, node: NodeId, term: int, visit: int) -> None:
        """A node is in the section from here on, unless it gave up waiting."""
        if visit <= self._over.get(node, -1) or visit == self._inside.get(node, (0, -1))[1]:
            return
        self._hand_over(node, term)
        if self._parameters.fenced:  # those of lower terms can do nothing there any more
            self._inside = {other: who for other, who in self._inside.items() if who[0] >= term}
        for other, (others_term, _) in self._inside.items():
            if other != node:
                detail = f"{other} is in it, under term {others_term}"
                self.count("two_in_critical_section", RESOURCE, node, term, detail)
        self._inside[node] = (term, visit)

    def leave(self, node: NodeId, visit: int) -> None:
        """That visit of a node is over, if it ever began."""
        self._over[node] = visit
        self._inside.pop(node, None)

    def _crashed(self, node: NodeId) -> None:
        if node in self._over or node in self._inside:
            self.leave(node, (self.world.nodes[node].incarnation + 1) * VISITS - 1)

    def _followed(self, node: NodeId, reason: str) -> None:
        if node == self._holder:
            self._free_since = self.world.now

    def _hand_over(self, node: NodeId, term: int) -> None:
        if self._free_since is not None:
            length = self.world.now - self._free_since
            if node != self._holder:
                self.measure("hand_over", length)
            self._never_told(node, term, length)
        self._holder, self._free_since = node, None

    def _never_told(self, node: NodeId, term: int, length_ns: int) -> None:
        if length_ns > self._parameters.told_within:
            detail = f"free for {length_ns / 1e9:g} s after {self._holder} held it"
            self.count("waiters_never_told", RESOURCE, node, term, detail)

    def close(self) -> None:
        """A lock that is free at the end may have waiters that were never told."""
        if self._free_since is not None:
            self._never_told("", -1, self.world.now - self._free_since)


def _attach(parameters: Parameters, world: World) -> dict[str, Added]:
    visits = Visits(world, parameters)
    Applications(world, lambda node: Holder(node, world, parameters, visits))
    return {
        RESOURCE: Added(lambda host, image: Section(host, image, parameters.fenced, visits), SectionImage())
    }


SPEC = WorkloadSpec(
    name="distributed-lock",
    summary="the leader holds a lock; harm: two in the critical section, updates lost, waiters never told",
    parameters=Parameters,
    check=check,
    attach=_attach,
    anomalies=BUILT_IN["distributed-lock"],
)
