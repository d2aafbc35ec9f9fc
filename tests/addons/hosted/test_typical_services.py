"""The services in `cases`, which are written as users write them, run and get the right verdict."""

import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

import leadersim
from leadersim._addons.hosted import fork_server
from sim.trace.records import BecameLeader, Exited, ProcessRaised
from tests.addons.hosted.support import lock_scenario
from tests.support.paths import ROOT
from tests.support.verdicts import list_reasons

pytestmark = pytest.mark.slow
CRASH = {"at": "20s", "crash": "leader", "for": "30s"}


def run_service(case: str, *faults: dict[str, Any]) -> leadersim.Result:
    """Run a service of `cases` for a minute."""
    protocol = {"protocol": {"name": f"tests.addons.hosted.cases.together:{case}"}}
    return leadersim.run(lock_scenario("", list(faults)) | protocol)


def of(kind: type, result: leadersim.Result) -> list[Any]:
    """Return the records of one class."""
    return [record for record in result.records if type(record) is kind]


def test_the_documented_example_holds_under_a_pause() -> None:
    """The leadership ends at its deadline. On resuming, Redis tells the service that it has lost the lock."""
    result = run_service("careful", {"at": "20s", "pause": "leader", "for": "30s"})
    source = (ROOT / "tests" / "addons" / "hosted" / "cases" / "careful.py").read_text()

    assert source[source.index("def main") :] in (ROOT / "docs" / "guides" / "service.md").read_text()
    assert list_reasons(result.verdict) == ("spared-by-timing",)  # no deadline protects an unfenced store
    assert [each.exception for each in of(ProcessRaised, result)] == ["redis.exceptions.LockNotOwnedError"]


def test_an_exit_during_a_partition_frees_the_advisory_lock_afterwards() -> None:
    """With PostgreSQL 15 on Linux, the standby had the lock 14.1 s after the cut.

    The holder's next query leaves within 2 s of the cut. Its first retransmission after the partition comes
    64 timeouts of 200 to 220 ms later, and the FIN follows it.
    """
    result = run_service("exit_in_partition", {"at": "10s", "isolate": "leader", "for": "10s"})

    assert result.verdict.status == "pass"
    first, second = of(BecameLeader, result)
    assert second.node != first.node
    assert 64 * 0.2 <= second.at_ns / 1e9 - 10 <= 2 + 64 * 0.22


@pytest.mark.parametrize("case", ["library_writes", "pod_name", "with_httpx"])
def test_one_node_leads_a_run_without_faults(case: str) -> None:
    """A write counts for its caller only, each node has its HOSTNAME, and trio is optional for httpx."""
    result = run_service(case)

    assert result.verdict.status == "pass"
    assert len(of(BecameLeader, result)) == 1
    assert result.metrics["stale_writes"] == 0
    assert not of(ProcessRaised, result)


@pytest.mark.parametrize(
    ("case", "exception"), [("dying_standbys", "NameError"), ("failing_task", "KeyError")]
)
def test_a_programming_error_fails_the_run(case: str, exception: str) -> None:
    """The run fails although there is one leader throughout."""
    result = run_service(case)

    assert result.verdict.status == "fail"
    assert [violation.property for violation in result.violations] == ["uncaught_exception"]
    assert {record.exception for record in of(ProcessRaised, result)} == {exception}


def test_a_service_that_releases_its_lock_at_sigterm_hands_over_at_once() -> None:
    """The standbys ask twice a second, and the lease would last 20 s."""
    result = run_service("releasing", {"at": "20s", "stop": "leader", "for": "30s"})

    assert (result.metrics["handover_time"] or 20) < 1


def test_os_exit_ends_only_that_program() -> None:
    """The exit is reported, and does not fail the run."""
    result = run_service("exiting", {"at": "20s", "isolate": "leader", "for": "30s"})

    assert of(Exited, result)[0].reason == "exited with status 0"
    assert of(ProcessRaised, result)[0].traceback.endswith("os._exit(0)\n")
    assert list_reasons(result.verdict) == ("stale-write",)  # the exit itself is no failure
    assert result.metrics["leader_changes"] == 1


@pytest.mark.parametrize("case", ["background_thread", "with_django", "with_fastapi", "in_cluster"])
def test_another_node_takes_over_after_a_crash(case: str) -> None:
    """No program ends by itself or raises."""
    result = run_service(case, CRASH)

    assert result.verdict.status == "pass"
    assert result.metrics["leader_changes"] == 1
    assert not of(ProcessRaised, result) + of(Exited, result)


def test_monkey_patching_is_refused_in_one_line() -> None:
    """The command runs in another process, because gevent would patch this one."""
    protocol = "tests.addons.hosted.cases.with_gevent:SPEC"
    command = [sys.executable, "-m", "leadersim", "run", "killed-and-cut-off", "--protocol", protocol]
    done = subprocess.run(command, capture_output=True, text=True, cwd=ROOT, check=False)

    assert done.returncode == 2
    assert done.stderr.count("\n") == 1
    assert "gevent is not simulated (called at tests/addons/hosted/cases/with_gevent.py:1)" in done.stderr


@pytest.mark.soak
@pytest.mark.parametrize(
    ("case", "buggy", "faults"),
    [
        ("kazoo_649", "kazoo==2.8.0", []),
        # The store stays reachable, since a delayed write would fail either version.
        ("redis_3847", "redis==7.1.0", [{"at": "4s", "partition": ["leader", "others"], "for": "5s"}]),
    ],
)
def test_a_known_bug_fails_only_the_version_that_has_it(
    case: str, buggy: str, faults: list[dict[str, Any]], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Each bug leaves the lock with a holder that does not use it. The test installs the old version."""
    assert run_service(case, *faults).verdict.status == "pass"

    subprocess.run(
        [sys.executable, "-m", "pip", "install", "-q", "--no-deps", "-t", tmp_path, buggy], check=True
    )
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(fork_server, "_servers", {})

    assert run_service(case, *faults).verdict.status == "fail"
