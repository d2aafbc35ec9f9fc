"""Every metric of the catalogue, on one small run whose values are derived independently (1 unit = 1 ns)."""

import pytest

from analysis.measures.metrics import METRICS, Metrics
from sim.trace.client_stats import Costs, OperationTally
from sim.trace.records import (
    AnomalyTotal,
    BecameLeader,
    Campaigned,
    FirstAnswerReceived,
    LeaderKnown,
    LinksCut,
    LostLeadership,
    Paused,
    ReadyToServe,
    Record,
    Resumed,
    Started,
    Violated,
    WriteReachedStore,
)
from tests.support.synthetic_runs import (
    BOUND,
    TO_ELECT,
    crash,
    crash_fault,
    elected,
    fault,
    isolation,
    recorded,
    run,
)

EVENTS: list[Record] = [
    Campaigned(4, "a", 1), BecameLeader(6, "a", 1), LeaderKnown(8, "b", "a", 1), ReadyToServe(10, "a", 1),
    FirstAnswerReceived(12, "k", "a", 1),
    # Cut off, a believes on until 70; b wins term 3 after c failed in term 2.
    fault(40, 0, "isolate", "a"), LinksCut(40, isolation("a")),
    Campaigned(44, "c", 2), Campaigned(50, "b", 3), BecameLeader(53, "b", 3),
    LeaderKnown(54, "c", "b", 3), ReadyToServe(57, "b", 3), FirstAnswerReceived(60, "k", "b", 3),
    WriteReachedStore(61, "r", "a", 1, True, 3), WriteReachedStore(62, "r", "a", 1, False, 3),
    LostLeadership(70, "a", 1, "higher term"),
    Violated(71, "log_matching", ("a", "b"), "entry 3", ""),
    Violated(72, "log_matching", ("a", "c"), "entry 3", "lying fsync"),
    AnomalyTotal(72, "updates_lost", 2),
    Violated(73, "convergence", ("a",), "no leader", ""),
    # The only quorum that is left is b and c; without b there is none. No fault is known to crash it.
    *crash(90, "b", 3),
]  # fmt: skip

SECONDS = {
    "startup_time": 10, "downtime": 27,
    "split_brain_time": 0,
    "stale_leader_time": 17, "stale_leaders.longest": 17,
    "gaps.claimed.longest": 10, "gaps.claimed.total": 16,
    "gaps.with_majority": 27, "gaps.no_majority": 10,
    "latency.p50": 1, "latency.p99": 9,
}  # fmt: skip
"""In units of the run. The system is out 0-10, 40-57 and 90-100, in the last without a quorum."""
NUMBERS = {
    "availability": 0.7, "split_brain_incidents": 0, "lost_writes": 2, "same_term": 0, "failed_writes": 1,
    "outages": 2, "leadership_lost": 2, "recovery_timeouts": 0,
    "split_brain_share": 0,
    "messages_per_second": 5e8,
    "not_recovered": 1, "split_votes": 0,
    "leader_changes": 1, "leaderships": 2, "highest_term": 3,
    "stale_leaders": 1, "accepted_writes": 7, "rejected_writes": 1,
    "gaps.claimed": 2,
    "operations": 5, "operations.ok": 3, "operations.fail": 1,
    "operations.info": 1,
    "messages": 50, "bytes": 900,
    "violations": 1, "violations.assumptions_broken": 1,
    "violations.convergence": 1, "violations.log_matching": 2,
}  # fmt: skip


def tally() -> OperationTally:
    """Return five operations: good ones at 20 and 70, a late, a failed and an unknown one in between."""
    found = OperationTally(BOUND)
    for at, completed, outcome in [
        (20, 21, "ok"),
        (40, 49, "ok"),
        (45, 46, "fail"),
        (50, 60, "info"),
        (70, 71, "ok"),
    ]:
        found.on_invoked(at)
        found.on_completed(at, completed, outcome)
    found.finish(100)
    found.attempts = 8
    return found


def measured() -> Metrics:
    """Return the metrics of the run."""
    costs = Costs(weigh=True, messages=50, bytes=900, fsyncs=7)
    return Metrics(run(recorded(*EVENTS), tally=tally(), costs=costs, writes_accepted=7))


@pytest.mark.parametrize("name", sorted(NUMBERS))
def test_counts_shares_and_rates_follow_from_their_definitions(name: str) -> None:
    """Each metric has the value that its description promises."""
    assert measured()[name] == pytest.approx(NUMBERS[name])


@pytest.mark.parametrize("name", sorted(SECONDS))
def test_durations_are_in_seconds(name: str) -> None:
    """Each duration is in seconds, and has the value that its description promises."""
    assert measured()[name] == pytest.approx(SECONDS[name] / 1e9, abs=0)


def test_all_names_of_the_catalogue_and_the_violated_properties_are_there() -> None:
    """In the order of the catalogue; each can be computed."""
    found = dict(measured())

    assert list(found) == [*METRICS, "violations.convergence", "violations.log_matching"]
    assert len(measured()) == len(found)


def test_a_metric_has_the_type_of_its_unit() -> None:
    """Counts and bytes are int, never None (but damage is, without a store); others float or None."""
    for name, value in measured().items():
        if name.startswith("anomalies.") or name in ("stale_writes", "stale_reads"):
            assert value is None
            continue
        unit = METRICS[name].unit if name in METRICS else "count"
        assert type(value) in ((int,) if unit in ("count", "bytes") else (float, type(None))), name


def test_a_run_without_a_leader_is_all_downtime() -> None:
    """All of it is downtime. What cannot be measured is None, and counts are 0."""
    found = dict(Metrics(run(recorded())))
    nothing = {name for name, value in found.items() if value is None}

    assert nothing == {
        "stale_reads",
        *(name for name in METRICS if name.startswith("latency.")),
        *(name for name in METRICS if name.startswith("operations")),
        "rejected_writes",  # no store
        "bytes",  # nobody asked the messages for their sizes
        *(name for name in METRICS if name.startswith("anomalies")),  # no workload
        *("failover_time", "election_time", "handover_time", "startup_time"),
        *("acquire_time", "longest_outage"),
        *("stale_writes", "lost_writes", "lost_write_period", "failed_writes"),
    }
    assert (found["downtime"], found["availability"]) == (1e-7, 0)
    assert (found["leader_changes"], found["not_recovered"], found["highest_term"]) == (0, 1, 0)
    assert (found["gaps.claimed"], found["gaps.with_majority"]) == (1, 1e-7)
    assert (found["stale_leaders.longest"], found["stale_leader_time"]) == (0, 0)


def test_a_run_of_no_length_has_no_shares_and_rates() -> None:
    """A share or a rate would divide by zero."""
    found = Metrics(run(recorded(end=0)))

    assert (found["availability"], found["messages_per_second"]) == (None, None)


def test_the_interval_between_requests_is_that_of_one_client() -> None:
    """Two clients send five requests in 100 units."""
    found = Metrics(run(recorded(*EVENTS, clients="kl"), tally=tally()))

    assert found["operations.interval"] == 40e-9


@pytest.mark.parametrize(
    ("events", "several"),
    [
        pytest.param(
            [BecameLeader(30, "b", 2), LostLeadership(50, "a", 1, "x"), ReadyToServe(60, "b", 2)],
            20,
            id="a rival",
        ),
        pytest.param([Paused(30, "a"), *elected(40, "b", 2), Resumed(90, "a")], 10, id="a paused leader"),
        pytest.param([LinksCut(30, isolation("a", "k"))], 0, id="one client is cut off"),
    ],
)
def test_the_share_of_split_brain_is_a_part_of_the_period_of_availability(
    events: list[Record], several: int
) -> None:
    """The period lasts from 20 to 100."""
    found = Metrics(run(recorded(*elected(20, "a", 1), *events, clients="kl", rules=TO_ELECT)))

    assert found["split_brain_share"] == (several / 80)


def test_unknown_names_are_refused() -> None:
    """A property that was not violated is 0 if it was checked; anything else must be in the catalogue."""
    found = measured()

    assert (found["violations.election_safety"], found["violations.fencing"]) == (0, None)
    with pytest.raises(KeyError):
        found["latency.p42"]


def test_metrics_are_computed_only_when_asked_for() -> None:
    """What an unfinished tally cannot give does not matter to who does not ask for it."""
    found = Metrics(run(recorded(*EVENTS), tally=None))

    assert found["leader_changes"] == 1
    with pytest.raises(AttributeError):
        found["operations"]


def test_at_least_bounds_what_is_censored() -> None:
    """Nobody ever led for 100 units; what is measured, or cannot be, has no bound."""
    found = Metrics(run(recorded()))

    assert found.at_least("startup_time") == 1e-7
    assert found.at_least("latency.p99") is None
    assert measured().at_least("startup_time") is None


def test_a_change_without_a_known_fault_can_censor_the_times_of_a_run() -> None:
    """The first change took 13 and 17. The second has lasted for 10 when the run ends."""
    found, names = measured(), ("election_time", "failover_time")

    assert [(found[name], found.at_least(name)) for name in names] == [(None, 13e-9), (None, 17e-9)]


def test_a_time_that_the_end_of_the_run_cut_off_has_a_lower_limit() -> None:
    """A longer one that was over raises the bound, but may not be the longest."""
    short, long = crash_fault(98, "a", 1), crash_fault(40, "a", 1)
    served: list[Record] = [BecameLeader(6, "a", 1), ReadyToServe(7, "a", 1)]
    back: list[Record] = [
        Started(70, "a", 1),
        BecameLeader(72, "a", 2),
        ReadyToServe(73, "a", 2),
        *crash_fault(90, "a", 2),
    ]
    names = ("failover_time", "election_time", "longest_outage")
    isolated, known = (Metrics(run(recorded(*served, *events))) for events in (short, [*long, *back]))

    assert [(isolated[name], isolated.at_least(name)) for name in names] == [(None, 2e-9)] * 3
    assert [known.at_least(name) for name in names] == [33e-9, 32e-9, 33e-9]
