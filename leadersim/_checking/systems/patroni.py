"""PostgreSQL under the installed Patroni."""

from __future__ import annotations

import json
from typing import Any, ClassVar

from leadersim._checking.systems.base import Values
from leadersim._checking.systems.database import LAGGING, Alternative, Case, Database
from protocols.api import SECOND
from sim.errors import UserError, install_command
from sim.schema.quantities import written_duration

_REQUIRED = 2
"""The watchdog's mode in which a device is certain to exist. With `automatic`, there usually is none."""
_OTHER_STORES = {
    "consul": "Consul",
    "etcd": "etcd through its v2 API",
    "exhibitor": "Exhibitor",
    "kubernetes": "the Kubernetes API",
    "raft": "its own Raft",
}


class Patroni(Database):
    """A Patroni cluster. The members are the database machines, and the variant is the section of the DCS."""

    title, protocol, primary_noun = "Patroni", "patroni", "primary"
    timers = ("ttl", "loop_wait", "retry_timeout")
    concerns = ("coordinator_outage", "partition", "patroni_paused")
    own_faults: ClassVar[dict[str, tuple[str, dict[str, Any]]]] = {
        "shared_machine_dead": ("same, with $server's leader", {"power_off": ["leader", "service leader"]}),
        "process_killed": ("PostgreSQL killed", {"crash": "leader", "process": "postgres"}),
        "coordinator_outage": ("$server hangs for $x", {"pause": "servers", "for": "$x"}),
        "patroni_paused": ("Patroni hangs for $x", {"pause": "leader", "process": "patroni", "for": "$x"}),
        "machine_frozen": ("primary's VM frozen for $x", {"freeze": "leader", "for": "$x"}),
    }

    @property
    def coordinator(self) -> str:  # type: ignore[override]
        """The DCS that is simulated."""
        return "ZooKeeper" if self.variant == "zookeeper" else "etcd"

    @property
    def runs(self) -> int:
        """Fewer for a short cycle, whose phase matters less and whose runs take longer."""
        return super().runs if self.period_ns > 5 * SECOND else 3

    @property
    def failover_runs(self) -> int:
        """Twice as many."""
        return 2 * self.runs

    @property
    def _timers_ns(self) -> list[int]:
        """The values of `timers` that Patroni uses."""
        return [self.parameters.timers[name] * SECOND for name in self.timers]

    @property
    def timeout_ns(self) -> int:
        """The lifetime of the leader key."""
        return self._timers_ns[0]

    @property
    def horizon_ns(self) -> int:
        """Enough for a lease that a new leader of etcd has renewed."""
        return 3 * self.timeout_ns

    @property
    def period_ns(self) -> int:
        """The interval of Patroni's loop."""
        return self._timers_ns[1]

    @property
    def window_ns(self) -> tuple[int, int]:
        """One cycle, after those in which the primary chooses its synchronous replica."""
        first_ns = 2 * self.period_ns + 6 * SECOND
        return first_ns, first_ns + self.period_ns

    @property
    def settling_ns(self) -> int:
        """A cycle whose requests were sent before the end of the fault, and the next one."""
        return self.period_ns + self._timers_ns[2] + 5 * SECOND

    @property
    def is_synchronous(self) -> bool:
        """Whether `synchronous_mode` is on, and `synchronous_commit` does not defeat it."""
        config = json.loads(self.config or "{}")
        sections = config.get("bootstrap", {}).get("dcs", {}), config
        commits = [
            each.get("postgresql", {}).get("parameters", {}).get("synchronous_commit") for each in sections
        ]
        commit = next((each for each in reversed(commits) if each is not None), True)
        return bool(self.values["synchronous_mode"]) and commit not in (False, "local")

    def seed(self, number: int) -> int:
        """Return one seed for all runs. It fixes the loop's phase, so the instants cover the cycle evenly."""
        return 0

    def retimed(self, timeout_ns: int) -> Values:
        """Keep the loop if four fit, and give the rest to the retries."""
        loop_wait_ns = min(self.period_ns, timeout_ns // 4 // SECOND * SECOND)
        retry_timeout_ns = (timeout_ns - loop_wait_ns) // 2 // SECOND * SECOND
        return {"ttl": timeout_ns, "loop_wait": loop_wait_ns, "retry_timeout": retry_timeout_ns}

    def _outages(self) -> list[Case]:
        """Return outages of the DCS that the retries always, sometimes and never outlast."""
        ttl_ns, loop_wait_ns, retry_ns = self._timers_ns
        sizes_ns = retry_ns - SECOND, retry_ns + loop_wait_ns // 2, ttl_ns + loop_wait_ns
        return [Case("coordinator_outage", size_ns) for size_ns in sizes_ns]

    def cases(self) -> list[Case]:
        """Return the failures of each part of the primary, of the replicas and of the DCS."""
        failures = "shared_machine_dead", "process_killed", "graceful_stop"
        return [
            *(Case("machine_dead"), LAGGING, *map(Case, failures)),
            Case("replicas_down", self.long_ns),
            *self._outages(),
            *(Case(name, self.long_ns) for name in ("partition", "patroni_paused", "machine_frozen")),
        ]

    def alternatives(self) -> list[Alternative]:
        """Return each of the three safeguards switched over, the shortest timers, and twice the TTL."""
        values, (_, usual, longest) = self.values, self._outages()
        partition, paused, replicas = (
            Case(name, self.long_ns) for name in ("partition", "patroni_paused", "replicas_down")
        )
        failsafe, synchronous = (
            {name: int(not values[name])} for name in ("failsafe_mode", "synchronous_mode")
        )
        found = [
            self.with_values("failsafe-mode", failsafe, longest),
            self.with_values("synchronous-mode", synchronous, LAGGING, partition, replicas),
        ]
        if "watchdog" in values:
            watchdog = {"watchdog": 0 if values["watchdog"] == _REQUIRED else _REQUIRED}
            found.append(self.with_values("watchdog", watchdog, paused))
        for name, ttl_ns in (("shorter-timers", 20 * SECOND), ("longer-timers", 2 * self.timeout_ns)):
            if ttl_ns != self.timeout_ns:
                found.append(self.with_values(name, self.retimed(ttl_ns), Case("machine_dead"), usual))
        return found

    def obstacle(self) -> str:
        """Return why there is nothing to promote."""
        return "" if self.members > 1 else "there is no replica; to see what two would do, add --members 3"

    def unavailable(self) -> str:
        """Return how to get Patroni, or why this platform cannot run it."""
        from sim.hosted import patroni
        from sim.hosted.fork_server import check_platform

        try:
            check_platform()
        except UserError as error:
            return str(error)
        return (
            ""
            if patroni.is_installed()
            else f"this check runs Patroni, which is not installed: {install_command('patroni')}"
        )

    def caveat(self) -> str:
        """Return which DCS stands in for the user's."""
        if self.variant not in _OTHER_STORES:
            return ""
        return (
            f"This cluster uses {_OTHER_STORES[self.variant]} as its DCS, which is not simulated. The "
            "figures are for the same settings on etcd v3, and most of them may differ on the real one."
        )

    def doubt(self, figure: str) -> str:
        """Return the DCS that is not simulated, unless the figure is independent of it.

        Each DCS expires, renews and watches the leader key in its own way. That has no part in what lagging
        replicas lack, or in a restart of PostgreSQL, unless `primary_start_timeout: 0` makes it a failover.
        """
        measure, _, fault = figure.partition(".")
        is_restart = fault == "process_killed" and self.values["primary_start_timeout"]
        if self.variant not in _OTHER_STORES or is_restart or (fault == LAGGING.name and measure != "outage"):
            return ""
        return f"it depends on the DCS, and etcd v3 was simulated in place of {_OTHER_STORES[self.variant]}"

    def cause(self, name: str) -> str:
        """Return why an outage that is shorter than the TTL demotes the primary."""
        if name != "coordinator_outage":
            return ""
        _, loop_wait_ns, retry_ns = self._timers_ns
        return (
            f"Patroni renews its leader key every {loop_wait_ns // SECOND} s, and demotes the primary if it "
            f"cannot within retry_timeout ({retry_ns // SECOND} s), without waiting for the TTL."
        )

    def assumptions(self) -> list[str]:
        """Return the release, the DCS, and whether there is a watchdog."""
        from importlib.metadata import version

        found = [f"Patroni {version('patroni')}", f"3 {self.coordinator} servers on machines of their own"]
        found += ["a promotion or a crash recovery takes under a second"]
        return found + ["no watchdog device unless its mode is required"] * (self.values.get("watchdog") == 1)

    def block(self, of_service: bool = False) -> dict[str, Any]:
        """Return the protocol. The settings of the screen override `config`, which has the others."""
        values, config = self.values, json.loads(self.config or "{}")
        has_watchdog = values.get("watchdog") == _REQUIRED
        config["watchdog"] = config.get("watchdog", {}) | {"mode": "required" if has_watchdog else "off"}
        return {
            "name": self.protocol,
            "config": config | {"notices": []},
            "nodes": self.members,
            "store": self.coordinator.lower(),
            **{name: written_duration(values[name]) for name in (*self.timers, "primary_start_timeout")},
            **{name: bool(values[name]) for name in ("failsafe_mode", "synchronous_mode_strict")},
            "synchronous_mode": ("false", "true", "quorum")[values["synchronous_mode"]],
            "maximum_lag_on_failover": values["maximum_lag_on_failover"],
            "watchdog": has_watchdog,
        }
