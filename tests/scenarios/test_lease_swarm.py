"""Under any fault, fencing rejects the writes of a deposed lease holder."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from functools import cache
from typing import Any

import pytest

from leadersim._run.loading import from_dict
from sim.run import simulate
from sim.trace.records import BecameLeader, Violated, WriteReachedStore, get_start
from sim.workloads import resource
from sim.workloads.fencing import CompareAndSetFence, OwnershipTracker
from tests.mutants.leases import AsNumbers
from tests.scenarios.lease_swarm import ORDERED, UNORDERED, lease_swarm
from tests.support.lease import outcome, world_of

STALE_WRITES = ("stale_write", "fencing")
ALL = (*ORDERED, *UNORDERED)
FEW = range(1, 8 * len(ALL) + 1)
"""Eight worlds for each protocol."""


@dataclass(frozen=True, slots=True)
class Trial:
    """What one run has shown."""

    protocol: str
    violated: frozenset[str]
    leaderships: int
    accepted: int
    rejected: int

    @property
    def sb3(self) -> bool:
        """Whether an effect of a deposed leader was taken."""
        return not self.violated.isdisjoint(STALE_WRITES)


def trial(protocols: tuple[str, ...], fenced: bool, seed: int) -> Trial:
    """Return what came of one scenario of the swarm."""
    result = simulate(from_dict(lease_swarm(seed, protocols, fenced)), seed)
    records = result.records
    return Trial(
        get_start(records).protocol,
        frozenset(record.property for record in records if type(record) is Violated),
        sum(type(record) is BecameLeader for record in records),
        result.writes_accepted,
        sum(type(record) is WriteReachedStore and not record.accepted for record in records),
    )


def through(trials: list[Trial]) -> Counter[str]:
    """Return in how many runs a stale effect was taken, by protocol."""
    return Counter(each.protocol for each in trials if each.sb3)


TROUBLE: dict[str, Callable[[Trial], bool]] = {
    "one led after another": lambda each: each.leaderships >= 2,
    "two led at once": lambda each: "exclusive_leadership" in each.violated,
    "an effect was taken": lambda each: each.accepted > 0,
    "an effect was turned away": lambda each: each.rejected > 0,
}
"""The situations that a sweep must reach. Without them it would pass trivially."""


def trouble(trials: list[Trial]) -> dict[str, float]:
    """Return the fraction of runs that reached each situation."""
    return {what: sum(map(seen, trials)) / len(trials) for what, seen in TROUBLE.items()}


@pytest.mark.slow
def test_a_fence_lets_nothing_stale_through() -> None:
    """No protocol lets a stale write through, although leaders change and overlap."""
    trials = [trial(ALL, True, seed) for seed in FEW]

    assert through(trials) == {}
    assert {each.protocol for each in trials} == set(ALL)
    assert min(trouble(trials).values()) > 0.05


@pytest.mark.slow
def test_an_unfenced_store_accepts_stale_writes() -> None:
    """The same scenarios have stale writes without fencing, which shows that the check can fail."""
    assert through([trial(ALL, False, seed) for seed in FEW]).total() >= 2


@pytest.mark.soak
@pytest.mark.parametrize("protocol", ALL)
def test_the_fence_of_each_protocol_lets_nothing_stale_through(protocol: str) -> None:
    trials = [trial((protocol,), True, seed) for seed in range(1, 401)]

    assert through(trials) == {}
    assert min(trouble(trials).values()) > 0.005


# A fence by compare-and-set that is wrong --------------------------------------------------------


def expects_what_it_heard_last(self: OwnershipTracker, token: int) -> int | None:
    """Expect the owner that was heard of last, even after the attempt to acquire began."""
    return None if self._known is None else self._known.token


def trusts_the_ignorant(self: CompareAndSetFence, admitted: Any, term: int, claim: int | None) -> bool:
    """Lets in who has not heard of any owner."""
    return claim is None or admitted.token in (term, claim)


WRONG: dict[str, tuple[Any, str, Any, range]] = {
    "expects what it heard last": (
        OwnershipTracker,
        "get_predecessor",
        expects_what_it_heard_last,
        range(1, 21),
    ),
    "trusts the ignorant": (CompareAndSetFence, "passes", trusts_the_ignorant, range(1, 21)),
    # Mostly that locks the rightful leader out; it lets a deposed one in with the only one of 600 seeds.
    "compares as numbers": (resource, "choose_fence", lambda fenced, ordered: AsNumbers(), range(399, 400)),
}


@cache
def through_the_right_fence(seeds: range) -> Counter[str]:
    """Return in how many scenarios of Redlock a stale effect was taken without a mutant."""
    return through([trial(("redlock",), True, seed) for seed in seeds])


@pytest.mark.slow
@pytest.mark.parametrize("name", WRONG)
def test_a_wrong_fence_is_found(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Each faulty fence fails in scenarios of Redlock that the correct one tolerates."""
    owner, method, mutant, seeds = WRONG[name]
    assert through_the_right_fence(seeds) == {}

    monkeypatch.setattr(owner, method, mutant)
    assert any(trial(("redlock",), True, seed).sb3 for seed in seeds)


@pytest.mark.parametrize("protocol", ALL)
def test_a_pause_after_the_check_finds_a_stale_write_within_twenty_seeds(protocol: str) -> None:
    """Unfenced, a pause of the leader for twice its lease."""
    plan = world_of(
        protocol,
        workload={"name": "external-store", "rate": "1/s", "work": "900ms"},
        network={"latency": "1ms"},
        faults=[{"at": "60500ms", "pause": "leader", "for": "60s"}],
        duration="125s",
    )
    assert any("stale_write" in outcome(plan, seed).violated for seed in range(1, 21))
