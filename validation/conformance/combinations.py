"""The combinations of settings and faults under which each library and its model are run.

Every fault is combined with the default settings, and with settings drawn at random from the valid ones. The
faults scale with the timers. Several last about as long as a timeout, where a model's errors show most.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from random import Random
from typing import Any

from validation.conformance.build import MODULES
from validation.conformance.models import WRITE_INTERVAL_MS, with_writes

Settings = dict[str, Any]
"""The settings of a Go program. Durations are whole milliseconds, as other numbers do not occur."""


def ms(duration: float) -> str:
    """Return a duration in milliseconds as a scenario writes it."""
    return f"{round(duration)}ms"


@dataclass(frozen=True)
class Disturbance:
    """What happens in a run. Times are milliseconds.

    Attributes:
        fault: The fault. Unless it has a trigger, it starts after the warm-up.
        observed: How long the run continues after the latest start of the fault.
        blocks: For how long the fault allows no election. This is not counted as failover time.
        background: Further keys of the scenario, such as `clocks`.
    """

    fault: dict[str, Any]
    observed: float
    blocks: float = 0
    background: dict[str, Any] | None = None


@dataclass(frozen=True)
class Library:
    """A Go library, and its model.

    Attributes:
        name: The name of its table.
        program: The directory of its program in `go`.
        defaults: The library's default settings.
        draw: Returns valid settings at random.
        disturbances: Returns the disturbances for some settings, by name.
        warm_up: Returns the time after which a leader is established. The fault starts up to 25 % later.
        model: Returns the `protocol` block of the model with the same settings.
        extra: Further combinations, each the name of a disturbance and the changes to the defaults.
        has_log: Whether it replicates a log, to which the workload of `models.py` then appends.
    """

    name: str
    program: str
    defaults: Settings
    draw: Callable[[Random], Settings]
    disturbances: Callable[[Settings], dict[str, Disturbance]]
    warm_up: Callable[[Settings], float]
    model: Callable[[Settings], dict[str, Any]]
    extra: tuple[tuple[str, Settings], ...] = ()
    has_log: bool = True

    @property
    def module(self) -> str:
        """Its Go module."""
        return MODULES[self.program]

    def combinations(self) -> Iterator[Combination]:
        """Yield every combination. The draws are seeded by name, so that adding a fault changes no other."""
        for name in self.disturbances(self.defaults):
            yield Combination(self, name, self.defaults)
            yield Combination(self, name, self.draw(Random(f"{self.name} {name}")))
        for name, changes in self.extra:
            yield Combination(self, name, self.defaults | changes)


@dataclass(frozen=True)
class Combination:
    """One row of a library's table. An `experiment` replaces keys of the scenario; see `known.py`."""

    library: Library
    fault: str
    settings: Settings
    experiment: dict[str, Any] = field(default_factory=dict)

    def __str__(self) -> str:
        return f"{self.library.name}: {self.fault}, {self.changes}"

    @property
    def disturbance(self) -> Disturbance:
        return self.library.disturbances(self.settings)[self.fault]

    @property
    def changes(self) -> str:
        """The settings that differ from the defaults, such as `nodes=5 pre_vote=false`, or `default`."""
        defaults = _written(self.library.defaults)
        changed = [
            f"{key}={value}" for key, value in _written(self.settings).items() if value != defaults[key]
        ]
        if self.experiment:
            changed.append("(experiment)")
        return " ".join(changed).lower() or "default"

    def scenario(self, real: bool) -> dict[str, Any]:
        """Return the scenario for the real library, or for its model. They differ only in the protocol."""
        protocol, disturbance = self.library.model(self.settings), self.disturbance
        if real:
            protocol = {"name": f"{__package__}.libraries:{self.library.program}", **_written(self.settings)}
            if self.library.has_log:
                protocol["write_interval"] = ms(WRITE_INTERVAL_MS)
        elif self.library.has_log:
            protocol["name"] = with_writes(protocol["name"])
        start = self.library.warm_up(self.settings)
        time = {} if "when" in disturbance.fault else {"at": f"{ms(start)}..{ms(1.25 * start)}"}
        return {
            "warm_up": "0s",
            "duration": ms(1.25 * start + disturbance.observed),
            "protocol": protocol,
            "network": NETWORK,
            "disk": {"fsync": "1ms"},
            "faults": [time | disturbance.fault],
            **(disturbance.background or {}),
            **self.experiment,
        }


def _written(settings: Settings) -> dict[str, Any]:
    return {
        key: ms(value) if type(value) is int and key != "nodes" else value for key, value in settings.items()
    }


def _between(random: Random, low: float, high: float, step: int) -> int:
    return step * random.randint(round(low / step), round(high / step))


DRIFT = {"clocks": {"drift": {"uniform": ["-20%", "20%"]}}}
NETWORK = {"latency": {"uniform": ["1ms", "3ms"]}}
LOSSY = {"network": {**NETWORK, "loss": "5%"}}
UNTIL_REPLACED = {"stop_when": {"event": "leader_elected", "nth": 2}}

# Raft ---------------------------------------------------------------------------------------------


def _raft(timeout: float, patience: float) -> dict[str, Disturbance]:
    """Return the disturbances, given the election timeout and how long a leader waits for a majority."""
    return {
        "kill": Disturbance({"crash": "leader"}, 10 * timeout, background=UNTIL_REPLACED),
        "power off": Disturbance({"power_off": "leader"}, 10 * timeout, background=UNTIL_REPLACED),
        "graceful stop": Disturbance({"stop": "leader"}, 5 * timeout),
        "long pause": Disturbance({"pause": "leader", "for": ms(5 * timeout)}, 7 * timeout),
        "short pause": Disturbance({"pause": "leader", "for": ms(1.3 * timeout)}, 6 * timeout),
        "leader partitioned": Disturbance({"isolate": "leader", "for": ms(5 * timeout)}, 7 * timeout),
        "follower partitioned": Disturbance({"isolate": "a follower", "for": ms(4 * timeout)}, 14 * timeout),
        "slow followers": Disturbance(
            {"degrade": {"to": "leader", "latency": ms(0.9 * patience)}, "for": ms(3 * timeout)}, 7 * timeout
        ),
        "absent followers": Disturbance(
            {"crash": "followers", "for": ms(3 * timeout)}, 9 * timeout, blocks=3 * timeout
        ),
        # With less loss, so few runs lose their leader that a model which never did would agree.
        "packet loss": Disturbance({"degrade": {"loss": "35%"}, "for": ms(8 * timeout)}, 8 * timeout),
        "kill with packet loss": Disturbance({"crash": "leader"}, 7 * timeout, background=LOSSY),
        "partition with drift": Disturbance({"isolate": "leader"}, 7 * timeout, background=DRIFT),
    }


def _draw_etcd(random: Random) -> Settings:
    heartbeat = _between(random, 50, 300, 10)
    return {
        "nodes": 3,
        "heartbeat_interval": heartbeat,
        "election_timeout": _between(random, 5.1 * heartbeat, 14 * heartbeat, 10),  # etcd requires five times
        "pre_vote": random.random() < 0.5,
    }


ETCD = Library(
    "etcd-raft",
    "etcdraft",
    {"nodes": 3, "heartbeat_interval": 100, "election_timeout": 1000, "pre_vote": True},
    _draw_etcd,
    lambda settings: _raft(settings["election_timeout"], settings["election_timeout"]),
    lambda settings: 4 * settings["election_timeout"],
    lambda settings: {"name": "etcd-cluster", **_written(settings)},
    (("follower partitioned", {"pre_vote": False}), ("kill", {"nodes": 5})),
)


def _draw_hashicorp(random: Random) -> Settings:
    heartbeat = _between(random, 200, 1200, 100)
    return {
        "nodes": 3,
        "heartbeat_timeout": heartbeat,
        "election_timeout": _between(random, heartbeat, 1.5 * heartbeat, 100),
        "leader_lease_timeout": _between(random, 0.4 * heartbeat, heartbeat, 10),
        "pre_vote": random.random() < 0.5,
        "leadership_transfer": False,
    }


def _hashicorp_model(settings: Settings) -> dict[str, Any]:
    model = _written(settings)
    name = "hashicorp-transfer" if model.pop("leadership_transfer") else "hashicorp-raft"
    return {"name": name, **model}


HASHICORP = Library(
    "hashicorp-raft",
    "hashicorp",
    {
        "nodes": 3,
        "heartbeat_timeout": 1000,
        "election_timeout": 1000,
        "leader_lease_timeout": 500,
        "pre_vote": True,
        "leadership_transfer": False,
    },
    _draw_hashicorp,
    lambda settings: _raft(settings["election_timeout"], settings["leader_lease_timeout"]),
    lambda settings: 4 * settings["election_timeout"],
    _hashicorp_model,
    (
        ("kill", {"pre_vote": False}),
        ("power off", {"nodes": 5, "leader_lease_timeout": 430}),
        ("follower partitioned", {"pre_vote": False}),
        ("graceful stop", {"leadership_transfer": True}),
    ),
)

# client-go ----------------------------------------------------------------------------------------


def _lease(settings: Settings) -> dict[str, Disturbance]:
    lease, renew, retry = (settings[key] for key in ("lease_duration", "renew_deadline", "retry_period"))
    takeover = lease + 5 * retry  # the longest failover, with a margin

    def slow(latency: float) -> Disturbance:
        fault = {"degrade": {"from": "servers", "latency": ms(latency)}, "for": ms(2 * lease)}
        return Disturbance(fault, 2 * lease + takeover)

    def absent(length: float) -> Disturbance:
        return Disturbance({"crash": "servers", "for": ms(length)}, length + takeover, blocks=length)

    return {
        "kill": Disturbance({"crash": "leader"}, takeover, background=UNTIL_REPLACED),
        "graceful stop": Disturbance({"stop": "leader"}, takeover, background=UNTIL_REPLACED),
        "long pause": Disturbance({"pause": "leader", "for": ms(takeover)}, takeover + lease),
        "short pause": Disturbance({"pause": "leader", "for": ms(lease)}, takeover + lease),
        "pause in a renewal": Disturbance(
            {
                "when": {"event": "saving", "nth": 3},
                "pause": "leader",
                "for": {"uniform": [ms(takeover), ms(takeover + retry)]},
            },
            takeover + lease,
        ),
        "leader partitioned": Disturbance({"isolate": "leader"}, takeover + renew),
        "short partition": Disturbance({"isolate": "leader", "for": ms(0.8 * renew)}, takeover + renew),
        "slow server": slow(0.3 * renew),
        "very slow server": slow(0.7 * renew),
        "server restarted": absent(0.9 * renew),
        "server absent": absent(1.5 * lease),
        "packet loss": Disturbance({"degrade": {"loss": "25%"}, "for": ms(3 * lease)}, 3 * lease),
        "partition with drift": Disturbance({"isolate": "leader"}, 1.5 * takeover, background=DRIFT),
    }


def _draw_client_go(random: Random) -> Settings:
    lease = 1000 * random.choice((2, 3, 4, 6, 10, 20, 30, 60, 137))
    renew = _between(random, 0.5 * lease, 0.9 * lease, 100)
    return {
        "nodes": random.choice((2, 3)),
        "lease_duration": lease,
        "renew_deadline": renew,
        "retry_period": _between(random, 0.15 * renew, 0.5 * renew, 10),
        "release_on_cancel": random.random() < 0.3,
    }


def _client_go_model(settings: Settings) -> dict[str, Any]:
    """Return the model with the fix of client-go 0.38, which it does not have by default."""
    fix = {"release_checks_holder": True} if settings["release_on_cancel"] else {}
    return {"name": "kubernetes", **_written(settings), **fix}


CLIENT_GO = Library(
    "client-go",
    "clientgo",
    {
        "nodes": 3,
        "lease_duration": 15_000,
        "renew_deadline": 10_000,
        "retry_period": 2000,
        "release_on_cancel": False,
    },
    _draw_client_go,
    _lease,
    lambda settings: max(4 * settings["retry_period"], 4000),
    _client_go_model,
    (
        ("graceful stop", {"release_on_cancel": True}),
        ("leader partitioned", {"release_on_cancel": True}),
        ("pause in a renewal", {"release_on_cancel": True}),
        ("leader partitioned", {"lease_duration": 2000, "renew_deadline": 1500, "retry_period": 250}),
        (
            "slow server",
            {"nodes": 1, "lease_duration": 60_000, "renew_deadline": 40_000, "retry_period": 5000},
        ),
        ("server absent", {"nodes": 1}),
        ("server absent", {"lease_duration": 137_000, "renew_deadline": 107_000, "retry_period": 26_000}),
    ),
    has_log=False,
)

LIBRARIES = (CLIENT_GO, HASHICORP, ETCD)
