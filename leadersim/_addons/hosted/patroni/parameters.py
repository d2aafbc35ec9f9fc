"""The settings of the protocol `patroni`: Patroni's own, and how long PostgreSQL and the machine take.

Patroni's names and defaults are those of "Dynamic Configuration Settings" in its documentation.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import cache
from typing import Any

from protocols.api import MS, SECOND, BrokenRule, Environment, Timers, parameter, require_timeout
from protocols.common.validation import round_up
from protocols.products.etcd.parameters import EtcdParameters

TIMERS = ("ttl", "loop_wait", "retry_timeout")
STORES = ("etcd", "zookeeper")
STORE_SECTIONS = ("consul", "etcd", "etcd3", "exhibitor", "kubernetes", "raft", "zookeeper")
POSTGRESQL_SECTIONS = ("postgresql", "bootstrap.dcs.postgresql")
"""The paths of a member's own settings of PostgreSQL, and of the dynamic ones."""
ROLES = ("primary", "replica", "standby_leader")
ROLE_SECTIONS = tuple(f"parameters_{role}" for role in ROLES)
"""The sections under `postgresql` that override `parameters` while a member has that role."""
SYNCHRONOUS_MODES = ("false", "true", "quorum")
_LAG_LIMIT_MIN = 1_000_000
"""About the default of `maximum_lag_on_failover`, in bytes."""


def store_section(document: Mapping[str, Any]) -> str:
    """Return the section that chooses the DCS, or "". Of several, Patroni takes the alphabetically first."""
    return min(document.keys() & set(STORE_SECTIONS), default="")


@dataclass(frozen=True, slots=True)
class PatroniConfig:
    """What is used of a patroni.yml. It holds no password, path or script.

    Attributes:
        written: The settings in the structure of a patroni.yml, and under `notices` the remarks on the file.
    """

    written: Mapping[str, Any]

    def __hash__(self) -> int:
        return len(self.written)

    def __str__(self) -> str:
        return "patroni.yml"


@dataclass(frozen=True, slots=True)
class PatroniParameters:
    """The settings of a Patroni cluster. Those that a scenario sets override the file `config`."""

    config: PatroniConfig | None = parameter(  # noqa: RUF009
        None, "file", "A member's patroni.yml, or the output of `patronictl show-config`."
    )
    nodes: int = parameter(3, "count", "Number of PostgreSQL servers, each with its Patroni.", 1)
    store: str = parameter(
        "etcd",
        "text",
        "The distributed configuration store (DCS) that holds the leader lock: etcd or zookeeper.",
        one_of=STORES,
    )
    servers: int = parameter(3, "count", "Number of servers of the DCS.", 1)
    ttl: int = parameter(
        30 * SECOND,
        "duration",
        "Lifetime of the leader lock.",
        SECOND,
        kind="lease",
        cost="a shorter hang of Patroni leaves two primaries, unless a watchdog resets the old one",
    )
    loop_wait: int = parameter(
        10 * SECOND, "duration", "Interval of Patroni's loop, which renews the lock.", SECOND, kind="renewal"
    )
    retry_timeout: int = parameter(
        10 * SECOND,
        "duration",
        "How long a request to the DCS is retried before the primary is demoted.",
        SECOND,
        kind="renew_deadline",
    )
    watchdog: bool = parameter(
        False,
        "flag",
        "Whether the machines have a watchdog device, and Patroni uses it.",
        kind="safeguard",
        mitigation=(True, "the primary's machine is reset if Patroni hangs or dies"),
    )
    failsafe_mode: bool = parameter(
        False,
        "flag",
        "Whether a primary that cannot reach the DCS stays primary, as long as it can reach all other "
        "members.",
        kind="safeguard",
        mitigation=(True, "it helps only while every member answers"),
    )
    synchronous_mode: str = parameter(
        "false",
        "text",
        "Whether a commit waits for a standby: false, true or quorum.",
        one_of=SYNCHRONOUS_MODES,
        kind="safeguard",
        mitigation=("true", "each commit waits for a standby, and stalls for a while if that fails"),
    )
    synchronous_mode_strict: bool = parameter(
        False,
        "flag",
        "With synchronous_mode: whether commits block while no standby is available, instead of going "
        "ahead without one.",
        requires="not synchronous_mode=false",
    )
    synchronous_node_count: int = parameter(
        1,
        "count",
        "The number of standbys that a commit waits for. Only these standbys are sure to be eligible for "
        "promotion.",
        1,
        kind="safeguard",
        mitigation=(2, "each commit waits for two standbys, of which one may be far away"),
        requires="not synchronous_mode=false",
    )
    maximum_lag_on_failover: int = parameter(
        1 << 20, "bytes", "A standby that is more than this many bytes of WAL behind is not promoted."
    )
    primary_start_timeout: int = parameter(
        300 * SECOND, "duration", "How long a crashed primary may take to recover before a failover."
    )
    use_pg_rewind: bool = parameter(
        False,
        "flag",
        "Whether pg_rewind discards the writes that only an old primary has, so that it can rejoin as a "
        "standby.",
    )
    commit_size: int = parameter(
        1000, "bytes", "Bytes of WAL for each write. Raise it to simulate a busier database.", 1
    )
    replication_lag: int = parameter(MS, "duration", "Time from a commit until its WAL leaves the primary.")
    replay_lag: int = parameter(
        0,
        "duration",
        "Time from the arrival of WAL on a standby until it is replayed. A promotion waits for the replay "
        "to finish.",
    )
    # Real Patroni on two shared cores took a median of 28 ms (quartiles 17 and 64 ms) from a standby's own
    # query to that of the other's REST API, in 68 requests that were timed with PostgreSQL's log_statement.
    # The default is rounded down, because that machine was busy.
    status_time: int = parameter(
        25 * MS,
        "duration",
        "Time that a status request to Patroni takes, not counting network latency. If more WAL arrives "
        "during the request, two standbys can each conclude that the other is ahead.",
    )
    promotion_time: int = parameter(
        100 * MS,
        "duration",
        "Time that a promoted standby needs before it accepts writes, once it has replayed all its WAL.",
    )
    shutdown_time: int = parameter(
        100 * MS, "duration", "Time that PostgreSQL needs to write its final checkpoint in a fast shutdown."
    )
    recovery_time: int = parameter(300 * MS, "duration", "Duration of PostgreSQL's crash recovery.")
    rewind_time: int = parameter(SECOND, "duration", "Duration of pg_rewind or pg_basebackup.")
    boot_time: int = parameter(
        60 * SECOND,
        "duration",
        "Time until Patroni starts again after the watchdog has rebooted its machine.",
    )

    @property
    def configured_store(self) -> str:
        """The section of `config` that chooses the DCS, or "". It is `store` that is simulated."""
        return store_section(self.config.written) if self.config else ""

    @property
    def has_blocking_scripts(self) -> bool:
        """Whether the file names a script for which Patroni would wait, and which is not simulated."""
        return bool(self.config and self.config.written.get("blocking_scripts"))

    @property
    def has_dropped_settings(self) -> bool:
        """Whether the file has a setting that is not simulated, and is not known to be harmless."""
        return bool(self.config and self.config.written.get("dropped_settings"))

    @property
    def timers(self) -> dict[str, int]:
        """The values of `ttl`, `loop_wait` and `retry_timeout` that Patroni uses, in seconds.

        The rules are those of `Config._validate_and_adjust_timeouts`, which Patroni has had since 3.2.
        """
        ttl, loop_wait, retry_timeout = (getattr(self, name) // SECOND for name in TIMERS)
        if _adjusts_timers():
            ttl = max(ttl, 20)
            retry_timeout = max(retry_timeout, 3)
            retry_timeout = min(retry_timeout, (ttl - 1) // 2)
            is_short = retry_timeout < self.retry_timeout // SECOND
            loop_wait = 1 if is_short else min(max(loop_wait, 1), ttl - 2 * retry_timeout)
        return dict(zip(TIMERS, (ttl, loop_wait, retry_timeout), strict=True))

    @property
    def effective_values(self) -> dict[str, int]:
        """The `timers` in nanoseconds."""
        return {name: seconds * SECOND for name, seconds in self.timers.items()}

    @property
    def main_timer(self) -> int:
        """The time scale of a failover. `primary_start_timeout` counts only as far as a recovery takes."""
        return max(self.timers["ttl"] * SECOND, self.recovery_time // 5, self.replay_lag // 5)


@cache
def _adjusts_timers() -> bool:
    from importlib.metadata import PackageNotFoundError, version

    try:
        return not version("patroni").startswith(("3.0.", "3.1."))
    except PackageNotFoundError:
        return True


def rules(parameters: PatroniParameters, environment: Environment) -> Iterator[BrokenRule]:
    """Yield the rules of Patroni's documentation that the settings break.

    The timers of the DCS are not among these settings, so they are named only if etcd cannot keep a leader.
    """
    timeout_ns = EtcdParameters().election_timeout
    rtt_ns = environment.round_trip_ns
    if parameters.store == "etcd" and timeout_ns <= rtt_ns:
        fields = {
            "name": "simulated etcd's election timeout",
            "timeout": timeout_ns / SECOND,
            "rtt": rtt_ns / SECOND,
        }
        yield BrokenRule("timeout-below-round-trip", ("store",), {}, "the scenario's latency", fields)
    source = "https://patroni.readthedocs.io/en/latest/dynamic_configuration.html"
    adjusted = {name: s for name, s in parameters.timers.items() if s * SECOND != getattr(parameters, name)}
    if adjusted:
        loop_wait = round_up(parameters.loop_wait, SECOND)
        retry_timeout = max(round_up(parameters.retry_timeout, SECOND), 3 * SECOND)
        ttl = max(round_up(parameters.ttl, SECOND), 20 * SECOND, loop_wait + 2 * retry_timeout)
        valid = zip(TIMERS, (ttl, loop_wait, retry_timeout), strict=True)
        fix = {name: value for name, value in valid if value != getattr(parameters, name)}
        used = [f"{name} {seconds} s" for name, seconds in adjusted.items()]
        names = tuple(dict.fromkeys((*fix, *TIMERS)))
        yield BrokenRule("timers-adjusted", names, fix, source, {"used": used})
    name = "maximum_lag_on_failover"
    lag = parameters.maximum_lag_on_failover
    if lag < _LAG_LIMIT_MIN and parameters.nodes > 1:
        fix = {name: PatroniParameters().maximum_lag_on_failover}
        yield BrokenRule("lag-limit-too-small", (name,), fix, source, {"lag": lag})


def derive_timers(parameters: PatroniParameters, timeout_ns: int) -> Timers:
    """Return the timers for a `timeout`, in whole seconds and in the ratios of Patroni's defaults."""
    require_timeout(timeout_ns, minimum_ns=20 * SECOND, step_ns=SECOND)
    third_ns = timeout_ns // (3 * SECOND) * SECOND
    return {"ttl": timeout_ns, "loop_wait": third_ns, "retry_timeout": third_ns}


def notices(parameters: PatroniParameters) -> Iterator[str]:
    """Yield what the simulation leaves out of the file."""
    written = parameters.config.written if parameters.config else {}
    yield from (f"config: {line}" for line in written.get("notices", ()))
    if parameters.has_dropped_settings:
        # The output of `patronictl show-config` has no bootstrap.dcs, and the rest of a path fits both forms.
        names = (name.removeprefix("bootstrap.dcs.") for name in written["dropped_settings"])
        yield f"config: not simulated, and not known to be harmless: {', '.join(dict.fromkeys(names))}"
    if "tags" in written:
        yield f"config: the tags ({', '.join(written['tags'])}) are given to n{parameters.nodes} only"
    if written.get("watchdog", {}).get("mode") == "automatic" and not parameters.watchdog:
        yield (
            "config: watchdog.mode is automatic, and the machines are assumed to have no watchdog device; "
            "set protocol.watchdog to true if they have one"
        )
