"""Choosing a timeout: one protocol with several values, and the leaders that each of them loses."""

import re
import sys
from pathlib import Path

import pytest

import leadersim
from leadersim._cli import status
from leadersim._cli.output.console import Exit
from tests.support.result_cases import case
from tests.support.screens import command

SCENARIO = """\
warm_up: auto
duration: 300s
protocol: {name: kubernetes, nodes: 2, timeout: 15s}
faults:
  - {at: 10s, pause: servers, for: 30s}
  - {at: 150s, crash: leader}
"""


@pytest.fixture
def path(tmp_path: Path) -> str:
    """Return a scenario in which the API server hangs for 30 s, and the leader crashes later."""
    (tmp_path / "timers.yaml").write_text(SCENARIO)
    return str(tmp_path / "timers.yaml")


@pytest.mark.slow
@pytest.mark.parametrize("command", ["compare", "compare --protocol kubernetes", "run"])
def test_a_narrow_table_shows_the_lost_leaders(
    command: str, path: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """The crash costs one leader, and the hang another unless the leader keeps trying for 30 s.

    It gives up a renew deadline after its next attempt, which is due within a retry period. That is after
    10 to 12 s with a timeout of 15 s, 26.7 to 32 s with 40 s, and 40 to 48 s with 60 s.
    """
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setenv("NO_COLOR", "1")
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)

    assert status([*command.split(), path, "--seeds=20", "--jobs=1", "--vary=timeout=15s,40s,60s"]) == 0

    lost = dict(re.findall(r"(?m)^  (\d+s) .* (\S+)$", capsys.readouterr().out))
    assert (lost["15s"], lost["60s"]) == ("2", "1")
    assert 1 < float(lost["40s"]) < 2


def test_a_limit_on_lost_leaders_fails_the_short_timeout(path: str) -> None:
    limit = ["expect.leadership_lost=1"]
    sweep = leadersim.compare(path, vary={"timeout": ["15s", "60s"]}, overrides=limit, seeds=2, jobs=1)

    assert sweep.configurations["verdict"].tolist() == ["fail", "pass"]
    assert sweep.status == "fail"


def test_the_timeout_that_survives_the_hang_has_the_longer_failover(path: str) -> None:
    """A successor waits for the lease, which was renewed at most a retry period before the crash."""
    changes = leadersim.compare(path, vary={"timeout": ["15s", "60s"]}, seeds=2, jobs=1).leader_changes
    elections = changes.query("cause == 'crash'").groupby("timeout")["election_time"]

    assert elections.max()[15] < 60 - 8 <= elections.min()[60]


def test_a_timeout_that_the_protocol_refuses_is_left_out(path: str) -> None:
    """Consul accepts no session of under 10 s."""
    sweep = leadersim.compare(path, ["consul-lock"], vary={"timeout": ["1s", "30s", "60s"]}, seeds=1, jobs=1)

    refused = [each.fields["vary"] for each in sweep.findings if each.code == "setting-refused"]
    assert refused == [{"timeout": "1s"}]
    assert len(sweep._summaries) == 2


@pytest.mark.parametrize("options", [[], ["--protocol=raft"], ["--vary=network.los=0%"]])
def test_there_must_be_something_to_compare(
    options: list[str], path: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert status(["compare", path, *options]) == 2

    (line,) = capsys.readouterr().err.splitlines()
    assert "--vary" in line


@pytest.mark.slow
def test_compare_refuses_a_setting_without_effect() -> None:
    """The scenario's servers have no lease reads, so they ignore `clock_drift_bound`."""
    values = "protocol.clock_drift_bound=1.1,1.2"
    screen = command("compare", case("varied-without-effect"), "--vary", values, may_refuse=True)

    assert not screen.out
    assert screen.code is Exit.BAD_INPUT
    assert "clock_drift_bound" in screen.text
