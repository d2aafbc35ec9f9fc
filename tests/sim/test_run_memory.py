"""A world goes when its run is over: campaigns are hundreds of thousands of runs in one process."""

import gc

import pytest

from leadersim import run
from sim.cluster.cluster import Cluster


def worlds() -> int:
    """Return how many worlds there are in memory, without collecting any."""
    return sum(type(each) is Cluster for each in gc.get_objects())


@pytest.mark.slow
def test_nothing_is_left_of_a_world_but_its_result() -> None:
    """A world is one large cycle, which the collector would hardly ever visit, so worlds must not pile up.

    The last one goes with the next automatic collection.
    """
    gc.collect()  # what other tests left
    before = worlds()
    results = [run("trials/leader-crash-stop", seed=seed) for seed in range(20)]

    assert worlds() <= before + 1
    assert all(result.records for result in results)


class Knot:
    """An object that holds itself."""

    def __init__(self) -> None:
        self.myself = self


@pytest.mark.slow
def test_garbage_created_between_runs_is_collected() -> None:
    """Reading a scenario leaves some. In a long series of runs it filled gigabytes."""
    for seed in range(100):
        _ = [Knot() for _ in range(2500)]
        run(
            "trials/leader-crash-stop",
            seed=seed,
            overrides=["duration=20ms", "faults=[]", "preconditions=[]"],
        )

    assert sum(type(each) is Knot for each in gc.get_objects()) < 200_000
