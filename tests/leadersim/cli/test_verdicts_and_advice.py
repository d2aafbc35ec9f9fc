"""Verdicts and advice that once reassured a reader wrongly."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

import leadersim
from leadersim._cli import status
from leadersim._cli.output.console import Exit
from tests.support.short_scenarios import list_codes

LEASE = {"name": "kubernetes", "nodes": 2, "lease_duration": "15s", "renew_deadline": "4s"}
CRASH = {"duration": "30s", "protocol": LEASE, "faults": [{"at": "5s", "crash": "leader"}]}
RAFT = {
    "duration": "2s",
    "protocol": {"name": "raft", "nodes": 3},
    "faults": [{"at": "1s", "crash": "leader"}],
}
SPLIT = {
    "duration": "3s",
    "protocol": {"name": "bully", "nodes": 3},
    "faults": [{"at": "1s", "isolate": "leader", "for": "1500ms"}],
}


def written(folder: Path, name: str, values: dict[str, Any]) -> str:
    path = folder / f"{name}.yaml"
    path.write_text(json.dumps(values))
    return str(path)


def test_timers_that_allow_split_brain_get_a_warning_although_no_run_has_any() -> None:
    """A leader acts for renew_deadline + retry_period = 6 s, and a lease of 5 s may be taken before that."""
    compared = leadersim.compare(CRASH, vary={"protocol.lease_duration": ["5s", "15s"]}, seeds=2, jobs=1)

    short, long = (summary.as_dict() for summary in compared.summaries)
    assert short["status"] == "pass"
    assert short["findings"][0]["code"] == "stale-leader-after-partition"
    assert "warning" not in [finding["severity"] for finding in long["findings"]]


@pytest.mark.parametrize(
    "protocol",
    [
        "zk-naive-create",
        "etcd-naive-blind-put",
        {"name": "raft", "reads": "unsafe_lease", "check_quorum": True},
    ],
)
def test_what_is_known_to_be_unsafe_has_a_warning_even_without_faults(protocol: Any) -> None:
    assert "unsafe-settings" in list_codes(leadersim.run({"duration": "100ms", "protocol": protocol}))


@pytest.mark.parametrize(("fenced", "warns"), [(False, True), (True, False)])
def test_a_harmless_pause_warns_unless_the_store_is_fenced(fenced: bool, warns: bool) -> None:
    scenario = {
        "duration": "3s",
        "protocol": {"name": "lock-server", "ttl": "3s"},
        "workload": {"name": "external-store", "fenced": fenced},
        "faults": [{"at": "1s", "pause": "leader", "for": "100ms"}],
    }
    result = leadersim.run(scenario)

    assert result.verdict.status == "pass"
    assert ("safety-not-guaranteed" in list_codes(result)) == warns


def test_a_run_without_invariants_says_so() -> None:
    assert "invariants-not-checked" in list_codes(leadersim.run(RAFT, trace="off"))


def test_a_limit_on_a_percentile_does_not_allow_the_harm() -> None:
    sweep = leadersim.sweep(SPLIT | {"expect": {"split_brain_time.p50": "< 10s"}}, seeds=2, jobs=1)

    assert sweep.summary.status == "fail"
    assert sweep.checks["reason"][0] == "split-brain"


def test_more_runs_are_not_advised_for_a_time_that_no_run_has() -> None:
    sweep = leadersim.sweep(RAFT | {"expect": {"handover_time.p90": "< 1s"}}, seeds=2, jobs=1)

    assert sweep.checks["reason"][0] == "nothing-to-time"


def test_the_finding_that_fails_a_sweep_is_not_crowded_out() -> None:
    """Three scenarios expect their split brain. That of the fourth is not expected."""
    scenarios = [
        SPLIT | {"name": f"s{ms}", "faults": [{"at": "1s", "isolate": "leader", "for": f"{ms}ms"}]}
        for ms in (1000, 1200, 1400, 1600)
    ]
    for scenario in scenarios[:3]:
        scenario["expect"] = {"split_brain_incidents": ">= 1"}

    conclusion = leadersim.sweep(scenarios, seeds=1, jobs=1).summary._answer().conclusion

    assert conclusion is not None
    assert conclusion.text.startswith("s1600 had unfenced split brain. s1000, s1200 and s1400 had")


@pytest.mark.slow
@pytest.mark.usefixtures("hasty")
def test_markdown_is_written_by_explain(tmp_path: Path) -> None:
    path = written(tmp_path, "raft", RAFT)

    status(["explain", path, "--jobs", "1", "-o", str(tmp_path / "answer.md")])

    assert (tmp_path / "answer.md").read_text().startswith("## raft")


def test_the_output_of_json_is_not_taken_for_a_scenario(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "result.txt").write_text(json.dumps(leadersim.run(RAFT).as_dict()))

    assert status(["run", str(tmp_path / "result.txt")]) == Exit.BAD_INPUT
    assert "is the output of --json" in capsys.readouterr().err


def test_the_events_say_when_an_isolated_leader_gave_up() -> None:
    """The leader renews every 2 s, and gives up 4 s after its first failed attempt began."""
    result = leadersim.run(CRASH | {"faults": [{"at": "5s", "isolate": "leader", "for": "20s"}]})
    went_on_s = result.leaderships["end"][0] - 5

    assert 4 <= went_on_s <= 6.1
    assert f"stopped leading after {went_on_s:.1f} s" in " ".join(result.as_markdown().split())


@pytest.mark.slow
@pytest.mark.usefixtures("few_reruns")
def test_explain_is_not_misled_by_the_phase_of_a_fixed_time() -> None:
    """A pause of 2 s cannot end a lease of 10 s. It only moves the leader's later writes in time."""
    scenario = {
        "duration": "90s",
        "protocol": {"name": "etcd", "nodes": 2, "ttl": "10s"},
        "workload": {"name": "external-store", "rate": "2/s", "work": "300ms"},
        "faults": [
            {"at": "20s", "pause": "leader", "for": "2s"},
            {"at": "50s", "pause": "leader", "for": "30s"},
        ],
    }
    explanation = leadersim.explain(scenario)

    assert explanation.faults["necessary"].tolist() == [False, True]
    # A session survives two thirds of its TTL, so 40 s are too short for the pause of 30 s.
    assert explanation.as_dict()["stopgaps"][0]["set"] == ["protocol.ttl=1min"]
    assert explanation.mitigations == ["workload.fenced=true"]


@pytest.mark.slow
def test_explain_advises_more_members_against_a_lost_quorum() -> None:
    faults = [{"at": "1s", "crash": node, "restart_after": "2s"} for node in ("n1", "n2")]

    assert leadersim.explain(RAFT | {"duration": "4s", "faults": faults}).mitigations[0] == "protocol.nodes=5"
