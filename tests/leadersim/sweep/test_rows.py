"""The names of a sweep's columns, the replay of a row, and a sweep that is saved after it has run."""

import json
from pathlib import Path
from typing import Any

import pandas as pd
import pytest

import leadersim
from analysis.measures.columns import TABLES, column_name
from analysis.results.gathering import gather
from analysis.results.sweep import Sweep
from analysis.saved.parts import STORED
from analysis.summary.varied import setting_column
from analysis.tables import distributions, failover_phases, runs
from sim.errors import ScenarioError, UserError
from sim.scenario.common_settings import FULL_PATHS
from tests.support.paths import ROOT

CRASH = {
    "name": "crash",
    "duration": "12s",
    "protocol": {"name": "raft", "nodes": 3, "timeout": "1s"},
    "faults": [{"at": "6s", "crash": "leader"}],
    "expect": {"election_time": "< 1ms"},
}
VARY = {"timeout": ["1s", "2s"], "network.latency": ["{uniform: [1ms, 2ms]}"]}


@pytest.fixture(scope="module")
def sweep() -> Sweep:
    return leadersim.compare(CRASH, ["raft", "lease"], vary=VARY, seeds=[4, 7], jobs=1)


def list_tables(sweep: Sweep) -> list[pd.DataFrame]:
    """Return every table of a sweep."""
    return [sweep.configurations, sweep.checks, *map(sweep.table, STORED)]


def test_columns_are_identifiers_without_a_unit(sweep: Sweep) -> None:
    for table in list_tables(sweep):
        assert list(table)[:4] == ["scenario", "protocol", "timeout", "network_latency"]
        assert [name for name in table.columns if not name.isidentifier() or name.endswith("_s")] == []
    assert len({*map(column_name, TABLES["runs"])}) == len(TABLES["runs"])


def test_no_setting_shares_a_measured_column(sweep: Sweep) -> None:
    schema = json.loads((ROOT / "scenarios/scenario.schema.json").read_text("utf-8"))
    columns = {path: setting_column(path) for path in (*schema["properties"], *FULL_PATHS)}
    measured = {name for table in list_tables(sweep) for name in table.columns[4:]}

    assert measured.isdisjoint(columns.values())
    assert {path for path, column in columns.items() if column != path} == {
        "name",
        "seed",
        "start",
        "must_tolerate",
    }


@pytest.mark.parametrize(
    ("written", "meant"),
    [
        ("violations_election_safety", "violations.election_safety"),
        ("latency_p99", "latency.p99"),
    ],
)
def test_another_name_of_a_metric_leads_to_its_own(written: str, meant: str) -> None:
    with pytest.raises(ScenarioError, match=f"did you mean '{meant}'"):
        leadersim.load(CRASH | {"expect": {written: 0}})


@pytest.mark.parametrize("name", ["runs", "leader_changes", "outages"])
def test_a_row_replays_its_run(sweep: Sweep, name: str) -> None:
    rows = sweep.table(name).query("protocol == 'lease' and timeout == 2 and seed == 7")
    alone = leadersim.run(CRASH, seed=7, protocol="lease", overrides={"timeout": "2s", "latency": "1ms..2ms"})

    assert sweep.result(rows.iloc[0]).digest == sweep.result(next(rows.itertuples())).digest == alone.digest


def test_a_configuration_replays_its_worst_run_or_the_given_seed(sweep: Sweep) -> None:
    row = sweep.configurations.iloc[1]

    assert sweep.result(row).metrics["election_time"] == row["election_time_max"]
    assert [sweep.result(row, seed=seed).seed for seed in (4, 7)] == [4, 7]


def test_what_identifies_no_run_is_refused(sweep: Sweep) -> None:
    row = sweep.runs.iloc[0]
    foreign = [sweep.runs.assign(timeout=3).iloc[0], sweep.runs.assign(seed=5).iloc[0]]
    wrong: list[Any] = [None, 4, sweep.runs, row.drop("seed"), row.drop("timeout"), *foreign]
    for each in wrong:
        with pytest.raises(UserError):
            sweep.result(each)


@pytest.mark.parametrize("name", ["runs", "leader_changes", "outages", "configurations", "checks"])
def test_a_row_of_another_sweep_is_refused(name: str) -> None:
    ours = leadersim.sweep(CRASH, seeds=[4], jobs=1)
    theirs = leadersim.sweep(CRASH, seeds=[4], overrides={"timeout": "2s"}, jobs=1)

    assert ours.result(getattr(ours, name).iloc[0]).seed == 4
    with pytest.raises(UserError, match="not from this sweep"):
        ours.result(getattr(theirs, name).iloc[0])


@pytest.mark.parametrize(
    ("name", "column"), [("runs", "election_time"), ("runs", "measured"), ("leader_changes", "elected_at")]
)
def test_a_part_of_a_row_is_recognised_despite_columns_of_the_user(name: str, column: str) -> None:
    measure = {"measured": lambda result: result.metrics["failover_time"]}
    ours = leadersim.sweep(CRASH, seeds=[4], measure=measure, jobs=1)
    theirs = leadersim.sweep(CRASH, seeds=[4], measure=measure, overrides={"timeout": "2s"}, jobs=1)

    assert ours.result(ours.table(name)[["seed", column]].assign(score=1).iloc[0]).seed == 4
    assert ours.result(ours.table(name).assign(count=9).iloc[0]).seed == 4  # `violations` has a count too
    with pytest.raises(UserError, match="seed="):
        ours.result(theirs.table(name)[["seed", column]].assign(score=1).iloc[0])


def test_a_row_of_a_derived_table_is_accepted() -> None:
    sweep = leadersim.sweep(CRASH, seeds=[4], jobs=1)
    for row in [*distributions(sweep).itertuples(), *failover_phases(sweep).itertuples()]:
        assert sweep.result(row).seed == 4


@pytest.mark.slow
def test_a_failed_save_can_be_repeated(sweep: Sweep, tmp_path: Path) -> None:
    obstacle = tmp_path / "outages" / "0001-000000000-000000001.parquet"  # of the second configuration
    obstacle.mkdir(parents=True)
    with pytest.raises(UserError, match="cannot write"):
        sweep.save(tmp_path)
    obstacle.rmdir()
    sweep.save(tmp_path)

    pd.testing.assert_frame_equal(runs(tmp_path), runs(sweep))


@pytest.mark.slow
def test_a_saved_sweep_is_read_unchanged_and_never_overwritten(sweep: Sweep, tmp_path: Path) -> None:
    sweep.save(tmp_path / "saved")
    loaded = leadersim.read(tmp_path / "saved")

    assert isinstance(loaded, Sweep)
    assert loaded._summary.as_dict() == sweep._summary.as_dict()
    for ours, theirs in zip(list_tables(sweep), list_tables(loaded), strict=True):
        pd.testing.assert_frame_equal(ours, theirs)
    assert list(pd.read_parquet(tmp_path / "saved/runs")) == list(sweep.table("runs"))
    assert loaded.result(loaded.runs.iloc[-1]).digest == sweep.runs["digest"].iloc[-1]
    with pytest.raises(UserError, match="already holds a sweep"):
        sweep.save(tmp_path / "saved")


def test_gathered_runs_stay_apart_when_they_are_saved(tmp_path: Path) -> None:
    gather([leadersim.run(CRASH, overrides={"nodes": nodes}) for nodes in (3, 5)]).save(tmp_path)

    assert runs(tmp_path)["settings"].tolist() == ["nodes=3", "nodes=5"]
