"""Mutants of the lease protocols, each with a small scenario in which it causes an anomaly.

A mutant is a process class, or a setting that the protocol rejects unless `unsafe` is set. L02, L06, L13 and
L28 are hazards of the environment, not of a protocol, and are tested in `test_leases.py`. L08 concerns the
store. L21 needs only one server, and is in `tests/protocols/lease/test_database.py`. `row_lease.py` has
further mutants of the protocol `lease`.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, ClassVar

from protocols import registry
from protocols.api import SECOND, Group, Host, NodeId
from protocols.classic.lock_server import (
    LockContender,
    LockServer,
    LockServerParameters,
    Release,
    Renew,
    RenewReply,
)
from protocols.common.script import Script, Sleep
from protocols.products.kubernetes.contender import LeaderElector
from protocols.products.kubernetes.messages import LeaderElectionRecord, StoredLease, UpdateLease
from protocols.products.kubernetes.parameters import KubernetesParameters
from tests.support.lease import Outcome, outcome, world_of

Anomaly = Callable[[Outcome], bool]


@dataclass(frozen=True, slots=True)
class Mutant:
    """A protocol with replaced processes (`contender`, `server`) or with `wrong_settings`.

    `settings` and `scenario` (top-level scenario keys) apply to both the mutant and the original protocol.
    `right` replaces the contenders of the original, if the scenario needs special ones.
    """

    about: str
    protocol: str
    anomaly: Anomaly
    scenario: Mapping[str, Any]
    contender: type | None = None
    server: type | None = None
    right: type | None = None
    wrong_settings: Mapping[str, Any] = field(default_factory=dict)
    settings: Mapping[str, Any] = field(default_factory=dict)
    seeds: tuple[int, ...] = (1,)

    def shows_anomaly(self) -> bool:
        """Return whether the mutant shows the anomaly under at least one of the seeds."""
        return self._shows(
            {"unsafe": True, **self.wrong_settings}, contender=self.contender, server=self.server
        )

    def original_is_clean(self) -> bool:
        """Return whether the original protocol is free of the anomaly under all seeds."""
        return not self._shows({}, contender=self.right)

    def _shows(self, more: Mapping[str, Any], **processes: type | None) -> bool:
        spec = registry.get(self.protocol)
        roles = tuple(replace(role, create=processes.get(role.name) or role.create) for role in spec.roles)
        settings = {**self.settings, **more}
        plan = world_of(self.protocol, replace(spec, roles=roles), settings=settings, **self.scenario)
        return any(self.anomaly(outcome(plan, seed)) for seed in self.seeds)


# Anomalies ----------------------------------------------------------------------------------------


def two_leaders(found: Outcome) -> bool:
    """Two nodes thought at once that they lead."""
    return "exclusive_leadership" in found.violated


def overlaps(seconds: float) -> Anomaly:
    """Two nodes thought so for longer than that: a shorter overlap belongs to the fault itself."""
    return lambda found: found.overlap_s > seconds


def same_term(found: Outcome) -> bool:
    """Two nodes led under one term."""
    return "election_safety" in found.violated


def stuck(found: Outcome) -> bool:
    """At the end there is no leader."""
    return not found.leader_at_end


def idles(seconds: float) -> Anomaly:
    """At the end there is a leader, but it has written nothing for longer than that."""
    return lambda found: found.leader_at_end and found.idle_s > seconds


# Kubernetes ---------------------------------------------------------------------------------------


class RenewTimeCompared(LeaderElector):
    def _is_lease_valid(self, now: int) -> bool:
        assert self.observed is not None
        record = self.observed.record
        return record.renew_time + record.lease_duration_seconds * SECOND > self.host.wall()


class MixedConfigurations(LeaderElector):
    """Not a mutant: n1 is configured for twice the lease of the others."""

    def __init__(self, host: Host, group: Group, parameters: KubernetesParameters, image: Any) -> None:
        if host.id == "n1":
            parameters = replace(parameters, lease_duration=30 * SECOND, renew_deadline=25 * SECOND)
        super().__init__(host, group, parameters, image)


class OwnLeaseDuration(MixedConfigurations):
    def _is_lease_valid(self, now: int) -> bool:
        return self.observed_time + self.parameters.lease_duration > now


class NoTimeout(LeaderElector):
    def _ask(self, message: Any, deadline: int | None) -> Script:
        return self.ask(self.server, message, 1 << 60)

    def _check_health(self) -> None:
        """That version did not ping either."""


class StopNotCalled(LeaderElector):
    def _on_lease_lost(self) -> None:
        pass


class NoResourceVersion(LeaderElector):
    def _update(self, wall: int, deadline: int | None) -> Script:
        assert self.observed is not None
        transitions = self.observed.record.leader_transitions + (not self._is_leader())
        record = self._record(wall, wall, transitions)
        return self._write(UpdateLease(self.next_request(), record, None), deadline)


class ReleaseBeforeWorkEnds(LeaderElector):
    def release(self, term: int | None) -> Script:
        self._lead()
        yield from super().release(term)
        yield Sleep(5 * SECOND)
        self.lose("cancelled")


class StaleRelease(LeaderElector):
    def release(self, term: int | None) -> Script:
        if self.observed is not None:
            record = LeaderElectionRecord("", 1, 0, 0, self.observed.record.leader_transitions)
            version = self.observed.resource_version - 1
            yield from self._ask(UpdateLease(self.next_request(), record, version), None)


class ObservedOnEveryGet(LeaderElector):
    def _observe(self, lease: StoredLease) -> None:
        super()._observe(lease)
        self._note_observation()


class SlowStopHooks(LeaderElector):
    def _renew(self) -> Script:
        cancelled = yield from super()._renew()
        yield Sleep(5 * SECOND)
        return cancelled


class RetriesForever(LeaderElector):
    def _renew_until(self, deadline: int) -> Script:
        return (yield from super()._renew_until(1 << 60))


CUT = {"at": "40s", "partition": [["leader"], ["servers"]], "for": "60s"}
CUT_OFF = {"faults": [CUT], "duration": "110s"}
CRASH = {"faults": [{"at": "40s", "crash": "leader"}], "duration": "100s"}
N1_FIRST = {"at": "0s", "pause": ["n2", "n3"], "for": "5s"}

KUBERNETES: dict[str, Mutant] = {
    "K01": Mutant(
        "compares the record's renewTime with the local clock (forbidden by client-go's doc comment)",
        "kubernetes",
        two_leaders,
        {"faults": [{"at": "40s", "clock": {"of": "followers", "step": "20s"}}], "duration": "60s"},
        RenewTimeCompared,
    ),
    "K02": Mutant(
        "RenewDeadline >= LeaseDuration (refused by NewLeaderElector)",
        "kubernetes",
        two_leaders,
        CUT_OFF,
        wrong_settings={"renew_deadline": "20s"},
    ),
    "K03": Mutant(
        "waits for the own LeaseDuration instead of the record's (client-go b4217e149)",
        "kubernetes",
        two_leaders,
        {"faults": [N1_FIRST, CUT], "duration": "110s"},
        OwnLeaseDuration,
        right=MixedConfigurations,
    ),
    "K04": Mutant(
        "no timeout on requests (kubernetes 44887, client-go f9eba8e8c)",
        "kubernetes",
        two_leaders,
        CUT_OFF,
        NoTimeout,
    ),
    "K05": Mutant(
        "loses the lease and does not call OnStoppedLeading (kubernetes 23731)",
        "kubernetes",
        two_leaders,
        CUT_OFF,
        StopNotCalled,
    ),
    "K06": Mutant(
        "updates without the resourceVersion",
        "kubernetes",
        two_leaders,
        {**CRASH, "network": {"latency": "900ms"}},
        NoResourceVersion,
        settings={"nodes": 6},
        seeds=(1, 2, 3, 4, 5),
    ),
    "K07": Mutant(
        "releases the lease while its work goes on for five seconds (client-go, ReleaseOnCancel)",
        "kubernetes",
        two_leaders,
        {"duration": "60s"},
        ReleaseBeforeWorkEnds,
        settings={"hold_for": "20s", "release_on_cancel": True},
    ),
    "K08": Mutant(
        "releases with a stale resourceVersion, in vain (client-go 500bfe00c, 1b1630d32)",
        "kubernetes",
        lambda found: found.gap_s > 10,
        {
            "faults": [{"when": {"event": "leader_lost"}, "delay": "500ms", "crash": "that node"}],
            "duration": "60s",
        },
        StaleRelease,
        settings={"hold_for": "20s", "release_on_cancel": True},
    ),
    "K09": Mutant("observedTime moves with every Get", "kubernetes", stuck, CRASH, ObservedOnEveryGet),
    "K10": Mutant(
        "observedTime from the wall clock",
        "kubernetes",
        two_leaders,
        # While the leader cannot renew, but is within its deadline: else a poll sees a new record first.
        {
            "faults": [{**CUT, "for": "8s"}, {"at": "43s", "clock": {"of": "followers", "step": "16s"}}],
            "duration": "60s",
        },
        wrong_settings={"clock": "wall"},
    ),
    "K11": Mutant(
        "two contenders with one identity (IsLeader compares the identity)",
        "kubernetes",
        same_term,
        {"duration": "30s"},
        wrong_settings={"identities": "pod, pod, other"},
    ),
    "K12": Mutant(
        "stop hooks take longer than the margin (cilium 42920)",
        "kubernetes",
        overlaps(0),
        CUT_OFF,
        SlowStopHooks,
        seeds=tuple(range(1, 11)),
    ),
    "K13": Mutant(
        "leads on past the deadline, retrying (kubernetes 44887)",
        "kubernetes",
        overlaps(20),
        CUT_OFF,
        RetriesForever,
    ),
}

# The lock server ----------------------------------------------------------------------------------


class RenewsAnything(LockServer):
    def on_renew(self, source: NodeId, asked: Renew) -> None:
        if self.table.grant is not None:
            self.table.expires_at = self.clock() + self.table.grant.ttl
            self.reply(source, RenewReply(asked.request, True))
        else:
            super().on_renew(source, asked)


class ReleasesAnything(LockServer):
    def on_release(self, source: NodeId, asked: Release) -> None:
        super().on_release(source, Release(asked.request, self.table.token))


class TrustsItsServer(LockContender):
    """The end of the lease on the own clock is ignored."""

    def leads(self) -> int | None:
        return self.term

    def _on_expiry(self) -> None:
        pass


class OutlivesItsWorker(LockContender):
    """The worker never comes out of the question whether it leads. Another thread renews the lease."""

    hung = False

    def start(self) -> None:
        super().start()
        self.host.timer("deadlock", self._deadlock).set(40 * SECOND)

    def leads(self) -> int | None:
        return None if self.hung else super().leads()

    def _deadlock(self) -> None:
        self.hung = self.term is not None


class RenewedByItsWorker(OutlivesItsWorker):
    """The same deadlock where the worker itself renews, and acquires: its lease ends with it."""

    def _acquire(self) -> Script:
        while self.hung:
            yield Sleep(3600 * SECOND)
        yield from super()._acquire()

    def renew(self, token: int) -> Script:
        return not self.hung and (yield from super().renew(token))


class ResumedFromASnapshot(LockContender):
    """A second machine is resumed from a snapshot of the holder, with its identity, lease and token."""

    machines: ClassVar[dict[str, ResumedFromASnapshot]] = {}

    def __init__(self, host: Host, group: Group, parameters: LockServerParameters, image: Any) -> None:
        super().__init__(host, group, parameters, image)
        self.machines[host.id] = self

    def start(self) -> None:
        super().start()
        self.host.timer("resumed", self._on_resumed).set(40 * SECOND)

    def _on_resumed(self) -> None:
        """The first machine that does not lead is the one."""
        leader = next(machine for machine in self.machines.values() if machine.term is not None)
        clone = next(name for name, machine in self.machines.items() if machine.term is None)
        if self.host.id == clone:
            self.resume(leader)

    def resume(self, snapshot: ResumedFromASnapshot) -> None:
        """Go on where the other one was."""
        assert snapshot.term is not None
        self.hold(snapshot.term, snapshot.valid_until)


class AsksWhichMachineItIs(ResumedFromASnapshot):
    """The same clone. Its VM generation ID is another one, so it forgets what it has."""

    def resume(self, snapshot: ResumedFromASnapshot) -> None:
        """Start anew; so it does already."""


CUT_FOR_GOOD = {"at": "40s", "partition": [["leader"], ["servers"]]}
WRITES = {"workload": {"name": "external-store", "rate": "2/s", "fenced": True}, "duration": "120s"}

LOCK_SERVER: dict[str, Mutant] = {
    "L01": Mutant(
        "measures its lease on a wall clock, which is set back (sofa-jraft 26 moved to the monotonic one)",
        "lock-server",
        two_leaders,
        {
            "faults": [{"at": "39s", "clock": {"of": "leader", "step": "-20s"}}, CUT_FOR_GOOD],
            "duration": "90s",
        },
        wrong_settings={"client_clock": "wall"},
    ),
    "L03": Mutant(
        "renews a lease that is over, for any client",
        "lock-server",
        overlaps(30),
        {"faults": [{"at": "40s", "pause": "leader", "for": "40s"}], "duration": "150s"},
        TrustsItsServer,
        RenewsAnything,
        right=TrustsItsServer,
    ),
    "L04": Mutant(
        "the server measures leases on a wall clock, which jumps ahead",
        "lock-server",
        two_leaders,
        {"faults": [{"at": "42s", "clock": {"of": "s1", "step": "30s"}}], "duration": "60s"},
        wrong_settings={"server_clock": "wall"},
    ),
    "L05": Mutant(
        "counts its lease from the reply",
        "lock-server",
        two_leaders,
        # n1 holds the lock, hears three seconds late, and is cut off.
        {
            "network": {"links": [{"from": "s1", "to": "n1", "latency": "3s"}]},
            "faults": [N1_FIRST, CUT_FOR_GOOD],
            "duration": "90s",
        },
        wrong_settings={"validity_from": "reply"},
        settings={"request_timeout": "5s"},
    ),
    "L09": Mutant(
        "a release frees the lock of any holder (Redlock: 'signed' with a random string)",
        "lock-server",
        two_leaders,
        # A release that arrives when the next one holds the lock already. It follows the renewal at 10 s.
        {
            "faults": [{"at": "13s", "cut": {"from": "n1", "to": "servers"}, "mode": "hold", "for": "45s"}],
            "duration": "120s",
        },
        server=ReleasesAnything,
        settings={"hold_for": "15s", "nodes": 3},
        seeds=(1, 2, 3, 4),
    ),
    "L18": Mutant(
        "a heartbeat that outlives its hung worker keeps the lease of a leader that does nothing",
        "lock-server",
        idles(45),  # a lease, its poll, and half as much again
        WRITES,
        OutlivesItsWorker,
        right=RenewedByItsWorker,
    ),
    "L27": Mutant(
        "a machine resumed from a snapshot leads on as another one, and no fence can tell them apart",
        "lock-server",
        same_term,
        WRITES,
        ResumedFromASnapshot,
        right=AsksWhichMachineItIs,
    ),
    "L29": Mutant(
        "a lock server restarts with an empty table and grants at once (Gray and Cheriton)",
        "lock-server",
        two_leaders,
        {"faults": [{"at": "42s", "crash": "s1", "for": "1s"}], "duration": "80s"},
        wrong_settings={"durable": "nothing", "restart_wait": False},
    ),
    "L30": Mutant(
        "leads on when its lease is over, since it was not told (Chubby: jeopardy ignored)",
        "lock-server",
        two_leaders,
        {"faults": [CUT_FOR_GOOD], "duration": "90s"},
        TrustsItsServer,
    ),
}

# The database row ---------------------------------------------------------------------------------


DATABASES: dict[str, Mutant] = {
    "L19": Mutant(
        "clients write their own time into the row, and compare with it",
        "lease",
        two_leaders,
        {"faults": [{"at": "20s", "clock": {"of": "followers", "step": "31s"}}], "duration": "60s"},
        wrong_settings={"time": "client"},
    ),
    "L20": Mutant(
        "selects a free row, then updates it (READ COMMITTED)",
        "lease",
        same_term,
        {"network": {"latency": "50ms"}, "duration": "30s"},
        wrong_settings={"method": "select-then-update"},
        settings={"nodes": 5, "poll_interval": "200ms"},
    ),
}

MUTANTS: dict[str, Mutant] = {**KUBERNETES, **LOCK_SERVER, **DATABASES}
