"""The settings of etcd: its members, its clients, and how releases of etcd set them."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field, fields
from typing import Any

from protocols.api import MS, SECOND, Assumptions, Setting, parameter
from protocols.lease.base import one_of, rate_is_a_share, seconds, shortened
from protocols.raft.parameters import (
    ETCD_3_4,
    ETCD_3_5,
    RaftParameters,
    check_request_timeout,
    extended,
    heartbeat,
    service_conditions,
    timeouts,
)
from protocols.raft.parameters import check as check_raft

RETRY_WAIT = 500 * MS
"""How often keep-alives are sent at most, and how long a session waits to open a new stream."""
RENEWALS = 3
"""So many keep-alives are sent within one TTL."""
RECIPES = ("election", "mutex")
DEADLINES = ("reply", "request")


def _raft(name: str, default: Any) -> Any:
    """Return a setting of Raft with the default that etcd gives it."""
    (inherited,) = (each for each in fields(RaftParameters) if each.name == name)
    return field(default=default, metadata=inherited.metadata)


@dataclass(frozen=True, slots=True)
class EtcdParameters(RaftParameters):
    """The settings of one ensemble and its contenders."""

    nodes: int = parameter(3, "count", "Number of contenders: clients that want to lead.", minimum=1)
    servers: int = parameter(3, "count", "Number of members of the ensemble.", minimum=1)
    # Members; their Raft is set as in `server/etcdserver/bootstrap.go`, raftConfig.
    tick: int = _raft("tick", 100 * MS)
    check_quorum: bool = _raft("check_quorum", True)
    voter_stickiness: bool = _raft("voter_stickiness", True)
    announce_commits: bool = _raft("announce_commits", True)
    reads: str = _raft("reads", "read_index")
    ensure_leadership: bool = parameter(
        True, "flag", "The leader confirms that it still leads before it renews or revokes leases."
    )
    lease_checkpoint_interval: int = parameter(
        0, "duration", "How often the remaining time of long leases is replicated; 0: never.", minimum=0
    )
    # Clients
    recipe: str = parameter(
        "election", "text", "What contenders run: election (Campaign) or mutex (Lock).", choices=RECIPES
    )
    ttl: int = parameter(
        60 * SECOND, "duration", "TTL of a contender's session lease.", minimum=1, kind="lease"
    )
    recheck_key: bool = parameter(
        False, "flag", "After waiting, Campaign checks that its own key still exists, as Lock does."
    )
    obey_done: bool = parameter(True, "flag", "A leader stops when its session is over.")
    deadline: str = parameter(
        "reply",
        "text",
        "A session ends TTL after the last reply (as in etcd) or after its request.",
        choices=DEADLINES,
    )
    rate_bound: float = parameter(
        0.001, "ratio", "Largest clock rate error to tolerate. Needs deadline: request.", minimum=0
    )
    pause_bound: int = parameter(
        0,
        "duration",
        "Longest pause of a client to tolerate. Needs deadline: request.",
        minimum=0,
        kind="pause_bound",
    )
    hold_for: int = parameter(
        0, "duration", "The leader resigns after this time; 0: never.", minimum=0, kind="hold_time"
    )
    observe: bool = parameter(False, "flag", "Contenders that do not lead watch the leader (Observe).")
    request_timeout: int = parameter(
        5 * SECOND, "duration", "How long a client waits for the answer to a request.", minimum=1
    )
    retry_interval: int = parameter(
        500 * MS, "duration", "How long a contender waits after a failure before it starts again.", minimum=1
    )
    keep_alive_time: int = parameter(
        10 * SECOND, "duration", "A client pings a connection after this much silence; 0: never.", minimum=0
    )
    keep_alive_timeout: int = parameter(
        6 * SECOND, "duration", "A connection is dead if a ping is not answered within this.", minimum=1
    )

    @property
    def election(self) -> int:
        """Return the shortest election timeout, in ns."""
        return timeouts(self)[0]

    @property
    def minimum_ttl(self) -> int:
        """Return the shortest TTL of a lease, in ns: 1.5 election timeouts, rounded up to whole seconds.

        Source: `server/etcdserver/server.go` (minTTL).
        """
        return -(-3 * self.election // (2 * SECOND)) * SECOND

    def granted(self, ttl: int) -> int:
        """Return the TTL of a lease for which that one was asked, in ns."""
        return max(ttl, self.minimum_ttl)

    @property
    def member_timeout(self) -> int:
        """Return how long a member works on one request, in ns (`ServerConfig.ReqTimeout`)."""
        return 5 * SECOND + 2 * self.election

    @property
    def validity(self) -> int:
        """Return how long after a request a session lasts with `deadline: request`, in ns."""
        return shortened(self.granted(self.ttl), self.rate_bound) - self.pause_bound


def conditions(parameters: EtcdParameters) -> dict[str, Assumptions | None]:
    """Return when no two contenders lead at once: a session must end at its client before it does in etcd.

    Nobody leads where etcd's own servers may elect no leader, or where batches make renewals too late.
    """
    kept = (
        parameters.deadline == "request"
        and parameters.obey_done
        and parameters.ensure_leadership
        and parameters.reads != "unsafe_lease"
    )
    bounds = Assumptions(
        clock_rate_ppm=round(parameters.rate_bound * 1_000_000), pause_ns=parameters.pause_bound
    )
    found = {"exclusive_leadership": bounds if kept else None, **service_conditions(parameters)}
    return found | ({"convergence": None} if _batches_end_sessions(parameters) else {})


def _batches_end_sessions(parameters: EtcdParameters) -> bool:
    """Return whether a session may end between two renewals, each of which waits for a batch."""
    ttl = parameters.granted(parameters.ttl)
    lasts = parameters.validity if parameters.deadline == "request" else ttl
    return 2 * parameters.batch_delay > max(0, lasts - ttl // RENEWALS - RETRY_WAIT)


def check(parameters: EtcdParameters) -> Iterator[str]:
    """Yield one sentence for each rule that the settings break."""
    yield from check_raft(parameters)
    yield from one_of("recipe", parameters.recipe, RECIPES)
    yield from one_of("deadline", parameters.deadline, DEADLINES)
    yield from rate_is_a_share(parameters.rate_bound)
    if parameters.ttl % SECOND:
        yield f"ttl is a whole number of seconds in etcd, not {seconds(parameters.ttl)}"
    if not parameters.obey_done:
        yield "obey_done: a leader that ignores the end of its session leads beside the next one"
    yield from check_request_timeout(parameters, parameters.request_timeout)
    # etcd refuses less than five (`server/embed/config.go`, Validate).
    if 5 * heartbeat(parameters) > parameters.election:
        yield (
            f"an election timeout lasts at least 5 heartbeats in etcd, not "
            f"{seconds(parameters.election)} where a heartbeat comes every {seconds(heartbeat(parameters))}"
        )


_CLIENT = {
    "ttl": Setting(60 * SECOND, "etcd client/v3/concurrency/session.go: defaultSessionTTL 60"),
    "recheck_key": Setting(False, "etcd client/v3/concurrency/election.go: Campaign does not"),
    "deadline": Setting("reply", "etcd client/v3/lease.go, recvKeepAlive"),
    "request_timeout": Setting(5 * SECOND, "etcdctl: --command-timeout 5s"),
    "keep_alive_time": Setting(10 * SECOND, "etcdctl: --keepalive-time 2s, which gRPC raises to 10 s"),
    "keep_alive_timeout": Setting(6 * SECOND, "etcdctl: --keepalive-timeout 6s"),
    "lease_checkpoint_interval": Setting(0, "etcd: --experimental-enable-lease-checkpoint false"),
}
_UNSURE = Setting(False, "etcd 15247, fixed in 3.4.28: not in those measured")
_SURE = Setting(True, "etcd 15247, fixed in 3.5.10 (PR 16822)")
PRESETS = (
    extended(ETCD_3_4, {**_CLIENT, "ensure_leadership": _UNSURE}),
    extended(ETCD_3_5, {**_CLIENT, "ensure_leadership": _SURE}),
)
