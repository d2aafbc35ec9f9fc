"""`redis-sentinel` agrees with real Redis Sentinel, as measured by `measure_sentinel`."""

from __future__ import annotations

from typing import Any

import pytest

from tools.calibration import measured
from tools.calibration.sentinel import TABLE, of_model, of_trials


def cases() -> list[Any]:
    """Return each group with its number of runs. Two groups are enough for the fast tests."""
    groups = measured.read(TABLE)
    fast = [group for group in groups if group.fault in ("partition for 8s", "stop")]
    return [
        *(pytest.param(group, 3, id=group.fault) for group in fast),
        *(
            pytest.param(group, 21, id=f"{group.fault} {group.settings}", marks=pytest.mark.slow)
            for group in groups
        ),
    ]


@pytest.mark.parametrize(("group", "runs"), cases())
def test_the_medians_agree(group: measured.Group, runs: int) -> None:
    real, model = of_trials(group), of_model(group, runs)

    assert model.failover_ms == pytest.approx(real.failover_ms, rel=0.15)
    if group.fault.startswith("restart"):  # all writes are lost, and the fault comes after 5 to 15 s of them
        assert all(5000 <= each.lost_period_ms <= 15_000 for each in (real, model))
    else:
        assert model.lost_period_ms == pytest.approx(real.lost_period_ms, rel=0.2)
