"""Network faults: partitions of several shapes, flapping and degraded links, and connection resets."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from itertools import combinations, product
from typing import TYPE_CHECKING, Annotated, Any, Literal, Self

from pydantic import Field, model_validator

from sim.faults.base import NETWORK, ActiveFault, Fault, Mode, RequiredDuration, in_words
from sim.faults.triggers import ClassName
from sim.schema.base import Model, PositiveDuration, validation_error
from sim.schema.links import LinkChanges
from sim.schema.selectors import Nodes, Targets, Word, candidates

if TYPE_CHECKING:
    from protocols.api import ProtocolSpec
    from sim.engine.kernel import Steps
    from sim.engine.node import Node
    from sim.trace.records import FaultStarted

Pair = tuple[str, str]


class Partition(Fault):
    """Partition the network into groups that cannot reach each other.

    Nodes that are in no group keep all their links.
    """

    example = "{at: 10s, partition: [[leader], [others]], for: 5s}"
    past = "was partitioned"
    acts_on, heals = NETWORK, True
    partition: Annotated[tuple[Targets, ...], Field(min_length=2)] = Field(
        description="the groups, such as [[leader], [others]]"
    )
    mode: Mode = "drop"

    def begin(self, on: ActiveFault) -> None:
        """Cut the links between different groups."""
        on.cut(between_groups(on.groups), self.mode)

    @classmethod
    def describe(cls, entry: Mapping[str, Any]) -> str:
        """Return a phrase such as "partition between n1, n2 and others"."""
        return f"{cls.noun} between {' and '.join(map(in_words, entry['partition'])).replace(' | ', ', ')}"


def between_groups(groups: Sequence[Sequence[str]]) -> list[Pair]:
    """Return the links between nodes that have no group in common."""
    of: dict[str, set[int]] = {}  # node -> its groups
    for number, group in enumerate(groups):
        for node in group:
            of.setdefault(node, set()).add(number)
    apart = [(a, b) for a, b in combinations(of, 2) if not of[a] & of[b]]
    apart.sort(key=lambda pair: (min(of[pair[0]]), min(of[pair[1]])))
    return [pair for a, b in apart for pair in ((a, b), (b, a))]


class _FromTo(Model):
    """Directed links."""

    from_: Targets = Field(alias="from", description="links from these nodes")
    to: Targets = Field(description="links to these nodes")


class Cut(Fault):
    """Cut links in one direction only (an asymmetric partition)."""

    example = "{at: 10s, cut: {from: leader, to: a follower}, for: 5s}"
    noun, past, category = "link cut", "was partitioned in one direction", "partition"
    acts_on, heals = "cut", True
    cut: _FromTo = Field(description="the links to cut")
    mode: Mode = "drop"

    def begin(self, on: ActiveFault) -> None:
        """Cut the links from `from` to `to`."""
        on.cut(between(*on.groups), self.mode)


def between(sources: Sequence[str], targets: Sequence[str]) -> list[Pair]:
    """Return the links from each source to each target.

    >>> between(("a",), ("b", "c"))
    [('a', 'b'), ('a', 'c')]
    """
    return [(a, b) for a, b in product(sources, targets) if a != b]


class Isolate(Fault):
    """Isolate nodes from all other nodes, and from each other."""

    example = "{at: 10s, isolate: leader, for: 5s}"
    noun, past, category = "isolation", "was isolated", "partition"
    acts_on, heals = "isolation", True
    isolate: Targets = Field(description="nodes that are isolated")
    direction: Literal["both", "in", "out"] = Field(
        "both", description="in: they receive nothing; out: nothing that they send arrives"
    )
    silent_after: PositiveDuration | None = Field(
        None,
        description="time until the other direction is cut too, as TCP stops sending without "
        "acknowledgements",
    )
    mode: Mode = "drop"

    @model_validator(mode="after")
    def _has_another_direction(self) -> Self:
        if self.silent_after is not None and self.direction == "both":
            text = "both directions are cut at once; expected direction in or out"
            raise validation_error([(("silent_after",), text)])
        return self

    def begin(self, on: ActiveFault) -> None:
        """Cut the links of each target in the given direction."""
        nodes, everyone = on.groups[0], tuple(on.world.nodes)
        on.cut(around(nodes, everyone, self.direction), self.mode)
        if self.silent_after is not None:
            other = around(nodes, everyone, "out" if self.direction == "in" else "in")
            on.at_end(on.env.task(self._fall_silent(on, other, self.silent_after)).cancel)

    def _fall_silent(self, on: ActiveFault, pairs: list[Pair], after_ns: int) -> Steps:
        yield on.env.timeout(after_ns)
        on.world.network.cut(on, pairs, self.mode)


def around(nodes: Sequence[str], everyone: Sequence[str], direction: str) -> list[Pair]:
    """Return the links between each of `nodes` and everyone else: "in" to it, "out" of it, or "both"."""
    incoming = [pair for node in nodes for pair in between(everyone, (node,))]
    outgoing = [pair for node in nodes for pair in between((node,), everyone)]
    return list(dict.fromkeys({"both": incoming + outgoing, "in": incoming, "out": outgoing}[direction]))


class Bridge(Fault):
    """Partition the servers into two halves. Only the bridge nodes can reach both."""

    example = "{at: 10s, bridge: a follower, for: 5s}"
    noun, past, category = "bridge partition", "was partitioned", "partition"
    acts_on, heals = NETWORK, True
    bridge: Targets = Field(description="nodes that reach both halves")
    mode: Mode = "drop"

    def begin(self, on: ActiveFault) -> None:
        """Cut the links between two halves of the other servers."""
        on.cut(between_halves(on.groups[0], on.world.servers), self.mode)


def between_halves(middle: Sequence[str], servers: Sequence[str]) -> list[Pair]:
    """Return the links between two halves of the servers without `middle`.

    >>> between_halves(("c",), ("a", "b", "c", "d", "e"))[0]
    ('a', 'd')
    """
    rest = tuple(node for node in servers if node not in middle)
    half = len(rest) // 2
    return both_ways(rest[:half], rest[half:])


def both_ways(left: Sequence[str], right: Sequence[str]) -> list[Pair]:
    """Return the links between two sides, in both directions."""
    return between(left, right) + between(right, left)


class Ring(Fault):
    """Partition the servers so that each reaches a different majority.

    This is Jepsen's majorities-ring. It has no effect on three servers or fewer.
    """

    example = "{at: 10s, ring: true, for: 5s}"
    noun, past, category = "ring partition", "was partitioned", "partition"
    acts_on, heals = NETWORK, True
    ring: Literal[True] = Field(description="true")
    mode: Mode = "drop"

    def begin(self, on: ActiveFault) -> None:
        """Cut each server's links to all servers but its nearest neighbours in a ring."""
        on.cut(majorities_ring(on.world.servers), self.mode)


def majorities_ring(servers: Sequence[str]) -> list[Pair]:
    """Return the links to cut so that every server reaches a different majority.

    Each server keeps its links to as many neighbours on either side as it needs for a majority. With three
    servers or fewer, all are neighbours and no link is cut.
    """
    n = len(servers)
    reach = (n // 2 + 1) // 2  # neighbours on each side, which form a majority with the server
    return [
        (servers[i], servers[j])
        for i, j in product(range(n), range(n))
        if i != j and min((i - j) % n, (j - i) % n) > reach
    ]


class _Flapping(Model):
    """The links that flap, and their up and down times."""

    between: tuple[Targets, Targets] = Field(description="the two sides")
    up: PositiveDuration = Field(description="how long the links work each time")
    down: PositiveDuration = Field(description="how long they are cut each time")


class Flap(Fault):
    """Cut and restore links alternately."""

    example = "{at: 10s, flap: {between: [leader, others], up: 1s, down: 1s}, for: 5s}"
    noun, past, category = "flapping link", "had a flapping link", "partition"
    acts_on, heals = "flapping", True
    flap: _Flapping = Field(description="the links, and their up and down times")
    mode: Mode = "drop"
    for_: RequiredDuration

    def record(self, on: ActiveFault) -> FaultStarted:
        """Return the trace event, which is intermittent."""
        return replace(super().record(on), intermittent=True)

    def begin(self, on: ActiveFault) -> Steps:
        """Alternate between down and up, starting with down."""
        network, pairs = on.world.network, both_ways(*on.groups)
        on.at_end(lambda: network.heal(on))
        while True:
            network.cut(on, pairs, self.mode)
            yield on.env.timeout(self.flap.down)
            network.heal(on)
            yield on.env.timeout(self.flap.up)

    def touches(self, groups: tuple[Nodes, ...]) -> frozenset[Any]:
        """Return the links in both directions."""
        return super().touches(groups) | super().touches(groups[::-1])


class _Degrading(LinkChanges):
    """The links to degrade, and the properties that they have meanwhile."""

    from_: Targets = Field(
        "all",
        alias="from",
        validate_default=True,
        description="links from these (default all, including clients and stores)",
    )
    to: Targets = Field(
        "all", validate_default=True, description="links to these (default all, including clients and stores)"
    )
    message: ClassName | None = Field(None, description="affect only this message type, such as request_vote")


class Degrade(Fault):
    """Degrade links: change their latency, loss, duplication, reordering or bandwidth."""

    example = "{at: 10s, degrade: {loss: 20%, latency: 50ms}, for: 5s}"
    noun, past = "network degradation", "had a bad network"
    acts_on, heals = "degradation", True
    degrade: _Degrading = Field(description="the links and their new properties")
    for_: RequiredDuration

    @model_validator(mode="after")
    def _changes_something(self) -> Self:
        if not self.degrade.changes():
            keys = "latency, loss, duplicate, reorder, fifo, bandwidth"
            raise validation_error([(("degrade",), f"found no link property; expected one of {keys}")])
        return self

    def record(self, on: ActiveFault) -> FaultStarted:
        """Return the trace event, which is intermittent if some packets are lost, but not all."""
        loss = self.degrade.loss
        return replace(super().record(on), intermittent=loss is not None and 0 < loss.fraction < 1)

    def begin(self, on: ActiveFault) -> None:
        """Override the properties of the links until the fault ends."""
        network, changes = on.world.network, {**self.degrade.changes(), "only": self.degrade.message}
        # As for `isolate`, the other end of a link may be any node, including clients and stores.
        ends = zip((self.degrade.from_, self.degrade.to), on.groups, strict=True)
        pairs = between(*(tuple(on.world.nodes) if end == Word("all") else nodes for end, nodes in ends))
        specs = {pair: replace(network.spec(*pair), **changes) for pair in pairs}
        network.degrade(on, specs, f"fault {on.stream_number} at {on.env.now}")
        on.at_end(lambda: network.restore(on))

    @classmethod
    def describe(cls, entry: Mapping[str, Any]) -> str:
        """Return a phrase such as "network degradation with latency 1s for each vote reply"."""
        changes = dict(entry["degrade"])
        only = f" for each {in_words(changes.pop('message'))}" if "message" in changes else ""
        ends = "".join(f" {end} {in_words(changes.pop(end))}" for end in ("from", "to") if end in changes)
        return f"{cls.noun}{ends} with {in_words(changes)}{only}"

    def touches(self, groups: tuple[Nodes, ...]) -> frozenset[Any]:
        """Return its links. Degradations of different message types do not conflict."""
        only = f" of {self.degrade.message}" if self.degrade.message else ""
        return frozenset((what + only, link) for what, link in super().touches(groups))

    @property
    def classes(self) -> dict[tuple[str, ...], str]:
        """The classes that the entry names, including the message type that is affected."""
        return super().classes | (
            {("degrade", "message"): self.degrade.message} if self.degrade.message else {}
        )

    @property
    def duplicates(self) -> bool:
        """Whether it duplicates messages, so that a refused request may still take effect as a copy."""
        return bool(self.degrade.duplicate)


class ResetConnections(Fault):
    """Reset TCP connections while both ends stay up, as a restarted proxy or `ss --kill` does.

    Data in flight is lost. Either end may connect again at once.
    """

    example = "{at: 10s, reset_connections: leader}"
    noun, past, category = "connection reset", "had its connections reset", "partition"
    at_once = True
    reset_connections: Targets = Field(description="nodes whose connections are reset")
    to: Targets | None = Field(None, description="only the connections with these nodes (default: all)")

    def can_act(self, protocol: ProtocolSpec, parameters: Any) -> bool:
        """Return whether a possible target uses TCP. A hosted program is assumed to.

        Args:
            protocol: The protocol of the scenario.
            parameters: An instance of its parameters dataclass.
        """
        if protocol.is_hosted:
            return True
        from protocols.testing import group_of, samples

        sides = (set(candidates(side, group_of(protocol, parameters))) for side in self.selectors)
        return all(
            any(host.transports for _, host, _ in samples(protocol, parameters, side)) for side in sides
        )

    def record(self, on: ActiveFault) -> FaultStarted:
        """Return the trace event, which says so if no connection is open."""
        record = super().record(on)
        if self._resets(on):
            return record
        return replace(record, noun=f"{self.noun} (none was open)", past="had no connection to reset")

    def begin(self, on: ActiveFault) -> None:
        """Reset each target's end at once. The peer is told over the network, which may lose that."""
        for node, peer, own, other in self._resets(on):
            on.world.network.route(node.name, peer)(other)
            node.receive(peer, own)

    def _resets(self, on: ActiveFault) -> list[tuple[Node, str, Any, Any]]:
        return [
            (node, peer, own, other)
            for node in on.nodes
            for transport in node.transports
            for peer, own, other in transport.resets()
            if self.to is None or peer in on.groups[1]
        ]


class Heal(Fault):
    """End all partitions, cuts and degradations."""

    example = "{at: 10s, heal: true}"
    past = "was reconnected"
    at_once = True
    heal: Literal[True] = Field(description="true")

    def begin(self, on: ActiveFault) -> None:
        """End every active fault whose class sets `heals`."""
        on.end_all(self.ends)

    def ends(self, other: Fault) -> bool:
        """Return whether the class of `other` sets `heals`."""
        return other.heals
