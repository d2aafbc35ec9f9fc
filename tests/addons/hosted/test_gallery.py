"""The libraries of the gallery: each run is the same again, in whatever process and after whatever others."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

import leadersim
from leadersim._addons.hosted import fork_server
from sim.trace.records import Violated
from tests.support.paths import ROOT
from validation.gallery.__main__ import FAULTS, ROWS, Row, cell, scenario

FAULT = {"at": "15s..20s", "isolate": "leader", "for": "20s"}
SHORT = {"duration": "45s"}
DIGESTS = """
import sys, leadersim
from sim.trace.records import Violated
from validation.gallery.__main__ import ROWS, scenario
from tests.addons.hosted.test_gallery import FAULT, SHORT
row, seeds = ROWS[int(sys.argv[1])], map(int, sys.argv[2:])
print(*(leadersim.run(scenario(row, FAULT) | SHORT, seed=seed).digest for seed in seeds))
"""


def same_elsewhere(row: Row, seeds: range) -> None:
    """Run the seeds here in order, and backwards in another process."""
    here = [leadersim.run(scenario(row, FAULT) | SHORT, seed=seed).digest for seed in seeds]
    command = [sys.executable, "-c", DIGESTS, str(ROWS.index(row)), *map(str, reversed(seeds))]
    there = subprocess.run(command, capture_output=True, text=True, check=True).stdout.split()

    assert len(set(here)) == len(seeds)
    assert here == there[::-1]


@pytest.mark.slow
@pytest.mark.parametrize("row", ROWS[1::2], ids=lambda row: row.module)
def test_a_library_survives_a_crash_a_stop_a_partition_and_a_pause(row: Row) -> None:
    """Each fault ends a leadership. The leaders of kazoo and python-redis-lock do not check the clock."""
    faults = [
        {"at": "10s", "crash": "leader", "for": "5s"},
        {"at": "55s", "stop": "leader", "for": "5s"},
        {"at": "90s", "isolate": "leader", "for": "30s"},
        {"at": "140s", "pause": "leader", "for": "30s"},
    ]
    run = leadersim.run(scenario(row, FAULT, duration_s=175) | {"faults": faults})
    violated = {record.property for record in run.records if type(record) is Violated}

    assert "uncaught_exception" not in violated
    assert len(run.leaderships) >= 3
    if row not in (ROWS[5], ROWS[13]):
        assert len(run.leaderships) > len(faults)
        assert "exclusive_leadership" not in violated


@pytest.mark.slow
@pytest.mark.parametrize("row", ROWS, ids=lambda row: row.module)
def test_each_service_elects_a_leader_and_catches_its_exceptions(row: Row) -> None:
    """A new release of Python or of a library may break a service that the other tests leave out."""
    run = leadersim.run(scenario(row, FAULTS["killed"] | {"at": "12s"}, duration_s=20))
    violated = {record.property for record in run.records if type(record) is Violated}

    assert len(run.leaderships) >= 1
    assert "uncaught_exception" not in violated


def test_each_service_is_in_the_table() -> None:
    files = (ROOT / "validation" / "gallery").glob("*/*.py")

    assert {f"{file.parent.name}.{file.stem}" for file in files} == {row.module for row in ROWS}


def test_each_service_has_30_lines_at_most() -> None:
    """Less than that would make nobody write one."""
    for row in ROWS:
        file = ROOT / f"validation/gallery/{row.module.replace('.', '/')}.py"
        assert len(file.read_text("utf-8").splitlines()) <= 30, file


@pytest.mark.slow
@pytest.mark.parametrize("row", [ROWS[9], ROWS[13]], ids=lambda row: row.module)
def test_runs_of_a_library_are_the_same_elsewhere(row: Row) -> None:
    """The first library has an HTTP client, and the second has threads, `select` and an ensemble."""
    same_elsewhere(row, range(2))


@pytest.mark.soak
@pytest.mark.parametrize("row", ROWS, ids=lambda row: row.module)
def test_runs_of_every_library_are_the_same_elsewhere(row: Row) -> None:
    same_elsewhere(row, range(2, 4))


@pytest.mark.slow
def test_the_kubernetes_classes_that_a_service_uses_are_imported_before_its_runs() -> None:
    """`LeaseLock` uses `client.CoordinationV1Api`, which the client would import only when it is called."""
    leadersim.run(scenario(ROWS[9], FAULT) | {"duration": "1s", "faults": []})
    server = fork_server._servers[os.getpid(), f"validation.gallery.{ROWS[9].module}", os.getcwd()]
    imported = {Path(file).name for file in server._modified_ns}

    assert "coordination_v1_api.py" in imported
    assert "batch_v1_api.py" not in imported


@pytest.mark.slow
def test_looking_at_the_clock_ends_the_split_brain_of_the_kubernetes_clients() -> None:
    """The library's example keeps leading when it is cut off. With the check, only one write is stale."""
    example, checked = (leadersim.run(scenario(row, FAULT) | SHORT) for row in ROWS[8:10])

    assert example.metrics["split_brain_time"]
    assert (checked.metrics["split_brain_time"], checked.metrics["stale_writes"]) == (0, 1)


@pytest.mark.slow
@pytest.mark.parametrize("row", [ROWS[9], ROWS[11]], ids=lambda row: row.module)
def test_a_pause_during_a_renewal_does_not_extend_a_kubernetes_lease(row: Row) -> None:
    """The leader reads the reply after the pause, when its successor is already leading."""
    renewal = {"event": "request_sent", "request": "PUT", "nth": 2}
    run = leadersim.run(scenario(row, {"when": renewal, "pause": "that node", "for": "30s"}, duration_s=45))

    assert len(run.leaderships) >= 2
    assert run.metrics["split_brain_time"] == 0


@pytest.mark.soak
def test_the_partition_is_short_enough_to_show_a_late_write() -> None:
    """A longer partition would make the table suggest that a clock check prevents stale writes."""
    assert "stale write" in cell(ROWS[1], FAULTS["partitioned for 40 s"], [5], observed_s=60)


@pytest.mark.slow
@pytest.mark.parametrize("row", ROWS[8:12], ids=lambda row: row.module)
def test_a_restarted_kubernetes_leader_waits_for_its_old_lease(row: Row) -> None:
    """The upstream examples take a new identity at each start, so the restart does not end the outage.

    The last renewal is at most one retry period (5 s) old when the leader is killed. A standby sees it at
    most one period later, waits for the lease (17 s), and takes over at most one period after that.
    """
    run = leadersim.run(scenario(row, FAULTS["killed"] | {"at": "12s"}, duration_s=45))

    assert 17 - 5 <= (run.metrics["failover_time"] or 0) <= 5 + 17 + 5


@pytest.mark.slow
def test_a_cell_does_not_show_the_length_of_the_run() -> None:
    """The example of kazoo never stops an old leader, so its stale writes grow with the length of the run."""
    short, long = (cell(ROWS[12], FAULTS["paused for 30 s"], [10], observed_s) for observed_s in (40, 50))

    assert short == long
    assert "stale writes until the run ends" in short


@pytest.mark.slow
def test_a_cell_does_not_show_the_length_of_the_fault() -> None:
    """A Redis lock without a timeout stays with a paused holder for as long as the pause lasts."""
    assert cell(ROWS[0], FAULTS["paused for 30 s"], [10], observed_s=40) == "until the old leader is back"


@pytest.mark.slow
def test_several_fault_times_find_the_worst_case_of_a_lock_that_is_not_renewed() -> None:
    """If the holder dies just after acquiring pottery's lock, nobody leads until it expires after 10 s.

    Standbys try once a second, and the fault times sample a cycle of about 8 s, hence the margin of 2 s.
    """
    shown = cell(ROWS[6], FAULTS["killed"], range(2, 10, 2), observed_s=15)

    assert float(shown.removesuffix(" s")) == pytest.approx(10, abs=2)
