"""`redis-sentinel` agrees with real Redis Sentinel, as measured by `measure_sentinel`."""

import pytest

from validation.calibration import measured
from validation.calibration.sentinel import TABLE, of_model, of_trials

GROUPS = measured.read(TABLE)


@pytest.mark.slow
@pytest.mark.parametrize("runs", [5, pytest.param(21, marks=pytest.mark.soak)])
@pytest.mark.parametrize("group", GROUPS, ids=lambda group: f"{group.fault} {group.settings}")
def test_the_medians_agree(group: measured.Group, runs: int) -> None:
    real, model = of_trials(group), of_model(group, runs)

    assert model.failover_ms == pytest.approx(real.failover_ms, rel=0.15)
    if group.fault.startswith("restart"):  # all writes are lost, and the fault comes after 5 to 15 s of them
        assert all(5000 <= each.lost_period_ms <= 15_000 for each in (real, model))
    else:
        assert model.lost_period_ms == pytest.approx(real.lost_period_ms, rel=0.2)
