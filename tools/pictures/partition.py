"""The README's diagram: timelines of the demo's two partitions, with a typical run of each protocol."""

from dataclasses import dataclass

import pandas as pd

import leadersim
from tools.pictures.svg import render

SEEDS = 15
"""The seeds of `make demo`, so that the diagram shows runs that the demo has counted."""
SCENARIOS = ["partitioned-leader", "partitioned-with-drift"]
PROTOCOLS = ["raft", "lease", "zookeeper"]


@dataclass(frozen=True)
class Panel:
    """The timeline of one run. Times are in seconds since the partition."""

    stepped_down: float
    elected: float
    outages: list[tuple[float, float]]
    split_brain: list[tuple[float, float]]


def compare() -> leadersim.Sweep:
    """Run the demo's two partitions."""
    return leadersim.compare(SCENARIOS, PROTOCOLS, seeds=SEEDS, jobs=1)


def draw(compared: leadersim.Sweep) -> str:
    """Return the diagram of the result of `compare`, as SVG."""
    rows = {}
    for protocol in PROTOCOLS:
        runs = compared.runs[compared.runs.protocol == protocol]
        # Both panels have the same seed, so that only the clock differs between them.
        seed = _find_typical_seed(runs)
        results = [leadersim.run(scenario, protocol=protocol, seed=seed) for scenario in SCENARIOS]
        rows[protocol] = [_read_panel(result) for result in results]
    return render("partition", rows=rows, seeds=SEEDS)


def _find_typical_seed(runs: pd.DataFrame) -> int:
    """Return the seed whose election time and split brain with drift are closest to the demo's medians."""
    drifting = runs[runs.scenario == "partitioned-with-drift"].set_index("seed")
    distance = (drifting.election_time - drifting.election_time.median()).abs()
    # Like the demo, take the median of only those runs that had split brain.
    overlaps = drifting.split_brain_time[drifting.split_brain_time > 0]
    if not overlaps.empty:
        distance += (drifting.split_brain_time - overlaps.median()).abs()
    return int(distance.idxmin())


def _read_panel(result: leadersim.Result) -> Panel:
    (partitioned,) = result.leader_changes.onset
    return Panel(
        stepped_down=result.leaderships.end.iloc[0] - partitioned,
        elected=result.leaderships.start.iloc[1] - partitioned,
        outages=_list_intervals(result.outages, since=partitioned),
        split_brain=_list_intervals(result.split_brain, since=partitioned),
    )


def _list_intervals(table: pd.DataFrame, since: float) -> list[tuple[float, float]]:
    return list(zip(table.start - since, table.end - since, strict=True))
