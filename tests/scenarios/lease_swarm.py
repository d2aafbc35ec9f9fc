"""Random lease scenarios, drawn from the seed, that ignore the assumptions of every protocol.

Clocks run at any rate and jump, processes are paused for several leases, disks lose what was not
written, servers forget, links lose, hold and delay messages. What must hold all the same is the fence: it
asks nothing of clocks and pauses, only tokens that are used once, and a resource that does not forget.
"""

from typing import Any

from leadersim._fuzz.scenarios.random_faults import log_uniform
from sim.rng.streams import Seed, Stream

Entry = dict[str, Any]

PROTOCOLS = ("lock-server", "lease", "kubernetes")


def us(microseconds: float) -> str:
    """Return a duration as scenarios write it, at least a microsecond."""
    return f"{max(1, int(microseconds))}us"


def percent(fraction: float) -> str:
    """Return a fraction as scenarios write it."""
    return f"{100 * fraction:.2f}%"


def lease_swarm(seed: int, protocols: tuple[str, ...], fenced: bool = True) -> Entry:
    """Return the scenario of that seed, a mapping for `sim.run.run`; protocols take turns."""
    draws = Seed(seed).stream("lease swarm")
    return {
        "warm_up": "0s",
        "name": f"lease-swarm-{seed}",
        "description": "Everything is drawn from the seed.",
        "duration": "7s",
        "protocol": _protocol(draws, protocols[seed % len(protocols)]),
        "workload": _workload(draws, fenced),
        "network": _network(draws),
        "clocks": {"drift": {"uniform": ["-20%", "20%"]}} if draws.chance(0.5) else {},
        "disk": {"fsync": us(log_uniform(draws, 50, 20_000)), "torn_writes": "50%"}
        if draws.chance(0.5)
        else {},
        "tie_break": draws.choice(("fifo", "seeded")),
        "faults": [_fault(draws) for _ in range(draws.randrange(1, 9))],
    }


def _protocol(draws: Stream, name: str) -> Entry:
    settings = _SETTINGS[name](draws)
    return {"name": name, "nodes": draws.randrange(2, 5), "unsafe": True, **settings}


def _lock_server(draws: Stream) -> Entry:
    """Return settings of a lock: a lease of about a second, any way to measure it."""
    return {
        "ttl": us(log_uniform(draws, 300_000, 1_500_000)),
        "poll_interval": us(log_uniform(draws, 60_000, 400_000)),
        "request_timeout": us(log_uniform(draws, 50_000, 800_000)),
        "validity_from": draws.choice(("send", "reply")),
        "client_clock": draws.choice(("monotonic", "wall")),
        "server_clock": draws.choice(("monotonic", "wall")),
        "waiters": draws.choice(("poll", "notify")),
        "hold_for": draws.choice(("0s", "0s", "1s")),
        "durable": draws.choice(("table", "token", "nothing")),
        "restart_wait": draws.choice((True, False)),
    }


def _row(draws: Stream) -> Entry:
    ttl = log_uniform(draws, 300_000, 1_500_000)
    return {
        "ttl": us(ttl),
        "renew_interval": us(ttl / 3),
        "poll_interval": us(log_uniform(draws, 60_000, 400_000)),
        "request_timeout": us(log_uniform(draws, 50_000, 800_000)),
        "time": draws.choice(("statement", "transaction", "client")),
        "method": draws.choice(("update", "select-then-update")),
    }


def _kubernetes(draws: Stream) -> Entry:
    return {
        "lease_duration": draws.choice(("1s", "2s")),
        "renew_deadline": us(log_uniform(draws, 300_000, 3_000_000)),
        "retry_period": us(log_uniform(draws, 50_000, 400_000)),
        "request_timeout": us(log_uniform(draws, 100_000, 2_000_000)),
        "release_on_cancel": draws.choice((True, False)),
        "is_leader": draws.choice(("callbacks", "identity")),
        "clock": draws.choice(("monotonic", "wall")),
    }


_SETTINGS: dict[str, Any] = {
    "lock-server": _lock_server,
    "lease": _row,
    "kubernetes": _kubernetes,
}


def _workload(draws: Stream, fenced: bool) -> Entry:
    gap = log_uniform(draws, 30_000, 300_000)
    fraction = draws.random()
    return {
        "name": "external-store",
        "rate": f"{max(1, int(1_000_000 / gap))}/s",
        "work": us(fraction * 0.9 * gap),
        "fenced": fenced,
    }


def _network(draws: Stream) -> Entry:
    mean = log_uniform(draws, 200, 30_000)
    return {
        "latency": draws.choice((us(mean), {"exponential": {"mean": us(mean)}})),
        "loss": percent(draws.choice((0.0, 0.0, 0.05))),
        "duplicate": percent(draws.choice((0.0, 0.1))),
        "reorder": {
            "probability": percent(draws.choice((0.0, 0.2))),
            "by": {"uniform": ["0s", us(10 * mean)]},
        },
    }


_WHO = ("leader", "leader", "leader", "a contender", "a server", "servers", "followers", "all")


def _fault(draws: Stream) -> Entry:
    """Return one fault, at random times."""
    timing = {"rate": f"{int(log_uniform(draws, 3, 60))}/min", "from": us(draws.randrange(0, 5_500_000))}
    who, length = draws.choice(_WHO), us(log_uniform(draws, 10_000, 4_000_000))
    action: Entry = draws.choice(_ACTIONS)(draws, who, length)
    return {**timing, **action}


def _far(draws: Stream) -> str:
    """Return a step of a clock, either way."""
    return draws.choice(("", "-")) + us(log_uniform(draws, 10_000, 10_000_000))


_ACTIONS: tuple[Any, ...] = (
    lambda draws, who, length: {"pause": who, "for": length},
    lambda draws, who, length: {"pause": "leader", "for": length},
    lambda draws, who, length: {"crash": who, "for": length},
    lambda draws, who, length: {"crash": "r1", "for": length},
    lambda draws, who, length: {"partition": [["leader"], ["servers"]], "for": length},
    lambda draws, who, length: {"cut": {"from": who, "to": "resources"}, "mode": "hold", "for": length},
    lambda draws, who, length: {"cut": {"from": who, "to": "all"}, "mode": "hold", "for": length},
    lambda draws, who, length: {"clock": {"of": who, "step": _far(draws)}},
    lambda draws, who, length: {"clock": {"of": who, "rate": percent(draws.random() - 0.5)}, "for": length},
    lambda draws, who, length: {"clock": {"of": who, "freeze": True}, "for": length},
    lambda draws, who, length: {"degrade": {"from": who, "to": "all", "latency": "500ms"}, "for": length},
    lambda draws, who, length: {"disk": {"of": who, "stall": True}, "for": length},
    lambda draws, who, length: {"disk": {"of": "servers", "lying": True}, "for": length},
)
