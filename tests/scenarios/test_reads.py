"""What the clients of a partitioned leader read, for each read mode."""

from functools import partial

import pytest

from analysis.measures.linearizability import Linearizable, NotLinearizable, check
from leadersim import explain, run
from leadersim._explain.ablation import diagnose
from leadersim._run.loading import load
from sim.errors import ScenarioError
from tests.support.scenarios import scenario_file

SEEDS = (1, 2)


def verdicts(reads: str) -> list[type]:
    """Return what the checker says of each seed."""
    scenario = load(scenario_file(f"cut-off-leader-{reads}"))
    return [type(check(run(scenario, seed=seed, trace="summary").details)) for seed in SEEDS]


@pytest.mark.slow
def test_etcds_lease_read_is_stale_although_all_clocks_agree() -> None:
    """Whether a read is stale depends on when CheckQuorum comes due."""
    assert NotLinearizable in verdicts("unsafe-lease")


@pytest.mark.slow
@pytest.mark.parametrize("reads", ["log", "read-index", "lease"])
def test_every_other_read_is_linearizable(reads: str) -> None:
    """Dissertation §6.4: ReadIndex without clocks, a lease with clocks whose rates differ little."""
    assert verdicts(reads) == [Linearizable] * len(SEEDS)


@pytest.mark.parametrize("metric", ["violations.linearisability", "linearizability"])
def test_a_misnamed_expectation_is_refused(metric: str) -> None:
    """Nothing violates a property that does not exist, so the run would pass."""
    with pytest.raises(ScenarioError, match=r"did you mean '(violations\.)?linearizability'"):
        load(scenario_file("cut-off-leader-unsafe-lease"), [f"expect={{{metric}: 0}}"])


@pytest.mark.slow
def test_explain_does_not_blame_raft_for_the_reads_that_its_settings_allow(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("leadersim._explain.explanation.diagnose", partial(diagnose, budget_s=0.3))
    expect = "expect={violations.linearizability: 0}"
    found = explain(load(scenario_file("cut-off-leader-unsafe-lease"), [expect]), jobs=1).as_dict()

    assert found["finding"]["code"] == "expectation-failed"
    assert found["blame"] is None
    assert found["failures"] > 1  # it recurs under other seeds


def test_a_precondition_has_the_history_checked_too() -> None:
    overrides = ["expect={}", "preconditions=[violations.linearizability == 0]"]

    assert run(scenario_file("cut-off-leader-read-index"), overrides=overrides).verdict.status == "pass"
