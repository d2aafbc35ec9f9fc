"""A loaded scenario never opens its data files again, and a check that cannot run does not pass."""

import pytest

import leadersim
from leadersim._run import other_phase
from sim.errors import reject_input
from sim.rng.sampling import quantiles
from tests.support.paths import ROOT

PHASE = ROOT / "tests" / "data" / "doubts" / "phase.yaml"


@pytest.fixture
def csv(tmp_path):
    path = tmp_path / "latency.csv"
    path.write_text("near_ms,far_ms\n0.1,40\n0.11,41\n")
    return path


def load(csv):
    return leadersim.load(PHASE, {"network.latency": {"empirical": {"file": str(csv), "column": "near_ms"}}})


@pytest.mark.parametrize("spoil", [lambda path: path.unlink(), lambda path: path.write_text("near_ms\n9\n")])
def test_a_copy_and_the_run_at_another_phase_have_the_values_that_were_loaded(csv, spoil):
    scenario = load(csv)
    spoil(csv)
    assert leadersim.load(scenario, {"duration": "7s"}).network == scenario.network
    assert leadersim.run(scenario, seed=0).findings[0].code == "fails-at-another-phase"
    assert (
        leadersim.sweep(scenario, seeds=1, vary={"nodes": [2, 3]}).scenarios[1]["network"]
        == scenario.as_dict()["network"]
    )


def test_an_override_can_choose_another_column_of_a_file_that_is_gone(csv):
    scenario = load(csv)
    csv.unlink()
    far = leadersim.load(scenario, {"network.latency.empirical.column": "far_ms"})
    assert quantiles(far.network.latency, [0]) == [40_000_000]


def test_an_override_that_names_the_file_reads_it(csv):
    scenario = load(csv)
    csv.write_text("near_ms\n9\n")
    again = leadersim.load(scenario, {"network.latency": {"empirical": str(csv)}})
    assert quantiles(again.network.latency, [0]) == [9_000_000]


def test_a_second_run_that_cannot_be_loaded_is_no_pass(monkeypatch):
    def refuse(*_, **__):
        raise reject_input("phase.yaml", "cannot be read")

    harmless = {"faults.1.for": "100ms"}
    assert leadersim.run(PHASE, overrides=harmless)
    monkeypatch.setattr(other_phase, "change", refuse)
    assert leadersim.run(PHASE, overrides=harmless).status == "inconclusive"
