"""Compares the model with real etcd when the disk of one member hangs or is slow (etcd issue 15247).

python -m validation.calibration.etcd_stall [RUNS]

`measure_etcd_stall` describes the experiments, and wrote `etcd_stall.csv`. This module repeats them with
simulated clients that act as its own do.
"""

import csv
import sys
from collections import defaultdict
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import leadersim
import leadersim.protocol
from leadersim._run.single import run_as_written
from protocols.api import MS, SECOND, Group, Handler, Host, Storage
from protocols.products.etcd.client import EtcdClient
from protocols.products.etcd.messages import (
    NO_LEASE,
    Get,
    GetResponse,
    KeepAlive,
    KeepAliveReply,
    LeaseGrant,
    Put,
)
from protocols.products.etcd.parameters import EtcdParameters
from protocols.products.etcd.spec import make_spec
from sim.trace.records import BecameServerLeader
from validation.calibration.measure_etcd_stall import AFTERWARDS_S, EXPERIMENTS, RENEWAL_INTERVAL_S, TTL_S

PRESETS = {"3.4.23": "etcd-3.4", "3.5.37": "etcd-3.5", "3.6.18": "etcd-3.6"}
BEGINS_S = 6
MEMBERS = ("s1", "s2", "s3")
LEADER, WITNESS, FOLLOWER = MEMBERS


@dataclass
class LeaseHistory:
    """What became of one lease in one trial. Times are seconds since the disk became slow, or None."""

    through_slow_member: bool
    new_leader_s: float | None = None
    revoked_s: float | None = None
    last_confirmed_s: float | None = None


def read_trials() -> dict[tuple[str, str], list[LeaseHistory]]:
    """Return the leases of all real trials, by version and experiment."""
    trials = defaultdict(list)
    with Path(__file__).with_suffix(".csv").open(encoding="utf-8", newline="") as file:
        for row in csv.DictReader(file):
            times = (row["new_leader_s"], row["revoked_s"], row["last_confirmed_s"])
            lease = LeaseHistory(
                row["through"] == "slow member", *(float(at) if at else None for at in times)
            )
            trials[row["version"], row["experiment"]].append(lease)
    return dict(trials)


class Client:
    """A client that calls only one member."""

    def __init__(self, host: Host, member: str, parameters: EtcdParameters) -> None:
        self.handlers: dict[type, Handler] = {}
        self._host = host
        self._etcd = EtcdClient(host, (member,), parameters)
        self._timer = host.timer("repeat", self._repeat)

    def start(self) -> None:
        """Connect, and begin when the cluster has a leader."""
        self._etcd.start()
        self._timer.set(SECOND + self._host.random.randrange(0, RENEWAL_INTERVAL_S * SECOND))

    def _repeat(self) -> None:
        raise NotImplementedError

    def _elapsed_s(self) -> float:
        return self._host.now() / SECOND - BEGINS_S


class Renewer(Client):
    """Renews a lease that holds a key named after its member."""

    def __init__(self, host: Host, member: str, parameters: EtcdParameters, history: LeaseHistory) -> None:
        super().__init__(host, member, parameters)
        self._member, self._history, self._lease = member, history, NO_LEASE
        self._etcd.on_keep_alive = self._on_reply

    def _repeat(self) -> None:
        self._timer.set(RENEWAL_INTERVAL_S * SECOND)
        if self._lease == NO_LEASE:
            self._lease = MEMBERS.index(self._member) + 1
            put = partial(self._etcd.call, Put(self._member, "", self._lease), lambda response: None)
            self._etcd.call(LeaseGrant(self._lease, TTL_S * SECOND), lambda response: put())
        elif self._etcd.open_stream():
            self._etcd.send_keep_alive(KeepAlive(self._lease, 0))

    def _on_reply(self, reply: KeepAliveReply) -> None:
        if reply.ttl_ns:
            self._history.last_confirmed_s = self._elapsed_s()


class Witness(Client):
    """Looks which leases a healthy follower still has, and writes if the experiment asks for it."""

    def __init__(
        self, host: Host, parameters: EtcdParameters, histories: dict[str, LeaseHistory], writes: bool
    ) -> None:
        super().__init__(host, WITNESS, parameters)
        self._histories, self._writes = histories, writes

    def start(self) -> None:
        """Start, and claim to lead, because a run without any leader is prolonged."""
        super().start()
        self._host.lead(1)

    def _repeat(self) -> None:
        self._timer.set(200 * MS)
        if self._elapsed_s() >= 0:
            self._etcd.call(Get("s", prefix=True), self._on_keys, serializable=True)
            if self._writes:
                self._etcd.call(Put("a", "a"), lambda response: None)

    def _on_keys(self, response: object) -> None:
        assert isinstance(response, GetResponse)
        for member, history in self._histories.items():
            if history.revoked_s is None and all(kv.key != member for kv in response.kvs):
                history.revoked_s = self._elapsed_s()


def simulate(version: str, name: str, seed: int) -> list[LeaseHistory]:
    """Return the leases of one simulated trial."""
    experiment = EXPERIMENTS[name]
    slow = LEADER if experiment.of == "leader" else FOLLOWER
    histories = {member: LeaseHistory(member == slow) for member in MEMBERS}

    def create_client(host: Host, group: Group, parameters: EtcdParameters, storage: Storage) -> Client:
        member = dict(zip(group.contenders, MEMBERS, strict=False)).get(host.id)
        if member is None:
            return Witness(host, parameters, histories, experiment.writes)
        return Renewer(host, member, parameters, histories[member])

    trouble = {"stall": True} if experiment.fsync_s is None else {"fsync": f"{experiment.fsync_s}s"}
    scenario = {
        "warm_up": "0s",
        "duration": f"{BEGINS_S + experiment.lasts_s + AFTERWARDS_S}s",
        "stop_after_faults": f"{AFTERWARDS_S}s",  # the real trials were not watched for longer either
        "protocol": {"name": "pinned-clients", "preset": PRESETS[version], "nodes": len(MEMBERS) + 1},
        "network": {"latency": "200us"},
        "faults": [
            {"at": "0s", "campaign": LEADER},
            {"at": f"{BEGINS_S}s", "disk": {"of": slow, **trouble}, "for": f"{experiment.lasts_s}s"},
        ],
    }
    leadersim.protocol.register(make_spec("pinned-clients", contender=create_client))
    records = run_as_written(scenario, seed).records  # a second run would add to the histories
    first, *later = (record for record in records if isinstance(record, BecameServerLeader))
    assert first.node == LEADER
    for history in histories.values():
        history.new_leader_s = later[0].at_ns / SECOND - BEGINS_S if later else None
    return list(histories.values())


def describe(leases: list[LeaseHistory]) -> str:
    """Return how many of the leases had each event, and the range of its times."""
    parts = []
    for event in ("new_leader_s", "revoked_s", "last_confirmed_s"):
        times = [at for lease in leases if (at := getattr(lease, event)) is not None]
        span = f"{min(times):.1f} to {max(times):.1f}" if times else ""
        parts.append(f"{event} {len(times):2}/{len(leases):<2} {span:12}")
    return "  ".join(parts)


def main(runs: str = "10") -> None:
    """Print the real and the simulated results of each experiment."""
    for (version, name), real in read_trials().items():
        print(version, name)
        model = [lease for seed in range(int(runs)) for lease in simulate(version, name, seed)]
        for through, is_slow in (("slow member", True), ("other members", False)):
            for source, leases in (("real", real), ("model", model)):
                chosen = [lease for lease in leases if lease.through_slow_member == is_slow]
                print(f"  {through:13} {source:5} {describe(chosen)}")


if __name__ == "__main__":
    main(*sys.argv[1:])
