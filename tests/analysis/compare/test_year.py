"""The total of a year. The right answers follow from the scenarios: a lease is down while its server is."""

from __future__ import annotations

from math import isnan
from pathlib import Path
from typing import Any

import pytest

import leadersim
from analysis.sweep import Sweep
from sim.errors import ScenarioError, UserError

OFF = {"at": "2s..5s", "power_off": "s1", "for": "12s"}
WRITES = {"name": "database-primary", "rate": "4/s", "fenced": True}


def incident(*faults: dict[str, str], **keys: Any) -> dict[str, Any]:
    protocol = {"name": "lease", "timeout": "2s", "nodes": 2}
    stated = {"name": "outage", "duration": "25s", "protocol": protocol, "occurs": "4/year", "lasts": "1h"}
    values = stated | {"faults": list(faults or [OFF])} | keys
    return {key: value for key, value in values.items() if value is not None}


def measure(*scenarios: dict[str, Any], **arguments: Any) -> Sweep:
    return leadersim.sweep(list(scenarios), seeds=2, jobs=1, **arguments)


@pytest.mark.parametrize(
    "scenario",
    [
        incident(),
        incident(duration="60s"),
        incident(duration="10s"),
        incident({"at": "2s", "crash": "s1"}, {"at": "14s", "restart": "s1"}, duration="60s"),
        incident({"at": "2s", "crash": "n1"}, OFF | {"at": "3s"}, duration="60s"),
    ],
)
def test_an_outage_that_lasts_as_long_as_its_fault_is_extended(scenario: dict[str, Any]) -> None:
    assert measure(scenario).year.downtime[0] == pytest.approx(4 * 3600, abs=20)


def test_a_failover_is_not_extended() -> None:
    assert 4 < measure(incident(OFF | {"power_off": "leader"})).year.downtime[0] < 12


def test_split_brain_is_extended() -> None:
    isolation = {"at": "2s", "isolate": "leader", "for": "30s"}
    sweep = measure(incident(isolation, protocol={"name": "bully", "timeout": "2s"}, duration="40s"))

    assert sweep.year.split_brain_time[0] == pytest.approx(4 * 3600, abs=20)


@pytest.mark.parametrize(
    ("scenarios", "gap"),
    [
        ([incident(protocol={"name": "lease", "timeout": "60s"})], "in effect for 240s"),
        ([incident(OFF | {"for": "1h"}, lasts=None)], "still does harm"),
        ([incident({"at": "2s", "loss": "30%"}, lasts=None, workload=WRITES)], "still does harm"),
        ([incident({"at": "2s", "loss": "30%", "for": "12s"})], "needs a workload"),
        ([incident(), incident(name="other", occurs=None, lasts=None)], "other has no `occurs`"),
        ([incident(), incident(name="other", protocol="zookeeper")], "other was not run"),
        ([incident(OFF | {"at": "0s"})], "time without faults"),
        ([incident(network={"loss": "3%"}, workload=WRITES)], "time without faults"),
    ],
)
def test_a_total_that_may_be_too_low_is_unknown(scenarios: list[dict[str, Any]], gap: str) -> None:
    year = measure(*scenarios).year.iloc[0]

    assert gap in year.gaps
    assert isnan(year.availability)


def test_harm_without_faults_counts_for_the_whole_year() -> None:
    year = measure(incident(OFF | {"at": "10s"}, workload=WRITES, network={"loss": "30%"})).year.iloc[0]

    assert year.largest_cause == "time without faults"


def test_few_seeds_cannot_rule_out_that_an_incident_is_an_outage() -> None:
    year = measure(incident(OFF | {"power_off": "leader"})).year.iloc[0]

    assert year.availability_low < 1 - 0.8 * 4 / 8760 < year.availability


def test_a_saved_sweep_has_the_same_year(tmp_path: Path) -> None:
    sweep = measure(incident(), vary={"timeout": ["1s", "2s"]}, out=tmp_path)

    assert leadersim.read(tmp_path).year.equals(sweep.year)
    assert "99.954%" in str(sweep)


def test_the_contender_beside_the_server_does_not_always_lead() -> None:
    regions = {"place": {"n1": "near", "n2": "far"}, "matrix": {"near": {"far": "80ms"}}}
    sweep = leadersim.sweep(incident(network={"regions": regions}), seeds=10, jobs=1)

    assert set(sweep.table("leaderships").groupby("seed").node.first()) == {"n1", "n2"}
    assert sweep.result(seed=3).seed == 3


def test_a_year_needs_occurs() -> None:
    with pytest.raises(UserError, match="occurs"):
        _ = measure(incident(occurs=None, lasts=None)).year


@pytest.mark.parametrize("keys", [{}, {"lasts": None}])
def test_an_endless_series_is_not_one_incident(keys: dict[str, None]) -> None:
    with pytest.raises(ScenarioError, match="recurring"):
        measure(incident({"every": "10s", "power_off": "s1", "for": "5s"}, **keys))
