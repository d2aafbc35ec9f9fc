"""How far the models of etcd and Consul can be trusted with slow disks; see `slow_disk.py`."""

import pytest

from validation.calibration.measure_slow_disk import DEADLINE_S
from validation.calibration.slow_disk import Experiment, read_trials, simulate_trials

TRIALS = read_trials()
STEADY = [experiment for experiment in TRIALS if not experiment.kill]
KILLS = [experiment for experiment in TRIALS if experiment.kill]
SYNCS_PER_DEADLINE = {"etcd": 8, "consul": 20}
"""No real write was late if the client's deadline was at least this many syncs."""
SYNCS_PER_VOTE = 12
SYNCS_PER_BACKEND_COMMIT = 2
ELECTION_TIMEOUT_MS = {"etcd": 1000, "etcd-fast": 500, "consul": 5000, "consul-fast": 1000}


def label(experiment: Experiment) -> str:
    return "-".join(map(str, experiment))


def has_slow_votes(experiment: Experiment) -> bool:
    """Return whether a candidate of Consul can time out before it and a voter have stored their votes."""
    is_consul = experiment.system.startswith("consul")
    return is_consul and SYNCS_PER_VOTE * experiment.sync_ms > ELECTION_TIMEOUT_MS[experiment.system]


@pytest.mark.parametrize(("product", "syncs"), SYNCS_PER_DEADLINE.items())
def test_no_real_write_takes_more_than_a_known_number_of_syncs(product: str, syncs: int) -> None:
    experiments = [experiment for experiment in STEADY if experiment.system.startswith(product)]

    slowest = max(TRIALS[experiment].max_ms.max() / experiment.sync_ms for experiment in experiments)

    assert slowest <= syncs


@pytest.mark.slow
@pytest.mark.parametrize(
    "experiment",
    [each for each in STEADY if each.sync_ms in (50, 500) and "boltdb" not in each.system],
    ids=label,
)
def test_the_leader_stays_and_a_typical_write_takes_about_as_long(experiment: Experiment) -> None:
    """A real write can wait for two syncs that the model lacks. Without them, it differs by less than one."""
    real = TRIALS[experiment]

    model = simulate_trials(experiment, runs=1)

    assert set(real.terms) == set(model.terms) == {0}
    assert -1 < (real.p50_ms.median() - model.p50_ms.median()) / experiment.sync_ms < 2
    product = experiment.system.partition("-")[0]
    if SYNCS_PER_DEADLINE[product] * experiment.sync_ms <= 1000 * DEADLINE_S:
        assert real.late.sum() == model.late.sum() == 0


@pytest.mark.soak
@pytest.mark.parametrize("experiment", [each for each in KILLS if not has_slow_votes(each)], ids=label)
def test_one_election_usually_replaces_a_killed_leader(experiment: Experiment) -> None:
    """The times may differ by the random part of the election timer, and the syncs that the model lacks."""
    real = TRIALS[experiment]
    syncs = SYNCS_PER_VOTE if experiment.system.startswith("consul") else SYNCS_PER_BACKEND_COMMIT
    tolerance_ms = ELECTION_TIMEOUT_MS[experiment.system] + syncs * experiment.sync_ms

    model = simulate_trials(experiment, runs=5)

    assert model.failover_ms.median() == pytest.approx(real.failover_ms.median(), abs=tolerance_ms)
    assert real.terms.median() == model.terms.median() == 1


@pytest.mark.slow
def test_only_real_consul_stays_without_a_leader_if_no_vote_can_be_stored_in_time() -> None:
    """A vote takes at least 8 syncs of 350 ms, and a candidate waits for at most 2 s."""
    experiment = Experiment("consul-fast", "1.22.0", kill=True, of="all", rate=20, sync_ms=350, seconds=30)

    model = simulate_trials(experiment, runs=2)

    assert model.failover_ms.max() < 1000 * experiment.seconds < TRIALS[experiment].failover_ms.min()
