"""The handle through which a fault acts on a running simulation."""

from __future__ import annotations

from collections.abc import Callable, Hashable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Literal

from protocols.common.callbacks import check_result
from sim.faults.triggers import Request
from sim.syntax.selectors import Nodes

if TYPE_CHECKING:
    from sim.kernel.kernel import Kernel
    from sim.nodes.node import Node
    from sim.rng.streams import Stream
    from sim.world import World


_NO_WAITING = "only `begin` of a fault may wait"


Held = dict[Hashable, dict["ActiveFault | None", Any]]
"""For each resource, such as ("down", "n1"), the active faults that hold it, the newest last."""


@dataclass(eq=False, slots=True)
class ActiveFault:
    """One occurrence of a fault in a running simulation. `Fault.begin` receives it as `on`.

    Attributes:
        index: The position of the fault in the scenario's `faults:` list, counted from 0.
        stream_number: A number that identifies this fault. Use it in the name of any further random stream.
        world: The running simulation, with its nodes and network.
        stream: The fault's own random number generator. Use no other source of randomness, so that runs stay
            reproducible.
        groups: The names of the nodes that each of the fault's node selectors, such as `leader`, matched.
        held: The record of overlapping effects that the methods `hold` and `replace` keep. All faults of the
            run share it.
        end_others: A function that ends every active fault that this fault `ends`.
        request: The request that triggered the fault, if the fault waits for the event `request_sent`.
            Otherwise None.
    """

    index: int
    stream_number: int
    world: World
    stream: Stream
    groups: tuple[Nodes, ...]
    held: Held
    end_others: Callable[[], None]
    request: Request | None = None
    _undo: list[Callable[[], object]] = field(default_factory=list)

    @property
    def env(self) -> Kernel:
        """The SimPy environment; times are integer nanoseconds."""
        return self.world.kernel

    @property
    def nodes(self) -> list[Node]:
        """The nodes that the fault's first node selector, such as `leader`, matched."""
        return [self.world.nodes[name] for name in self.groups[0]]

    @property
    def targets(self) -> Nodes:
        """The names of all nodes that the fault's selectors matched, without duplicates.

        If the fault has no selectors and was triggered by a request, this is the node that sent the request.
        """
        if self.request is not None and not self.groups:
            return (self.request.node,)
        return tuple(dict.fromkeys(node for group in self.groups for node in group))

    @property
    def missed(self) -> bool:
        """Whether the fault's selectors matched too few nodes for it to take effect.

        A fault that acts between groups of nodes, such as a partition, needs at least two non-empty groups.
        """
        return self._lacks_groups(sum(map(bool, self.groups)))

    @property
    def workload_only(self) -> bool:
        """Whether the fault affects only the workload's clients and stores, or their links."""
        members = {*self.world.group.contenders, *self.world.group.servers}
        return self._lacks_groups(sum(not members.isdisjoint(group) for group in self.groups))

    def _lacks_groups(self, count: int) -> bool:
        return count < min(2, len(self.groups))

    def at_end(self, undo: Callable[[], object]) -> None:
        """Call `undo` when the fault ends. Callbacks run in reverse order of registration.

        Args:
            undo: A function without arguments that reverts one effect of the fault.
        """
        self._undo.append(undo)

    def end(self) -> None:
        """End the fault by calling every function that was registered with `at_end`."""
        while self._undo:
            check_result(self._undo.pop()(), _NO_WAITING)

    def hold(self, resource: Hashable, undo: Callable[[], object]) -> None:
        """Share an effect with overlapping faults, so that it is undone only when the last of them ends.

        Args:
            resource: A key for the effect, such as `("down", "n1")`.
            undo: Called when this fault ends, unless another active fault holds the same key.
        """
        holders = self.held.setdefault(resource, {})
        holders[self] = None

        def release() -> None:
            if self in holders:
                del holders[self]
                if not holders:
                    check_result(undo(), _NO_WAITING)

        self.at_end(release)

    def replace(
        self, resource: Hashable, value: object, apply: Callable[[Any], object], default: object = None
    ) -> None:
        """Override a value that overlapping faults may also override. The newest override is in effect.

        You must apply `value` yourself. This method only makes sure that the previous value is restored when
        the fault ends.

        Args:
            resource: A key for the value, such as `("rate", "n1")`.
            value: The value that this fault sets.
            apply: A function that sets the value. If this fault's override is in effect when the fault ends,
                it is called with the value to restore.
            default: The value to restore when no override remains.
        """
        holders = self.held.setdefault(resource, {})
        if not holders:
            holders[None] = default
        holders[self] = value

        def release() -> None:
            is_newest = next(reversed(holders)) is self
            del holders[self]
            if is_newest:
                apply(next(reversed(holders.values())))
            if len(holders) == 1:
                holders.clear()

        self.at_end(release)

    def without_loopback(self, pairs: list[tuple[str, str]]) -> list[tuple[str, str]]:
        """Return the links in `pairs` that are not loopback links.

        A link counts as loopback if its two nodes share a machine and were matched by the same selector.

        Args:
            pairs: The links, as (source, target) names.
        """
        machines = self.world.machines
        loopback = {(a, b) for group in self.groups for a in group for b in machines.get(a, ()) if b in group}
        return [pair for pair in pairs if pair not in loopback]

    def cut(self, pairs: list[tuple[str, str]], mode: Literal["drop", "hold"]) -> None:
        """Cut directed links until the fault ends.

        Args:
            pairs: The links, as (source, target) names.
            mode: With "drop", messages sent over the links are lost. With "hold", they are delivered when the
                links are healed.
        """
        if mode not in ("drop", "hold"):
            raise ValueError(f'the mode of a cut is "drop" or "hold", not {mode!r}')
        self.world.network.cut(self, self.without_loopback(pairs), mode)
        self.at_end(lambda: self.world.network.heal(self))
