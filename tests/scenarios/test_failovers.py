"""The failovers agree with model-labelled counts and times, in four runs of each scenario.

Each expected range has its argument: what the protocol waits for, and for how long.
"""

from collections.abc import Callable
from functools import cache
from itertools import chain
from typing import Any

import numpy as np
import pytest

import leadersim
from analysis.confidence import quantile
from analysis.results.result import Result
from tests.support.scenarios import scenario_file

SEEDS = range(4)


def kubernetes(**fault: Any) -> Callable[[int], dict[str, Any]]:
    """Return three contenders with the defaults of Kubernetes that write to a store five times a second.

    The fault strikes at another phase of the timers in each run.
    """
    return lambda seed: {
        "warm_up": "0s",
        "name": "kubernetes",
        "description": "The holder of a Kubernetes lease fails.",
        "duration": "90s",
        "protocol": {"name": "kubernetes", "preset": "controller-runtime", "nodes": 3},
        "network": {"latency": "1ms"},
        "workload": {"name": "external-store", "rate": "5/s", "fenced": False},
        "faults": [{"at": f"{40_000 + 437 * seed}ms", **fault}],
        "expect": {"leader_changes": 1},
    }


SCENARIOS: dict[str, Callable[[int], dict[str, Any]]] = {
    "kubernetes, holder dies": kubernetes(crash="leader"),
    "kubernetes, holder partitioned": kubernetes(partition=[["leader"], ["servers"]]),
    "kubernetes, holder frozen": kubernetes(pause="leader", **{"for": "20s"}),
}


@cache
def results(name: str) -> list[Result]:
    """Return four runs of a scenario: one of these, or a shipped one."""
    made = SCENARIOS.get(name)
    return [leadersim.run(scenario_file(name) if made is None else made(seed), seed=seed) for seed in SEEDS]


def lengths_s(name: str, planned: bool, column: str = "failover_time") -> list[list[float]]:
    """Return a column of the planned or the unplanned leader changes of each run."""
    found = [result.leader_changes for result in results(name)]
    return [run[column][run["planned"] == planned].tolist() for run in found]


FAILOVERS = [
    # Others campaign 150 to 300 ms after the last heartbeat, which is up to 50 ms old; the first of four wins
    # after some messages and a write to disk. Two candidates at once cost another round.
    ("leader-crash", 2, (0.12, 0.30), 0.7),
    # The lease ends 3 s after its last renewal, which is up to 1 s old. Others ask every 200 ms.
    ("holder-crash", 1, (2.0, 3.2), 3.3),
    # The session ends 4 s after the last ping, which is up to 1.4 s old, rounded up to the next 2 s.
    ("zk-client-crash", 1, (2.6, 6.5), 6.5),
    # Two of four are no majority for 5 s. Then there is an election as after a crash.
    ("even-split", 1, (5.1, 5.5), 6.0),
    # Others wait for 15 s since they last saw a renewal. They look every 2 to 4.4 s, as the holder renews.
    ("kubernetes, holder dies", 1, (13.0, 18.0), 20.0),
    # The same: to the others, a holder that cannot renew is no different from a dead one.
    ("kubernetes, holder partitioned", 1, (13.0, 18.0), 20.0),
    # As if it had died: a frozen holder does not work. It wakes up after 20 s, when there is another one.
    ("kubernetes, holder frozen", 1, (13.0, 18.0), 20.0),
]


@pytest.mark.slow
@pytest.mark.parametrize(("name", "count", "median", "worst"), FAILOVERS, ids=[row[0] for row in FAILOVERS])
def test_a_fault_costs_what_the_protocol_waits_for(
    name: str, count: int, median: tuple[float, float], worst: float
) -> None:
    """Each fault of the leader causes one change, which takes as long as the protocol's timers say."""
    found = lengths_s(name, planned=False)

    assert [len(run) for run in found] == [count] * len(SEEDS)
    assert median[0] <= quantile(list(chain(*found)), 0.5).value <= median[1]
    assert max(length for run in found for length in run) <= worst


def test_a_partitioned_holder_serves_for_most_of_the_failover() -> None:
    """The holder's next renewal is due within 2 s, and it works until that has failed for 10 s."""
    failovers, downtimes = (
        np.array(lengths_s("kubernetes, holder partitioned", False, column))
        for column in ("failover_time", "downtime")
    )

    assert failovers - downtimes == pytest.approx(11, abs=1.01)


@pytest.mark.slow
@pytest.mark.parametrize(("name", "count"), [("graceful-stop", 4), ("leadership-transfer", 5)])
def test_a_planned_hand_over_costs_a_few_messages(name: str, count: int) -> None:
    """The next leader asks for votes at once, and commits: two round trips of 2 to 10 ms."""
    found = lengths_s(name, planned=True)

    assert [len(run) for run in found] == [count] * len(SEEDS)
    assert 0.002 <= quantile(list(chain(*found)), 0.5).value <= 0.02
    assert not any(lengths_s(name, planned=False))


def test_only_observers_learn_of_the_next_leader() -> None:
    """Observers see the deletion when the next leader does, and read the key within a few trips of 1 ms."""
    observed, unobserved = (
        leadersim.run(scenario_file("etcd-observe"), overrides={"protocol.observe": observe}).leader_changes
        for observe in (True, False)
    )

    assert observed["announcement_time"].item() == pytest.approx(observed["election_time"].item(), abs=0.02)
    assert np.isnan(unobserved["announcement_time"].item())


def test_a_frozen_holder_is_a_second_leader_only_when_it_wakes_up() -> None:
    """The old holder tries to renew for 10 s before it gives up, and writes five times a second meanwhile."""
    for result in results("kubernetes, holder frozen"):
        assert result.metrics["split_brain_time"] == pytest.approx(10, abs=2)
        assert result.metrics["stale_writes"] == pytest.approx(50, abs=10)
        assert result.metrics["split_brain_incidents"] == 1


@pytest.mark.parametrize(
    "name", ["kubernetes, holder dies", "kubernetes, holder partitioned", "leader-crash"]
)
def test_there_is_no_split_brain_without_a_pause(name: str) -> None:
    """A lease holder stops in time; an old leader of Raft commits nothing."""
    assert {result.metrics["split_brain_time"] for result in results(name)} == {0}


@pytest.mark.slow
@pytest.mark.parametrize(("shortest", "longest"), [(0.150, 0.151), (0.025, 0.050), (0.012, 0.024)])
def test_the_scenario_of_figure_16_passes_with_the_papers_timeouts(shortest: float, longest: float) -> None:
    settings = {
        "protocol.election_timeout": (shortest, longest),
        "protocol.heartbeat_interval": shortest / 2,
        "faults.3.jitter": shortest / 2,
    }

    assert leadersim.sweep("raft-figure-16", overrides=settings, seeds=5, jobs=1).status == "pass"
