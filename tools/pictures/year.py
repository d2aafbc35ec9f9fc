"""The plot of the guide to a design review."""

from typing import Any

import leadersim
from analysis import plots


def draw() -> bytes:
    """Return the plot as SVG, for the guide's command."""
    protocols: dict[str, Any] = {
        "raft": "raft",
        "lease": {"name": "lease", "nodes": 4},
        "zookeeper": {"name": "zookeeper", "nodes": 4},
    }
    sweep = leadersim.compare("design-review", protocols, vary={"timeout": ["2s", "4s"]}, seeds=10, jobs=1)
    return plots.render(lambda: plots.year(sweep))
