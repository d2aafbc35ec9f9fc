"""Replicas that all act as the leader. Only the first lesson needs them, so they are not built in."""

from dataclasses import dataclass
from typing import Any

from protocols.api import Group, Handler, Host, ProtocolSpec, Role, parameter
from protocols.quorum_rules import NoQuorum


@dataclass(frozen=True, slots=True)
class Parameters:
    """The size of the cluster."""

    nodes: int = parameter(3, "count", "Number of replicas.", 1)


class Replica:
    """A process that never talks to its peers."""

    def __init__(self, host: Host, group: Group, parameters: Parameters, storage: Any) -> None:
        self.host = host
        self.number = group.contenders.index(host.id) + 1
        self.handlers: dict[type, Handler] = {}

    def start(self) -> None:
        """Lead at once. The replica's number stands in for a term, so that each has its own colour."""
        self.host.lead(self.number)


SPEC = ProtocolSpec(
    name="no-election",
    summary="UNSAFE: every replica acts as the leader",
    parameters=Parameters,
    term_name="",
    roles=(Role("contender", "n", lambda parameters: parameters.nodes, Replica),),
    check=lambda parameters: (),
    quorum_rules=lambda parameters: NoQuorum(),
    exclusive_leadership=False,
)
