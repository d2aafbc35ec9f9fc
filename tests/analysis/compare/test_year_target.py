"""`require` decides whether a design meets a target, with as many seeds as that takes."""

import json
from contextlib import closing
from types import SimpleNamespace

import numpy as np
import pytest

import leadersim
from analysis.compare.table import choose_quantities
from analysis.compare.year.target import RUNS_MAX, choose_rows, judge_year
from analysis.compare.year.totals import Margin, Year
from analysis.confidence import find_margins
from leadersim._cli import status
from leadersim._sweep import api, running
from leadersim.errors import UserError
from tests.support.cases import run_case
from tests.support.paths import ROOT
from tests.support.saved_samples import FOLDER as SAVED

YEAR_S = 365 * 86400
OUTAGE = {
    "name": "outage",
    "occurs": "4/year",
    "lasts": "1h",
    "duration": "6s",
    "protocol": {"name": "lease", "timeout": "500ms", "nodes": 2},
    "faults": [{"at": "2s..3s", "power_off": "s1", "for": "3s"}],
}
"""It costs four hours a year, which leaves 99.954%."""
FAILOVER = OUTAGE | {"faults": [{"at": "2s..3s", "power_off": "leader"}]}
"""It costs two seconds. But n runs miss up to 3.7 / n of the seeds, each of which might cost the hours."""


def decide(scenario, percent, **arguments):
    return leadersim.sweep(scenario, require=f"availability >= {percent}%", jobs=1, **arguments)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("percent", "outcome", "verdict"), [(99.9, "meets", "pass"), (99.99, "misses", "fail")]
)
def test_a_clear_case_takes_the_first_twenty_seeds(percent, outcome, verdict):
    sweep = decide(OUTAGE, percent, seeds=5)

    assert (sweep.year.target[0], sweep.status, len(sweep.runs)) == (outcome, verdict, 20)


@pytest.mark.slow
def test_seeds_are_doubled_until_what_they_can_miss_is_within_the_target():
    """99.997% allows 946 s, which is 6.6% of four hours. 40 runs can miss 8.8%, and 80 runs 4.5%."""
    sweep = decide(FAILOVER, 99.997)

    assert (sweep.year.target[0], sweep.runs.seed.tolist()) == ("meets", list(range(80)))
    assert "The target of 99.997% is met by this design." in " ".join(str(sweep).split())


@pytest.mark.slow
def test_one_design_that_meets_the_target_suffices():
    sweep = decide(OUTAGE, 99.95, vary={"lasts": ["30min", "3h"]})

    assert (sweep.year.target.tolist(), sweep.status) == (["meets", "misses"], "pass")


@pytest.mark.slow
def test_an_unknown_year_meets_nothing():
    sweep = decide(FAILOVER, 90)
    unknown = decide(FAILOVER | {"faults": [{"at": "0s", "power_off": "leader"}]}, 90)

    assert (sweep.year.target[0], unknown.year.target[0]) == ("meets", "undecided")
    assert unknown.status == "inconclusive"


@pytest.mark.slow
def test_an_unsafe_design_fails_the_command_and_its_row_says_so():
    cut = OUTAGE | {"faults": [{"at": "2s..3s", "isolate": "leader", "for": "3s"}]}
    sweep = decide(cut, 90, protocols=["lease", "bully"])

    assert (sweep.year.target.tolist(), sweep.status) == (["meets", "unsafe"], "fail")
    assert sweep.year.unsafe_incidents.tolist() == pytest.approx([0, 4])


@pytest.mark.slow
def test_a_sweep_is_resumed_in_the_middle_of_its_added_seeds(tmp_path, monkeypatch):
    def stop_in_second_round(*arguments):
        with closing(running.run_sweep(*arguments)) as batches:
            for batch in batches:
                yield batch
                if max(batch.chunk.column("runs", "seed")) >= 20:
                    raise KeyboardInterrupt

    with monkeypatch.context() as patch:
        patch.setattr(api, "run_sweep", stop_in_second_round)
        patch.setattr(running, "PROBE_S", 0)
        with pytest.raises(KeyboardInterrupt):
            decide(FAILOVER, 99.997, out=tmp_path)
    partial = leadersim.read(tmp_path)
    resumed = decide(FAILOVER, 99.997, out=tmp_path, resume=True)

    assert (partial.status, partial.planned, partial.year.target[0]) == ("inconclusive", 40, "undecided")
    assert resumed.runs.equals(decide(FAILOVER, 99.997).runs)
    assert leadersim.read(tmp_path).year.equals(resumed.year)


@pytest.mark.slow
@pytest.mark.parametrize(("seeds", "percent", "code"), [(20, 99.9, 0), (20, 99.99, 1), (10, 99.9, 3)])
def test_report_takes_a_target_for_a_saved_year(seeds, percent, code, tmp_path):
    leadersim.sweep(OUTAGE, seeds=seeds, jobs=1, out=tmp_path / "year")
    page = str(tmp_path / "year.md")

    assert (
        status(["report", str(tmp_path / "year"), f"--require=availability >= {percent}%", "-o", page])
        == code
    )


def test_a_year_of_7_3_keeps_its_numbers_but_its_tail_meets_no_target():
    saved = json.loads((SAVED / "7.3" / "year.json").read_text())
    sweep = leadersim.read(SAVED / "7.3" / "year", require="availability >= 90%")
    year = sweep.year.iloc[0]

    assert json.loads(year[list(saved)].to_json(double_precision=15)) == saved
    assert (year.target, sweep.status) == ("undecided", "inconclusive")
    assert np.isnan(year.leader_changes)


@pytest.mark.parametrize(
    ("scenario", "condition", "message"),
    [
        (OUTAGE, "availability >= 100%", "below 100%"),
        (OUTAGE, "availability >= 0.9995", "write it like this"),
        (OUTAGE, "downtime <= 1h", "write it like this"),
        (OUTAGE, ["availability >= 99%", "availability >= 98%"], "only one target"),
        ("leader-crash", "availability >= 99%", "occurs"),
    ],
)
def test_an_invalid_target_is_refused(scenario, condition, message):
    with pytest.raises(UserError, match=message):
        leadersim.sweep(scenario, require=condition)


@pytest.mark.soak
@pytest.mark.parametrize(("name", "code", "runs_max"), [("a-region", 1, 2000), ("controller", 0, 7000)])
def test_the_large_cases_are_decided(name, code, runs_max, monkeypatch, tmp_path):
    case = tmp_path / f"{name}.yaml"
    case.write_text((ROOT / "tests" / "data" / "year" / case.name).read_text().replace("\n", " -o out\n", 1))

    assert run_case(case, monkeypatch) == code
    assert leadersim.read(tmp_path / "out").planned <= runs_max


# Made-up costs. Each row has its incidents a year, its worst case, and the cost of a seed's two draws.


def rarely(chance, worst_s):
    return lambda u, v: np.where(u < chance, worst_s, 0.5 + v)


STEADY = (500, 20, lambda u, v: 3 + 2 * v)
COSTS = {
    "steady": [(13000, 8, lambda u, v: 0.4 * u), STEADY, (5, 40, lambda u, v: 27 + u)],
    "one in 3": [(4, 3600, rarely(1 / 3, 3600))],
    "one in 10": [(4, 3600, rarely(0.1, 3600)), STEADY],
    "one in 50, in the same seeds of six rows": [(4, 3600, rarely(0.02, 3600))] * 6,
    "one in 300": [(4, 3600, rarely(1 / 300, 3600))],
    "19 in 20": [(4, 3600, rarely(0.95, 3600))],
    "heavy tail": [(700, 60, lambda u, v: np.minimum(60, 0.2 / (u + 1e-9) ** 0.8))],
}


class MadeUpRow(SimpleNamespace):
    __hash__ = object.__hash__
    incident = scenario = ""


def decide_made_up(costs, target, draws):
    rows = [
        MadeUpRow(runs=20, most=rate * most, costs=(rate * cost(*draws)).tolist())
        for rate, most, cost in costs
    ]
    while True:
        margins = [Margin(row, *find_margins(row.costs[: row.runs], row.most)) for row in rows]
        downtime = sum(sum(row.costs[: row.runs]) / row.runs for row in rows)
        year = Year({row: {} for row in rows}, "pass", {"": downtime}, 0, margins, 0, 0, 0, [])
        if not (chosen := choose_rows(year, target)):
            return judge_year(year, target)
        for row in chosen:
            row.runs *= 2


@pytest.mark.slow
@pytest.mark.parametrize("name", COSTS)
def test_a_design_that_misses_by_a_hair_meets_in_at_most_one_trial_of_twenty(name):
    rng = np.random.default_rng(1)
    many = rng.random((2, 2_000_000))
    truth_s = sum(rate * cost(*many).mean() for rate, _, cost in COSTS[name])

    def find_share_that_meets(allowed_s, trials):
        draws = rng.random((trials, 2, RUNS_MAX))
        return np.mean(
            [decide_made_up(COSTS[name], 1 - allowed_s / YEAR_S, each) == "meets" for each in draws]
        )

    assert find_share_that_meets(0.999 * truth_s, 1500) <= 0.05
    assert find_share_that_meets(4 * truth_s, 20) > 0.9


def test_an_incident_shows_the_downtime_that_it_adds_to_the_year():
    """The lease of 20 s outlasts the 2 s that remain of the `duration`."""
    incident = {
        "duration": "5s",
        "occurs": "1/year",
        "protocol": {"name": "lease", "nodes": 2},
        "faults": [{"at": "3s", "power_off": "leader"}],
    }
    sweep = leadersim.sweep(incident, seeds=2, vary={"timeout": ["1s", "20s"]})
    (column,) = (each for each in choose_quantities(sweep._summaries, True) if each.key == "whole_downtime")
    shown_s = float(column.format(sweep._summaries[1]).removesuffix(" s"))

    assert shown_s > 10
    assert shown_s == pytest.approx(sweep.year.downtime[1], abs=0.05)
