"""The scenarios of tests/data/reference_values.yaml, and sweeps of scenarios that are written like them."""

from collections.abc import Iterable
from statistics import median_low
from typing import Any

import yaml

import leadersim
from analysis.summary.summary import Summary
from leadersim import Scenario
from tests.support.paths import ROOT

Written = dict[str, Any]
CASES = yaml.safe_load((ROOT / "tests" / "data" / "reference_values.yaml").read_text("utf-8"))
NETWORK = {"latency": {"uniform": ["1ms", "3ms"]}}


def completed(written: Written) -> Written:
    """Return a scenario with the keys that the table leaves out."""
    return {"warm_up": "0s", "network": NETWORK} | written


def load_completed(written: Written) -> Scenario:
    """Return the validated scenario, with the keys that the table leaves out."""
    return leadersim.from_dict(completed(written))


def swept(written: Written, seeds: int) -> Summary:
    """Return the summary of the seeds from 0."""
    return leadersim.sweep(load_completed(written), seeds=seeds, jobs=1)._summaries[0]


def p50(values: Iterable[float]) -> float:
    """Return the nearest-rank median, to three significant digits."""
    return float(f"{median_low(values):.3g}")
