"""A Redis master with replicas, and the sentinels that replace it."""

from __future__ import annotations

from dataclasses import replace
from typing import Any, ClassVar

from leadersim._checking.systems.base import Values
from leadersim._checking.systems.database import LAGGING, Alternative, Case, Database
from protocols.api import MS, SECOND

_PERSISTENCE = ("rdb", "none", "aof-everysec", "aof-always")
_RESTART = Case("process_killed", SECOND)


class Sentinel(Database):
    """Redis with Sentinel. The members are the sentinels."""

    title, protocol, coordinator = "Redis Sentinel", "redis-sentinel", "sentinel"
    member_noun, primary_noun = "sentinel", "master"
    timers = ("down_after_milliseconds", "failover_timeout")
    concerns = ("pause", "partition", "process_killed")
    own_faults: ClassVar[dict[str, tuple[str, dict[str, Any]]]] = {
        "process_killed": ("master killed, back after $x", {"crash": "leader", "restart_after": "$x"}),
        "pause": ("master blocked for $x", {"pause": "leader", "for": "$x"}),
    }

    @property
    def timeout_ns(self) -> int:
        """How long a PING may stay unanswered."""
        return self.values["down_after_milliseconds"]

    @property
    def horizon_ns(self) -> int:
        """Enough for a second attempt after a split vote."""
        return self.timeout_ns + 2 * self.values["failover_timeout"] + 30 * SECOND

    @property
    def period_ns(self) -> int:
        """The interval between PINGs."""
        return min(SECOND, self.timeout_ns)

    @property
    def window_ns(self) -> tuple[int, int]:
        """One interval between a sentinel's INFO commands."""
        return 5 * SECOND, 15 * SECOND

    @property
    def settling_ns(self) -> int:
        """A sentinel sees the old master at its next INFO, and waits 8 s before it makes it a replica."""
        return 25 * SECOND

    @property
    def is_synchronous(self) -> bool:
        """Redis never waits for a replica unless a client sends WAIT."""
        return False

    def retimed(self, timeout_ns: int) -> Values:
        """Change only the failure detector."""
        return {"down_after_milliseconds": timeout_ns // MS * MS}

    def cases(self) -> list[Case]:
        """Return pauses on either side of the timeout, and one partition that the master survives."""
        short_ns, beyond_ns = round(self.timeout_ns // 2, -6), self.timeout_ns + 3 * SECOND
        return [
            *(Case("machine_dead"), LAGGING, Case("shared_machine_dead"), _RESTART, Case("graceful_stop")),
            Case("replicas_down", 30 * SECOND),
            *(Case("pause", size_ns) for size_ns in (short_ns, self.timeout_ns, beyond_ns)),
            *(Case("partition", size_ns) for size_ns in (short_ns, self.long_ns)),
        ]

    def alternatives(self) -> list[Alternative]:
        """Return the guard of min-replicas, the append-only file, and half and twice the timeout."""
        values, partition = self.values, Case("partition", self.long_ns)
        is_guarded = values["min_replicas_to_write"] and values["min_replicas_max_lag"]
        guard = {
            "min_replicas_to_write": int(not is_guarded),
            "min_replicas_max_lag": values["min_replicas_max_lag"] or 10 * SECOND,
        }
        found = [self.with_values("min-replicas", guard, partition, Case("replicas_down", 30 * SECOND))]
        if values["replicas"] == 1:  # the guard then also blocks the new master
            found[0] = found[0]._replace(cases=(*found[0].cases, Case("graceful_stop")))
        if values["persistence"] < 2:
            found.append(self.with_values("appendonly", {"persistence": 2}, _RESTART))
        pause = Case("pause", self.timeout_ns + 3 * SECOND)
        longer = self.retimed(max(2 * self.timeout_ns, self.timeout_ns + 5 * SECOND))
        return [*found, self.with_values("longer-timeout", longer, LAGGING, pause)]

    def obstacle(self) -> str:
        """Return why no sentinel can promote a replica."""
        if self.values["quorum"] > self.members:
            quorum = f"a quorum of {self.values['quorum']}"
            return f"{self.counted(self.members)} cannot reach {quorum}; if there are more, add --members"
        return (
            ""
            if self.values["replicas"]
            else "there is no replica; to see what two would do, add --replicas 2"
        )

    def cause(self, name: str) -> str:
        """Return why a quick restart loses more than a run of a few seconds can show."""
        if name != _RESTART.name or self.values["persistence"] > 1:
            return ""
        state = "without any data" if self.values["persistence"] else "with its last snapshot, however old"
        return f"Unless it is replaced first, it returns {state}, and the replicas copy that."

    def assumptions(self) -> list[str]:
        """Return where the processes run, and how much data there is."""
        return ["each process has a machine of its own", "the data loads at once", "clients do not send WAIT"]

    def block(self, of_service: bool = False) -> dict[str, Any]:
        """Return the protocol, which counts sentinels and replicas instead of nodes."""
        numbers = tuple(item for item in self.settings if item[0] != "persistence")
        block = Database.block(replace(self, settings=numbers))
        del block["nodes"]
        return block | {"sentinels": self.members, "persistence": _PERSISTENCE[self.values["persistence"]]}
