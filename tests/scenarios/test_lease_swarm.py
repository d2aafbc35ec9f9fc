"""Under any fault, fencing rejects the writes of a deposed lease holder."""

from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass

import pytest

from leadersim._run.loading import from_dict
from sim.run import simulate
from sim.trace.records import BecameLeader, Violated, WriteReachedStore, get_start
from tests.scenarios.lease_swarm import PROTOCOLS, lease_swarm
from tests.support.lease import outcome, world_of

STALE_WRITES = ("stale_write", "fencing")
FEW = range(1, 8 * len(PROTOCOLS) + 1)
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
    def has_stale_write(self) -> bool:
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
    return Counter(each.protocol for each in trials if each.has_stale_write)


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
    trials = [trial(PROTOCOLS, True, seed) for seed in FEW]

    assert through(trials) == {}
    assert {each.protocol for each in trials} == set(PROTOCOLS)
    assert min(trouble(trials).values()) > 0.05


@pytest.mark.slow
def test_an_unfenced_store_accepts_stale_writes() -> None:
    """The same scenarios have stale writes without fencing, which shows that the check can fail."""
    assert through([trial(PROTOCOLS, False, seed) for seed in FEW]).total() >= 2


@pytest.mark.soak
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_the_fence_of_each_protocol_lets_nothing_stale_through(protocol: str) -> None:
    trials = [trial((protocol,), True, seed) for seed in range(1, 401)]

    assert through(trials) == {}
    assert min(trouble(trials).values()) > 0.005


@pytest.mark.parametrize("protocol", PROTOCOLS)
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
