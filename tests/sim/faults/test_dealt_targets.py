"""A fault that occurs once and draws a single node hits the leader in an exact share of the seeds."""

import pytest

from sim.trace.records import BecameLeader, FaultStarted
from tests.support.runs import Entry, run

RAFT = {"name": "raft", "nodes": 5}


def list_hits(seed: int, *faults: Entry) -> list[bool]:
    """Return for each fault whether it hit the leader. A pause of 1 ms deposes nobody."""
    blips = [{"for": "1ms", **fault} for fault in faults]
    hits = []
    leader = ""
    for record in run(RAFT, "50ms", *blips, seed=seed, stop_after_faults="20ms").records:
        if type(record) is BecameLeader:
            leader = record.node
        elif type(record) is FaultStarted:
            hits.append(record.targets == (leader,))
    return hits


@pytest.mark.parametrize("word", ["random", "a contender", "a server"])
def test_one_of_every_five_seeds_hits_the_leader(word: str) -> None:
    hits = [list_hits(seed, {"at": "10ms", "pause": word})[0] for seed in range(20)]

    assert [sum(hits[first : first + 5]) for first in (0, 5, 10, 15)] == [1, 1, 1, 1]


def test_two_faults_are_dealt_independently() -> None:
    """Of ten hands, both hit the leader in the same seed in two on average, and in all ten by one in 5^10."""
    faults = {"at": "10ms", "pause": "random"}, {"at": "20ms", "pause": "random"}
    hits = [list_hits(seed, *faults) for seed in range(50)]

    assert sum(first for first, _ in hits) == sum(second for _, second in hits) == 10
    assert sum(first and second for first, second in hits) < 7


def test_the_regions_take_turns_whoever_leads_and_one_with_only_a_store_is_spared() -> None:
    place = {"n1": "a", "n2": "b", "s1": "c", "r1": "store"}
    matrix = {
        "a": {"b": "2ms", "c": "2ms", "store": "2ms"},
        "b": {"c": "2ms", "store": "2ms"},
        "c": {"store": "2ms"},
    }
    keys = {"network": {"regions": {"place": place, "matrix": matrix}}, "workload": "external-store"}
    fault = {"at": "10ms", "power_off": "a region"}
    hit = []
    for seed in range(6):
        records = run({"name": "lease", "nodes": 2}, "20ms", fault, seed=seed, **keys).records
        hit += [record.targets for record in records if type(record) is FaultStarted]

    assert sorted(hit[:3]) == sorted(hit[3:]) == [("n1",), ("n2",), ("s1",)]
