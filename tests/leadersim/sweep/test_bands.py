"""A tail is cut into bands, and a run is made as long as its incident needs."""

from math import exp, log

import numpy as np
import pytest
from scipy.stats import lognorm

import leadersim
from leadersim._sweep import plan
from leadersim._sweep.incident_rows import choose_edges, find_mean_ns
from leadersim.errors import ScenarioError
from sim.rng.distributions import Exponential
from sim.rng.streams import Seed
from tests.support.cases import run_case
from tests.support.paths import ROOT

FOLDER = ROOT / "tests" / "data" / "year"
TAIL = {"lognormal": {"median": "120ms", "p99": "3s"}}
PAUSES = {
    "name": "pause",
    "occurs": "40/day",
    "duration": "6s",
    "protocol": {"name": "lease", "nodes": 2, "timeout": "4s"},
    "faults": [{"at": "4s", "pause": "leader", "for": TAIL}],
}


def list_rows(scenario, seeds=2, **changes):
    return [each.scenario for each in plan(scenario | changes, seeds=seeds).configurations]


def pause_for(length, **keys):
    return [{"at": "4s", "pause": "leader", "for": length, **keys}]


def test_the_last_band_begins_at_the_length_of_once_in_ten_years():
    assert choose_edges(1000) == [0, 0.9, 0.99, 0.999, 0.9999]
    assert choose_edges(0.05) == [0, 0.9]


def test_the_mean_beyond_a_quantile_of_an_exponential_is_that_quantile_plus_its_mean():
    assert find_mean_ns(Exponential(10**9), 0.99) == pytest.approx((log(100) + 1) * 10**9, rel=0.002)


def test_each_pair_of_seeds_is_mirrored_and_twenty_leave_no_large_gap():
    spread = [Seed(seed).spread("x") for seed in range(20)]

    assert np.add(spread[::2], spread[1::2]) == pytest.approx(1)
    assert np.diff([0, *sorted(spread), 1]).max() < 0.1
    assert 0 < sum(each < 0.5 for each in spread[::2]) < 10, "or even seeds would have only short faults"


@pytest.mark.slow
def test_the_bands_share_the_rate_and_each_run_is_in_its_band_and_can_be_replayed():
    sweep = leadersim.sweep(PAUSES, seeds=2, jobs=1)
    runs = sweep.table("runs")
    result = sweep.result(runs.query("scenario == 'pause-p99'").iloc[0])
    sigma = log(3 / 0.12) / 2.326348

    assert runs.query("seed == 0").yearly_incidents.sum() == pytest.approx(40 * 365)
    assert set(runs.band_of) == {"pause"}
    assert 2.999 <= result.metrics["downtime"] < 0.12 * exp(3.0903 * sigma)
    assert '"band": "99%..99.9%"' in result.replay


def test_only_the_scenario_as_written_has_percentiles_shares_and_preconditions():
    expect = {"downtime.p50": "< 1s", "availability": ">= 50%", "longest_outage": "< 9s"}
    whole, *bands = list_rows(PAUSES, expect=expect, preconditions=["outages >= 1"])

    assert (whole.name, len(whole.expect), whole.duration_ns) == ("pause", 3, 6 * 10**9)
    assert len(bands) == 6
    for band in bands:
        assert ([each.name for each in band.expect], band.preconditions) == (["longest_outage"], ())


@pytest.mark.parametrize(
    "changes", [{"seeds": 1}, {"expect": {"split_brain_incidents": ">= 1"}}, {"lasts": "1h"}], ids=str
)
def test_these_scenarios_get_no_bands(changes):
    assert [row.name for row in list_rows(PAUSES, **changes)] == ["pause"]


def test_a_range_gets_bands():
    rows = list_rows(PAUSES, occurs="1/year", faults=pause_for("1s..11s"))

    assert [row.name for row in rows] == ["pause-p0", "pause-p90"]
    assert rows[1].faults[0].for_.whole.value == pytest.approx(10.5e9, abs=1e6), "rounded up to a millisecond"


def test_a_run_is_lengthened_to_the_end_of_its_fault_which_is_never_shortened():
    (row,) = list_rows(PAUSES, faults=pause_for("5min"))
    (too_long,) = list_rows(PAUSES, faults=pause_for("100h"))

    assert (row.duration_ns, row.faults[0].for_, row.lasts_ns) == (304 * 10**9, 300 * 10**9, None)
    assert (too_long.duration_ns, too_long.faults[0].for_) == (6 * 10**9, 100 * 3600 * 10**9)


def test_only_the_last_band_gets_a_lasts_of_its_own():
    """A Pareto tail with alpha 1.01 has a mean of three minutes beyond a p90 of ten seconds."""
    heavy = {"pareto": {"minimum": "1s", "alpha": 1.01}}
    scenario = PAUSES | {"protocol": {"name": "raft", "nodes": 9, "timeout": "30ms"}, "occurs": "1/year"}
    first, last = list_rows(scenario, faults=pause_for(heavy))

    assert first.lasts_ns is None
    assert last.lasts_ns > 10 * last.faults[0].for_.whole.value


@pytest.mark.parametrize(
    ("faults", "message"),
    [
        (pause_for(TAIL | {"band": "99%"}), "between two percentiles"),
        (pause_for(TAIL | {"band": "99%..90%"}), "between two percentiles"),
        (pause_for(TAIL | {"band": "0%..90%"}, every="1s", until="5s"), "must not recur"),
    ],
)
def test_an_invalid_band_is_refused(faults, message):
    with pytest.raises(ScenarioError, match=message):
        leadersim.load(PAUSES | {"faults": faults})


@pytest.mark.slow
@pytest.mark.parametrize(
    ("faults", "gap"),
    [
        (pause_for(TAIL | {"band": "0%..90%"}), "only some of its bands"),
        ([*pause_for(TAIL), {"at": "4s", "isolate": "s1", "for": TAIL}], "rare long cases"),
    ],
)
def test_a_tail_that_was_not_tried_in_full_makes_the_year_unknown(faults, gap):
    assert gap in leadersim.sweep(PAUSES | {"faults": faults}, seeds=2, jobs=1).year.gaps[0]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "code", "words"),
    [
        ("gc-tail-year", 1, "stale writes"),
        ("guard-percentile", 0, "met every expectation"),
        ("guard-requires", 0, "UNSAFE, as expected"),
        ("rare-incident", 0, "18min"),
        ("recurring-pauses", 0, "The year is unknown"),
        ("share", 1, "split brain"),
        ("wide-range", 1, "stale writes"),
    ],
)
def test_each_case_gets_the_answer_in_its_header(name, code, words, monkeypatch, capsys):
    assert run_case(FOLDER / f"{name}.yaml", monkeypatch) == code
    assert words in " ".join(capsys.readouterr().out.split())


@pytest.mark.slow
def test_a_long_cut_costs_what_it_does_in_a_run_that_is_long_enough():
    short, long = (
        leadersim.sweep(FOLDER / "long-cut.yaml", seeds=4, jobs=1, overrides={"duration": duration}).year
        for duration in ("6s", "400s")
    )

    assert short.downtime[0] == pytest.approx(long.downtime[0], rel=1e-6)


@pytest.mark.slow
@pytest.mark.parametrize(("name", "timeout"), [("lease", "4s"), ("kubernetes", "15s"), ("raft", "2s")])
def test_the_bands_agree_with_fixed_lengths_that_are_weighted_by_their_density(name, timeout):
    scenario = PAUSES | {
        "protocol": {"name": name, "nodes": 3, "timeout": timeout},
        "workload": {"name": "external-store", "rate": "1/s", "work": "900ms"},
    }
    year = leadersim.sweep(scenario, seeds=40, jobs=1).year.iloc[0]

    edges_s = np.geomspace(0.002, 150, 251)
    per_year = 40 * 365 * np.diff(lognorm(log(3 / 0.12) / 2.326348, scale=0.12).cdf(edges_s))
    downtimes = []
    unsafe = []
    for seed, length_s in enumerate(np.sqrt(edges_s[:-1] * edges_s[1:])):
        fixed = scenario | {"duration": 5.0 + length_s, "faults": pause_for(round(length_s, 6))}
        run = leadersim.run(fixed, seed=seed)
        downtimes.append(run.metrics["downtime"] + run.metrics.facts.downtime_after_end_ns / 1e9)
        unsafe.append(run.checks.unsafe.any())

    assert year.downtime == pytest.approx(per_year @ downtimes, rel=0.05)
    # Each count is a sum of coin tosses, whose variance is at most that of the ones that came up.
    noise = np.sqrt(per_year**2 @ unsafe + year.unsafe_incidents**2 / 10)
    assert abs(year.unsafe_incidents - per_year @ unsafe) <= 2 * noise


@pytest.mark.slow
def test_the_bands_of_measured_lengths_are_saved(tmp_path):
    measured = {"empirical": [0.1, 0.2, 0.3, 2.0]}
    sweep = leadersim.sweep(PAUSES | {"faults": pause_for(measured)}, seeds=2, jobs=1, out=tmp_path)
    saved = leadersim.read(tmp_path)

    assert saved.year.gaps[0] == ""
    assert saved.result(saved.runs.iloc[3]).digest == sweep.runs.digest[3]
