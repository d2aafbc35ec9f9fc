"""No severity in the catalogue of findings can change an exit code."""

from dataclasses import replace
from pathlib import Path

import pytest

from analysis.render import Finding, Severity
from analysis.render.catalogue import catalogue
from leadersim._addons import check
from leadersim._addons.check.election import VERDICT_OF_RULE
from leadersim._cli import status

CRASH = "duration: 6s\nprotocol: raft\nfaults: [{at: 1s, crash: %s}]\n"
COMMANDS = {
    "run crash.yaml": 0,
    "run crash.yaml --set expect.leader_changes=0": 1,
    "run crash.yaml server.yaml --protocol raft": 3,
    "run crash.yaml server.yaml --protocol raft --seeds 2 --jobs 1": 3,
    "compare crash.yaml --protocol raft,etcd --seeds 2 --jobs 1": 0,
    "compare crash.yaml --protocol raft,etcd --vary timeout=500ms,2s --seeds 2 --jobs 1": 3,
    "check zoo.cfg": 1,
}


@pytest.mark.parametrize("severity", [Severity.UNSAFE, Severity.INCONCLUSIVE, Severity.DETAIL])
def test_exit_codes(severity: Severity, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    for code, entry in catalogue().items():
        monkeypatch.setitem(catalogue(), code, replace(entry, severity=severity))
    monkeypatch.chdir(tmp_path)
    Path("crash.yaml").write_text(CRASH % "leader")
    Path("server.yaml").write_text((CRASH % "s1").replace("raft", "lease"))
    Path("zoo.cfg").write_text("tickTime=2000\ndataDir=/d\nserver.1=a:2888:3888\nserver.2=b:2888:3888\n")
    assert {line: status(line.split()) for line in COMMANDS} == COMMANDS


def test_the_severities_of_check_describe_its_rules() -> None:
    source = "".join(path.read_text() for path in Path(check.__file__).parent.rglob("*.py"))
    for code in catalogue():
        if f'"{code}"' in source:
            assert Finding(code).verdict == VERDICT_OF_RULE.get(code, "pass"), code
