"""No shipped protocol violates a guarantee in random test cases within its fault model."""

import pytest

import leadersim
from leadersim._fuzz import fuzzer
from validation.corpus.alarms import PROTOCOLS

DATABASES = ("patroni", "redis-sentinel")
"""Their test cases are slow and have few elections, so only `make -C validation alarms` fuzzes them."""

CORE = ("raft", "lease", "zookeeper")
"""Their searches are among the fast tests."""


@pytest.mark.parametrize(
    "protocol",
    [
        pytest.param(name, marks=() if name in CORE else pytest.mark.slow)
        for name in PROTOCOLS
        if name not in DATABASES
    ],
)
def test_a_short_search_finds_no_counterexample(protocol: str) -> None:
    """A few test cases, in which leaders change, violate no guarantee."""
    found = leadersim.fuzz(protocol, cases=8)

    assert found.counterexample is None
    # A search without elections proves nothing. The first three cases have nine elections at most.
    assert found.stats.elections > 9


@pytest.mark.parametrize("protocol", ["etcd-naive-key-per-node", "etcd-naive-blind-put"])
@pytest.mark.slow
def test_a_short_search_finds_split_brain_in_the_tutorial_recipes(
    protocol: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """E01, E02: split brain. Shrinking the counterexample would take most of the time."""
    monkeypatch.setattr(fuzzer, "shrink_steps", lambda execution, finding, cases, keep: keep(execution))
    found = leadersim.fuzz(protocol, cases=20)

    assert found.counterexample is not None
    assert found.counterexample.finding.property in ("exclusive_leadership", "election_safety")
