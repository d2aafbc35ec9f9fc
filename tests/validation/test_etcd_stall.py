"""With a slow or hanging disk, the model does what the measured releases of etcd did."""

from statistics import mode

import pytest

from validation.calibration.etcd_stall import LeaseHistory, read_trials, simulate
from validation.calibration.measure_etcd_stall import RENEWAL_INTERVAL_S

TRIALS = read_trials()
POLLING_S = 0.2
SCAN_S = 0.5


def classify(lease: LeaseHistory) -> tuple[bool, bool, bool]:
    return lease.through_slow_member, lease.new_leader_s is None, lease.revoked_s is None


def time_revocation_s(lease: LeaseHistory) -> float:
    """The new leader revokes the lease of the stalled member, so that is timed from its election."""
    assert lease.revoked_s is not None
    assert lease.new_leader_s is not None
    return lease.revoked_s - (lease.new_leader_s if lease.through_slow_member else 0)


@pytest.mark.slow
@pytest.mark.parametrize(("version", "experiment"), TRIALS)
def test_the_model_has_the_real_elections_renewals_and_revocations(version: str, experiment: str) -> None:
    real, model = TRIALS[version, experiment], simulate(version, experiment, seed=1)

    for lease in model:
        # The usual outcome is the only one, except for the trial that accuracy.yaml describes.
        peers = [other for other in real if other.through_slow_member == lease.through_slow_member]
        assert classify(lease) == mode(map(classify, peers))
        alike = [other for other in real if classify(other) == classify(lease)]
        confirmed_s = [other.last_confirmed_s for other in alike]
        assert any(lease.last_confirmed_s == pytest.approx(at, abs=RENEWAL_INTERVAL_S) for at in confirmed_s)
        if lease.revoked_s is not None:
            revoked_s = pytest.approx(time_revocation_s(lease), abs=SCAN_S + POLLING_S)
            assert all(time_revocation_s(other) == revoked_s for other in alike)
