"""Tables and plots of lists that mix sweeps and single runs, with other settings, seeds and durations."""

from __future__ import annotations

from typing import Any

import numpy as np

import leadersim
from analysis import plots, tables

CRASH = {"at": "2s", "crash": "leader"}
ENDLESS_SPLIT = {"at": "2s", "partition": [["leader"], ["others"]]}


def scenario(fault: dict[str, Any], duration: str = "4s") -> dict[str, Any]:
    return {
        "name": "mine",
        "duration": duration,
        "protocol": {"name": "raft", "nodes": 3},
        "workload": {"name": "external-store", "rate": "5/s"},
        "faults": [fault],
    }


def sweep(fault: dict[str, Any], seeds: int = 2, duration: str = "4s", **options: Any) -> leadersim.Sweep:
    return leadersim.sweep(scenario(fault, duration), seeds=seeds, jobs=1, **options)


def test_variants_are_numbered_in_the_order_of_the_list_everywhere() -> None:
    source = [sweep(CRASH), leadersim.run(scenario(ENDLESS_SPLIT))]

    assert set(tables.split_brain(source)["vary.variant"]) == {"2"}
    assert set(tables.distributions(source).query("runs == 2")["vary.variant"]) == {"1"}
    assert "variant=2: split brain in 1 of 1" in str(plots.split_brain(source).get_lines()[1].get_label())


def test_a_seed_is_not_counted_twice_in_one_configuration() -> None:
    source = [sweep(CRASH, 2), sweep(CRASH, 3)]

    assert tables.availability(source)["runs"].tolist() == [2, 3]
    assert [np.max(line.get_ydata()) for line in plots.availability_over_time(source).get_lines()] == [1, 1]


def test_a_run_with_a_new_seed_joins_its_sweep() -> None:
    assert tables.availability([sweep(CRASH), leadersim.run(scenario(CRASH), seed=9)])["runs"].tolist() == [3]


def test_a_curve_ends_with_its_own_runs() -> None:
    source = [sweep(ENDLESS_SPLIT), sweep(CRASH, duration="6s")]

    for plot in (plots.split_brain, plots.availability_over_time):
        assert np.allclose([np.max(line.get_xdata()) for line in plot(source).get_lines()], [4, 6])


def test_the_end_of_a_run_does_not_end_its_split_brain() -> None:
    source = [sweep(ENDLESS_SPLIT), sweep(ENDLESS_SPLIT | {"for": "1s"}, duration="6s")]
    (line,) = plots.split_brain(source, by="protocol").get_lines()

    assert np.asarray(line.get_ydata())[-1] == 0.5
    assert "still going on at the end in 2" in str(line.get_label())
    assert tables.split_brain(source)["recovered"].tolist() == [False, False, True, True]


def test_a_heat_map_has_the_sweep_that_did_not_vary_the_setting() -> None:
    ax = plots.heat_map([sweep(CRASH, vary={"protocol.nodes": [4, 5]}), sweep(CRASH)], "availability")

    assert [label.get_text() for label in ax.get_xticklabels()] == ["4", "5", "not varied"]


def test_a_run_without_a_partner_is_no_censored_pair() -> None:
    table = tables.differences([sweep(CRASH, 2), sweep(ENDLESS_SPLIT, 3)], metrics=["split_brain_time"])

    assert table["censored"].tolist() == [2]
