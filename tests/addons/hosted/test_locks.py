"""Faults act on real code as on built-in protocols, and the same seed gives the same run everywhere."""

import subprocess
import sys

import pytest

import leadersim
from leadersim._addons.hosted import fork_server
from sim.scenario import Scenario
from sim.trace.records import BecameLeader, LostLeadership
from tests.addons.hosted.support import CUT, lock_scenario

LOCKS = ("COROUTINE", "THREAD")


@pytest.mark.slow
def test_a_run_is_the_same_alone_in_a_sequence_and_in_another_process() -> None:
    """This service uses asyncio. `test_gallery` has the same test for threads."""
    lock = "COROUTINE"
    sequence = [leadersim.run(lock_scenario(lock, CUT), seed=seed).digest for seed in range(4)]
    program = f"import leadersim; print(leadersim.run({lock_scenario(lock, CUT)}, seed=3).digest)"
    alone = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)

    assert len(set(sequence)) == 4
    assert leadersim.run(lock_scenario(lock, CUT), seed=3).digest == sequence[3] == alone.stdout.strip()


@pytest.mark.parametrize("lock", [pytest.param("COROUTINE", marks=pytest.mark.slow), "THREAD"])
@pytest.mark.slow
def test_failover_follows_the_expiry_of_an_isolated_leaders_lease(lock: str) -> None:
    """The 5 s lease was renewed at most 1.5 s before the partition, and the others poll every 1.5 s."""
    result = leadersim.run(lock_scenario(lock, CUT))
    (change,) = result.metrics.facts.leader_changes
    successor = next(r.at_ns for r in result.records if type(r) is BecameLeader and r.at_ns > 20e9)

    assert 5 - 1.5 - 0.01 <= successor / 1e9 - 20 <= 5 + 1.5 + 0.01
    assert result.metrics["election_time"] == pytest.approx(successor / 1e9 - 20)
    assert change.new is not None
    assert change.new.node != change.old.node


@pytest.mark.slow
@pytest.mark.parametrize("lock", LOCKS)
def test_a_pause_of_the_holder_costs_it_the_lock(lock: str) -> None:
    """The holder keeps the lock only if the pause is shorter than the remaining lease."""
    for duration, changes in (("3s", 0), ("12s", 1)):
        result = leadersim.run(lock_scenario(lock, [{"at": "20s", "pause": "leader", "for": duration}]))
        assert result.metrics["leader_changes"] == changes


@pytest.mark.slow
@pytest.mark.parametrize("lock", LOCKS)
def test_a_slow_clock_stretches_the_timers_of_real_code(lock: str) -> None:
    """At a tenth of the speed 1.5 s become 15 s, so that a lease of 5 s is lost; at half speed 3 s do not."""
    for rate, changes in (("-50%", 0), ("-90%", 1)):
        result = leadersim.run(lock_scenario(lock, [{"at": "20s", "clock": {"of": "leader", "rate": rate}}]))
        assert result.metrics["leader_changes"] == changes


@pytest.mark.slow
def test_checking_the_lease_on_the_local_clock_prevents_only_split_brain() -> None:
    """Without the check, the service considers itself leader until its Redis client gives up.

    With it, the write that was sent into the partition on the one open connection still arrives late.
    """
    seeds = range(3)
    unchecked = [leadersim.run(lock_scenario("THREAD", CUT), seed=seed) for seed in seeds]
    checked = [leadersim.run(lock_scenario("THREAD", CUT, checked=True), seed=seed) for seed in seeds]

    assert all(run.metrics["stale_writes"] and run.metrics["split_brain_time"] for run in unchecked)
    assert [run.metrics["stale_writes"] for run in checked] == [1, 1, 1]
    assert not any(run.metrics["split_brain_time"] for run in checked)


def test_a_lease_ends_at_the_time_that_the_service_names() -> None:
    """The lease ends at its deadline even though the service's loop is blocked on an unreachable server."""
    result = leadersim.run(lock_scenario("THREAD", CUT, checked=True))
    ended = next(r.at_ns for r in result.records if type(r) is LostLeadership)

    assert 20 + 5 - 1.5 - 0.02 <= ended / 1e9 <= 20 + 5


@pytest.mark.slow
def test_arguments_of_main_are_settings() -> None:
    """An argument of `main` can be set in a scenario, so that `--vary` can try other leases."""
    runs = [leadersim.run(lock_scenario("COROUTINE", CUT, lease=lease)) for lease in ("3s", "9s")]
    short, long = (run.metrics["failover_time"] or 0 for run in runs)

    assert long - short == pytest.approx(6, abs=3)


def test_a_leak_is_named_with_the_line_that_made_the_first_difference() -> None:
    """The line of the library, and that of the service."""
    divergence = leadersim.verify_determinism(lock_scenario("LEAKING", []))

    assert not divergence.ok
    assert divergence.first is not None
    assert "redis/connection.py" in divergence.first["fields"]["line"]
    assert "for tests/addons/hosted/lock.py" in divergence.first["fields"]["line"]


def is_hosted(scenario: Scenario, seed: int) -> tuple[bool, bool]:
    """Return whether this is the fork server, and whether the protocol counts as hosted in it."""
    return fork_server.inside, scenario.protocol.spec.is_hosted


def test_a_service_is_hosted_inside_the_fork_server_too() -> None:
    loaded = leadersim.load(lock_scenario("THREAD", []))

    assert is_hosted(loaded, 1) == (False, True)
    assert fork_server.run_service(is_hosted, loaded, 1, echo=False) == (True, True)
