"""The election among the clients of a ZooKeeper ensemble."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, ClassVar

from leadersim._checking.election import Setting
from leadersim._checking.systems.base import System, Values
from protocols.api import SECOND
from protocols.zookeeper.parameters import CURATOR
from sim.schema.quantities import written_duration

CLIENTS = 2


class ZooKeeper(System):
    """An ensemble, and clients that use Curator's LeaderLatch. The members are the servers."""

    title, protocol, coordinator = "ZooKeeper client", "zookeeper-election", "ZooKeeper"
    member_noun = "server"
    timers = ("session_timeout", "max_session_timeout")
    concerns = ("pause", "coordinator_outage")
    condition = "a session of at least (max(2 x sync_limit, init_limit) + 3) x tick_time"
    client_settings: ClassVar[Mapping[str, Setting]] = {
        "session_timeout": Setting("sessionTimeout", CURATOR.values()["session_timeout"], "ms", "guessed")
    }

    @property
    def traits(self) -> set[str]:
        """An ensemble of fewer than three servers tolerates no failure."""
        return {"lease", "standby", "ensemble"} if self.members > 2 else {"lease", "standby"}

    @property
    def timeout_ns(self) -> int:
        """The session timeout that the servers grant."""
        return int(self.parameters.granted(self.values["session_timeout"]))

    @property
    def period_ns(self) -> int:
        """The interval between the leader's pings."""
        return self.values["tick_time"] // 2

    @property
    def window_ns(self) -> tuple[int, int]:
        """At least one interval between a client's pings, after the clients have connected."""
        first_ns = 4 * SECOND + self.values["tick_time"]
        return first_ns, first_ns + max(self.timeout_ns // 3, 3 * self.values["tick_time"])

    def retimed(self, timeout_ns: int) -> Values | None:
        """Return the session timeout, and a maximum that allows it."""
        shortest, longest = self.parameters.session_bounds
        timers = {"session_timeout": timeout_ns, "max_session_timeout": max(longest, timeout_ns)}
        return timers if timeout_ns >= shortest else None

    def assumptions(self) -> list[str]:
        """Return what the clients do."""
        return [f"{CLIENTS} clients with Curator's LeaderLatch, which close their session when they stop"]

    def block(self, of_service: bool = False) -> dict[str, Any]:
        """Return the ensemble with its clients, or alone."""
        block = super().block()
        if of_service:
            servers = {key: value for key, value in block.items() if "session" not in key}
            return servers | {"name": "zookeeper-ensemble"}
        return block | {
            "preset": CURATOR.name,
            "nodes": CLIENTS,
            "servers": self.members,
            "close_on_stop": True,
        }

    def start(self) -> dict[str, Any]:
        """Start the processes at different times, so that pings and ticks are not in phase."""
        return {"nodes": {"start": {"uniform": ["0s", written_duration(self.values["tick_time"])]}}}
