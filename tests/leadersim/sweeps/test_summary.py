"""What the runs of a configuration come to: means, losses by fault, and damage."""

from __future__ import annotations

from leadersim.sweeps.grid import Configuration
from leadersim.sweeps.store import COLUMNS, Row, crashed
from leadersim.sweeps.summary import Summary

CELL = Configuration("toy", "raft", {"network.loss": "5%"}, "toy.yaml", ("--set", "network.loss=5%"), b"", "")


def run_of(**values: object) -> Row:
    """Return a row of a run in which nothing was counted but what is given."""
    usual: dict[str, object] = {name: 0 for name in COLUMNS["runs"]} | {
        "verdict": "pass", "reason": "", "error": "", "availability": None
    }  # fmt: skip
    return usual | values


def lost(seed: int, duration_s: float, **values: object) -> Row:
    """Return a row of a loss after the first fault."""
    usual = {"seed": seed, "duration_s": duration_s, "planned": False, "fault": 0, "cause": "crash"}
    return usual | {"new_leader": "n2"} | values


def test_impact_has_means_losses_and_damage() -> None:
    """Two passes, one failure, one crash; means are over what had something to measure."""
    found = Summary(CELL)
    found.add(
        {
            "runs": [
                run_of(seed=1, downtime=1.0, stale_writes=3),
                run_of(seed=2, downtime=2.0, stale_writes=0),
                run_of(seed=3, downtime=None, verdict="fail", reason="too slow"),
                *crashed(4, "Traceback\nZeroDivisionError: a bug\n")["runs"],
            ],
            "failovers": [
                lost(1, 0.1),
                lost(2, 0.2),
                lost(2, 0.4, new_leader=None),
                lost(3, 0.3, planned=True),
            ],
        }
    )
    told = found.as_dict()

    assert told["verdicts"] == {"pass": 2, "fail": 1, "inconclusive": 0, "crashed": 1}
    assert told["means"]["downtime"] == {"value": 1.5, "interval": [None, None]}
    assert told["runs_with"]["stale_writes"] == 1
    assert [(each["planned"], each["median"]["value"], each["worst"]) for each in told["failovers"]] == [
        (False, 0.2, 0.4),
        (True, 0.3, 0.3),
    ]
    assert [(each["runs"], each["not_recovered"]) for each in told["failovers"]] == [(2, 1), (1, 0)]
    assert [(bad["seed"], bad["verdict"]) for bad in told["not_passed"]] == [(3, "fail"), (4, "crashed")]
    assert told["not_passed"][0]["replay"] == "leadersim run toy.yaml --seed 3 --set network.loss=5%"


def test_cell_without_a_leader_before_the_faults_cannot_be_compared() -> None:
    """One run in twenty may be so by bad luck."""
    lucky, unfit = Summary(CELL), Summary(CELL)
    early = "detail.early_faults"
    lucky.add({"runs": [run_of(seed=seed, downtime=1.0, **{early: int(seed == 0)}) for seed in range(20)]})
    unfit.add({"runs": [run_of(seed=seed, downtime=1.0, **{early: int(seed < 2)}) for seed in range(20)]})

    assert (lucky.is_comparable, unfit.is_comparable) == (True, False)
