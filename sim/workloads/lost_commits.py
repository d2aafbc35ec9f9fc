"""Counts the acknowledged writes that a replicated log has lost, which takes lost state or a bug."""

from __future__ import annotations

from array import array
from collections import defaultdict
from typing import TYPE_CHECKING

from protocols.api import ReplicatedLog, Request
from sim.trace.records import AnomalyDetected, AnomalyTotal, StateLost, Violated
from sim.trace.rules import LOST_COMMIT

if TYPE_CHECKING:
    from sim.world import World


class LostCommits:
    """Looks for each acknowledged `put` in the final leader's log or, without a leader, on all disks.

    Each `put` must have an integer value of its own. Nothing is recorded if the writes cannot be looked up.
    """

    def __init__(self, world: World) -> None:
        self._world = world
        # By client: the values, and when they were acknowledged. Arrays keep long runs small.
        self._values: defaultdict[str, array[int]] = defaultdict(lambda: array("q"))
        self._times_ns: defaultdict[str, array[int]] = defaultdict(lambda: array("q"))
        self._holds_requests: bool | None = None  # whether the first write could be found in the log
        world.trace.listen("command_succeeded", self._on_succeeded)
        world.finalizers.append(self._finish)

    def _on_succeeded(
        self, client: str, command: tuple[object, ...], began_ns: int, result: object, node: str, term: int
    ) -> None:
        if command[0] == "put" and type(value := command[2]) is int:
            self._values[client].append(value)
            self._times_ns[client].append(self._world.now)
            if self._holds_requests is None and (log := self._world.log(node)) is not None:
                self._holds_requests = (client, value) in _list_writes(log)

    def _finish(self) -> None:
        world = self._world
        if not (self._holds_requests and any(map(_may_lose_commits, world.trace.events))):
            return
        logs = self._list_final_logs()
        if any(log.first_index > 1 for log in logs):  # the content of a snapshot is the protocol's own
            return
        victims = self._list_missing(logs)
        if victims:
            world.tally.on_lost(at_ns for _, at_ns in victims)
            node = world.leader() or world.servers[0]
            detail = "acknowledged, and missing from the final log"
            world.trace.add_observation(
                AnomalyDetected(
                    world.now, "updates_lost", node, node, 0, len(victims), detail, victims=victims
                )
            )
        world.trace.add_observation(AnomalyTotal(world.now, "updates_lost", len(victims)))

    def _list_missing(self, logs: list[ReplicatedLog]) -> tuple[tuple[str, int], ...]:
        """Return the client and the time of each acknowledged write that is in none of these logs."""
        kept: set[tuple[str, object]] = set()
        for log in logs:
            kept.update(_list_writes(log))
        missing = []
        for client, values in self._values.items():
            for value, at_ns in zip(values, self._times_ns[client], strict=True):
                if (client, value) not in kept:
                    missing.append((client, at_ns))
        return tuple(missing)

    def _list_final_logs(self) -> list[ReplicatedLog]:
        """Return the log of the newest leader or, if that is gone, all logs, since any may yet prevail."""
        world = self._world
        leader = self._world.leader()
        logs = [getattr(world.nodes[node].disk.image, "log", None) for node in world.servers]
        if leader is not None:
            node = world.nodes[leader]
            term = node.leading_term
            if term is not None and node.terms.rank(leader, term) == node.terms.newest_rank:
                logs = [world.log(leader)]
        return [log for log in logs if log is not None]


def _may_lose_commits(record: object) -> bool:
    return type(record) is StateLost or (type(record) is Violated and record.property in LOST_COMMIT)


def _list_writes(log: ReplicatedLog) -> set[tuple[str, object]]:
    """Return the client and the value of each `put` in a log."""
    writes: set[tuple[str, object]] = set()
    for index in range(log.first_index, log.last_index + 1):
        command = log.entry(index).command
        request = getattr(command, "operation", command)  # a transaction of ZooKeeper wraps it
        if type(request) is Request and request.command[0] == "put":
            writes.add((request.client, request.command[2]))
    return writes
