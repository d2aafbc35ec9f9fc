"""A year agrees with runs that simulate every incident for its whole length, and have no `occurs`."""

from statistics import fmean

import pytest

import leadersim
from analysis.summary.chunks import Chunk

pytestmark = pytest.mark.slow

YEAR_S = 365 * 86400
ETCD = {"name": "etcd", "nodes": 2, "servers": 1, "ttl": "10s"}
ZOOKEEPER = {"name": "zookeeper", "nodes": 2, "timeout": "10s"}
LEASE = {"name": "lease", "nodes": 2, "timeout": "10s", "poll_interval": "2s"}
RAFT = {"name": "raft", "nodes": 3, "timeout": "5s"}
CUT_OFF = {"at": "4s", "partition": ["contenders", "servers"]}
TWO_DIE = [{"at": "4s", "power_off": "leader"}, {"at": "124s", "power_off": "leader"}]
YEARS = {
    "etcd is cut off for 4 min": (ETCD, [CUT_OFF], 240),
    "etcd is cut off for 40 min": (ETCD, [CUT_OFF], 2400),
    "a server of etcd dies": (ETCD | {"servers": 3}, [{"at": "4s", "power_off": "s3"}], 2400),
    "ZooKeeper is split for 4 min": (ZOOKEEPER, [{"at": "4s", "isolate": ["s1", "s2"]}], 240),
    "ZooKeeper is split for 40 min": (ZOOKEEPER, [{"at": "4s", "isolate": ["s1", "s2"]}], 2400),
    "ZooKeeper is cut off": (ZOOKEEPER, [CUT_OFF], 1800),
    "the database of a lease is down": (LEASE, [{"at": "4s", "power_off": "s1"}], 3600),
    "the holder of a lease is isolated": (LEASE, [{"at": "4s", "isolate": "leader"}], 3600),
    "two of Raft's nodes die for 5 min": (RAFT, TWO_DIE, 300),
    "two of Raft's nodes die for an hour": (RAFT, TWO_DIE, 3600),
}


def measure_downtimes(scenario, seeds):
    runs = leadersim.sweep(scenario, seeds=seeds, jobs=1).table("runs")
    return (runs.downtime + runs.downtime_after_end).tolist()


@pytest.mark.parametrize("name", YEARS)
def test_the_limits_contain_the_year_of_whole_incidents(name, monkeypatch):
    protocol, faults, length_s = YEARS[name]
    whole = [fault | {"for": f"{length_s}s"} for fault in faults]
    brute_force = {"duration": f"{length_s + 130}s", "protocol": protocol, "faults": whole}
    truth_s = 12 * fmean(measure_downtimes(brute_force, range(3)))

    # Faults of over 20 minutes are shortened, although these quiet clusters could afford them.
    longest_ns = 1450 * 10**9
    monkeypatch.setattr("leadersim._sweep.incident_rows._Incident._longest_ns", longest_ns)
    incident = {"duration": "130s", "protocol": protocol, "faults": faults, "occurs": "12/year"}
    year = leadersim.sweep(incident | {"lasts": f"{length_s}s"}, seeds=3, jobs=1).year.iloc[0]

    # The same seeds have the same leaders, so the truth must be covered even without their margin.
    assert truth_s <= year.downtime_at_most + 12 * 0.5
    assert year.downtime_at_most <= (1 - year.availability_low) * YEAR_S + 1e-3
    assert year.downtime == pytest.approx(truth_s, abs=12 * (0.5 if length_s < 1200 else 144))


def test_the_limits_of_a_fault_on_a_named_node_contain_the_truth_in_nine_of_ten_sets_of_seeds():
    """n1 leads in a third of the seeds, and only then does its crash cost anything."""
    crash = {
        "duration": "1500ms",
        "occurs": "12/year",
        "warm_up": "700ms",
        "client_timeout": "100ms",
        "protocol": {"name": "raft", "nodes": 3},
        "faults": [{"at": "200ms..300ms", "crash": "n1", "for": "500ms"}],
    }
    sweep = leadersim.sweep(crash, seeds=3000, jobs=1)
    (summary,) = sweep._summaries
    runs = sweep.table("runs")
    truth = 1 - 12 * (runs.downtime + runs.downtime_after_end).mean() / YEAR_S

    rows = summary.rows("runs")
    covered = 0
    noted = 0
    for start in range(0, 3000, 30):
        part = summary.with_runs([Chunk({"runs": rows[start : start + 30]})])
        part.planned_runs = 30
        of_part = type(sweep)([part], 30, {part: sweep.scenarios[0]})
        year = of_part.year.iloc[0]
        covered += year.availability_low <= truth <= year.availability_high
        noted += "year-scatters" in [finding.code for finding in of_part.findings]

    assert covered >= 90
    assert noted >= 90
