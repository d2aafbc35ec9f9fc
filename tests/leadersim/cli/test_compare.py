"""What `leadersim compare` says about the conditions of a scenario, and about unfair comparisons."""

from pathlib import Path

import pytest
import yaml

from leadersim import compare, run, sweep
from tests.support.program import leadersim
from tests.support.verdicts import list_reasons

TOY = "duration: 2s\nprotocol: raft\nfaults: [{at: 1s, crash: leader}]\n"
WARM = {"warm_up": "auto", "duration": "20s", "protocol": {"name": "raft", "nodes": 3, "timeout": "4s"}}
CRASH = {"faults": [{"at": "1s", "crash": "leader"}]}


@pytest.mark.parametrize(
    ("conditions", "status"),
    [
        ("expect: {leader_changes: 1}", "pass"),
        ("expect: {leader_changes: 9}", "fail"),
        ("preconditions: [leader_changes >= 9]", "inconclusive"),
    ],
)
def test_only_an_examples_expectations_of_other_protocols_are_left_out(
    conditions: str, status: str, tmp_path: Path
) -> None:
    (tmp_path / "toy.yaml").write_text(TOY + conditions)
    result = compare([tmp_path / "toy.yaml", "leader-crash-stop"], ["raft", "bully"], seeds=1, jobs=1)

    assert result.status == status
    of_example = result.checks.query("scenario == 'leader-crash-stop'")
    assert of_example.query("kind == 'expect'")["protocol"].tolist() == ["raft"]
    assert of_example.query("kind == 'precondition'")["protocol"].tolist() == ["raft", "bully"]


@pytest.mark.parametrize(
    ("pause", "fenced", "passes"), [("12s", False, False), ("12s", True, True), ("1s", False, True)]
)
def test_a_lease_that_only_timing_spared_is_inconclusive(pause: str, fenced: bool, passes: bool) -> None:
    faults = [{"at": "1s", "pause": "leader", "for": pause}]
    scenario = WARM | {"faults": faults, "workload": {"name": "job-scheduler", "fenced": fenced}}
    result = compare(scenario, ["lease", "raft"], seeds=1, jobs=1)

    assert result._summaries[0].status == ("pass" if passes else "inconclusive")
    if not passes:
        assert "workload.work" in str(result)
        assert "duplicate" in str(result).partition("verdict")[0]  # late jobs must not displace this column


def test_the_fix_of_a_broken_rule_suits_all_protocols() -> None:
    screen = " ".join(str(compare(WARM | CRASH, ["lease", "kubernetes"], seeds=1, jobs=1)).split())
    fix = screen.partition(" Set ")[2].partition(". ")[0]
    mended = compare(WARM | CRASH, ["lease", "kubernetes"], overrides=[fix], seeds=1, jobs=1)

    assert not any(finding.is_broken_rule for summary in mended._summaries for finding in summary.findings)


def test_a_fix_that_no_timeout_gives_is_offered_as_a_further_row() -> None:
    """The scenario states a `request_timeout`, so a longer `timeout` would not raise it."""
    scenario = WARM | {"network": {"latency": "30ms"}}
    impatient = {"name": "lease", "request_timeout": "50ms"}
    screen = " ".join(
        str(compare(scenario | {"protocol": impatient}, ["raft", "lease"], seeds=1, jobs=1)).split()
    )
    row = screen.partition(" add --protocol 'lease-mended=")[2].partition("'")[0]

    mended = compare(scenario, ["raft", yaml.safe_load(row)], seeds=1, jobs=1)

    assert [summary.status for summary in mended._summaries] == ["pass", "pass"]


def test_a_lease_with_a_long_timeout_works_on_a_slow_network() -> None:
    """A round trip of 1 s is as long as the default wait for a reply."""
    scenario = WARM | {"protocol": {"name": "raft", "timeout": "12s"}, "network": {"latency": "500ms"}}

    compared = compare(scenario, ["lease", "lock-server"], seeds=1, jobs=1)

    assert [summary.status for summary in compared._summaries] == ["pass", "pass"]


@pytest.mark.parametrize("command", ["run", "compare"])
def test_one_row_that_fails_decides_the_exit_code(command: str, tmp_path: Path) -> None:
    """Raft elects within a second or so, and the lease lasts 30 s."""
    scenario = {"warm_up": "auto", "duration": "40s", "protocol": "raft", "expect": {"downtime": "< 5s"}}
    (tmp_path / "toy.yaml").write_text(yaml.safe_dump(scenario | CRASH))
    done = leadersim(command, "toy.yaml", "--protocol=lease,raft", "--seeds=2", "--jobs=1", folder=tmp_path)

    assert done.returncode == 1
    assert "FAILED  The runs for lease did not meet the expectation for downtime." in done.stdout


@pytest.mark.parametrize(
    ("fault", "code"),
    [
        ({"at": "1s", "partition": ["leader", "followers"]}, "fault-without-effect"),
        ({"rate": "1/year", "crash": "leader", "for": "1s"}, "fault-missed"),
        ({"at": "1s", "pause": "leader", "for": "1h"}, "ended-too-early"),
    ],
)
def test_what_was_not_tested_is_inconclusive_in_every_command(fault: dict[str, object], code: str) -> None:
    scenario = WARM | {"protocol": {"name": "lease", "timeout": "4s"}, "faults": [fault]}
    once = run(scenario)

    assert (once.status, list_reasons(once.verdict)) == ("inconclusive", (code,))
    # A leader that has yet to resume could still violate a guarantee.
    assert run(scenario | {"expect": "safety"}).ok == (code != "ended-too-early")
    assert sweep(scenario, seeds=2, jobs=1).status == "inconclusive"
    assert compare(scenario, ["raft", "lease"], seeds=1, jobs=1).status == "inconclusive"


def test_the_screen_says_how_each_protocol_is_set_up() -> None:
    """Raft draws its election timeout from one to two times `timeout`."""
    scenario = WARM | {"duration": "1s", "workload": "database-primary"}
    screen = " ".join(str(compare(scenario, ["raft", "lease"], seeds=1, jobs=1)).split())

    assert "raft random, 4s to 8s 2 of 3 nodes its own log" in screen
    assert "lease ttl 4s its one server an unfenced store" in screen


def test_a_random_timeout_is_named_when_the_timeout_is_varied() -> None:
    scenario = WARM | {"duration": "1s"}
    varied = compare(scenario, ["raft", "lease"], vary={"timeout": ["1s", "3s"]}, seeds=1, jobs=1)

    assert "timeout in its first row needs raft random, 1s to 2s" in " ".join(str(varied).split())


@pytest.mark.parametrize(("settings", "is_named"), [({"timeout": "3s"}, True), ({}, False)])
def test_a_comparison_says_that_the_timeout_has_changed_the_tick(
    settings: dict[str, str], is_named: bool
) -> None:
    scenario = {"duration": "1s", "protocol": {"name": "lease", **settings}}
    screen = " ".join(str(compare(scenario, ["lease", "zookeeper"], seeds=1, jobs=1)).split())

    assert ("tick 200ms (default 2s)" in screen) == is_named
    assert ("(default" in screen) == is_named


def test_a_comparison_says_that_the_timeout_has_changed_the_lock_delay() -> None:
    """Consul's default is 15 s, and a failover waits for it."""
    scenario = {"duration": "1s", "protocol": {"name": "lease", "timeout": "10s"}}
    screen = " ".join(str(compare(scenario, ["lease", "consul-lock"], seeds=1, jobs=1)).split())

    assert "lock_delay 10s" in screen
    assert "(default 15s)" in screen


def test_rejected_writes_are_counted_apart_from_split_brain() -> None:
    """On resuming, only the ZooKeeper leader believes that it leads, but both finish their write."""
    workload = {"name": "external-store", "rate": "1/s", "work": "990ms", "fenced": True}
    pause = {"at": "2500ms", "pause": "leader", "for": "10s"}
    scenario = WARM | {"workload": workload, "faults": [pause]}
    screen = " ".join(str(compare(scenario, ["lease", "zookeeper"], seeds=1, jobs=1)).split())

    assert "Split brain occurred in 1 run, and is allowed only because the store is fenced." in screen
    assert "Fencing rejected a former leader's write in 2 runs." in screen


def test_a_warm_up_is_suggested_only_to_a_scenario_without_one() -> None:
    """No node can be elected before the partition heals, which is after the scenario's duration."""
    apart = {"at": "0s", "partition": [["n1"], ["n2"], ["n3"]], "for": "2s"}
    scenario = WARM | {"duration": "1s", "faults": [apart]}

    assert "'warm_up': 'auto'" in str(run(scenario | {"warm_up": "0s"}))
    assert "'warm_up': 'auto'" not in str(run(scenario | {"warm_up": "1s"}))


def test_unequal_numbers_of_nodes_are_named() -> None:
    scenario = WARM | {"protocol": {"name": "lease", "timeout": "4s"}}
    (notice,) = compare(scenario, ["lease", "raft"], seeds=1, jobs=1).notices
    assert "lease 3 and raft 5" in str(notice)


def test_an_error_names_the_protocol_unless_all_have_it(tmp_path: Path) -> None:
    """Only Kubernetes has a lease_duration, and neither has a network with the key los."""
    (tmp_path / "toy.yaml").write_text(TOY)
    changes = ("--set=protocol.lease_duration=20s", "--set=network.los=1%")
    done = leadersim("compare", "toy.yaml", "--protocol=raft,kubernetes", *changes, folder=tmp_path)
    of_raft, of_both = sorted(done.stderr.splitlines(), reverse=True)

    assert "protocol.lease_duration: with raft: " in of_raft
    assert "network.los: unknown key" in of_both


@pytest.mark.parametrize(("pause", "status"), [("12s", "fail"), ("1h", "inconclusive")])
def test_a_paused_raft_does_not_pass_merely_because_no_job_was_due(pause: str, status: str) -> None:
    """It has split brain on waking, or has yet to wake."""
    workload = {"name": "job-scheduler", "interval": "1h"}
    scenario = WARM | {"faults": [{"at": "1s", "pause": "leader", "for": pause}], "workload": workload}

    raft, _ = compare(scenario, ["raft", "lease"], seeds=1, jobs=1)._summaries

    assert raft.status == status
