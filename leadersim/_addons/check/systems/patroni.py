"""PostgreSQL under the installed Patroni."""

import json
from typing import Any

from analysis.formatting import format_count
from leadersim._addons.check.systems.base import Alternative, FaultCase, FaultRow, FigureName, Values
from leadersim._addons.check.systems.database import FAULTS, LAGGING, NO_REPLICA, DatabaseSystem
from protocols.api import SECOND
from sim.errors import UserError, explain_install
from sim.syntax.quantities import write_duration
from sim.trace.expectation import count_runs_needed

_TTL_MIN_NS = 20 * SECOND
_REQUIRED = 2
"""The watchdog's mode in which a device is certain to exist. With `automatic`, there usually is none."""
_OTHER_STORES = {
    "consul": "Consul",
    "etcd": "etcd through its v2 API",
    "exhibitor": "Exhibitor",
    "kubernetes": "the Kubernetes API",
    "raft": "its own Raft",
}
ALL_FAULTS = FAULTS | {
    "process_killed": FaultRow("PostgreSQL killed", {"crash": "leader", "process": "postgres"}),
    "coordinator_outage": FaultRow(
        "{server} hangs for {size}", {"pause": "servers"}, "for", "{server} outage"
    ),
    "patroni_paused": FaultRow("Patroni hangs for {size}", {"pause": "leader", "process": "patroni"}, "for"),
    # Stopped clocks are the worse case: neither the watchdog nor Patroni's loop is due when the VM resumes.
    "machine_frozen": FaultRow(
        "primary's VM frozen for {size}", {"freeze": "leader", "clocks": "stop"}, "for"
    ),
}


class Patroni(DatabaseSystem):
    """A Patroni cluster. The members are the database machines, and the variant is the section of the DCS."""

    title = "Patroni"
    protocol = "patroni"
    leader_noun = "primary"
    faults = ALL_FAULTS
    timers = ("ttl", "loop_wait", "retry_timeout")
    concerns = (
        FigureName("lost_writes", "replication_lag"),
        FigureName("survives", "coordinator_outage"),
        FigureName("lost_writes", "partition"),
        FigureName("lost_writes", "patroni_paused"),
    )

    @property
    def coordinator(self) -> str:  # type: ignore[override]
        """The DCS that is simulated."""
        return "ZooKeeper" if self.variant == "zookeeper" else "etcd"

    def runs(self, case: FaultCase) -> int:
        """Return fewer runs for a short loop, because its phase matters less and its runs take longer."""
        if case.fault == "graceful_stop":
            return count_runs_needed("p50")  # because a user may require `graceful_stop.p50`
        count = 5 if self.period_ns > 5 * SECOND else 3
        return 2 * count if case.fault == "machine_dead" else count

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
        """Three TTLs, because a new leader of etcd renews the lease of the leader key."""
        return 3 * self.timeout_ns

    @property
    def period_ns(self) -> int:
        """The interval of Patroni's loop."""
        return self._timers_ns[1]

    @property
    def window_ns(self) -> tuple[int, int]:
        """One cycle, after those in which the primary chooses its synchronous replica."""
        # However short the cycle, a standby may wait for wal_retrieve_retry_interval before it streams.
        first_ns = max(2 * self.period_ns + 6 * SECOND, 20 * SECOND)
        return first_ns, first_ns + self.period_ns

    @property
    def settling_ns(self) -> int:
        """The time for two cycles: the one that is under way when the fault ends, and the next."""
        return self.period_ns + self._timers_ns[2] + 5 * SECOND

    def seed(self, number: int) -> int:
        """Return one seed for all runs. It fixes the loop's phase, so the instants cover the cycle evenly."""
        return 0

    def retimed(self, timeout_ns: int) -> Values | None:
        """Keep `loop_wait` if four fit into the TTL, and choose the longest `retry_timeout` that is valid."""
        if timeout_ns < _TTL_MIN_NS:
            return None
        loop_wait_ns = min(self.period_ns, timeout_ns // 4 // SECOND * SECOND)
        retry_timeout_ns = (timeout_ns - loop_wait_ns) // 2 // SECOND * SECOND
        return {"ttl": timeout_ns, "loop_wait": loop_wait_ns, "retry_timeout": retry_timeout_ns}

    def _outages(self) -> list[FaultCase]:
        """Return outages of the DCS that the retries always, sometimes and never outlast."""
        ttl_ns, loop_wait_ns, retry_ns = self._timers_ns
        sizes_ns = retry_ns - SECOND, retry_ns + loop_wait_ns // 2, ttl_ns + loop_wait_ns
        return [FaultCase("coordinator_outage", size_ns) for size_ns in sizes_ns]

    def cases(self) -> list[FaultCase]:
        """Return the failures of each part of the primary, of the replicas and of the DCS."""
        failures = "process_dead", "process_killed", "graceful_stop"
        return [
            *(FaultCase("machine_dead"), LAGGING, *map(FaultCase, failures)),
            FaultCase("replicas_down", self.long_ns),
            *self._outages(),
            *(FaultCase(name, self.long_ns) for name in ("partition", "patroni_paused", "machine_frozen")),
        ]

    def safeguards(self) -> list[Alternative]:
        """Return the failsafe mode, synchronous replication and the watchdog."""
        switches = {
            "failsafe_mode": (1, (FigureName("survives", "coordinator_outage"),)),
            "synchronous_mode": (
                1,
                (
                    FigureName("lost_writes", "partition"),
                    FigureName("lost_writes", "replication_lag"),
                    FigureName("outage", "replicas_down"),
                ),
            ),
            "watchdog": (
                _REQUIRED,
                (FigureName("lost_writes", "patroni_paused"), FigureName("outage", "patroni_paused")),
            ),
        }
        return [
            Alternative(key.replace("_", "-"), self.changed({key: on}), figures)
            for key, (on, figures) in switches.items()
            if self.values.get(key, on) < on
        ]

    def prerequisites(self) -> str:
        """Return which standbys are promoted."""
        if not self.can_fail_over:
            return NO_REPLICA
        if self.values["synchronous_mode"]:
            return "Only a synchronous standby is promoted."
        lag = format_count(self.values["maximum_lag_on_failover"], "byte")
        return f"Only a standby within {lag} of the primary is promoted."

    def unavailable(self) -> str:
        """Return how to get Patroni, or why this platform cannot run it."""
        from leadersim._addons.hosted import patroni
        from leadersim._addons.hosted.fork_server import check_platform, is_linux

        # This comes first, because the extra `patroni` also installs the greenlet that hosting needs.
        if is_linux() and not patroni.is_installed():
            return f"this check runs Patroni, which is not installed; {explain_install('patroni')}"
        try:
            check_platform()
        except UserError as error:
            return str(error)
        return ""

    def environment(self) -> dict[str, Any]:
        """Accept a substitute for the DCS, because `inconclusive_reason` knows which figures depend on it."""
        accepted = {"accept": ["other-dcs"]} if self.variant in _OTHER_STORES else {}
        return super().environment() | accepted

    def inconclusive_reason(self, figure: FigureName) -> str:
        """Return a sentence if the DCS is not simulated and the figure depends on it.

        Each DCS expires, renews and watches the leader key in its own way. That has no part in what lagging
        replicas lack, or in a restart of PostgreSQL, unless `primary_start_timeout: 0` makes it a failover.
        """
        is_restart = figure.subject == "process_killed" and self.values["primary_start_timeout"]
        is_loss_by_lag = figure.subject == LAGGING.fault and figure.group != "outage"
        if self.variant not in _OTHER_STORES or is_restart or is_loss_by_lag:
            return ""
        return (
            f"The DCS is {_OTHER_STORES[self.variant]}, which is not simulated. The same settings were run "
            "on etcd v3, and most results may be different with your DCS."
        )

    def switches_behind(self, figure: FigureName) -> list[str]:
        """Return the watchdog for the faults that stop Patroni from running."""
        return ["watchdog"] if figure.subject in ("patroni_paused", "machine_frozen", "any") else []

    def explanation(self, figure: FigureName) -> str:
        """Return why an outage that is shorter than the TTL demotes the primary."""
        if figure != FigureName("survives", "coordinator_outage") or self.values["failsafe_mode"]:
            return ""
        _, loop_wait_ns, retry_ns = self._timers_ns
        return (
            f"Patroni renews its leader key every {loop_wait_ns // SECOND} s, and demotes the primary if it "
            f"cannot within retry_timeout ({retry_ns // SECOND} s), without waiting for the TTL."
        )

    def assumptions(self) -> list[str]:
        """Return the release, the DCS, and whether there is a watchdog."""
        from importlib.metadata import version

        found = [
            f"Patroni {version('patroni')}",
            "a promotion or a crash recovery takes under a second",
        ]
        if not self.variant:
            found.append("the DCS is etcd")
        if self.values.get("watchdog") == 1:
            found.append("there is no watchdog device unless watchdog.mode is required")
        return [*super().assumptions(), *found]

    def block(self) -> dict[str, Any]:
        """Return the protocol. `settings` overrides the other values, which are in `config`."""
        values = self.values
        config = json.loads(self.config or "{}")
        has_watchdog = values.get("watchdog") == _REQUIRED
        config["watchdog"] = config.get("watchdog", {}) | {"mode": "required" if has_watchdog else "off"}
        if self.variant in _OTHER_STORES:  # so that the runs, and their replays, warn of the substitute
            config[self.variant] = {}
        return {
            "name": self.protocol,
            "config": config | {"notices": []},
            "nodes": self.members,
            "servers": self.servers,
            "store": self.coordinator.lower(),
            **{name: write_duration(values[name]) for name in (*self.timers, "primary_start_timeout")},
            **{name: bool(values[name]) for name in ("failsafe_mode", "synchronous_mode_strict")},
            "synchronous_mode": ("false", "true", "quorum")[values["synchronous_mode"]],
            "maximum_lag_on_failover": values["maximum_lag_on_failover"],
            "watchdog": has_watchdog,
            "replication_lag": "1ms",  # only the case `LAGGING` reports what a dead machine loses
        }
