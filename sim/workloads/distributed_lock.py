"""Distributed lock: the leader holds a lock, and only the holder may be in the critical section.

The holder enters the section at the resource, reads the protected value, waits, writes the value and leaves.
This sequence is called a visit. If another node wrote between the read and the write, its update is lost (as
in the set workload of Jepsen's etcd 3.4.3 lock tests).

After a visit, the holder releases the lock if its protocol has one to release (`ProtocolSpec.releases_lock`).
Otherwise it keeps the lock, because giving up the leadership would be a failover.

A holder that learns that it has lost the lock leaves immediately without writing. A paused holder cannot
learn that.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from protocols.api import MS, NodeId, ProtocolSpec, longest_poll_ns, parameter, record
from protocols.common.callbacks import check_result
from sim.rng.distributions import Uniform
from sim.workloads.application import Application, Applications
from sim.workloads.registry import BUILT_IN, RESOURCE, ExtraNode, WorkloadSpec
from sim.workloads.resource import Action, AnomalyChecker, Resource, ResourceImage, StoreReply, StoreWrite

if TYPE_CHECKING:
    from sim.nodes.node import Node
    from sim.world import World

VISITS_PER_INCARNATION = 1_000_000
"""The size of the range of visit numbers that is reserved for each incarnation of a process."""


@dataclass(frozen=True, slots=True)
class Parameters:
    """The parameters of the distributed-lock workload."""

    hold: tuple[int, int] = parameter(
        (100 * MS, 100 * MS),
        "duration_range",
        "Time spent in the critical section, drawn uniformly from this range. A holder stays for this time "
        "and then writes, even if it has lost the lock in the meantime.",
        0,
    )
    gap: int = parameter(
        100 * MS,
        "duration",
        "Time before a node that still holds the lock enters the critical section again.",
        1,
    )
    resign: bool = parameter(
        True,
        "flag",
        "Release the lock after each critical section. This works only for clients of a lock service. With "
        "other protocols, such as raft and kubernetes, the leader keeps the lock.",
    )
    notification_timeout: int = parameter(
        10_000 * MS,
        "duration",
        "A lock that stays free for longer than this counts as a missed notification "
        "(missed_notifications). After a deliberate release, waiting nodes get extra time to poll for the "
        "lock. Must be longer than gap; set it above the failover time.",
        1,
    )
    retry: int = parameter(
        300 * MS,
        "duration",
        "Timeout after which a request to the external store is retried. Set it above the round-trip time.",
        1,
    )
    fenced: bool = parameter(
        False, "flag", "The external store checks fencing tokens and rejects old lock holders."
    )


def check(parameters: Parameters) -> Iterable[str]:
    """Yield a message for each invalid setting."""
    if parameters.notification_timeout <= parameters.gap:
        yield "notification_timeout must be longer than gap"


def name_variant(parameters: Parameters, protocol: ProtocolSpec) -> str:
    """Say that the holder keeps the lock, if it is meant to release it and cannot."""
    return "never released" if parameters.resign and not protocol.releases_lock else ""


class Holder(Application):
    """Enters the critical section, waits, writes and leaves, and then releases the lock if it can."""

    def __init__(self, node: Node, world: World, parameters: Parameters, checker: SectionChecker) -> None:
        super().__init__(node, world, parameters.fenced, parameters.retry, Uniform(*parameters.hold))
        self._parameters = parameters
        self._checker = checker
        self._releases = parameters.resign and world.protocol.releases_lock
        self._next = self.host.timer("next section", self._check)
        self._visit = node.incarnation * VISITS_PER_INCARNATION
        self._visit_at_work: int | None = None

    def start(self, term: int) -> None:
        """Schedule the first entry immediately."""
        self._next.set(0)

    def stop(self) -> None:
        """Begin no further visit, and end this one unless its work is in progress."""
        self._next.cancel()
        super().stop()
        if self._visit_at_work != self._visit:
            self._checker.leave(self.host.id, self._visit)

    def _check(self) -> None:
        term = self.node.leads()
        if term is not None:
            self._visit += 1
            visit = self._visit
            self.calls.write(term, ("enter", visit), lambda reply: self._on_entered(term, visit, reply))

    def _on_entered(self, term: int, visit: int, reply: StoreReply) -> None:
        if reply.accepted and reply.result is not None:
            # Leadership is not checked again before the write, although the node may be paused meanwhile.
            self._visit_at_work = visit
            self.work(term, lambda: self._write(term, visit, reply.result))
        else:
            self._next.set(self._parameters.gap)

    def _write(self, term: int, visit: int, version: object) -> None:
        self.calls.write(term, ("leave", visit, version), lambda reply: self._on_left())
        if self._visit_at_work == visit:
            self._visit_at_work = None
        if term in self.calls.ended_terms:  # the write is not retried, so the holder is done
            self._checker.leave(self.host.id, visit)

    def _on_left(self) -> None:
        self._next.set(self._parameters.gap)  # `stop` cancels it if leadership ends first
        if self._releases:
            resign = getattr(self.node.process, "resign", None)
            if resign is not None:
                check_result(resign())


@record
class Written:
    """The resource's durable record of a write: the new version, and the visit that wrote it."""

    version: int
    node: NodeId
    visit: int


@dataclass
class SectionImage(ResourceImage):
    """The disk of the resource that the section protects."""

    version: int = 0
    left: set[tuple[NodeId, int]] = field(default_factory=set)  # the visits that have written, in any order

    def is_changed_by(self, source: NodeId, write: StoreWrite) -> bool:
        """Return whether the request ends a visit, and is not a retry. Entering only reads."""
        kind, visit = write.action[:2]
        return kind == "leave" and (source, visit) not in self.left

    def apply_own(self, record: Written) -> None:
        """Apply a write, which also ends its visit."""
        self.version = record.version
        self.left.add((record.node, record.visit))


class CriticalSection(Resource):
    """The protected resource. Entering the section reads its version, and leaving writes a new one."""

    image: SectionImage

    def handle_write(self, source: NodeId, write: StoreWrite) -> int | None:
        """Enter, or write and leave. Return the previous version, or None if the visit has already ended."""
        kind, visit = write.action[:2]
        before = self.image.version
        if (source, visit) in self.image.left:
            return None
        if kind == "leave":
            self.write(Written(before + 1, source, visit))
        return before


class SectionChecker(AnomalyChecker):
    """Detects violations of mutual exclusion and lost updates, and measures how long the lock is free."""

    def __init__(self, world: World, parameters: Parameters) -> None:
        super().__init__(world, SPEC.anomalies)
        self._parameters = parameters
        self._inside: dict[NodeId, tuple[int, int]] = {}  # (term, visit)
        self._last_ended: dict[NodeId, int] = {}  # the last visit that each node ended
        self._lost: set[int] = set()  # several holders may overwrite one version, which counts once
        self._holder = ""  # the node that entered last
        self._free_since: int | None = None
        self._poll_ns = longest_poll_ns(world.parameters)
        self._was_released = False
        world.trace.listen("followed", self._on_followed)
        world.trace.listen("released", self._on_released)
        world.trace.listen("crashed", self._on_crashed)

    def on_write(self, resource: NodeId, node: NodeId, term: int, action: Action, result: int | None) -> None:
        """Check an entry, or a write that replaced version `result` and ended a visit."""
        kind, visit, *read = action
        if result is None:
            return
        if kind == "enter":
            self._enter(node, term, visit)
            return
        self.leave(node, visit)
        # The versions that were written between this visit's read and its write are lost.
        if lost := set(range(read[0] + 1, result + 1)) - self._lost:
            self._lost |= lost
            detail = f"wrote over version {result}, having read version {read[0]}"
            self.count("updates_lost", resource, node, term, detail, len(lost))

    def _enter(self, node: NodeId, term: int, visit: int) -> None:
        """Record that a node entered, unless it has abandoned the visit or the request is a retry."""
        _, current_visit = self._inside.get(node, (0, -1))
        if visit <= self._last_ended.get(node, -1) or visit == current_visit:
            return
        self._hand_over(node, term)
        for other, (other_term, _) in self._inside.items():
            if other != node:
                detail = f"{other} is in it, under term {other_term}"
                self.count("two_in_critical_section", RESOURCE, node, term, detail)
        self._inside[node] = (term, visit)

    def leave(self, node: NodeId, visit: int) -> None:
        """Record that a visit has ended, even if its request to enter has not arrived yet."""
        self._last_ended[node] = max(visit, self._last_ended.get(node, -1))
        if node in self._inside and self._inside[node][1] <= visit:  # a late write ends no later visit
            del self._inside[node]

    def _on_followed(self, node: NodeId, reason: str) -> None:
        if reason == "crashed":  # its request to enter may still arrive
            last_possible_visit = (self.world.nodes[node].incarnation + 1) * VISITS_PER_INCARNATION - 1
            self.leave(node, last_possible_visit)
        if node == self._holder:
            self._free_since = self.world.now

    def _on_crashed(self, node: NodeId) -> None:
        self._inside.pop(node, None)  # it may have lost the lock earlier, and still have been at work

    def _on_released(self, node: NodeId) -> None:
        self._was_released |= node == self._holder

    def _hand_over(self, node: NodeId, term: int) -> None:
        if self._free_since is not None:
            free_ns = self.world.now - self._free_since
            if node != self._holder:
                self.measure("hand_over", free_ns)
            self._check_free_time(node, term, free_ns)
        self._holder = node
        self._free_since = None
        self._was_released = False

    def _check_free_time(self, node: NodeId, term: int, free_ns: int) -> bool:
        """Count a missed notification if the lock was free for too long, and return whether it was."""
        limit_ns = self._parameters.notification_timeout
        if self._was_released:  # waiters that poll are not notified, so their wait is as configured
            limit_ns += self._poll_ns
        if free_ns > limit_ns:
            detail = f"free for {free_ns / 1e9:g} s after {self._holder} held it"
            self.count("missed_notifications", RESOURCE, node, term, detail)
        return free_ns > limit_ns

    def close(self) -> None:
        """Count the hand-over that is unfinished at the end of the run, if it is overdue."""
        if self._free_since is not None:
            free_ns = self.world.now - self._free_since
            if self._check_free_time("", -1, free_ns):
                self.measure("hand_over", free_ns)


def _attach(parameters: Parameters, world: World) -> dict[str, ExtraNode]:
    checker = SectionChecker(world, parameters)
    Applications(world, lambda node: Holder(node, world, parameters, checker))
    return {RESOURCE: CriticalSection.on_node(SectionImage(), parameters.fenced, checker)}


SPEC = WorkloadSpec(
    name="distributed-lock",
    summary="the leader holds a lock; anomalies: overlapping holders, lost updates, missed notifications",
    parameters=Parameters,
    check=check,
    attach=_attach,
    period=lambda parameters: parameters.hold[1] + parameters.gap,
    anomalies=BUILT_IN["distributed-lock"],
    variant=name_variant,
)
