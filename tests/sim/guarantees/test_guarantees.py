"""Which assumptions a run exceeded, by how much, and which violations count nevertheless.

The bounds are those of a lock server whose clients tolerate clocks that are 1% off, and pauses of 200 ms.
"""

import doctest
from dataclasses import replace
from typing import Any

import pytest

import sim.guarantees.assumptions
from analysis.results.result import Result
from leadersim import run
from leadersim._run.loading import from_dict
from protocols import registry
from protocols.api import MS, SECOND, Assumptions, ProtocolSpec
from sim.cluster.cluster import Cluster
from sim.cluster.topology import Topology
from sim.run import build
from sim.trace.records import BoundMeasured, Violated
from tests.support.answers import finding_of
from tests.support.faults import at, scenario, world

LOCK: dict[str, Any] = {
    "name": "lock-server",
    "nodes": 2,
    "ttl": "2s",
    "rate_bound": "1%",
    "pause_bound": "200ms",
}


def lock(*faults: dict[str, Any], **parts: Any) -> Cluster:
    """Return a world with that lock server, started."""
    return world(faults, **{"protocol": LOCK, "duration": "20s", **parts})


def judged(cluster: Cluster, time_ms: float) -> tuple[str, str]:
    """Return the broken assumption of a violation just before that time, and the remark in its evidence."""
    violation = at(cluster, time_ms).guarantees.judge("fencing", (), "")
    assert violation is not None
    return violation.broken_assumption, violation.evidence.removesuffix(")")


@pytest.mark.parametrize(
    ("length", "excess"), [(199, ""), (201, "exceeded by 1ms"), (1500, "exceeded by 1.3s")]
)
def test_the_longest_pause_is_compared_with_the_assumption(length: int, excess: str) -> None:
    """The longest one counts, and it is not forgotten."""
    cluster = lock(
        {"at": "5s", "pause": "n1", "for": f"{length}ms"}, {"at": "8s", "pause": "n2", "for": "50ms"}
    )
    outside, tolerated = judged(cluster, 9000)

    assert excess in outside
    assert bool(outside) == bool(excess)
    assert tolerated == ""
    assert not excess or "n1 was paused" in outside


def test_two_leaders_in_one_term_count_whatever_assumption_is_broken() -> None:
    """Another violation after too long a pause is outside; this one says what was broken, and is not."""
    cluster = at(lock({"at": "5s", "pause": "n1", "for": "1500ms"}), 9000)
    for name in ("exclusive_leadership", "election_safety"):
        cluster.report(name, ("n1", "n2"), "found")
    beyond, other = (record for record in cluster.trace.events if type(record) is Violated)

    assert "exceeded by 1.3s" in beyond.broken_assumption
    assert other.broken_assumption == ""
    assert "counts despite the broken assumption: pause: n1 was paused" in other.evidence


def test_pause_counts_while_it_lasts() -> None:
    """A violation during the pause knows how long it has lasted, and not how long it will."""
    cluster = lock({"at": "5s", "pause": "n1", "for": "3s"})

    assert judged(cluster, 5150) == ("", "")
    assert "was paused for 300ms; lock-server tolerates 200ms (exceeded by 100ms)" in judged(cluster, 5300)[0]


def test_pause_ends_with_the_process() -> None:
    cluster = at(lock({"at": "5s", "pause": "n1", "for": "3s"}), 5100)
    cluster.nodes["n1"].crash()

    assert judged(cluster, 9000) == ("", "")


@pytest.mark.parametrize(
    ("rate", "is_outside"), [("0.9%", False), ("-1%", False), ("1.1%", True), ("-2%", True)]
)
def test_clock_that_is_too_fast_or_too_slow(rate: str, is_outside: bool) -> None:
    """A fast and a slow clock both break the assumption, even if the rate is correct again by then."""
    outside, _ = judged(lock({"at": "5s", "clock": {"of": "s1", "rate": rate}, "for": "1s"}), 9000)

    assert bool(outside) is is_outside
    assert not is_outside or outside.startswith("clock_rate: the clock of s1 had a rate error of")


def test_clocks_and_pauses_of_others_break_no_assumption() -> None:
    """The protocol does not run on clients and resources."""
    cluster = lock(
        {"at": "5s", "clock": {"of": "r1", "rate": "10%"}},
        {"at": "5s", "pause": "r1", "for": "3s"},
        workload={"name": "external-store"},
    )

    assert judged(cluster, 9000) == ("", "")


def test_what_the_scenario_must_tolerate_is_within_the_assumptions() -> None:
    """A protocol that tolerates less than its scenario grants does not fit: the verdict is to say so."""
    pause = {"at": "5s", "pause": "n1", "for": "1s"}
    outside, tolerated = judged(lock(pause, must_tolerate={"pause": "1s"}), 9000)
    beyond, _ = judged(lock(pause, must_tolerate={"pause": "900ms"}), 9000)

    assert outside == ""
    assert tolerated.endswith("lock-server tolerates 200ms (exceeded by 800ms), must_tolerate is 1s")
    assert beyond.endswith("lock-server tolerates 200ms (exceeded by 800ms), must_tolerate is 900ms")


def test_protocol_that_assumes_nothing_has_no_assumption_to_break() -> None:
    """Raft needs no clocks: whatever they do, a violation is a bug."""
    faults: list[dict[str, Any]] = [
        {"at": "5s", "clock": {"of": "n1", "rate": "50%"}},
        {"at": "5s", "pause": "n1", "for": "3s"},
    ]

    assert judged(world(faults, must_tolerate={"clock_rate": "1%", "pause": "1s"}), 9000) == ("", "")


@pytest.mark.parametrize(
    ("assumed", "must_tolerate", "measured", "broken", "outside"),
    [
        (None, None, 9, False, False),
        (None, 5, 9, False, False),
        (5, None, 5, False, False),
        (5, None, 6, True, True),
        (5, 7, 6, True, False),
        (5, 7, 8, True, True),
        (5, 3, 4, False, False),
        (5, 3, 6, True, True),
    ],
)
def test_a_bound_is_broken_or_exceeded_according_to_its_two_limits(
    assumed: Any, must_tolerate: Any, measured: int, broken: bool, outside: bool
) -> None:
    """Every case of two limits and a value."""
    pause = {"at": "1s", "pause": "n1", "for": f"{measured}ms"}
    required = {"pause": f"{must_tolerate}ms"} if must_tolerate else {}
    cluster = assuming(Assumptions(pause_ns=assumed and assumed * MS), pause, must_tolerate=required)
    assumption, remark = judged(cluster, 2000)

    assert bool(assumption or remark) == broken
    assert bool(assumption) == outside


def assuming(assumptions: Assumptions, *faults: dict[str, Any], **parts: Any) -> Cluster:
    """Return a world of Raft servers that are said to assume something."""
    spec: ProtocolSpec = replace(registry.get("raft"), assumptions=assumptions)
    cluster = build(Topology(from_dict(scenario(faults, **parts)), spec), 1)
    cluster.start()
    return cluster


def test_delays_are_measured_if_a_limit_on_them_is_declared() -> None:
    """Messages take 1 ms, and 30 ms while the network is slow."""
    slow = {"at": "5s", "degrade": {"from": "n1", "to": "n2", "latency": "30ms"}, "for": "1s"}
    outside, _ = judged(assuming(Assumptions(delay_ns=20 * MS), slow), 9000)
    quiet, _ = judged(assuming(Assumptions(delay_ns=30 * MS), slow), 9000)

    assert outside == "delay: a message on n1>n2 took 30ms; raft tolerates 20ms (exceeded by 10ms)"
    assert quiet == ""


@pytest.mark.parametrize("level", ["off", "digest", "full"])
def test_delays_are_measured_at_every_trace_level(level: Any) -> None:
    result = run(scenario(must_tolerate={"delay": "10ms"}), trace=level)

    assert [record for record in result.records if type(record) is BoundMeasured] == [
        BoundMeasured(10 * SECOND, "delay", None, 10 * MS, MS, of_delay(result))
    ]


def of_delay(result: Result) -> str:
    """Return the link on which the longest delay was measured first."""
    return next(record.worst_of for record in result.records if type(record) is BoundMeasured)


def test_timing_of_messages_changes_nothing() -> None:
    """Measuring message delays changes only the records at the end of the run."""
    timed, plain = run(scenario(must_tolerate={"delay": "10ms"})), run(scenario())

    assert [r for r in timed.records if type(r) is not BoundMeasured] == plain.records


def test_wall_clock_that_is_wrong() -> None:
    """A wrong wall clock breaks the assumption, even if it has been corrected since."""
    steps = [
        {"at": f"{at_s}s", "clock": {"of": "n2", "step": step}} for at_s, step in ((5, "16s"), (6, "-16s"))
    ]
    outside, _ = judged(assuming(Assumptions(clock_error_ns=SECOND), *steps), 9000)

    assert outside == (
        "clock_error: the wall clock of n2 was off by 16s; raft tolerates 1s (exceeded by 15s)"
    )


def test_lying_disk_breaks_only_the_assumption_of_stable_storage() -> None:
    lies = {"at": "3s", "disk": {"of": "all", "lying": True}}

    assert judged(assuming(Assumptions(), lies), 9000)[0] == "n1's disk lied about its fsyncs"
    assert judged(assuming(Assumptions(stable_storage=False), lies), 9000) == ("", "")


def test_parameters_that_break_a_rule_are_beyond_the_assumptions() -> None:
    """Counting a lease from the reply is refused, and with `unsafe: true` it is outside."""
    cluster = lock(protocol={**LOCK, "validity_from": "reply", "unsafe": True})

    assert judged(cluster, 100)[0].startswith("the parameters break a rule: validity_from:")


def broken_lock(**parts: Any) -> Result:
    """Return a run in which the holder is paused for longer than its lease: two believe."""
    pause = {"at": "5s", "pause": "leader", "for": "6s"}
    return run(scenario([pause], **{"protocol": LOCK, "duration": "20s", **parts}))


def test_the_verdict_tells_a_bug_from_a_violation_beyond_the_assumptions() -> None:
    """Outside its envelope a lease may break; where the scenario grants the pause, it must not."""
    outside, inside = broken_lock(), broken_lock(must_tolerate={"pause": "6s"})

    assert outside.verdict.status == "pass"
    assert [found.property for found in outside.violations] == ["exclusive_leadership"]
    assert inside.verdict.status == "fail"
    evidence = finding_of(inside._summary, "invariant-violated").fields["evidence"]
    assert "within must_tolerate, but beyond the protocol's assumptions: pause" in evidence


def test_bounds_are_in_the_result() -> None:
    """The table and the JSON have the assumed, the required and the measured value of each bound."""
    result = broken_lock()
    pause = {
        "bound": "pause",
        "unit": "s",
        "assumed": 0.2,
        "must_tolerate": None,
        "measured": 6.0,
        "worst_of": result.violations[0].nodes[0],
        "exceeded_by": 5.8,
        "property": "",
        "others": "",
    }

    assert result.as_dict()["assumptions"][1] == pause
    assert list(result.assumptions["bound"]) == ["clock_rate", "pause"]
    assert result.assumptions["measured"].tolist() == [0.0, 6.0]


def test_examples_in_the_docstrings() -> None:
    assert doctest.testmod(sim.guarantees.assumptions).failed == 0


@pytest.mark.parametrize("stable_storage", [True, False])
@pytest.mark.parametrize("crashed", [["n1"], ["n1", "n2"]])
def test_more_nodes_down_than_the_protocol_tolerates(crashed: list[str], stable_storage: bool) -> None:
    """The broken assumption says how many nodes were down."""
    assumptions = Assumptions(stable_storage=stable_storage, down_at_once=1)
    crash = {"at": "2s", "crash": crashed, "for": "100ms"}
    broken = "2 nodes were down at once; raft tolerates 1" if len(crashed) == 2 else ""

    assert judged(assuming(assumptions, crash), 9000) == (broken, "")


@pytest.mark.parametrize(("stable_storage", "is_beyond"), [(True, False), (False, True)])
def test_without_stable_storage_a_node_is_down_until_it_knows_a_leader(
    stable_storage: bool, is_beyond: bool
) -> None:
    """n1 has restarted when n2 crashes, but is isolated and has not heard of a leader."""
    faults = (
        {"at": "2s", "crash": "n1", "for": "100ms"},
        {"at": "2s", "isolate": "n1", "for": "3s"},
        {"at": "3s", "crash": "n2", "for": "100ms"},
    )
    broken, _ = judged(assuming(Assumptions(stable_storage=stable_storage, down_at_once=1), *faults), 9000)

    assert bool(broken) is is_beyond


@pytest.mark.parametrize(("pause", "is_beyond"), [("100ms", False), ("300ms", True)])
def test_a_violation_is_recorded_even_beyond_the_assumptions_of_its_property(
    pause: str, is_beyond: bool
) -> None:
    """Raft does not guarantee exclusive leadership; this variant does, as long as pauses are short."""
    raft = registry.get("raft")
    bold = replace(raft, assumptions=Assumptions(properties=("exclusive_leadership",), pause_ns=200 * MS))
    faults = [{"at": "3s", "pause": "a follower", "for": pause}, {"at": "5s", "isolate": "leader"}]
    cluster = build(Topology(from_dict(scenario(faults, protocol={"name": "raft"})), bold), 1)
    cluster.run()

    (violation,) = (record for record in cluster.trace.events if type(record) is Violated)
    assert violation.property == "exclusive_leadership"
    assert bool(violation.broken_assumption) == is_beyond
    assert cluster.guarantees.describe_broken() == ""
