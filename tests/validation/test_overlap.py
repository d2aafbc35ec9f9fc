"""A leader that is cut off overlaps with its successor as it does with real ZooKeeper and etcd."""

from statistics import mean

import pytest
from scipy import stats

from validation.calibration.overlap import EXPERIMENTS, NEW_ETCD_SESSION, Experiment

pytestmark = pytest.mark.slow

RUNS = 100
SIGNIFICANCE = 0.01


@pytest.mark.parametrize("experiment", EXPERIMENTS, ids=str)
def test_overlaps_have_the_real_mean_and_distribution(experiment: Experiment) -> None:
    real_s = experiment.read_overlaps_s()
    simulated_s = [experiment.simulate_overlap_s(seed) for seed in range(RUNS)]

    assert stats.ttest_ind(real_s, simulated_s, equal_var=False).pvalue > SIGNIFICANCE
    assert stats.ks_2samp(real_s, simulated_s).pvalue > SIGNIFICANCE


def test_new_etcd_session_overlaps_up_to_a_quarter_of_a_second_longer_than_the_model() -> None:
    """Timers in step notice the deadline 0.5 or 1 s late, and those of any phase 0.5 s late on average."""
    real_s = NEW_ETCD_SESSION.read_overlaps_s()
    simulated_s = [NEW_ETCD_SESSION.simulate_overlap_s(seed) for seed in range(RUNS)]

    assert 0 < mean(real_s) - mean(simulated_s) < 0.25
