"""Database primary: clients read and write through the leader.

If the contenders keep a replicated log, as in Raft, that log is the store. If they are a primary with
replicas, as with Patroni, they store the writes too; see `sim.workloads.replicated_database`.

Otherwise, or with `external: true`, the store is a resource outside the cluster, and the leader updates it by
read-modify-write: it reads the row, works, and writes the new value. If another leader wrote the row in
between, that update is overwritten. It counts as lost if it was acknowledged to its client.

A leader knows its own updates, so it pipelines them: no command waits for another, even on the same row.
Locking a row for two round trips would make the results measure that lock, and not the election.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING

from protocols.api import Invalid, NodeId, Outcome, ProtocolSpec, Remark, Request, parameter, record
from sim.rng.distributions import Constant
from sim.workloads import replicated_database
from sim.workloads.application import RETRY_BUDGET, Application, Applications
from sim.workloads.client import (
    USUAL_ATTEMPT_NS,
    ClientParameters,
    check_clients,
    create_clients,
    find_request_period,
    name_clients,
)
from sim.workloads.lost_commits import LostCommits
from sim.workloads.registry import BUILT_IN, RESOURCE, ExtraNode, WorkloadSpec, keeps_log
from sim.workloads.resource import Action, AnomalyChecker, Resource, ResourceImage, StoreReply, StoreWrite
from sim.workloads.stale_reads import ReadChecker

if TYPE_CHECKING:
    from sim.nodes.node import Node
    from sim.rng.streams import Stream
    from sim.world import World


@dataclass(frozen=True, slots=True)
class Parameters(ClientParameters):
    """The parameters of the database-primary workload."""

    reads: float = parameter(
        0.0, "ratio", "Fraction of the commands that are reads, from 0 to 100%. The others are writes.", 0
    )
    keys: int = parameter(
        10,
        "count",
        "Number of keys. Each command picks one uniformly, so fewer keys cause more conflicts.",
        1,
    )
    external: bool = parameter(
        False,
        "flag",
        "Keep the data in a store outside the cluster, even if the protocol could keep it in its own log "
        "or replicas. A protocol that has neither always uses an external store.",
    )
    fenced: bool = parameter(
        False, "flag", "The external store checks fencing tokens and rejects old leaders."
    )
    work: int = parameter(
        0, "duration", "Time from reading a row to writing it. Applies only to an external store.", 0
    )
    health_check: int = parameter(
        0,
        "duration",
        "For a primary with replicas: the interval at which each client asks which node is the primary, "
        "as HAProxy asks Patroni or a Redis client asks Sentinel. With 0, a client stays with a server as "
        "long as the server confirms its writes, even if another node has become the primary.",
        0,
    )


def check(parameters: Parameters) -> Iterable[str]:
    """Yield a message for each invalid setting."""
    yield from check_clients(parameters)
    if parameters.reads > 1:
        yield Invalid("reads must be at most 100%")
    if parameters.work >= parameters.deadline:
        yield "work must be shorter than deadline, or no write can succeed"
    if parameters.loyal and parameters.health_check:
        yield Invalid("with `loyal`, a client never changes its server, so health_check cannot be used")


def list_notices(parameters: Parameters, protocol: ProtocolSpec) -> Iterable[str]:
    """Yield a line for each setting that has no effect with the store that is used."""
    has_replicas = _has_replicas(parameters, protocol)
    store = "primary" if has_replicas else "log"
    for name in ("fenced", "work"):
        if getattr(parameters, name) and not _name_resources(parameters, protocol):
            notice = (
                f"workload.{name} has no effect, because the {store} of "
                f"{protocol.name} is the store; `external: true` uses a store outside the cluster"
            )
            # A log is as safe as a fenced store, but a primary is not.
            yield notice if has_replicas else Remark(notice)
    if parameters.reads and has_replicas:
        yield f"workload.reads has no effect: with {protocol.name}, every command is simulated as a write"
    if parameters.health_check and not has_replicas:
        yield "workload.health_check has no effect, because there is no primary with replicas"


def name_variant(parameters: Parameters, protocol: ProtocolSpec) -> str:
    """Name the store that the clients' writes go to with this protocol."""
    if _name_resources(parameters, protocol):
        return "external store"
    return "stored by the primary" if protocol.replication else "stored in the log"


Update = tuple[NodeId, int]
"""Identifies a client's command: (client, serial)."""


class Primary(Application):
    """Executes each of the clients' commands on an external store as soon as it arrives."""

    def __init__(self, node: Node, world: World, parameters: Parameters) -> None:
        work = Constant(parameters.work)
        super().__init__(node, world, parameters.fenced, parameters.attempt_timeout or USUAL_ATTEMPT_NS, work)
        self.calls.retry_budget = RETRY_BUDGET
        self._deadline_ns = parameters.deadline
        self._in_progress: set[Update] = set()
        self.handlers[Request] = self.on_request

    def start(self, term: int) -> None:
        """Drop the commands of an earlier term, so that their clients' retries are executed.

        A leader may begin a new term without stepping down, as in Bully.
        """
        self.stop()

    def stop(self) -> None:
        """Drop the commands in progress. Their clients will retry at another node."""
        super().stop()
        self._in_progress.clear()

    def on_request(self, client: NodeId, request: Request) -> None:
        """Check leadership, then read the row that the command uses."""
        term = self.node.leads()
        update = (client, request.serial)
        if term is None:
            self.answer(request, "not_leader")
        elif update not in self._in_progress:
            self._in_progress.add(update)
            query = request.command[1], update
            # Commands that their clients have given up must not be a backlog when the store returns.
            self.calls.read(term, query, partial(self._on_read, request, term), self._deadline_ns)

    def _on_read(self, request: Request, term: int, reply: StoreReply) -> None:
        if not reply.accepted:
            self._finish(request, "not_leader")
            return
        version, value, is_done = reply.result
        if request.command[0] == "get":
            self._finish(request, "ok", value, term)
        elif is_done:
            self._finish(request, "ok", None, term)
        else:
            self.work(term, lambda: self._write(request, term, version))

    def _write(self, request: Request, term: int, version: int) -> None:
        def on_written(reply: StoreReply) -> None:
            if reply.accepted:
                self._finish(request, "ok", None, term)
            else:  # if this was a retry, an earlier attempt may have been accepted
                self._finish(request, "unknown")

        _, key, value = request.command
        self.calls.write(term, (key, value, version, (request.client, request.serial)), on_written)

    def _finish(self, request: Request, outcome: Outcome, value: object = None, term: int = -1) -> None:
        self._in_progress.remove((request.client, request.serial))
        self.answer(request, outcome, value, term)


@record
class Put:
    """The store's durable record of a write: the new value, the client's command and the leader's request."""

    key: int
    value: object
    update: Update
    request: tuple[NodeId, int]


@dataclass
class StoreImage(ResourceImage):
    """The store's disk: the version and value of each key, and the executed commands and requests."""

    rows: dict[int, tuple[int, object]] = field(default_factory=dict)
    done: set[Update] = field(default_factory=set)
    requests: set[tuple[NodeId, int]] = field(default_factory=set)

    def get_row(self, key: int) -> tuple[int, object]:
        """Return the version and value of a key. A key that was never written has version 0."""
        return self.rows.get(key, (0, None))

    def is_changed_by(self, source: NodeId, write: StoreWrite) -> bool:
        """Return whether the request is not a retry."""
        return (source, write.number) not in self.requests

    def apply_own(self, record: Put) -> None:
        """Apply a write, and increment the version of its key."""
        self.rows[record.key] = (self.get_row(record.key)[0] + 1, record.value)
        self.done.add(record.update)
        self.requests.add(record.request)


class KeyValueStore(Resource):
    """A key-value store that deduplicates the leader's retries."""

    image: StoreImage

    def handle_write(self, source: NodeId, write: StoreWrite) -> int | None:
        """Overwrite a row. Return its previous version, or None if the request is a retry."""
        if not self.image.is_changed_by(source, write):
            return None
        key, value, _, update = write.action
        version = self.image.get_row(key)[0]
        self.write(Put(key, value, update, (source, write.number)))
        return version

    def handle_read(self, query: Action) -> tuple[int, object, bool]:
        """Return the version and value of a row, and whether the queried command was already executed."""
        key, update = query
        return *self.image.get_row(key), update in self.image.done


class UpdateChecker(AnomalyChecker):
    """Detects stale writes, overwritten updates, and lost updates (overwritten and acknowledged)."""

    def __init__(self, world: World) -> None:
        super().__init__(world, SPEC.anomalies)
        # For each key: its updates in order, with the node and the term of the leader that wrote them.
        self._history: defaultdict[int, list[tuple[Update, NodeId, int]]] = defaultdict(list)
        self._overwritten: dict[Update, tuple[NodeId, int]] = {}  # the (node, term) that overwrote each
        self._acknowledged: set[Update] = set()

    def on_write(self, resource: NodeId, node: NodeId, term: int, action: Action, result: int | None) -> None:
        """Check a write that replaced version `result`. It overwrites other leaders' unread updates."""
        if result is None:
            return
        super().on_write(resource, node, term, action, result)
        key, _, read_version, update = action
        self._history[key].append((update, node, term))
        for lost, writer, writer_term in self._history[key][read_version:result]:
            if (writer, writer_term) != (node, term) and lost not in self._overwritten:
                self._overwritten[lost] = (node, term)
                detail = f"update {lost[1]} of {lost[0]} to {key}, by update {update[1]} of {update[0]}"
                self.count("updates_overwritten", resource, node, term, detail)
                self._count_if_lost(lost)

    def on_acknowledged(self, client: NodeId, serial: int) -> None:
        """Record that an update was acknowledged to its client."""
        self._acknowledged.add((client, serial))
        self._count_if_lost((client, serial))

    def _count_if_lost(self, update: Update) -> None:
        if update in self._overwritten and update in self._acknowledged:
            node, term = self._overwritten[update]
            detail = f"update {update[1]} of {update[0]} was acknowledged"
            self.count("updates_lost", RESOURCE, node, term, detail, victims=((update[0], self.world.now),))


def _attach(parameters: Parameters, world: World) -> dict[str, ExtraNode]:
    def draw(choices: Stream, value: int) -> Action:
        key = choices.randrange(0, parameters.keys)
        return ("get", key) if choices.chance(parameters.reads) else ("put", key, value)

    if _has_replicas(parameters, world.protocol):
        return replicated_database.create_clients(world, parameters, _draw_write, parameters.health_check)
    if parameters.reads:
        ReadChecker(world)
    if not _name_resources(parameters, world.protocol):
        LostCommits(world)
        return create_clients(world, parameters, draw)
    updates = UpdateChecker(world)
    Applications(world, lambda node: Primary(node, world, parameters))
    store = KeyValueStore.on_node(StoreImage(), parameters.fenced, updates)
    return {RESOURCE: store, **create_clients(world, parameters, draw, updates.on_acknowledged)}


def _draw_write(choices: Stream, value: int) -> Action:
    return "put", 0, value


def _has_replicas(parameters: Parameters, protocol: ProtocolSpec) -> bool:
    return protocol.replication and not parameters.external


def _name_resources(parameters: Parameters, protocol: ProtocolSpec) -> tuple[str, ...]:
    is_internal = (keeps_log(protocol) or protocol.replication) and not parameters.external
    return () if is_internal else (RESOURCE,)


SPEC = WorkloadSpec(
    name="database-primary",
    summary="clients read and write through the leader; anomalies: stale writes, lost updates",
    parameters=Parameters,
    check=check,
    clients=name_clients,
    resources=_name_resources,
    attach=_attach,
    period=find_request_period,
    # Requests come at random, and may overlap.
    longest_work=lambda parameters: min(5 * parameters.rate, parameters.deadline // 2),
    anomalies=BUILT_IN["database-primary"],
    notices=list_notices,
    variant=name_variant,
)
