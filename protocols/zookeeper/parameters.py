"""The settings of a ZooKeeper ensemble and its clients, and the values that ZooKeeper 3.8 ships with."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace

from protocols.api import MS, Assumptions, Preset, Setting, parameter

RECIPES = ("sequential", "herd", "curator", "kazoo")


@dataclass(frozen=True, slots=True)
class EnsembleParameters:
    """The settings of the servers."""

    tick_time: int = parameter(
        3000 * MS, "duration", "The unit of all timeouts (tickTime).", minimum=2, kind="tick"
    )
    init_limit: int = parameter(10, "count", "Ticks for followers to connect and synchronise (initLimit).", 1)
    sync_limit: int = parameter(
        5, "count", "Ticks of silence after which leader and follower part (syncLimit).", 1
    )
    finalize_wait: int = parameter(
        200 * MS, "duration", "With a quorum for a vote, how long a server waits for a better one.", minimum=0
    )
    notification_min: int = parameter(
        200 * MS, "duration", "Votes are sent again after this time, which doubles each time.", minimum=1
    )
    notification_max: int = parameter(
        60_000 * MS, "duration", "Longest time until votes are sent again.", minimum=1
    )
    connect_retry: int = parameter(
        100 * MS,
        "duration",
        "A follower tries again after this time if its leader does not listen yet.",
        minimum=1,
    )
    connect_tries: int = parameter(
        5, "count", "How often it tries before it looks for another leader.", minimum=1
    )
    commit_log: int = parameter(
        500, "count", "A follower that lacks more transactions gets a snapshot (zookeeper.commitLogCount).", 1
    )
    warm_step: tuple[int, int] = parameter(
        (0, 0), "duration_range", "How long the program works on each step of a change of roles."
    )
    cold_step: tuple[int, int] = parameter(
        (0, 0), "duration_range", "The same when the process leads for the first time."
    )

    @property
    def longest_timer(self) -> int:
        """Return the longest time that is set in ticks."""
        return max(self.init_limit, self.sync_limit) * self.tick_time


@dataclass(frozen=True, slots=True)
class ZabParameters(EnsembleParameters):
    """The settings of an ensemble alone, whose servers are the contenders."""

    nodes: int = parameter(3, "count", "Number of servers.", minimum=1)


@dataclass(frozen=True, slots=True)
class ZooKeeperParameters(EnsembleParameters):
    """The settings of the servers and of the contenders, which are clients."""

    nodes: int = parameter(3, "count", "Number of contenders.", minimum=1)
    servers: int = parameter(3, "count", "Number of servers of the ensemble.", minimum=1)
    recipe: str = parameter(
        "sequential", "text", "How contenders elect: " + ", ".join(RECIPES) + ".", choices=RECIPES
    )
    session_timeout: int = parameter(
        10_000 * MS,
        "duration",
        "The timeout that clients ask for; servers grant 2 to 20 ticks.",
        minimum=1,
        kind="lease",
    )
    sync_reads: bool = parameter(
        False,
        "flag",
        "Contenders call sync before they read, so that no server answers with old data.",
        kind="safeguard",
        mitigation=(True, "more messages in each election"),
    )
    reconnect_delay: tuple[int, int] = parameter(
        (0, 1000 * MS), "duration_range", "How long clients wait before they connect again."
    )


def ensemble_conditions(parameters: EnsembleParameters, servers: int) -> dict[str, Assumptions | None]:
    """Return when no leader is promised.

    A follower that connects too early needs time to try again. A server with a quorum needs `finalize_wait`
    of silence between the votes that all others repeat; their clocks may be a quarter faster.
    """
    falls_silent = parameters.notification_max > 1.25 * (servers - 1) * parameters.finalize_wait
    tries_again = parameters.connect_retry < parameters.init_limit * parameters.tick_time
    return {} if tries_again and falls_silent else {"convergence": None, "stability": None}


def conditions(parameters: ZooKeeperParameters) -> dict[str, Assumptions | None]:
    """Return what the promises of the servers take, and those of their clients."""
    return ensemble_conditions(parameters, parameters.servers) | _client_conditions(parameters)


def _client_conditions(parameters: ZooKeeperParameters) -> dict[str, Assumptions | None]:
    """Return when no two contenders lead at once, and tokens rise: a leader stops when it is Disconnected.

    Nobody stands still, and sessions are longer than a server needs to notice that it serves alone. A
    follower needs twice syncLimit ticks. A leader counts a follower that it brings up to date for initLimit.
    A leader is Disconnected after two thirds of its session: with clocks 10 % off, a sixth is left.
    No answer to a leader may take longer than that; the leader itself notes one that does.
    """
    ticks = max(2 * parameters.sync_limit, parameters.init_limit) + 3
    # Servers grant 2 to 20 ticks, whatever a client asks for.
    session = min(max(parameters.session_timeout, 2 * parameters.tick_time), 20 * parameters.tick_time)
    kept = session >= ticks * parameters.tick_time
    bounds = Assumptions(pause_ns=0) if kept else None
    if parameters.recipe == "kazoo":
        # Its leader goes on until its work is done, whatever becomes of its session.
        return {"exclusive_leadership": None, "lasting_split": None, "token_order": bounds}
    if parameters.recipe == "herd":
        # Its leader is told of every change, and so stays connected though no server hears it any more.
        return {"exclusive_leadership": None, "token_order": bounds}
    exclusive = bounds and replace(bounds, clock_rate_ppm=100_000)
    return {"exclusive_leadership": exclusive, "token_order": bounds}


def check_ensemble(parameters: EnsembleParameters) -> Iterator[str]:
    """Yield one sentence for each rule that the settings of the servers break."""
    if parameters.notification_max < parameters.notification_min:
        yield "notification_max is shorter than notification_min"
    if parameters.notification_max <= parameters.finalize_wait:
        yield "notification_max must be longer than finalize_wait, or each vote sent again prolongs that wait"
    for name in ("warm_step", "cold_step"):
        low, high = getattr(parameters, name)
        if high < low:
            yield f"{name} ends ({high} ns) before it begins ({low} ns)"
    if parameters.finalize_wait >= parameters.init_limit * parameters.tick_time:
        yield "finalize_wait must be shorter than init_limit ticks, or no election ends in time"
    if parameters.connect_retry * (parameters.connect_tries - 1) < parameters.finalize_wait:
        yield "connect_tries: followers give up while the leader still waits for better votes (finalize_wait)"


def check(parameters: ZooKeeperParameters) -> Iterator[str]:
    """Yield one sentence for each rule that the settings break."""
    yield from check_ensemble(parameters)
    if parameters.recipe not in RECIPES:
        yield f"recipe is {', '.join(RECIPES[:-1])} or {RECIPES[-1]}, not {parameters.recipe!r}"
    low, high = parameters.reconnect_delay
    if high < low:
        yield f"reconnect_delay ends ({high} ns) before it begins ({low} ns)"


# ZooKeeper 3.8 -----------------------------------------------------------------------------------

_SERVERS = {
    "tick_time": Setting(2000 * MS, "conf/zoo_sample.cfg: tickTime=2000"),
    "init_limit": Setting(10, "conf/zoo_sample.cfg: initLimit=10"),
    "sync_limit": Setting(5, "conf/zoo_sample.cfg: syncLimit=5"),
    "finalize_wait": Setting(200 * MS, "FastLeaderElection.java: finalizeWait = 200"),
    "notification_min": Setting(200 * MS, "FastLeaderElection.java: minNotificationInterval = finalizeWait"),
    "notification_max": Setting(60_000 * MS, "FastLeaderElection.java: maxNotificationInterval = 60000"),
    "connect_retry": Setting(100 * MS, "Learner.java: zookeeper.leaderConnectDelayDuringRetryMs = 100"),
    "connect_tries": Setting(5, "Learner.java: LeaderConnector tries 5 times"),
    "commit_log": Setting(500, "ZKDatabase.java: DEFAULT_COMMIT_LOG_COUNT = 500"),
    "warm_step": Setting(
        (2 * MS, 8 * MS),
        "measured (real/failover.csv, zk_stop_tick2000): 25 to 40 ms beside finalizeWait in five steps",
    ),
    "cold_step": Setting(
        (12 * MS, 32 * MS),
        "measured (real/failover.csv, zk_tick2000_b): 60 ms more than finalizeWait and one retry; a "
        "server that was restarted has not run its leader's code before",
    ),
}

_CLIENTS = {
    "session_timeout": Setting(10_000 * MS, "kazoo/client.py: KazooClient(timeout=10.0)"),
    "reconnect_delay": Setting((0, 1000 * MS), "ClientCnxn.java, startConnect: sleeps up to 1000 ms"),
}

ENSEMBLE_PRESETS = (Preset("zookeeper-3.8", "the sample configuration of ZooKeeper 3.8", _SERVERS),)
PRESETS = (
    Preset(
        "zookeeper-3.8", "the sample configuration of ZooKeeper 3.8, and its clients", _SERVERS | _CLIENTS
    ),
)
