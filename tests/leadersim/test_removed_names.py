"""A name that version 7.0 removed gives an error that says so."""

from __future__ import annotations

import pytest

import leadersim.testing
from leadersim._cli import status
from leadersim.errors import ScenarioError


@pytest.mark.parametrize(
    ("module", "name"),
    [
        ("config", "Redlock"),
        ("config", "Shedlock"),
        ("protocol", "Gather"),
        ("protocol", "IndependentServers"),
        ("testing", "Bench"),
        ("testing", "Envelope"),
    ],
)
def test_importing_a_removed_name_says_that_it_was_removed(module: str, name: str) -> None:
    with pytest.raises(ImportError, match=rf"leadersim\.{module}\.{name} was removed in version 7\.0"):
        exec(f"from leadersim.{module} import {name}")


def test_a_name_that_never_existed_is_an_ordinary_missing_attribute() -> None:
    assert not hasattr(leadersim.testing, "Benchmark")


@pytest.mark.parametrize("setting", ["replicas", "synchronous", "replication_delay", "promote_after"])
def test_a_setting_of_the_standby_database_is_refused_as_removed(setting: str) -> None:
    with pytest.raises(ScenarioError, match=r"version 7\.0 removed the standby"):
        leadersim.load({"duration": "10s", "protocol": {"name": "lease", setting: 1}})


@pytest.mark.parametrize(
    ("protocol", "setting", "advice"),
    [
        ("raft", "tick", "`etcd-cluster`"),
        ("raft", "polled_contact", "`hashicorp-raft`"),
        ("raft", "idle_timeout", "`pysyncobj`"),
        ("raft", "candidate_timeout", "override `election_timeout`"),
        ("etcd", "check_quorum", "Delete this key"),
    ],
)
def test_a_hidden_setting_of_raft_is_refused_with_its_replacement(
    protocol: str, setting: str, advice: str
) -> None:
    with pytest.raises(ScenarioError, match=rf"version 7\.0 .*{advice}"):
        leadersim.load({"duration": "10s", "protocol": {"name": protocol, setting: 1}})


@pytest.mark.parametrize("protocol", ["redlock", "ShedLock"])
@pytest.mark.parametrize("command", ["run leader-crash --protocol", "fuzz", "show"])
def test_a_removed_protocol_is_refused_with_exit_code_2(
    command: str, protocol: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert status([*command.split(), protocol]) == 2
    assert "7.0 removed the protocol" in " ".join(capsys.readouterr().err.split())


@pytest.mark.parametrize(
    "arguments",
    [
        "redlock-restart",
        "leases/shedlock-long-job",
        "04-lease --set replicas=1",
        "04-lease --set accept=no-fencing-token",
        "leader-crash-stop --protocol consul-cluster --set accept=no-back-off",
    ],
)
def test_a_removed_example_or_option_is_not_mistaken_for_a_typo(
    arguments: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert status(["run", *arguments.split()]) == 2
    assert "version 7.0 removed" in " ".join(capsys.readouterr().err.split())


@pytest.mark.parametrize(
    ("name", "advice"),
    [
        ("availability.max", "did you mean 'availability'"),
        ("max_downtime", "did you mean 'downtime'"),
        ("no_leader_share.p90", "7.0; use 'availability'"),
        ("gaps.effective.longest", "7.0; use 'outages'"),
    ],
)
def test_a_removed_metric_or_suffix_is_refused_with_its_replacement(name: str, advice: str) -> None:
    with pytest.raises(ScenarioError, match=advice):
        leadersim.load({"duration": "10s", "protocol": "raft", "expect": {name: 0}})


def test_the_metrics_of_a_run_refuse_the_suffix_max_with_its_replacement() -> None:
    metrics = leadersim.run({"duration": "1s", "protocol": "raft"}).metrics

    with pytest.raises(KeyError, match=r"7\.0; use 'failover_time'"):
        metrics["failover_time.max"]


def test_the_summaries_of_results_are_refused_with_their_replacement() -> None:
    scenario = {"duration": "1s", "protocol": "raft"}
    sweep = leadersim.sweep(scenario, seeds=1, jobs=1)
    removed = [(sweep, "summary"), (sweep, "summaries"), (sweep.result(), "summary")]

    for owner, name in removed:
        with pytest.raises(AttributeError, match=r"removed in version 7\.0\. \w"):
            getattr(owner, name)
    for name in ("Summary", "Comparison", "Distribution"):
        with pytest.raises(ImportError, match=r"removed in version 7\.0\. \w"):
            exec(f"from leadersim import {name}")
