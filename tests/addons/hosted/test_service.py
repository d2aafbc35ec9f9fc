"""The options of `service`, and the errors that a misconfigured service gets."""

import importlib.util
import venv
from pathlib import Path

import pytest

import leadersim
from leadersim._addons.hosted import fork_server
from leadersim._run.loading import from_dict
from sim.errors import UserError
from sim.excerpt import excerpt
from sim.run import simulate
from sim.trace.records import AnomalyDetected, Exited
from tests.addons.hosted.lock import paying
from tests.addons.hosted.support import CUT, lock_scenario


@pytest.mark.slow
def test_stale_writes_of_a_service_are_counted_with_their_line() -> None:
    """Each call of `pay` is a write. A leader that is paused for 20 s keeps paying when it resumes."""
    result = leadersim.run(lock_scenario("PAYING", [{"at": "20s", "pause": "leader", "for": "20s"}]))
    stale = [record for record in result.records if type(record) is AnomalyDetected]

    assert stale
    assert len(stale) == result.metrics["stale_writes"]
    assert all(
        "tests/addons/hosted/lock.py:" in record.made_at and " in paying" in record.made_at
        for record in stale
    )


@pytest.mark.slow
def test_declared_writes_that_are_not_confirmed_are_an_outage() -> None:
    """For 10 s no write arrives, though the store is up. The leader writes at least every 0.6 s."""
    plain, stalled = (
        leadersim.run(lock_scenario("PAYING", faults)).metrics
        for faults in ([], [{"at": "20s", "degrade": {"to": "r1", "loss": "99.99%"}, "for": "10s"}])
    )

    assert plain["downtime"] == 0
    assert stalled["downtime"] == pytest.approx(10, abs=0.7)
    assert stalled["leader_changes"] == 0


def test_a_program_that_ends_is_started_again() -> None:
    """When the leader is isolated, `reacquire` eventually raises and the process exits."""
    result = leadersim.run(lock_scenario("PAYING", CUT))
    ended = [record.reason for record in result.records if type(record) is Exited]

    assert ended
    assert all(cause.startswith("ended by ") for cause in ended)
    assert result.metrics["leader_changes"] == 1


def test_a_store_cannot_refuse_leaders_without_tokens() -> None:
    """redis-py's lock has no fencing tokens, and the simulator must not invent them."""
    fenced = lock_scenario("THREAD", CUT) | {"workload": {"name": "external-store", "fenced": True}}

    with pytest.raises(UserError, match="fencing tokens"):
        leadersim.run(fenced)


def test_a_function_within_a_function_is_refused() -> None:
    """Each node imports the service by its name."""

    def inner() -> None:
        """Do nothing. A nested function cannot be imported."""

    with pytest.raises(UserError, match="top-level function"):
        leadersim.service(inner)


def test_a_bound_method_is_refused() -> None:
    with pytest.raises(UserError, match="top-level function"):
        leadersim.service(Path().cwd)


def test_without_greenlet_it_says_what_to_install(monkeypatch: pytest.MonkeyPatch) -> None:
    """A plain install has no greenlet, and needs none for anything else."""
    monkeypatch.setattr(
        "leadersim._addons.hosted.fork_server.find_spec", lambda name: name != "greenlet" or None
    )
    assert importlib.util.find_spec("greenlet")

    with pytest.raises(UserError, match=r'pip install "\.\[services\]"'):
        leadersim.service(paying)


@pytest.mark.slow
def test_libraries_need_not_be_installed_in_the_interpreter(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """With `pip install --target`, Bazel or Nix, they are found only through `sys.path`."""
    expected = leadersim.run(lock_scenario("THREAD", CUT)).digest
    venv.create(tmp_path, symlinks=True)
    monkeypatch.setattr("sys.executable", str(tmp_path / "bin" / "python"))
    monkeypatch.setattr(fork_server, "_servers", {})

    assert leadersim.run(lock_scenario("THREAD", CUT)).digest == expected


@pytest.mark.slow
def test_an_excerpt_is_a_part_of_the_same_run() -> None:
    """`play` and reports rely on this to show a trace excerpt of a service."""
    ready = from_dict(lock_scenario("THREAD", CUT))
    whole = simulate(ready, 1, "full").details
    part = [record for record in excerpt(ready, 1, (20 * 10**9, 21 * 10**9)) if record.at_ns >= 20 * 10**9]

    assert part
    assert part == [record for record in whole if 20 * 10**9 <= record.at_ns <= 21 * 10**9]
