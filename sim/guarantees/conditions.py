"""Notices the assumptions that a setting or a single event breaks. Both engines use it."""

from collections.abc import Callable, Container, Iterator, Sequence

from protocols.api import ProtocolSpec
from sim.guarantees.assumptions import write_rounded_duration
from sim.guarantees.lost_renewals import watch_lost_renewals
from sim.invariants.registry import Listen
from sim.trace.records import BrokenAssumption


class Conditions:
    """Remembers what has first ended the guarantee of each property.

    Args:
        spec: The protocol.
        parameters: An instance of its parameters class.
        broken_rules: The messages of the rules that the settings break.
        tolerated_delay_ns: The message delay that the scenario must tolerate, if it states one.

    Attributes:
        named: The properties that have assumptions of their own.
        down: The nodes that count towards `Assumptions.down_at_once`, if the protocol has that limit.
    """

    def __init__(
        self,
        spec: ProtocolSpec,
        parameters: object,
        broken_rules: Sequence[str] = (),
        tolerated_delay_ns: int | None = None,
    ) -> None:
        self._protocol = spec.name
        self._tolerated_delay_ns = tolerated_delay_ns
        self.assumptions = spec.assumptions_for(parameters)
        self.named = {name for assumed in self.assumptions for name in assumed.properties}
        self.stable_storage = all(assumed.stable_storage for assumed in self.assumptions)
        self.down: set[str] = set()
        self._reasons: dict[str | None, str] = {}  # by property; None stands for all
        if broken_rules:
            self._break((), f"the parameters break a rule: {broken_rules[0]}")
        for assumed in self.assumptions:
            if assumed.unguaranteed_because:
                self._break(assumed.properties, f"with these settings, {assumed.unguaranteed_because}")

    def watch(self, listen: Listen, nodes: Container[str], leads: Callable[[str], bool]) -> None:
        """Subscribe to the events of a run, in which the protocol has these nodes."""
        listen("condition_broken", self._on_condition_broken)
        listen("reply_late", self._on_reply_late)
        watch_lost_renewals(listen, leads, self._on_condition_broken)
        if any(assumed.down_at_once is not None for assumed in self.assumptions):
            listen("crashed", lambda node: self._on_crashed(node, nodes))
            # Without stable storage, a restarted node has recovered only once it knows a leader.
            for kind in ("started",) if self.stable_storage else ("led", "leader_known"):
                listen(kind, lambda node, *values: self.down.discard(node))

    def list_broken(self, property: str | None) -> Iterator[BrokenAssumption]:
        """Yield what has broken the assumptions of this property, or those that all share."""
        for name, reason in self._reasons.items():
            if name in (None, property):
                yield BrokenAssumption(reason, is_specific=name is not None)

    def _break(self, properties: tuple[str, ...], reason: str) -> None:
        for name in properties or (None,):
            self._reasons.setdefault(name, reason)

    def _on_condition_broken(self, node: str, property: str, reason: str) -> None:
        if property in self.named:  # a process cannot take back any other guarantee
            self._break((property,), f"{node} {reason}")

    def _on_reply_late(self, node: str, property: str, round_trip_ns: int) -> None:
        # Only the first reason is kept, so a reply that must be tolerated may not take its place.
        if self._tolerated_delay_ns is None or round_trip_ns > 2 * self._tolerated_delay_ns:
            self._on_condition_broken(
                node, property, f"waited {write_rounded_duration(round_trip_ns)} for a reply"
            )

    def _on_crashed(self, node: str, nodes: Container[str]) -> None:
        if node in nodes:
            self.down.add(node)
        count = len(self.down)
        for assumed in self.assumptions:
            if assumed.down_at_once is not None and count > assumed.down_at_once:
                reason = f"{count} nodes were down at once; {self._protocol} tolerates {assumed.down_at_once}"
                self._break(assumed.properties, reason)
