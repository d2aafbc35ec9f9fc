"""The measures and the statistics of the comparison with the Go libraries."""

from protocols.api import MS
from sim.trace.records import BecameLeader, FaultStarted, LostLeadership, Paused, Resumed
from validation.conformance.combinations import CLIENT_GO, Combination
from validation.conformance.outcomes import RunOutcome, differences, measure, misses_split_brain


def test_a_paused_leader_causes_split_brain_only_after_it_resumes() -> None:
    """The fault starts at 100 ms, n2 leads from 350 ms, and n1 runs again from 500 ms to 540 ms."""
    records = [
        BecameLeader(10 * MS, "n1", 1),
        FaultStarted(100 * MS, 0, "pause", ("n1",), ""),
        Paused(100 * MS, "n1"),
        BecameLeader(350 * MS, "n2", 2),
        Resumed(500 * MS, "n1"),
        LostLeadership(540 * MS, "n1", 1, "higher term"),
        LostLeadership(1001 * MS, "n2", 2, "after the end"),
    ]

    assert measure(records, 1000 * MS) == RunOutcome(failover_ms=250, lost=1, split_brain_ms=40)
    assert measure(records, 520 * MS, blocks_ms=50) == RunOutcome(failover_ms=200, lost=0, split_brain_ms=20)
    assert measure(records, 300 * MS) == RunOutcome(failover_ms=None, lost=0, split_brain_ms=0)


def test_each_measure_can_differ() -> None:
    """A median that is 8 % off is accepted, and one that is 20 % off is not."""
    real = [RunOutcome(1000 + seed, 1, 0) for seed in range(50)]

    assert differences(real, [RunOutcome(1080 + seed, 1, 0) for seed in range(50)]) == []
    assert differences(real, [RunOutcome(1200 + seed, 1, 0) for seed in range(50)]) == [
        "median failover",
        "p90 failover",
    ]
    assert differences(real, [run._replace(lost=2) for run in real]) == ["lost leadership"]
    assert differences(real, [run._replace(split_brain_ms=1) for run in real]) == ["split brain"]
    assert differences(real, [run._replace(failover_ms=None) for run in real]) == ["new leader"]


def test_a_missing_tail_differs_although_the_medians_agree() -> None:
    """A fifth of the library's failovers need a second round."""
    model = [RunOutcome(1000 + seed % 50, 1, 0) for seed in range(100)]
    real = model[10:50] + [RunOutcome(2000 + seed, 1, 0) for seed in range(10)]

    assert differences(real, model) == ["p90 failover"]


def test_a_model_that_never_has_split_brain_is_caught() -> None:
    """A killed leader cannot cause split brain, and a paused one does."""
    killed, paused = (Combination(CLIENT_GO, fault, CLIENT_GO.defaults) for fault in ("kill", "long pause"))

    assert misses_split_brain(killed, [RunOutcome(1, 1, 1)], seeds=3)
    assert not misses_split_brain(paused, [RunOutcome(1, 1, 1)], seeds=3)
