"""Libraries that elect leaders, as their documentation uses them and hardened, under three faults.

`make -C validation gallery` runs them all, in minutes, and writes the table in validation/gallery.md.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import leadersim
from analysis.formatting import format_duration
from tests.support.paths import ROOT

PAGE = ROOT / "validation" / "gallery.md"
FAULTS = {
    "killed": {"crash": "leader", "for": "5s"},
    # Longer than every lease, but over before Linux gives up the data of a closed connection.
    "partitioned for 40 s": {"isolate": "leader", "for": "40s"},
    "paused for 30 s": {"pause": "leader", "for": "30s"},
}
FAULT_TIMES_S = range(30, 100, 7)
"""When the fault begins, in one run each. The result depends on the phase of the libraries' renewal and retry
cycles, which last from 3 s to a minute, so the times span a minute in steps that none of the cycles divides.
"""
OBSERVED_S = 150
"""How long a run continues after the fault begins. It covers TCP's retransmission backoff after the cut."""


@dataclass(frozen=True, slots=True)
class Row:
    """One use of a library: the module with the service, and where that use is described."""

    library: str
    use: str
    module: str
    source: str


REDIS = "https://redis.readthedocs.io/en/latest/lock.html"
RENEWAL = "https://pypi.org/project/python-redis-lock/"
POTTERY = "https://github.com/brainix/pottery#redlock"
KUBERNETES = (
    "https://github.com/kubernetes-client/python/blob/master/kubernetes/base/leaderelection/example.py"
)
ASYNCIO = "https://github.com/tomplus/kubernetes_asyncio/blob/master/examples/leaderelection.py"
ELECTION = "https://kazoo.readthedocs.io/en/latest/api/recipe/election.html"
STATES = "https://kazoo.readthedocs.io/en/latest/basic_usage.html#listening-for-connection-events"
ADVISORY = "https://www.postgresql.org/docs/15/explicit-locking.html#ADVISORY-LOCKS"
IDLE = "https://www.postgresql.org/docs/15/runtime-config-client.html#GUC-IDLE-SESSION-TIMEOUT"
ETCD3GW = "https://docs.openstack.org/etcd3gw/latest/usage.html"
TOOZ = "https://docs.openstack.org/tooz/latest/user/tutorial/lock.html"
PGLOCK = "https://django-pglock.readthedocs.io/en/stable/advisory/"
ROWS = (
    Row("redis-py `Lock`", "default: no timeout", "documented.redis_threads", REDIS),
    Row("", "timeout, renewed, and the leader checks the clock", "hardened.redis_threads", REDIS),
    Row("redis-py asyncio `Lock`", "default: no timeout", "documented.redis_asyncio", REDIS),
    Row("", "timeout, renewed, and the leader checks the clock", "hardened.redis_asyncio", REDIS),
    Row("python-redis-lock", "default: no expiry", "documented.redis_lock_renewal", RENEWAL),
    Row("", "`expire=10, auto_renewal=True`", "hardened.redis_lock_renewal", RENEWAL),
    Row(
        "pottery `Redlock`", "default: expires after 10 s, work of 8 s", "documented.pottery_redlock", POTTERY
    ),
    Row("", "extended, and the leader checks `locked()` for time left", "hardened.pottery_redlock", POTTERY),
    Row("kubernetes `LeaderElection`", "its example", "documented.kubernetes_threads", KUBERNETES),
    Row("", "the leader checks the clock", "hardened.kubernetes_threads", KUBERNETES),
    Row("kubernetes_asyncio", "its example", "documented.kubernetes_coroutines", ASYNCIO),
    Row("", "the leader checks the clock", "hardened.kubernetes_coroutines", ASYNCIO),
    Row("kazoo `Election`", "its example", "documented.kazoo_election", ELECTION),
    Row("", "the leader listens for lost connections", "hardened.kazoo_election", STATES),
    Row("psycopg", "advisory lock of a session", "documented.psycopg_advisory", ADVISORY),
    Row("", "idle timeout, and the leader checks the clock", "hardened.psycopg_advisory", IDLE),
    Row("asyncpg", "advisory lock of a session", "documented.asyncpg_advisory", ADVISORY),
    Row("", "idle timeout, and the leader checks the clock", "hardened.asyncpg_advisory", IDLE),
    Row("SQLAlchemy, psycopg2", "advisory lock of a transaction", "documented.sqlalchemy_advisory", ADVISORY),
    Row("", "idle timeout, and the leader checks the clock", "hardened.sqlalchemy_advisory", IDLE),
    Row("etcd3gw `Lock`", "default: 30 s, refreshed, no request timeout", "documented.etcd3gw_lock", ETCD3GW),
    Row("", "10 s, and the leader checks the clock", "hardened.etcd3gw_lock", ETCD3GW),
    Row("tooz on etcd", "default: 30 s, heartbeat thread", "documented.tooz_lock", TOOZ),
    Row("", "10 s, and the leader checks the clock", "hardened.tooz_lock", TOOZ),
    Row("django-pglock", "advisory lock of a session", "documented.pglock_advisory", PGLOCK),
    Row("", "idle timeout, and the leader checks the clock", "hardened.pglock_advisory", IDLE),
)


def scenario(row: Row, fault: Mapping[str, object], duration_s: int = 120) -> dict[str, Any]:
    """Return a scenario in which the leader of the row's service suffers the fault."""
    return {
        "schema": 3,
        "warm_up": "0s",
        "name": "gallery",
        "description": "One fault hits the leader.",
        "duration": f"{duration_s}s",
        "protocol": {"name": f"validation.gallery.{row.module}:SPEC"},
        "network": {"latency": {"uniform": ["1ms", "5ms"]}, "loss": "0.1%"},
        "clocks": {"drift": {"uniform": ["-100ppm", "100ppm"]}},
        "workload": {"name": "external-store", "rate": "10/s", "work": "10ms"},
        "faults": [fault],
    }


def cell(
    row: Row, fault: dict[str, str], times_s: Iterable[int] = FAULT_TIMES_S, observed_s: int = OBSERVED_S
) -> str:
    """Return the worst time without a leader and the worst damage, from one run for each fault time.

    A duration that the scenario determines, and not the library, is described in words instead of a number.
    """
    runs = [
        leadersim.run(scenario(row, fault | {"at": f"{at}s"}, at + observed_s), seed=seed)
        for seed, at in enumerate(times_s)
    ]
    outage, damage = _outage(runs, fault), _damage(runs)
    return f"{outage}; **{damage}**" if damage else outage


def _outage(runs: Sequence[leadersim.Result], fault: dict[str, str]) -> str:
    """Describe the longest time without an effective leader."""
    outages = [(outage, run) for run in runs for outage in run.metrics.facts.outages]
    if not all(outage.recovered for outage, _ in outages):
        return "no leader until the run ends"
    longest, run = max(outages, key=lambda each: each[0].duration_ns)
    away_s = float(fault["for"].removesuffix("s"))
    # A successor that is elected after the outage has not ended it.
    is_replaced = any(
        change.new.node != change.old.node and longest.from_ns <= change.new.since_ns <= longest.to_ns
        for change in run.metrics.facts.leader_changes
        if change.new
    )
    if not is_replaced and abs(longest.duration_ns / 1e9 - away_s) < 0.5:
        return "until the old leader is back"
    return format_duration(longest.duration_ns)


def _damage(runs: Sequence[leadersim.Result]) -> str:
    """Describe the stale writes of the run that has the most; return "" if there are none."""
    worst = max(runs, key=lambda run: run.metrics["stale_writes"] or 0)
    stale = int(worst.metrics["stale_writes"] or 0)
    if not stale:
        return ""
    if (worst.leaderships["ended_by"] == "end").sum() > 1:
        return "stale writes until the run ends"
    both = worst.metrics["split_brain_time"]
    lasted = f" in {format_duration(round(both * 1e9))}" if both else ""
    return f"{stale} stale write{'s' * (stale > 1)}{lasted}"


def table() -> Iterator[str]:
    """Yield the lines of the table."""
    yield "| library | use | " + " | ".join(FAULTS) + " |"
    yield "|---|---|" + "---|" * len(FAULTS)
    for row in ROWS:
        cells = " | ".join(cell(row, fault) for fault in FAULTS.values())
        yield f"| {row.library} | [{row.use}]({row.source}) | {cells} |"


def main() -> None:
    """Write the table into the page."""
    lines = []
    for line in table():
        print(line, flush=True)
        lines.append(line)
    before, _, after = PAGE.read_text("utf-8").partition("| library |")
    PAGE.write_text(before + "\n".join(lines) + "\n\n" + after.partition("\n\n")[2], "utf-8")


if __name__ == "__main__":
    main()
