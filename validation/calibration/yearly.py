"""Compare `leadersim year`, which simulates only the incidents, with a simulation of every hour.

    python -m validation.calibration.yearly --hours 3000

Faults strike every few minutes, so that there is much to compare. A difference counts in standard errors.
"""

from __future__ import annotations

import argparse
import math
import sys
from collections.abc import Sequence
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass
from functools import partial
from multiprocessing import get_context
from typing import Any

from analysis.measures.metrics import Metrics
from leadersim._run.loading import from_dict
from leadersim._sweep.pools import cores
from leadersim._year import Year, year
from leadersim._year.arrivals import YEAR_S
from leadersim._year.estimator import mean_and_error
from leadersim._year.strata import SPREAD_NS, figures_of
from protocols.api import SECOND
from sim.run import simulate

COMPARED = ("leader_changes", "downtime", "split_brain_incidents", "split_brain_time", "stale_writes")
WORLD_H = 5
SETTLED_NS = 60 * SECOND
_COMMON = {
    "schema": 2,
    "description": "Faults every few minutes.",
    "duration": "1h",
    "network": {"latency": {"uniform": ["0.5ms", "2ms"]}},
    "workload": {"name": "external-store", "rate": "1/s", "work": "50ms"},
}
_ZONE_ISOLATION = {
    "rate": "3/h", "isolate": "a contender", "for": {"lognormal": {"median": "30s", "p99": "3min"}},
    "description": "zone cut off",
}  # fmt: skip


def _freezes(rate: str, shortest: str, longest: str) -> dict[str, Any]:
    length = {"uniform": [shortest, longest]}
    return {"rate": rate, "pause": "each contender", "for": length, "description": "VM freezes"}


SCENARIOS: dict[str, dict[str, Any]] = {
    "kubernetes": {
        **_COMMON,
        "name": "kubernetes",
        "protocol": {"name": "kubernetes", "preset": "controller-runtime", "nodes": 3},
        "clocks": {"drift": {"uniform": ["-200ppm", "200ppm"]}},
        "faults": [_freezes("3/h", "5s", "40s"), _ZONE_ISOLATION],
    },
    "lock-server": {
        **_COMMON,
        "name": "lock-server",
        "protocol": {"name": "lock-server", "ttl": "10s", "nodes": 3},
        "clocks": {"drift": {"uniform": ["-2000ppm", "2000ppm"]}},
        "faults": [
            _freezes("2/h", "1s", "40s"),
            _ZONE_ISOLATION,
            {
                "rate": "2/h", "crash": "a server", "restart_after": {"uniform": ["1s", "20s"]},
                "description": "server restarts",
            },
        ],
    },
    "etcd-cluster": {
        **_COMMON,
        "name": "etcd-cluster",
        "protocol": {"name": "etcd-cluster", "nodes": 3},
        "clocks": {"drift": {"uniform": ["-200ppm", "200ppm"]}},
        "faults": [
            _freezes("3/h", "0.2s", "20s"),
            {
                "rate": "3/h", "crash": "a contender",
                "restart_after": {"lognormal": {"median": "30s", "p99": "3min"}}, "description": "crash",
            },
        ],
    },
}  # fmt: skip


@dataclass(frozen=True, slots=True)
class Comparison:
    """A figure per hour, from every hour and from incidents, with standard errors; `apart` counts in them."""

    scenario: str
    figure: str
    hourly: tuple[float, float]
    by_incidents: tuple[float, float]

    @property
    def apart(self) -> float:
        """How far the two are apart, in standard errors of their difference."""
        error = math.hypot(self.hourly[1], self.by_incidents[1])
        return (self.by_incidents[0] - self.hourly[0]) / error if error else 0.0


def hourly(name: str, hours: int, jobs: int) -> list[dict[str, float]]:
    """Return what each of many worlds had per hour, from as many processes."""
    first = 10_000 * [*SCENARIOS].index(name)  # else faults of all scenarios would strike at the same times
    worlds = range(first, first + max(2, hours // WORLD_H))
    with ProcessPoolExecutor(jobs, get_context("forkserver")) as pool:
        return [*pool.map(partial(every_hour, name), worlds, chunksize=4)]


def every_hour(name: str, seed: int, hours: int = WORLD_H) -> dict[str, float]:
    """Return what a world of some hours had per hour, as the engine runs its random faults."""
    values = {
        **SCENARIOS[name],
        "duration": f"{hours * 3600 + 60}s",
        "nodes": {"start": {"uniform": ["0s", f"{SPREAD_NS // SECOND}s"]}},
        "faults": [{**fault, "from": "1min"} for fault in SCENARIOS[name]["faults"]],
    }
    run = simulate(from_dict(values), seed, digest=False)
    found = figures_of(Metrics(run), SETTLED_NS)
    return {figure: found.get(figure, 0) / hours for figure in COMPARED}


def compare(name: str, rows: Sequence[dict[str, float]], found: Year) -> list[Comparison]:
    """Return each figure of the two ways."""
    import numpy as np

    compared, hours = [], YEAR_S / 3600
    for figure in filter(found.figures.__contains__, COMPARED):
        values = np.array([row[figure] for row in rows])
        parts = [(s.kind.per_year / hours, *mean_and_error(s.ordered(figure))) for s in found.samples]
        mean = sum(often * each for often, each, _ in parts)
        error = math.sqrt(sum((often * each) ** 2 for often, _, each in parts))
        hourly = float(values.mean()), float(values.std(ddof=1)) / math.sqrt(len(values))
        compared.append(Comparison(name, figure, hourly, (mean, error)))
    return compared


def main(arguments: Sequence[str] | None = None) -> int:
    """Compare and print; return 1 if more figures are apart than chance allows."""
    parser = argparse.ArgumentParser(prog="python -m validation.calibration.yearly", description=__doc__)
    parser.add_argument("names", nargs="*", choices=[*SCENARIOS, []], help="by default all")
    parser.add_argument("--hours", type=int, default=3000, help="of each scenario")
    parser.add_argument(
        "--relative-error", type=float, default=0.02, help="how sure the figures by incidents are"
    )
    parser.add_argument("--max-incidents", type=int, default=10_000, help="incidents of each scenario")
    parser.add_argument("--jobs", type=int, default=cores(), help="processes at once")
    asked = parser.parse_args(arguments)
    found: list[Comparison] = []
    print(f"{'per hour':36}{'every hour':>20}{'by incidents':>20}{'apart':>8}")
    for name in asked.names or SCENARIOS:
        rows = hourly(name, asked.hours, asked.jobs)
        new = compare(
            name,
            rows,
            year(
                SCENARIOS[name],
                relative_error=asked.relative_error,
                max_incidents=asked.max_incidents,
                jobs=asked.jobs,
            ),
        )
        for each in new:
            pairs = (f"{mean:.4g} +-{error:.2g}" for mean, error in (each.hourly, each.by_incidents))
            print(
                f"{name:12}{each.figure:24}", *(f"{pair:>20}" for pair in pairs), f"{each.apart:8.1f}", sep=""
            )
        sys.stdout.flush()
        found += new
    return 0 if is_chance(found) else 1


def is_chance(found: Sequence[Comparison]) -> bool:
    """Return whether chance explains it: of 15 figures one beyond 2.5 standard errors, none beyond 3.5."""
    apart = [abs(each.apart) for each in found]
    return max(apart) <= 3.5 and sum(each > 2.5 for each in apart) <= max(1, len(apart) // 15)


if __name__ == "__main__":
    sys.exit(main())
