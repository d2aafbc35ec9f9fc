"""Every finding of a configuration under `run` appears under compare and pytest."""

import json
import xml.etree.ElementTree as ET
from pathlib import Path
from typing import Any

import pytest

from leadersim import read, report, run, sweep
from tests.support.nested_pytest import pytest_in
from tests.support.program import leadersim
from tests.support.screens import visible

WRITES = "workload: {name: database-primary, rate: 5/s}\n"
CASES = {
    # The protocol -> the rest of a scenario, and a finding that it must have.
    "redis-sentinel": (
        "duration: 20s\nnetwork: {latency: 1ms}\nfaults: [{at: 5s, power_off: leader}]\n" + WRITES,
        "asynchronous-replication",
    ),
    "kubernetes": ("duration: 50s\nfaults: [{at: 5s, pause: leader, for: 30s}]\n" + WRITES, "stale-write"),
    "etcd": (
        "duration: 10s\nnetwork: {loss: 5%}\nfaults: [{at: 5s, slow: leader, factor: 2x, for: 1s}]\n",
        "model-limit",
    ),
}
LOSSY = {"duration": "5s", "protocol": "etcd", "network": {"loss": "5%"}}


def identities(findings: list[dict[str, Any]]) -> set[str]:
    """Return what tells findings apart, whatever their place."""
    return {json.dumps([each["code"], each["fields"]]) for each in findings}


@pytest.mark.slow
@pytest.mark.parametrize("protocol", CASES)
def test_no_command_drops_a_finding(protocol: str, tmp_path: Path) -> None:
    """The findings include a deviation, harm, and notices of both severities."""
    text, code = CASES[protocol]
    (tmp_path / "it.yaml").write_text(f"warm_up: 0s\nprotocol: {protocol}\n{text}")
    (tmp_path / "pytest.ini").write_text("[pytest]\n")

    def printed(*arguments: str) -> Any:
        return json.loads(leadersim(*arguments, "--jobs=1", "--json", folder=tmp_path).stdout)

    under_run = printed("run", "it.yaml", "--seeds=2")["findings"]
    others = [
        printed("compare", "it.yaml", "--seeds=2", f"--protocol=raft,{protocol}"),
        printed("compare", "it.yaml", "--seeds=2", "--vary=client_timeout=1s,2s"),
    ]
    pytest_in(tmp_path, "--seeds=0..0", "--junitxml=out.xml", "-o", "junit_family=xunit1")
    properties = {
        each.get("name"): each.get("value") for each in ET.parse(tmp_path / "out.xml").iter("property")
    }
    of_one_run = printed("run", "it.yaml", "--seed=0")["summary"]["findings"]

    assert code in [each["code"] for each in under_run]
    for other in others:
        assert identities(under_run) <= identities(other["findings"])
    assert str(properties["findings"]).split() == [each["code"] for each in of_one_run]


def test_a_deviation_of_the_model_is_shown_only_where_it_applies(tmp_path: Path) -> None:
    """Datagrams instead of TCP matter under packet loss. The traits of clientv3 need --verbose."""
    (tmp_path / "it.yaml").write_text(json.dumps(LOSSY))

    def shown(*flags: str) -> tuple[bool, bool, str]:
        done = leadersim("run", "it.yaml", *flags, folder=tmp_path)
        return "datagrams" in done.stdout, "clientv3" in done.stdout, done.stderr

    assert shown() == (True, False, "")
    assert shown("--set=network.loss=0%") == (False, False, "")
    assert shown("--verbose") == (True, True, "")
    assert shown("--dry-run") == (False, True, "")


@pytest.mark.slow
def test_notices_are_saved_and_reach_the_page(tmp_path: Path) -> None:
    """Reading a directory does not load its scenario."""
    run(LOSSY).write(tmp_path / "one")
    sweep(LOSSY, seeds=2, jobs=1, out=tmp_path / "many")

    for folder in (tmp_path / "one", tmp_path / "many"):
        assert {"model-limit", "model-remark"} <= {finding.code for finding in read(folder).findings}
        assert "datagrams" in visible(report(folder))
