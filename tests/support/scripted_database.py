"""A primary and one replica whose failover happens at fixed times, so that tests can compute its figures.

n1 is the primary. n2 is promoted at `promote_at`, and n1 becomes its replica at `demote_at`. s1 only answers
health checks.
"""

from dataclasses import dataclass
from typing import Any

from protocols.api import (
    SECOND,
    EmptyStorage,
    Group,
    Handler,
    Host,
    NodeId,
    ProtocolSpec,
    Request,
    Role,
    message,
    parameter,
)
from protocols.common.replication import Commits, FindPrimary, Position, PrimaryIs


@dataclass(frozen=True)
class Parameters:
    promote_at: int = parameter(15 * SECOND, "duration", "When n2 is promoted.")
    demote_at: int = parameter(20 * SECOND, "duration", "When n1 is demoted.")
    synchronous: bool = parameter(False, "flag", "n1 waits for n2.")


@message
class Changes:
    position: Position


@message
class Received:
    offset: int


class Database:
    def __init__(self, host: Host, group: Group, parameters: Parameters, image: Any) -> None:
        self.host, self.parameters, self.commits = host, parameters, Commits(host)
        self.position, self.term = Position(), 0
        self.handlers: dict[type, Handler] = {
            Request: self.on_request,
            Changes: self.on_changes,
            Received: lambda source, received: self.commits.confirm(received.offset),
        }

    def start(self) -> None:
        if self.host.id == "n1":
            self.promote()
            self.host.timer("demote", self.demote).set(self.parameters.demote_at)
        else:
            self.host.timer("promote", self.promote).set(self.parameters.promote_at)

    def promote(self) -> None:
        self.position, self.term = self.position.branch(self.host), int(self.host.id[1])
        self.host.lead(self.term)

    def demote(self) -> None:
        self.term = 0
        self.commits.abandon()
        self.host.follow("demoted")

    def on_request(self, source: NodeId, request: Request) -> None:
        if not self.term:
            self.commits.refuse(request)
            return
        self.position = self.position.advance(100)
        self.commits.write(request, self.position, self.term)
        if self.term == 1:
            self.host.send("n2", Changes(self.position))
        if self.term == 2 or not self.parameters.synchronous:
            self.commits.confirm(self.position.offset)

    def on_changes(self, source: NodeId, changes: Changes) -> None:
        if not self.term and changes.position.includes(self.position):
            self.position = changes.position
            self.host.send(source, Received(self.position.offset))


class Monitor:
    def __init__(self, host: Host, group: Group, parameters: Parameters, image: Any) -> None:
        self.host, self.primary = host, "n1"
        self.handlers: dict[type, Handler] = {
            FindPrimary: lambda source, _: host.send(source, PrimaryIs(self.primary))
        }
        host.timer("promote", lambda: setattr(self, "primary", "n2")).set(parameters.promote_at)

    def start(self) -> None:
        pass


SPEC = ProtocolSpec(
    "scripted-database",
    "a failover at fixed times",
    Parameters,
    (
        Role("contender", "n", lambda _: 2, Database, EmptyStorage),
        Role("server", "s", lambda _: 1, Monitor, EmptyStorage),
    ),
    check=lambda _: (),
    replication=True,
    exclusive_leadership=False,
)
