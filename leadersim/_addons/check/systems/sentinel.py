"""A Redis master with replicas, and the sentinels that replace it."""

from dataclasses import replace
from typing import Any

from leadersim._addons.check.systems.base import (
    IMPACTS,
    Alternative,
    FaultCase,
    FaultRow,
    FigureName,
    Values,
)
from leadersim._addons.check.systems.database import FAILOVERS, FAULTS, LAGGING, NO_REPLICA, DatabaseSystem
from protocols.api import MS, SECOND
from protocols.products.sentinel.parameters import PERSISTENCE

_APPEND_ONLY = PERSISTENCE.index("aof-everysec")
_RESTART = FaultCase("process_killed", SECOND)
ALL_FAULTS = FAULTS | {
    "process_killed": FaultRow("master killed, back after {size}", {"crash": "leader"}, "for"),
    "pause": FaultRow("master blocked for {size}", {"pause": "leader"}, "for", "being blocked"),
}


class RedisSentinel(DatabaseSystem):
    """Redis with Sentinel. The members are the sentinels."""

    title = "Redis Sentinel"
    protocol = "redis-sentinel"
    coordinator = "sentinel"
    member_noun = "sentinel"
    leader_noun = "master"
    faults = ALL_FAULTS
    timers = ("down_after_milliseconds", "failover_timeout")
    concerns = (
        FigureName("lost_writes", "replication_lag"),
        FigureName("survives", "pause"),
        FigureName("lost_writes", "partition"),
        FigureName("lost_writes", "process_killed"),
    )
    window_ns = 5 * SECOND, 15 * SECOND  # one interval between a sentinel's INFO commands
    # A sentinel sees the old master at its next INFO, and waits 8 s before it makes it a replica.
    settling_ns = 25 * SECOND

    @property
    def quorum(self) -> int:
        """The configured quorum, but at least a majority."""
        return max(self.values["quorum"], self.members // 2 + 1)

    @property
    def can_fail_over(self) -> bool:
        """Whether there is a quorum, and a replica that accepts writes once it is promoted."""
        return self.quorum <= self.members and self.values["replicas"] > self.replicas_to_write

    @property
    def replicas_to_write(self) -> int:
        """The number of replicas without which a master refuses writes."""
        return self.values["min_replicas_to_write"] if self.values["min_replicas_max_lag"] else 0

    @property
    def horizon_ns(self) -> int:
        """The time that a second attempt takes after a split vote."""
        return self.timeout_ns + 2 * self.values["failover_timeout"] + 30 * SECOND

    @property
    def period_ns(self) -> int:
        """The interval between PINGs."""
        return min(SECOND, self.timeout_ns)

    def runs(self, case: FaultCase) -> int:
        """Return enough runs for a p99 of the failover time, if that is affordable."""
        if case.fault != "machine_dead":
            return 5
        return 300 if self.timeout_ns <= 60 * SECOND else 30

    def retimed(self, timeout_ns: int) -> Values:
        """Change only the failure detector."""
        return {"down_after_milliseconds": timeout_ns // MS * MS}

    def cases(self) -> list[FaultCase]:
        """Return pauses on either side of the timeout, and one partition that the master survives."""
        short_ns = round(self.timeout_ns // 2, -6)
        beyond_ns = self.timeout_ns + 3 * SECOND
        return [
            FaultCase("machine_dead"),
            LAGGING,
            FaultCase("process_dead"),
            _RESTART,
            FaultCase("graceful_stop"),
            FaultCase("replicas_down", 30 * SECOND),
            *(FaultCase("pause", size_ns) for size_ns in (short_ns, self.timeout_ns, beyond_ns)),
            *(FaultCase("partition", size_ns) for size_ns in (short_ns, self.long_ns)),
        ]

    def scenario(self, case: FaultCase, number: int) -> dict[str, Any]:
        """Let the clients of a dead master ask the sentinels, which name its successor about a second late.

        Without a health check, they would try each server in turn, which no client of Sentinel does.
        """
        if case.fault in FAILOVERS and not self.health_check_ns:
            asking = replace(self, health_check_ns=max(100 * MS, round(self.timeout_ns // 100, -6)))
            return asking.scenario(case, number)
        return super().scenario(case, number)

    def safeguards(self) -> list[Alternative]:
        """Return the configurations with min-replicas-to-write, and with the append-only file."""
        values = self.values
        found = []
        # With one replica, the guard would block the new master after any failover.
        if values["replicas"] > 1 and not self.replicas_to_write:
            lag_ns = values["min_replicas_max_lag"] or 10 * SECOND
            guarded = self.changed({"min_replicas_to_write": 1, "min_replicas_max_lag": lag_ns})
            found.append(
                Alternative(
                    "min-replicas",
                    guarded,
                    (FigureName("lost_writes", "partition"), FigureName("outage", "replicas_down")),
                )
            )
        if values["persistence"] < _APPEND_ONLY:
            persistent = self.changed({"persistence": _APPEND_ONLY})
            found.append(
                Alternative("appendonly", persistent, (FigureName("lost_writes", "process_killed"),))
            )
        return found

    def prerequisites(self) -> str:
        """Return that a failover needs the votes of sentinels, and a replica."""
        if not self.values["replicas"]:
            return NO_REPLICA
        if self.values["replicas"] <= self.replicas_to_write:
            return "Writes do not resume after a failover, because the new master has too few replicas."
        if self.quorum > self.members:
            return f"There is no failover, because {self.size_text} cannot reach a quorum of {self.quorum}."
        return (
            f"A failover needs {self.quorum} of the {self.size_text}. This check assumes that all of them "
            "are running. Sentinels that no longer exist still count towards the total. A failover also "
            "needs a replica that has not been disconnected from its master for longer than ten times "
            "down-after-milliseconds."
        )

    def switches_behind(self, figure: FigureName) -> list[str]:
        """Return the safeguards in `redis.conf`, for outages and lost writes."""
        if figure.group not in IMPACTS:
            return []
        keys = ["min_replicas_to_write"]
        if self.values["min_replicas_to_write"]:
            keys.append("min_replicas_max_lag")
        if figure.subject in (_RESTART.fault, "any"):
            keys.append("persistence")
        return keys

    def explanation(self, figure: FigureName) -> str:
        """Return why a quick restart loses more than a run of a few seconds can show."""
        if (
            figure != FigureName("lost_writes", "process_killed")
            or self.values["persistence"] >= _APPEND_ONLY
        ):
            return ""
        if self.values["persistence"] == PERSISTENCE.index("none"):
            return (
                "If the master restarts before it is replaced, it comes back empty, and the replicas then "
                "drop their data too."
            )
        return (
            "If the master restarts before it is replaced, it loads its last snapshot, however old, and "
            "the replicas copy that snapshot."
        )

    def assumptions(self) -> list[str]:
        """Add what the clients do, and how much data there is."""
        own = [
            "clients ask the sentinels for the successor of a dead master",
            "the data loads at once",
            "clients do not send WAIT",
        ]
        return [*super().assumptions(), *own]

    def block(self) -> dict[str, Any]:
        """Return the protocol, which counts sentinels and replicas instead of nodes."""
        numbers = tuple(item for item in self.settings if item[0] != "persistence")
        block = DatabaseSystem.block(replace(self, settings=numbers))
        del block["nodes"]
        return block | {"sentinels": self.members, "persistence": PERSISTENCE[self.values["persistence"]]}
