"""The verdict of simulated runs is the same in every way to run them, and several seeds combine to one."""

from pathlib import Path

import pytest

import leadersim
from leadersim._cli.program import status
from tests.support.lease_lines import BUSY, FENCED, IDLE, PAUSE, RAFT
from tests.support.short_scenarios import lease_scenario, write_lease_scenario

EXIT_CODES = {"pass": 0, "unsafe_as_expected": 0, "fail": 1, "inconclusive": 3}


CASES = {
    "a pause that ends in the extension": ("fail", BUSY, "faults: [{at: 5s..7s, pause: leader, for: 30s}]"),
    "a pause of an hour": ("inconclusive", BUSY, "faults: [{at: 5s, pause: leader, for: 1h}]"),
    "a pause between two writes": ("inconclusive", IDLE, PAUSE),
    "a pause with fencing": ("pass", FENCED, PAUSE),
    "a pause shorter than the lease": ("pass", IDLE, "faults: [{at: 5s, pause: leader, for: 1s}]"),
    "random pauses with fencing": ("pass", FENCED, "faults: [{rate: 20/min, pause: leader, for: 6s}]"),
    "an isolation that ends in the extension": (
        "fail",
        BUSY,
        "faults: [{at: 5s, isolate: leader, for: 30s}]",
    ),
    "a partition of no link in use": ("inconclusive", BUSY, "faults: [{at: 5s, partition: [n1, n2]}]"),
}


@pytest.mark.parametrize("case", CASES)
def test_every_way_to_run_gives_one_verdict_even_if_the_default_is_stated(case: str, tmp_path: Path) -> None:
    expected, *lines = CASES[case]
    path = write_lease_scenario(tmp_path, *lines)
    result = leadersim.run(path, seed=0)
    result.write(tmp_path / "saved")
    sweep = leadersim.sweep(path, seeds=1, jobs=1)

    assert {result.status, sweep.status, *sweep.runs["verdict"]} == {expected}
    assert leadersim.read(tmp_path / "saved").checks.equals(result.checks)
    assert sweep.checks[result.checks.columns].equals(result.checks)
    assert list(result.as_dict()["checks"][0]) == list(result.checks.columns)
    assert status(["run", path, "--set", "expect.stale_writes=0"]) == EXIT_CODES[expected]
    assert (
        status(["compare", path, "--vary", "nodes=3,4", "--seeds", "1", "--jobs", "1"])
        == EXIT_CODES[expected]
    )


@pytest.mark.parametrize(
    ("expected", "lines"),
    [
        ("pass", ["faults: [{rate: 2/min, crash: leader, for: 1s}]"]),
        (
            "unsafe_as_expected",
            [
                RAFT,
                "faults: [{at: 1s..5s, partition: [leader, others], for: 12s}]",
                IDLE,
                "expect: {stale_writes: '>= 1', split_brain_incidents: '>= 1'}",
            ],
        ),
    ],
)
def test_one_seed_shows_a_random_fault_or_demanded_harm(
    expected: str, lines: list[str], tmp_path: Path
) -> None:
    path = write_lease_scenario(tmp_path, *lines)
    sweep = leadersim.sweep(path, seeds=8, jobs=1)

    assert set(sweep.runs["verdict"]) > {expected}
    assert (sweep.status, sweep._summaries[0].not_passed) == (expected, [])
    assert status(["run", path, "--seeds", "8", "--jobs", "1"]) == 0


def test_a_harmless_seed_cancels_no_unknown_one() -> None:
    sweep = leadersim.sweep(
        lease_scenario(IDLE, "faults: [{rate: 6/min, pause: n1, for: 6s}]"), seeds=8, jobs=1
    )

    assert set(sweep.runs["verdict"]) == {"pass", "inconclusive"}
    assert sweep.status == "inconclusive"
