"""Tables of statistics over many runs."""

from __future__ import annotations

import math

import pandas as pd
import pytest

from analysis import tables


def test_availability_is_the_mean_over_the_runs_of_a_configuration() -> None:
    """A run that never had a leader counts as unavailable, and varied settings are not pooled."""
    runs = pd.DataFrame({
        "scenario": "s", "protocol": "a", "seed": [1, 2, 1, 2], "vary.x": ["1", "1", "2", "2"],
        "period_s": 100.0, "availability": [0.9, 0.0, 0.99, 0.95], "downtime": [10.0, 100.0, 1.0, 5.0],
        "split_brain_time": [0.0, 0.0, 6.0, 0.0], "lost_writes": [2, 3, 0, None],
    })  # fmt: skip
    found = tables.availability(runs)

    assert found["availability"].tolist() == pytest.approx([0.45, 0.97])
    assert found["nines"][1] == pytest.approx(-math.log10(0.03))
    assert found[["runs", "period_s", "downtime_s"]].values.tolist() == [[2, 100, 55], [2, 100, 3]]
    assert found[["split_brain_runs", "split_brain_s"]].values.tolist() == [[0, 0], [1, 3]]
    assert found["lost_writes_runs"].tolist() == [2, 0]
