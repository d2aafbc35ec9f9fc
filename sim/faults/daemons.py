"""Faults that hit only one of the programs of a node, such as Patroni and not the PostgreSQL beside it."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Annotated, Any, cast

from pydantic import Field

from protocols import api
from sim.errors import UserError
from sim.faults.active import ActiveFault, Held
from sim.faults.base import AffectedPart, Fault
from sim.faults.wording import describe_selector
from sim.syntax.base import Context
from sim.syntax.mistakes import Mistake
from sim.syntax.selectors import Nodes, list_known_targets
from sim.trace.wording import name_nodes, were

if TYPE_CHECKING:
    from sim.nodes.node import Node
    from sim.trace.records import FaultStarted

DaemonKey = Annotated[
    str | None,
    Field(description="if a node runs several programs, the one to affect, such as patroni (default: all)"),
]


class ProcessFault(Fault):
    """A fault that hits all programs of a node, or with `process` only one of them."""

    if TYPE_CHECKING:  # the subclasses declare it, because their targets must be the first field
        process: str | None

    @classmethod
    def describe(cls, entry: Mapping[str, Any]) -> str:
        """Return a phrase such as "process pause of patroni on the leader"."""
        if "process" not in entry:
            return super().describe(entry)
        return f"{cls.noun} of {entry['process']} on {describe_selector(entry[cls.main_key()])}"

    def _find_obstacles(
        self, spec: api.ProtocolSpec, group: api.Group, context: Context
    ) -> Iterator[Mistake]:
        if self.process is not None and (reason := self._refuse_process(spec, group, context)):
            yield Mistake(reason).at("process")

    def _refuse_process(self, spec: api.ProtocolSpec, group: api.Group, context: Context) -> str:
        """Return why the fault cannot hit the program that `process` names, or "" if it can."""
        daemons = {daemon.key: daemon for daemon in spec.daemons}
        if not daemons:
            return f"a node of {context.protocol_name} runs only one process; leave this key out"
        if self.process not in daemons:
            return f"found '{self.process}', expected one of {', '.join(daemons)}"
        daemon = daemons[self.process]
        if not set(list_known_targets(self.selectors[0], group, context.place)) <= set(group.contenders):
            return f"only the contenders run {daemon.name}, and this fault hits other nodes"
        if daemon.restarted_by and self.category == "crash" and self.for_ is not None:
            return f"{daemon.restarted_by} restarts {daemon.name}; leave `for` out"
        if "grace_period" in self.model_fields_set:
            return "grace_period applies only when the whole node is stopped"
        return ""

    def touches(self, groups: tuple[Nodes, ...]) -> frozenset[AffectedPart]:
        """Return the programs that it hits. Without a duration there are none: another may restart them."""
        if self.process is None:
            return super().touches(groups)
        return frozenset((self.process, node) for node in groups[0] if self.duration_ns is not None)

    def record(self, on: ActiveFault) -> FaultStarted:
        """Return the trace event, which names the program."""
        record = super().record(on)
        if self.process is None:
            return record
        daemon = self._daemon(on)
        return replace(
            record,
            noun=f"{daemon.name} {self.name}",
            # The node stays up, so only a fault that lasts shows that something prevents a leader.
            category="daemon",
            at_once=self._ends_at_once(on),
            planned=record.planned and not daemon.restarted_by,
        )

    def _describe_hit(self, on: ActiveFault, participle: str) -> str:
        """Return a clause such as "n1 was paused" or "Patroni was paused on n1"."""
        if self.process is None:
            return were(on.targets, participle)
        return f"{self._daemon(on).name} was {participle} on {name_nodes(on.targets)}"

    def _daemon(self, on: ActiveFault) -> api.Daemon:
        return next(daemon for daemon in on.world.protocol.daemons if daemon.key == self.process)

    def _ends_at_once(self, on: ActiveFault) -> bool:
        return self.duration_ns is None and bool(self._daemon(on).restarted_by)

    def hit_daemon(self, on: ActiveFault, action: api.DaemonAction, undo: api.DaemonAction) -> None:
        """Apply `action` to one program of each target, and `undo` when the last such fault ends."""
        assert self.process is not None
        for node in on.nodes:
            if node.name not in on.world.contenders:
                raise UserError(f"{self.name}: {node.name} does not run {self._daemon(on).name}")
            control_daemon(node, self.process, action)
            if not self._ends_at_once(on):
                on.hold((undo, node.name, self.process), partial(control_daemon, node, self.process, undo))


def control_daemon(node: Node, daemon: str, action: api.DaemonAction) -> None:
    """Apply `action` to one program of a node, unless the whole node is down."""
    if node.process is not None:
        cast(api.RunsDaemons, node.process).control(daemon, action)


def is_daemon_down(held: Held, node: Node, daemon: str | None) -> bool:
    """Return whether a fault keeps this program of a node down. None names no program, so it never is."""
    return bool(held.get(("start", node.name, daemon)))


def is_daemon_paused(held: Held, node: Node, daemon: str | None) -> bool:
    """Return whether a fault keeps this program of a node paused."""
    return bool(held.get(("resume", node.name, daemon)))
