"""No command reassures the user about a cluster that has not recovered."""

import re
from pathlib import Path

import pytest

import leadersim
from leadersim._cli.output.console import Exit
from tests.support import screens
from tests.support.files import write_scenario
from tests.support.result_cases import THREE, case, explained_code
from tests.support.screens import command, durations

pytestmark = pytest.mark.slow


@pytest.mark.usefixtures("hasty")
def test_a_cluster_that_never_recovers_has_no_failover_time() -> None:
    """All contenders crash between 20 s and 25 s of 60 s. That allows no leader, so it is inconclusive."""
    file = case("a1-never-back")
    swept = command("run", file, "--seeds", 10)
    compared = command("compare", file, "--protocol", ",".join(THREE), "--seeds", 2)

    for screen in (swept, compared):
        assert "not-recovered" in screen.codes
        assert not re.search(f"back in|{screens.REASSURANCE}", screen.text)
    assert explained_code(file) == "not-recovered"
    assert swept.code is Exit.INCONCLUSIVE
    assert durations(swept.text, censored=True)
    assert compared.code is Exit.INCONCLUSIVE
    for protocol in THREE:
        metrics = command("run", file, "--protocol", protocol, "--seed", 1, "--json").json["metrics"]
        assert metrics["failover_time"] is None
        assert 35 <= metrics["downtime"] <= 40


def test_no_varied_value_passes_if_no_run_recovers() -> None:
    """No run recovers, so neither lease duration passes."""
    screen = command("compare", case("a2-varied-never-back"), "--vary", "protocol.lease_duration=15s,30s")

    assert "PASSED" not in screen.out
    assert "not-recovered" in screen.codes
    assert screen.code is not Exit.PASS


@pytest.mark.usefixtures("hasty")
def test_a_run_that_never_elects_a_leader_fails() -> None:
    """Votes take longer than the election timeout. No fault prevents a leader, so the run fails."""
    file = case("a3-never-a-leader")
    once, swept = command("run", file), command("run", file, "--seeds", 2)

    assert explained_code(file) in ("no-leader", "recovery-overdue")
    for screen in (once, swept):
        assert screen.codes & {"no-leader", "recovery-overdue"}
        assert not re.search(screens.REASSURANCE, screen.text)
    assert once.code is swept.code is Exit.FAIL


def test_clients_that_are_not_served_decide_a_comparison(tmp_path: Path) -> None:
    """The holder keeps its lease without them, but they are without a leader for 15 of the 20 s."""
    file = write_scenario(
        tmp_path,
        "duration: 20s\nprotocol: lock-server\nworkload: {name: database-primary, rate: 5/s}\n"
        "faults: [{at: 5s, isolate: clients}]",
    )
    compared = command("compare", file, "--protocol", "lock-server,kubernetes", "--seeds", 2)

    assert leadersim.run(file).metrics["downtime"] == 15
    assert "not-recovered" in command("run", file).codes
    assert compared.code is Exit.INCONCLUSIVE


@pytest.mark.parametrize(
    ("fault", "reason"),
    [
        ("{at: 25s, crash: servers}", "not-recovered"),
        ("{at: 5s, pause: leader, for: 1min}", "split-brain"),
        ("{at: 5s, pause: leader, for: 1h}", "ended-too-early"),
        ("{at: 5s, crash: leader}", None),
    ],
)
def test_a_scenario_that_ends_before_its_faults_have_played_out(
    tmp_path: Path, fault: str, reason: str | None
) -> None:
    """The lease outlasts the duration, or its old holder has yet to resume. A dead one is harmless."""
    summary = leadersim.run(
        write_scenario(tmp_path, f"duration: 30s\nprotocol: kubernetes\nfaults: [{fault}]")
    )._summary

    assert (summary.main_finding and summary.main_finding.code) == reason
    assert summary.ok == (reason is None)


def test_every_fault_that_may_have_prevented_the_recovery_is_named(tmp_path: Path) -> None:
    """The pause began the outage, but the crash is why it did not end."""
    faults = "[{at: 2s, pause: leader, for: 100ms}, {at: 2050ms, crash: contenders}]"
    screen = command("run", write_scenario(tmp_path, f"duration: 3s\nprotocol: raft\nfaults: {faults}"))

    assert "paused" in screen.text
    assert "crashed" in screen.text
