"""What a leader acts on: a resource outside the group, with a fence if one is asked for.

A fenced resource remembers, durably, which leader it let in last (`sim.workloads.fencing`). A new
leader first
inquires under its term, which lets it in. What it reads then cannot be changed by an effect of an old
leader that is still on its way.

A request is decided when it arrives, and takes effect when all that it changes is on the disk. So a crash in
between forgets the effect together with the leader that was let in for it.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from copy import copy
from typing import TYPE_CHECKING, Any, ClassVar, Self

from protocols.api import Handler, Host, NodeId, message, record
from sim.trace.records import Damaged, DamageTotal, EffectJudged
from sim.workloads.fencing import NOBODY, Admitted, OwnerQuery, OwnerReply, fence_for

if TYPE_CHECKING:
    from sim.engine.world import World

Action = tuple[Any, ...]
"""What an effect does, or an inquiry asks for: each workload has its own."""


@message
class Effect:
    """Something to do, under the term in which it was decided; `number` names it to its sender.

    `claim` is for the fence, where terms have no order.
    """

    term: int
    number: int
    action: Action = ()
    claim: int | None = None


@message
class Inquiry:
    """A question under a term. A fence treats it like an effect; it changes nothing else."""

    term: int
    number: int
    question: Action = ()
    claim: int | None = None


@record
class Standing:
    """Where the sender of a request under `term` stands with a resource that compares and sets."""

    term: int
    admitted: Admitted  # when the request was decided


@message
class Durable:
    """What the resource tells itself: all that a request changes is on the disk."""

    source: NodeId
    request: Effect | Inquiry
    accepted: bool
    result: Any
    standing: Standing | None = None


@message
class EffectReply:
    """Whether the resource accepted a request, and its result; `standing` where it compares and sets."""

    number: int
    accepted: bool
    result: Any = None
    standing: Standing | None = None


class ResourceImage:
    """The disk image of a resource, and its state in memory. Subclasses add what it keeps."""

    def __init__(self) -> None:
        self.admitted = NOBODY

    def apply(self, record: Any) -> None:
        """Fold one record."""
        if type(record) is Admitted:
            self.admitted = record
        else:
            self.keep(record)

    def keep(self, record: Any) -> None:
        """Fold a record of the subclass's own. What its containers hold is replaced, never changed."""

    def copy(self) -> Self:
        """Return an independent copy."""
        other = copy(self)
        vars(other).update({name: copy(value) for name, value in vars(self).items()})
        return other


class Truth:
    """What really happens at a resource, which no node knows. It counts the harm.

    Each harm is a record when it happens, and a total at the end. `damage` has the names of the totals
    (`sim.workloads.registry.BUILT_IN`). Subclasses say what is harm; here it is a stale write.
    """

    def __init__(self, world: World, damage: Iterable[str]) -> None:
        self.world = world
        self._damage = tuple(damage)
        self._counts = {name: 0 for name in self._damage if "." not in name}
        self._lengths: dict[str, tuple[int, int, int]] = {}  # how many, their sum, the longest
        self._newest = -1
        world.finalizers.append(self._finish)

    def happened(self, resource: NodeId, node: NodeId, term: int, action: Action, result: Any) -> None:
        """Take note of an effect that took place; `node` decided it under `term`."""
        if term < self._newest:
            detail = f"under term {term} after a write or read under {self._newest}"
            self.count("stale_writes", resource, node, term, detail)
        self.touched(term)

    def touched(self, term: int) -> None:
        """Take note that a leader of that term has written, or read what it will act on."""
        self._newest = max(self._newest, term)

    def close(self) -> None:
        """Count what only the end of the run shows."""

    def count(self, harm: str, resource: str, node: str, term: int, detail: str, amount: int = 1) -> None:
        """Record a harm that `node` did under `term`, as often as `amount` says."""
        self._counts[harm] += amount
        now = self.world.now
        self.world.trace.milestone(Damaged(now, harm, resource, node, term, amount, detail))

    def measure(self, name: str, length_ns: int) -> None:
        """Add a length of time to those of that name, whose totals are `<name>.mean` and `<name>.max`."""
        number, total, longest = self._lengths.get(name, (0, 0, 0))
        self._lengths[name] = number + 1, total + length_ns, max(longest, length_ns)

    def _finish(self) -> None:
        """Write the totals; lengths that were never measured have none."""
        self.close()
        totals = dict(self._counts)
        for name, (number, total, longest) in self._lengths.items():
            totals |= {f"{name}.mean": total // number, f"{name}.max": longest}
        for name in self._damage:
            if name in totals:
                self.world.trace.milestone(DamageTotal(self.world.now, name, totals[name]))


class Resource:
    """Judges what leaders do. Subclasses say what there is to do: `perform` and `answer`."""

    ordered: ClassVar[bool] = False
    """True: what leaders claim has an order, even where their terms have none."""

    def __init__(self, host: Host, image: ResourceImage, fenced: bool, truth: Truth) -> None:
        self.host = host
        self.image = image
        self.truth = truth
        ordered = truth.world.protocol.ordered_terms
        self.fence = fence_for(fenced, ordered or self.ordered)
        # The highest term of the leaders that have written or read, as far as the disk tells.
        self._judged = image.admitted.token if ordered else -1
        self.handlers: Mapping[type, Handler] = {
            Effect: self.on_request,
            Inquiry: self.on_request,
            Durable: self.on_durable,
            OwnerQuery: self.on_owner_query,
        }

    def start(self) -> None:
        """Nothing to do but wait."""

    def perform(self, source: NodeId, effect: Effect) -> Any:
        """Do what an accepted effect asks for; return the result. `write` what must be durable."""

    def answer(self, question: Action) -> Any:
        """Return the answer to an inquiry that the fence lets pass."""

    def write(self, record: Any) -> None:
        """Change the state, and the disk after it."""
        self.image.apply(record)
        self.host.save(record)

    def passes(self, request: Effect | Inquiry) -> bool:
        """Return whether the fence lets that request through."""
        return self.fence.passes(self.image.admitted, request.term, request.claim)

    def on_request(self, source: NodeId, request: Effect | Inquiry) -> None:
        """Decide; the rest comes when it is durable."""
        accepted, result = self.passes(request), None
        if accepted:
            self._admit(request)
            if isinstance(request, Effect):
                result = self.perform(source, request)
            else:
                result = self.answer(request.question)
        standing = Standing(request.term, self.image.admitted) if self.fence.teaches else None
        self.host.send(self.host.id, Durable(source, request, accepted, result, standing))

    def on_owner_query(self, source: NodeId, query: OwnerQuery) -> None:
        """Say which leader it let in last; as everything that is sent, once that is durable."""
        self.host.send(source, OwnerReply(self.image.admitted))

    def _admit(self, request: Effect | Inquiry) -> None:
        admitted, token = self.image.admitted, self.fence.token(request.term, request.claim)
        if token != admitted.token:
            self.write(Admitted(token, admitted.generation + 1))

    def on_durable(self, itself: NodeId, durable: Durable) -> None:
        """Let it take place, in the order in which requests came, and answer."""
        request = durable.request
        if isinstance(request, Effect):
            self._judge(durable.source, request, durable.accepted, durable.result)
        elif durable.accepted:
            self._answered(durable.source, request)
        reply = EffectReply(request.number, durable.accepted, durable.result, durable.standing)
        self.host.send(durable.source, reply)

    def _answered(self, node: NodeId, inquiry: Inquiry) -> None:
        """From now on this leader acts on what it has read; a write of an older one is stale."""
        term = self.truth.world.nodes[node].term_of(inquiry.term)
        self._judged = max(self._judged, term)
        self.truth.world.trace.emit("answered_leader", self.host.id, node, term)
        self.truth.touched(term)

    def _judge(self, node: NodeId, effect: Effect, accepted: bool, result: Any) -> None:
        world, resource, highest = self.truth.world, self.host.id, self._judged
        term = world.nodes[node].term_of(effect.term)
        self._judged = max(highest, term)
        world.effects_accepted += accepted
        world.trace.emit("effect", resource, node, term, accepted, self.fence.fenced)
        judged = EffectJudged(world.now, resource, node, term, accepted, highest)
        if term < highest or not accepted:
            world.trace.milestone(judged)
        else:
            world.trace.detail(judged)
        if accepted:
            self.truth.happened(resource, node, term, effect.action, result)
