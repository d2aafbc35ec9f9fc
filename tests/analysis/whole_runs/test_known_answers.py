"""Scenarios with overlapping faults or steady harm get the answer that the head of each file derives."""

import pytest

import leadersim
from analysis.summary.events import events
from tests.support.result_cases import FOLDER
from tests.support.screens import command

VERDICTS = FOLDER / "verdicts"
ANSWERS = [  # the file, its number of seeds, its verdict, and the check that decides it
    ("blip-before-handover", 4, "inconclusive", "failover_time"),
    ("deploy-with-rare-job", 6, "pass", None),
    ("drain-explained", 3, "fail", "failover_time"),
    ("guard-early-and-late", 6, "fail", "availability"),
    ("guard-lucky-end", 6, "fail", "not_recovered"),
    ("guard-two-losses", 3, "fail", "downtime"),
    ("hang-then-kill", 20, "fail", "failover_time"),
    ("random-misses-leader", 10, "fail", "failover_time"),
    ("rare-requests", 20, "pass", None),
    ("replayed-incident", 10, "pass", None),
    ("shared-timing-ample", 20, "pass", None),
    ("shared-timing", 20, "inconclusive", "failover_time"),
    ("slow-handover", 4, "fail", "failover_time"),
    ("slow-holder", 2, "pass", None),
    ("stall-then-crash", 6, "fail", "failover_time"),
    ("steady-elections", 6, "fail", "leader_changes"),
    ("steady-loss-long", 4, "pass", None),
    ("steady-loss-longest", 2, "pass", None),
    ("steady-loss-short", 2, "pass", None),
    ("store-down-then-crash", 4, "fail", "failover_time"),
    ("two-losses-and-background", 3, "fail", "downtime"),
    ("work-cancelled", 10, "fail", "stale_writes"),
    ("work-outlasts-the-run", 3, "fail", "stale_writes"),
]


@pytest.mark.parametrize(("name", "seeds", "status", "check"), ANSWERS, ids=[each[0] for each in ANSWERS])
def test_scenario_gets_the_verdict_in_its_head(name: str, seeds: int, status: str, check: str | None) -> None:
    sweep = leadersim.sweep(VERDICTS / f"{name}.yaml", seeds=seeds, jobs=1)
    unmet = sweep.checks.query("outcome != 'ok'")["name"]
    if status == "fail":  # the seeds that met the limit may have failed it at another phase
        unmet = unmet[unmet != "phase"]

    assert sweep.status == status
    assert list(unmet) == ([check] if check else [])


def test_leader_that_hangs_and_is_killed_has_failed_when_it_hung() -> None:
    (change,) = leadersim.run(VERDICTS / "hang-then-kill.yaml").leader_changes.to_dict("records")

    assert (change["onset"], change["cause"]) == (10, "crash")


def test_outage_is_told_with_the_fault_that_began_it() -> None:
    pause, crash = events(leadersim.run(VERDICTS / "hang-then-kill.yaml").metrics.facts)

    assert pause.effects
    assert not crash.effects


def test_crash_that_has_ended_is_not_blamed_for_a_later_election() -> None:
    """The crash ends at 14 s, and the partition at 15 s. The leader's last contact lies between them."""
    (change,) = leadersim.run(VERDICTS / "ended-fault-blamed.yaml", seed=7).leader_changes.to_dict("records")

    assert change["cause"] == "partition"
    assert change["election_time"] == pytest.approx(0.5, abs=0.05)


def test_explain_does_not_blame_a_deploy_that_the_scenario_allows() -> None:
    deploy, crash = command("explain", VERDICTS / "drain-explained.yaml", "--json").json["faults"]

    assert not deploy["necessary"]
    assert crash["necessary"]
