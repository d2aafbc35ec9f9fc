"""The election among the servers of ZooKeeper, and that among its clients."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from leadersim._addons.check.systems.base import FaultCase, FaultRow, FigureName, System, Values
from leadersim._addons.check.systems.coordination import (
    OF_COORDINATOR,
    OF_ENSEMBLE,
    OF_LEADER,
    ConsensusSystem,
    LeaseSystem,
)
from protocols.api import MS, SECOND, with_effective_values
from protocols.zookeeper.parameters import CURATOR
from sim.interface import Argument
from sim.syntax.quantities import write_duration

CLIENTS = 2
_TICK_STEP_NS = 100 * MS


def _staggered(system: System) -> dict[str, Any]:
    """Return keys that start the processes at different times, so that pings and ticks are not in phase."""
    return {"nodes": {"start": {"uniform": ["0s", write_duration(system.values["tick_time"])]}}}


class ZooKeeper(ConsensusSystem):
    """The election among the servers. It is all that their files describe."""

    title = "ZooKeeper"
    protocol = "zookeeper-ensemble"
    member_noun = "server"
    timers = ("tick_time", "sync_limit")
    concerns = (FigureName("survives", "pause"), FigureName("survives", "partition"))
    can_campaign = False

    @property
    def faults(self) -> Mapping[str, FaultRow]:
        """The faults of the leader. Its transaction log is not simulated."""
        return self.faults_named(*OF_LEADER, "peer_latency")

    @property
    def timeout_ns(self) -> int:
        """The silence after which a follower leaves its leader."""
        return self.values["tick_time"] * self.values["sync_limit"]

    @property
    def period_ns(self) -> int:
        """The interval between the leader's pings."""
        return self.values["tick_time"] // 2

    @property
    def window_ns(self) -> tuple[int, int]:
        """Three ticks, after the first election."""
        first_ns = 4 * SECOND + self.values["tick_time"]
        return first_ns, first_ns + 3 * self.values["tick_time"]

    def retimed(self, timeout_ns: int) -> Values | None:
        """Change only syncLimit, because the tick also limits the sessions of clients."""
        ticks, rest = divmod(timeout_ns, self.values["tick_time"])
        return None if rest or ticks < 2 else {"sync_limit": ticks}

    def assumptions(self) -> list[str]:
        """Return how to check the clients."""
        return [f"no clients (for an election among them, give their {Argument.SESSION_TIMEOUT})"]

    def block(self) -> dict[str, Any]:
        """Leave out the bounds on sessions."""
        of_servers = tuple(item for item in self.settings if item[0] in (*self.timers, "init_limit"))
        return System.block(replace(self, settings=of_servers))

    def environment(self) -> dict[str, Any]:
        """Start the servers at different times."""
        return super().environment() | _staggered(self)


class ZooKeeperClients(LeaseSystem):
    """An ensemble, and clients that use Curator's LeaderLatch. The members are the servers."""

    title = "ZooKeeper client"
    protocol = "zookeeper"
    coordinator = "ZooKeeper"
    member_noun = "server"
    timers = ("session_timeout", "max_session_timeout", "tick_time")
    concerns = (FigureName("survives", "pause"), FigureName("survives", "coordinator_outage"))
    members_vote = True
    has_standby = True  # the candidates are the clients, whatever the number of servers

    @property
    def faults(self) -> Mapping[str, FaultRow]:
        """The faults of the elected client and of the service, and of one server if one may be down."""
        partial = OF_ENSEMBLE if self.spare else ()
        return self.faults_named(*OF_LEADER, *partial, *OF_COORDINATOR, "clock_drift")

    @property
    def timeout_ns(self) -> int:
        """The session timeout that the servers grant."""
        return int(with_effective_values(self.parameters).session_timeout)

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
        """Return the session timeout, a maximum that allows it, and a shorter tick if it needs one."""
        _, longest = self.parameters.session_bounds
        timers = {"session_timeout": timeout_ns, "max_session_timeout": max(longest, timeout_ns)}
        if self.members > 1 and timeout_ns < self.parameters.safe_session:
            ticks = self.parameters.safe_session // self.values["tick_time"]
            timers["tick_time"] = timeout_ns // ticks // _TICK_STEP_NS * _TICK_STEP_NS
            if 20 * timers["tick_time"] < timeout_ns:  # the default maximum would fall below the session
                return None
        return timers

    def scenario(self, case: FaultCase, number: int) -> dict[str, Any]:
        """Accept that a hang expires too few sessions. A LeaderLatch has given up its role before that."""
        accepted = {"accept": ["paused-quorum"]} if case.fault == "coordinator_hang" else {}
        return super().scenario(case, number) | accepted

    def assumptions(self) -> list[str]:
        """Return what the clients do."""
        recipe = f"the LeaderLatch of {CURATOR.release}"
        return [f"{CLIENTS} clients with {recipe}, which close their session when they stop"]

    def explanation(self, figure: FigureName) -> str:
        """Return what a guarantee needs, if there is none."""
        if figure.group == "no_split_brain" and self.margin_ns is None:
            return (
                "To guarantee a single leader, the session timeout must be at least (max(2 x syncLimit, "
                "initLimit) + 3) x tickTime."
            )
        return ""

    def block(self) -> dict[str, Any]:
        """Return the ensemble with its clients."""
        clients = {"preset": CURATOR.name, "nodes": CLIENTS, "close_on_stop": True}
        return super().block() | clients | {"servers": self.members}

    def environment(self) -> dict[str, Any]:
        """Start the processes at different times."""
        return super().environment() | _staggered(self)
