"""Observes what decides whether Patroni may promote a member: the keys in the DCS, and each member's WAL.

Patroni itself is not asked, so one that refuses a promotion without a reason still fails the run.
Source: `is_healthiest_node` and `_is_healthiest_node` in patroni/ha.py of Patroni 4.1 and 5.0.
"""

from __future__ import annotations

import json
from collections.abc import Callable
from functools import cache
from typing import TYPE_CHECKING, Any, Literal

from leadersim._addons.hosted.patroni.config import SCOPE
from leadersim._addons.hosted.patroni.parameters import PatroniParameters
from protocols.api import Host, NodeId
from protocols.common.replication import Position
from protocols.quorum_rules import Obstacle
from protocols.raft.observer import Observer

if TYPE_CHECKING:
    from sim.nodes.host import NodeHost

_KEYS = ("sync", "status", "history", "failsafe")


class Eligibility:
    """Reports the notes "synchronous_standbys" and "promotion_obstacle" whenever they change."""

    def __init__(self, parameters: PatroniParameters) -> None:
        self._parameters = parameters
        dynamic = parameters.config.written.get("bootstrap", {}).get("dcs", {}) if parameters.config else {}
        self._checks_timeline = bool(dynamic.get("check_timeline"))
        self._texts: dict[str, str | bytes | None] = dict.fromkeys(_KEYS)
        self._values: dict[str, Any] = {key: {} for key in _KEYS}  # the JSON of each key
        self._positions: dict[NodeId, Position | None] = {}
        self._obstacles: dict[NodeId, str] = {}

    def on_position(self, host: Host, position: Position | None) -> None:
        """Take note of the end of a member's WAL, which is None if it has no data."""
        self._positions[host.id] = position
        self._report(host, host.id)

    def on_store_changed(self, host: Host, read: Callable[[str], str | bytes | None]) -> None:
        """Take note of the committed keys. `read` returns the value at a path."""
        for key in _KEYS:
            text = read(f"/service/{SCOPE}/{key}")
            if text == self._texts[key]:
                continue
            self._values[key] = json.loads(text or "{}")
            self._texts[key] = text
            if key == "sync":
                self._report_synchronous(host)
            for member in self._positions:
                self._report(host, member)

    def _report_synchronous(self, host: Host) -> None:
        sync = self._values["sync"]
        standbys = tuple(sorted(filter(None, (sync.get("sync_standby") or "").split(","))))
        host.note("synchronous_standbys", sync.get("leader") or "", standbys, sync.get("quorum") or 0)

    def _report(self, host: Host, member: NodeId) -> None:
        obstacle = self._find_obstacle(member)
        if obstacle != self._obstacles.get(member, ""):
            self._obstacles[member] = obstacle
            host.note("promotion_obstacle", member, obstacle)

    def _find_obstacle(self, member: NodeId) -> Obstacle | Literal[""]:
        position = self._positions[member]
        parameters = self._parameters
        if position is None:
            return "no data"
        status, history, members = (self._values[key] for key in ("status", "history", "failsafe"))
        if parameters.failsafe_mode and members and member not in members:
            return "not a member"
        if status.get("optime", 0) - position.offset > parameters.maximum_lag_on_failover:
            return "lag"
        # Each line of the history begins with the number of a timeline that has ended.
        if self._checks_timeline and history and len(position.history) <= history[-1][0]:
            return "old timeline"
        return ""


@cache
def track(parameters: PatroniParameters) -> Eligibility:
    """Return the observer that all nodes of a run share. Each run has a process of its own."""
    return Eligibility(parameters)


class _OnCommit(Observer):
    def __init__(self, callback: Callable[[], None]) -> None:
        self._callback = callback

    def on_commit(self) -> None:
        self._callback()


def watch_store(host: NodeHost, server: Any, parameters: PatroniParameters) -> None:
    """Follow the keys of a server of etcd or ZooKeeper while it leads, and so has their newest values."""
    node = host._node

    def read(path: str) -> str | bytes | None:
        process: Any = node.process
        if parameters.store == "zookeeper":
            return getattr(process.history.tree.nodes.get(path), "data", None)
        return getattr(process.machine.machine.store.current.get(path), "value", None)

    def on_applied(*_: object) -> None:
        if node.leading_term is not None:
            track(parameters).on_store_changed(host, read)

    if parameters.store == "etcd":  # Raft reports "applied" before it has applied the entries
        server.attach(_OnCommit(on_applied))
    elif not node.incarnation:  # a listener outlasts a restart
        node.trace.of_node(host.id)["applied"].append(on_applied)
