"""The settings of the sentinels and of the Redis servers, with the defaults of Redis 7.0."""

from collections.abc import Iterator
from dataclasses import dataclass

from protocols.api import MS, SECOND, BrokenRule, Environment, Invalid, parameter

_IN_WHOLE_SECONDS = ("min_replicas_max_lag", "repl_timeout", "repl_diskless_sync_delay")
TILT_PERIOD = 30 * SECOND
PERSISTENCE = ("rdb", "none", "aof-everysec", "aof-always")


@dataclass(frozen=True, slots=True)
class SentinelParameters:
    """The settings of sentinel.conf and redis.conf, with underscores for hyphens. All nodes share them."""

    sentinels: int = parameter(3, "count", "Number of sentinels, named s1, s2 and so on.", 1)
    replicas: int = parameter(
        2, "count", "Number of replicas. The first master is n1, and its replicas are n2, n3 and so on.", 1
    )
    quorum: int = parameter(
        2,
        "count",
        "Number of sentinels that must agree that the master is down (the last argument of `sentinel "
        "monitor`). A failover also needs the votes of a majority of all sentinels.",
        1,
    )
    down_after_milliseconds: int = parameter(
        30 * SECOND,
        "duration",
        "How long a PING may stay unanswered before a sentinel considers a server down.",
        minimum=MS,
        kind="election_timeout",
        cost="a master that is merely slow is replaced sooner, which can lose writes",
    )
    failover_timeout: int = parameter(
        180 * SECOND,
        "duration",
        "Time limit for each step of a failover. After a failed attempt, such as a split vote, a sentinel "
        "waits for twice this time before it tries again.",
        minimum=MS,
        kind="safeguard",
        mitigation=(10 * SECOND, "a slow promotion is abandoned, and parallel_syncs ignored, after 10 s"),
    )
    parallel_syncs: int = parameter(
        1, "count", "Number of replicas that are pointed to the new master at the same time.", 1
    )
    master_reboot_down_after_period: int = parameter(
        0,
        "duration",
        "How long a restarted master may take to load its data before it is considered down. 0 is no limit.",
        minimum=0,
    )
    min_replicas_to_write: int = parameter(
        0,
        "count",
        "A master refuses writes unless at least this many replicas have sent it an acknowledgement "
        "within min_replicas_max_lag.",
        0,
        kind="safeguard",
        mitigation=(1, "a master without a replica refuses writes"),
    )
    min_replicas_max_lag: int = parameter(
        10 * SECOND,
        "duration",
        "How long a replica still counts towards min_replicas_to_write after its last acknowledgement, in "
        "whole seconds. 0 turns the check off.",
        minimum=0,
        kind="safeguard",
        mitigation=(2 * SECOND, "a master refuses writes when its replicas stall for a few seconds"),
    )
    wait_replicas: int = parameter(
        0,
        "count",
        "Clients send `WAIT` with this number after each write, and regard the write as confirmed only "
        "when that many replicas have it. This is a choice of the application, not a setting of Redis.",
        0,
        kind="safeguard",
        mitigation=(
            1,
            "clients must send WAIT, which delays each write; this does not prevent split brain",
        ),
    )
    replica_priority: str = parameter(
        "",
        "text",
        "The priority of each Redis server from n1 on, such as `100 10 0`. The replica with the lowest "
        "number is promoted, but never one with 0. By default all have 100.",
        choices=("", "100 10 0"),
    )
    persistence: str = parameter(
        "rdb",
        "text",
        "What a restarted server finds on its disk. rdb: the last snapshot, taken at the default `save` "
        'points and on SIGTERM. none: `save ""`. aof-everysec, aof-always: `appendonly yes` with that '
        "`appendfsync`.",
        one_of=PERSISTENCE,
        kind="safeguard",
        mitigation=("aof-everysec", "every write also goes to the disk"),
    )
    load_time: int = parameter(
        0,
        "duration",
        "How long a server takes to load the data set, at a restart and in a full resynchronisation.",
        minimum=0,
    )
    repl_timeout: int = parameter(
        60 * SECOND,
        "duration",
        "Silence after which a master and a replica close their connection, in whole seconds.",
        minimum=SECOND,
        internal=True,
    )
    repl_diskless_sync_delay: int = parameter(
        5 * SECOND,
        "duration",
        "How long a master waits for more replicas before a full resynchronisation, in whole seconds.",
        minimum=0,
        internal=True,
    )
    repl_backlog_size: int = parameter(
        1 << 20,
        "count",
        "A replica that is more bytes behind than this needs a full resynchronisation.",
        1,
        internal=True,
    )
    write_size: int = parameter(
        100, "count", "Number of bytes that a write adds to the backlog.", 1, internal=True
    )

    @property
    def effective_values(self) -> dict[str, int]:
        """The durations that Redis takes in whole seconds, as it uses them, in ns."""
        return {name: getattr(self, name) // SECOND * SECOND for name in _IN_WHOLE_SECONDS}

    @property
    def longest_timer(self) -> int:
        """The longest of Sentinel's fixed times, which is the TILT period."""
        return TILT_PERIOD

    @property
    def priorities(self) -> list[int]:
        """The priority of each Redis server."""
        given = [int(word) for word in self.replica_priority.split() if word.isdecimal()]
        return given + [100] * (self.replicas + 1 - len(given))


def check(parameters: SentinelParameters) -> Iterator[str]:
    """Yield the rules that the parameters break."""
    if parameters.quorum > parameters.sentinels:
        yield f"quorum must be at most sentinels ({parameters.sentinels}), or there is never a failover"
    for name in ("min_replicas_to_write", "wait_replicas"):
        if getattr(parameters, name) > parameters.replicas:
            yield f"{name} must be at most replicas ({parameters.replicas}), or no write succeeds"
    words = parameters.replica_priority.split()
    if words and (len(words) != parameters.replicas + 1 or not all(word.isdecimal() for word in words)):
        yield Invalid(
            f"replica_priority must be {parameters.replicas + 1} whole numbers, one for each Redis server"
        )


def notices(parameters: SentinelParameters) -> Iterator[str]:
    """Yield what the user should know about the parameters."""
    for name in _IN_WHOLE_SECONDS:
        if (value := getattr(parameters, name)) % SECOND:
            yield f"Redis takes {name} in whole seconds, so {value // SECOND}s is used"
    if parameters.min_replicas_to_write and parameters.min_replicas_max_lag < SECOND:
        yield "min_replicas_to_write has no effect while min_replicas_max_lag is 0"
    if not parameters.min_replicas_to_write and parameters.min_replicas_max_lag not in (0, 10 * SECOND):
        yield "min_replicas_max_lag has no effect while min_replicas_to_write is 0"
    if parameters.wait_replicas == parameters.replicas:
        yield "wait_replicas equals replicas, so no write succeeds while any Redis server is down"


def rules(parameters: SentinelParameters, environment: Environment) -> Iterator[BrokenRule]:
    """Yield the rules about a master that has just been promoted.

    A promotion closes the sentinels' connections, which they reopen at most once a second. A shorter silence
    must not count as a failure. With two replicas, 60 simulated kills ended with two masters 56 times at
    300 ms, 3 times at 500 ms, 53 times at 900 ms, twice at 1 s, and never from 1.05 s on.
    """
    if parameters.down_after_milliseconds <= SECOND and parameters.replicas > 1:
        yield BrokenRule(
            "down-after-too-short",
            ("down_after_milliseconds",),
            {"down_after_milliseconds": 2 * SECOND},
            "Redis 7.0, sentinel.c: sentinelReconnectInstance and sentinelCheckSubjectivelyDown",
            {},
        )
    needed = parameters.min_replicas_to_write
    left = parameters.replicas - 1
    if parameters.min_replicas_max_lag >= SECOND and needed > left >= 0:
        yield BrokenRule(
            "min-replicas-too-high",
            ("min_replicas_to_write", "replicas"),
            {"min_replicas_to_write": left},
            "redis.conf: min-replicas-to-write",
            {"needed": needed, "left": left},
        )


NOT_MODELLED = (
    ("nodes", "set only `replicas`; there is one more Redis server than that"),
    ("servers", "set `sentinels`"),
    ("machines", "it is a key of the scenario, as in `machines: [[n1, s1], [n2, s2]]`"),
    *(
        (name, f"set `persistence` to one of {', '.join(PERSISTENCE)}")
        for name in ("save", "appendonly", "appendfsync")
    ),
    ("repl_ping_replica_period", "a master always pings its replicas every 10s"),
    ("repl_diskless_sync", "synchronisation is diskless; `repl_diskless_sync_delay: 0s` is close to `no`"),
    ("client_output_buffer_limit", "buffers are unlimited, so a slow replica is not disconnected"),
    ("resolve_hostnames", "DNS is not modelled; a lookup that blocks a sentinel is like a `pause` of it"),
)
