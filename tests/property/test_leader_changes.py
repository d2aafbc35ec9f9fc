"""Properties of the election time, over all protocols, workloads and kinds of fault.

- After a crash, stop, pause or partition, it equals the measure of the conformance tool.
- A seed gives the same one with every workload that does not write through the protocol.
- Neither the duration nor an unrelated handover moves its distribution.
- A harmless second fault may remove one, but never changes one.
- A longer lease gives a longer one, and more downtime.
"""

from collections.abc import Iterable, Iterator
from itertools import product

import pytest

import leadersim
from analysis.measures.metrics import Metrics
from protocols import registry
from protocols.api import SECOND
from protocols.quorum_rules import NoQuorum
from sim.faults import FAULTS
from sim.trace.records import BecameLeader, Crashed, LostLeadership, Record
from tests.property import generated_scenarios as generated
from tests.property import matrix
from tests.property.generated_scenarios import Entry, Written
from tests.property.matrix import SYSTEMS, Coverage, measured, over_protocols, scenario, time, window
from validation.conformance import outcomes
from validation.conformance.combinations import CLIENT_GO, ETCD, LIBRARIES, Disturbance

IMPAIRING = ("crash", "power_off", "stop", "pause", "isolate")


def election_times(metrics: Metrics, since_ns: int = 0) -> list[float]:
    """Return the election time of each change that had a successor."""
    changes = [each for each in metrics.facts.leader_changes if each.new and each.new.since_ns >= since_ns]
    return [change.election.value for change in changes]


def comparable_times(ours: Metrics, theirs: Metrics) -> tuple[list[float], list[float]]:
    """Return the election times of two runs, without the changes that both time from the last contact.

    That estimate moves with a single message, with the latest fault if the leader needs no contact, and with
    whether the workload shows that its log has stalled. docs/reference/rules.md lists these limits.
    """
    changes = [[each for each in run.facts.leader_changes if each.new] for run in (ours, theirs)]
    pairs = enumerate(zip(*changes, strict=False))
    estimated = {index for index, pair in pairs if all(each.from_last_contact for each in pair)}
    first, second = (
        [each.election.value for index, each in enumerate(of_run) if index not in estimated]
        for of_run in changes
    )
    return first, second


def leaderships(metrics: Metrics) -> list[Record]:
    """Return the events with which a leadership began or ended."""
    return [
        record for record in metrics.facts.run.records if isinstance(record, (BecameLeader, LostLeadership))
    ]


def struck_a_single_leader(metrics: Metrics) -> bool:
    """Return whether one node led when the fault began. A lock may be free, or be held by several."""
    faults = metrics.facts.faults
    if not faults or faults[0].start.missed:
        return False
    at_ns = faults[0].from_ns
    return len({each.node for each in metrics.facts.leaderships if each.from_ns < at_ns <= each.to_ns}) == 1


def test_matrix_has_every_protocol_workload_and_kind_of_fault() -> None:
    """Left out are the two repairs, the fault that needs a hosted service, and those that lose state."""
    kinds = {matrix.kind_of(entry) for name in ("raft", "etcd-cluster") for entry in matrix.faults(name)}

    assert {*SYSTEMS, *matrix.WITHOUT_A_SINGLE_LEADER} == set(registry.BUILT_IN)
    assert {None, *(workload["name"] for workload in matrix.workloads("raft"))} == set(generated.WORKLOADS)
    assert set(FAULTS) - kinds == {"restart", "heal", "lose", "wipe", "delete_lock"}


# The election time equals the measure of the conformance tool ---------------------------------------


def disturbances(protocol: str) -> list[Disturbance]:
    """Return the conformance tool's crashes, stops, pauses and partitions, at the protocol's time scale."""
    period_ms = 1000 * SYSTEMS[protocol].period_s
    spec = registry.get(protocol)
    if len(spec.roles) == 1:
        named = ETCD.disturbances({"election_timeout": period_ms / 4})
        if isinstance(spec.quorum_rules(spec.parameters()), NoQuorum):
            del named["absent followers"]  # its leader needs none of them
    else:
        lease = {"lease_duration": period_ms * 0.75, "renew_deadline": period_ms / 2}
        named = CLIENT_GO.disturbances(lease | {"retry_period": period_ms / 10})
    return [each for each in named.values() if is_impairing(each)]


def is_impairing(disturbance: Disturbance) -> bool:
    """Return whether a disturbance takes the leader, its quorum or its coordinator away."""
    kind = matrix.kind_of(disturbance.fault)
    return kind in IMPAIRING and disturbance.fault[kind] != "a follower"


def without_repeated_announcements(records: Iterable[Record]) -> Iterator[Record]:
    """Yield the records, except where a leader announces itself again, as in Bully and the ring."""
    leaders: set[str] = set()
    for record in records:
        if type(record) is BecameLeader:
            if record.node in leaders:
                continue
            leaders.add(record.node)
        elif isinstance(record, (LostLeadership, Crashed)):
            leaders.discard(record.node)
        yield record


def is_released_after_the_fault(metrics: Metrics) -> bool:
    """Return whether the holder of a lock outlasted the fault and then released it, so nobody replaced it."""
    fault = metrics.facts.faults[0]
    events = (record for record in leaderships(metrics) if record.at_ns > fault.from_ns)
    first = next(events, None)
    return type(first) is LostLeadership and first.released and first.at_ns >= fault.to_ns > fault.from_ns


def compare_with_conformance(coverage: Coverage, written: Written, seed: int) -> None:
    """Compare the first change after the fault with the time to the next election, rounded to 1 ms."""
    metrics = measured(written, seed)
    if not struck_a_single_leader(metrics) or is_released_after_the_fault(metrics):
        return
    records = without_repeated_announcements(metrics.facts.run.records)
    expected_ms = outcomes.measure(records, metrics.facts.duration_ns).failover_ms
    found = election_times(metrics, since_ns=metrics.facts.faults[0].from_ns)[:1]
    if expected_ms is not None:
        coverage.compare(found, [pytest.approx(expected_ms / 1000, abs=0.001)], written, seed)
    elif found:
        coverage.compare(found, [], written, seed)


@pytest.mark.parametrize("is_whole", [False, pytest.param(True, marks=pytest.mark.soak)])
def test_election_time_is_what_was_compared_with_the_go_libraries(is_whole: bool) -> None:
    """These are the scenarios of the conformance tables."""
    coverage = Coverage("libraries", is_whole)
    rows = [row for library in LIBRARIES for row in library.combinations() if is_impairing(row.disturbance)]

    for row, seed in coverage.choose(product(rows, range(10)), sample=20):
        compare_with_conformance(coverage, row.scenario(real=False), seed)

    coverage.conclude(sample=10, whole=400)


@over_protocols("bully", "etcd-cluster", "lease")
def test_election_time_is_the_time_from_the_fault_to_the_next_election(protocol: str, is_whole: bool) -> None:
    """The time in which the fault allows no election is part of it."""
    coverage = Coverage(protocol, is_whole)
    # A trigger fits only the protocol of its library, which the test above covers.
    timed = [each for each in disturbances(protocol) if "when" not in each.fault]
    cases = product(timed, [None, *matrix.workloads(protocol)])

    for seed, (disturbance, workload) in enumerate(coverage.choose(cases, sample=4)):
        written = scenario(protocol, [{"at": window(protocol), **disturbance.fault}], workload)
        compare_with_conformance(coverage, written | (disturbance.background or {}), seed)

    coverage.conclude(sample=1, whole=40)


# The workload does not matter -----------------------------------------------------------------------


@over_protocols("lock-server", "zookeeper")
def test_workload_does_not_change_the_election_time(protocol: str, is_whole: bool) -> None:
    """Writes through the protocol and releases of a lock change its messages, so those are left out."""
    coverage = Coverage(protocol, is_whole)
    workloads = [each for each in matrix.workloads(protocol) if each["name"] != "distributed-lock"]
    faults = matrix.faults(protocol)
    if not coverage.is_exhaustive:
        faults = faults[: len(matrix.leader_faults(protocol))]  # each of these is sure to cause a change

    for seed, fault in enumerate(coverage.choose(faults, sample=1)):
        without = measured(scenario(protocol, [fault]), seed)
        for workload in coverage.choose(workloads, sample=2):
            written = scenario(protocol, [fault], workload)
            metrics = measured(written, seed)
            found, expected = comparable_times(metrics, without)
            if metrics.facts.start.resources and (found or expected):
                coverage.compare(found, expected, written, seed)

    coverage.conclude(sample=1, whole=40)


# The duration and unrelated handovers do not matter -------------------------------------------------


def distribution(written: Written, seeds: int) -> list[float]:
    """Return the times of the elections that the first entry of `faults:` caused directly."""
    changes = leadersim.sweep(leadersim.from_dict(written), seeds=seeds, jobs=1).leader_changes
    direct = changes.query("fault == 0 and not from_last_contact")
    return sorted(direct["election_time"].fillna(direct["election_time_at_least"]))


def agree(ours: list[float], theirs: list[float]) -> bool:
    """Return whether two samples have the same median, by the rule for a model and its library."""
    ours_ns, theirs_ns = ([round(value * SECOND) for value in values] for values in (ours, theirs))
    return bool(ours and theirs) and outcomes.quantiles_agree(ours_ns, theirs_ns, 0.5)


@over_protocols("etcd", "hashicorp-raft", "lease")
def test_what_follows_a_failover_does_not_move_the_distribution(protocol: str, is_whole: bool) -> None:
    """The run may end just after the fault or much later, and may have a handover in the meantime."""
    coverage = Coverage(protocol, is_whole)
    seeds = 2 if coverage.is_exhaustive else 1
    handover = {"at": time(protocol, 5), "stop": "leader"}

    for entry in coverage.choose(matrix.leader_faults(protocol), sample=1):
        fault = {"at": window(protocol), **entry}
        expected = distribution(scenario(protocol, [fault]), seeds)
        assert len(expected) >= seeds
        for written in (
            scenario(protocol, [fault], periods=1.501),
            scenario(protocol, [fault], periods=10),
            scenario(protocol, [fault, handover], periods=6),
        ):
            coverage.compare(distribution(written, seeds), expected, written)

    coverage.conclude(sample=3, whole=15)


@pytest.mark.soak
@pytest.mark.parametrize("protocol", matrix.SAMPLED)
def test_earlier_changes_do_not_move_the_median(protocol: str) -> None:
    """One change in each of 20 runs has the median of ten in each of two, or of one after a handover."""
    coverage = Coverage(protocol, is_whole=True)
    handover = {"at": time(protocol, 1), "stop": "leader", "for": time(protocol, 0.5)}
    crash, _, _, isolation, _ = matrix.leader_faults(protocol)

    for entry in (crash, isolation):
        once = {"at": window(protocol, 3), **entry}
        repeated = {"every": time(protocol, 3.137), **entry}  # so that it meets every phase of the timers
        expected = distribution(scenario(protocol, [once], periods=3.6), 20)
        for written, seeds in (
            (scenario(protocol, [repeated], periods=32), 2),
            (scenario(protocol, [once, handover], periods=3.6), 20),
        ):
            found = distribution(written, seeds)
            coverage.require(agree(found, expected), f"{found} is unlike {expected}", written)

    coverage.conclude(sample=0, whole=4)


# A harmless second fault changes no election time ---------------------------------------------------


def decoys(protocol: str) -> list[Entry]:
    """Return faults that are unlikely to move an election: before, during and after another fault."""
    often = {"every": time(protocol, 0.21), "for": time(protocol, 0.05)}
    return [
        {"at": time(protocol, 0.9), "pause": "leader", "for": "1ms"},
        {"at": time(protocol, 0.9), "isolate": "leader", "for": "1ms"},
        {"at": time(protocol, 0.9), "clock": {"of": "a follower", "rate": "0%"}},
        {"at": time(protocol, 4.9), "crash": "a follower"},
        {**often, "degrade": {"to": "resources", "latency": "10ms"}},
        {**often, "isolate": "resources"},
        {**often, "slow": "contenders", "factor": "1x"},
        {"every": time(protocol, 0.21), "stop": "resources", "for": time(protocol, 0.05)},
    ]


@over_protocols("kubernetes", "raft")
def test_harmless_second_fault_changes_no_election_time(protocol: str, is_whole: bool) -> None:
    """A fault was harmless if every leadership began and ended as it did without it."""
    coverage = Coverage(protocol, is_whole)
    workload = {"name": "external-store", "rate": "2/min"}
    faults = matrix.faults(protocol)
    if not coverage.is_exhaustive:
        faults = faults[: len(matrix.leader_faults(protocol))]  # each of these is sure to cause a change

    for seed, fault in enumerate(coverage.choose(faults, sample=1)):
        alone = measured(scenario(protocol, [fault], workload), seed)
        if not any(election_times(alone)):
            continue
        for decoy in coverage.choose(decoys(protocol), sample=3):
            written = scenario(protocol, [fault, decoy], workload)
            both = measured(written, seed)
            if leaderships(both) != leaderships(alone):
                continue
            for found, expected in zip(*comparable_times(both, alone), strict=True):
                coverage.compare(found, expected, written, seed)

    coverage.conclude(sample=1, whole=30)


# A longer lease costs more --------------------------------------------------------------------------


@over_protocols("consul-lock", "redis-sentinel", "zookeeper-ensemble")
def test_longer_lease_gives_a_longer_election_and_more_downtime(protocol: str, is_whole: bool) -> None:
    """Where there is no lease, the timeout of the failure detector takes its place.

    A client whose request has failed counts as unserved until its next success. If that is the same request
    with both leases, so is the downtime.
    """
    coverage = Coverage(protocol, is_whole)
    kinds = ["crash", "power_off", "isolate"]
    if protocol == "zookeeper-ensemble":
        kinds.remove("crash")  # it closes the leader's connections, so the followers wait for no timeout
    cases = product(kinds, [None, *matrix.workloads(protocol)])

    for seed, (kind, workload) in enumerate(coverage.choose(cases, sample=1)):
        fault = {"at": window(protocol, 3), kind: "leader"}
        written = scenario(protocol, [fault], workload, periods=7)
        short = measured(written, seed)
        long = measured(scenario(protocol, [fault], workload, periods=7, **SYSTEMS[protocol].longer), seed)
        if not (struck_a_single_leader(short) and struck_a_single_leader(long)):
            continue
        for name in ("election_time", "downtime"):
            before, after = short[name], long[name]
            holds = before is not None and after is not None and after > before
            if name == "downtime" and before and before == after:
                holds = long.facts.outages[-1].to_ns > long.facts.leader_changes[-1].to_ns
            coverage.require(holds, f"{name} {after} is not above {before}", written, seed)

    coverage.conclude(sample=2, whole=30)
