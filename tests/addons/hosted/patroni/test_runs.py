"""Patroni and PostgreSQL under faults. The shipped scenarios cover the questions that users ask most."""

import os
import subprocess
import sys
from functools import partial
from typing import Any

import pytest

from leadersim import run
from leadersim._addons.hosted import fork_server
from leadersim._addons.hosted.patroni.spec import PROGRAM
from leadersim.errors import NotSimulated
from sim.run import simulate
from sim.scenario import Scenario
from sim.trace.records import BecameLeader, Crashed, FaultStarted, LeaderKnown, LostLeadership, Started
from tests.addons.hosted.patroni.support import SHORT, logged, needs_patroni, patroni_scenario, primaries
from tests.support.answers import finding_of
from tests.support.paths import ROOT

pytestmark = [needs_patroni, pytest.mark.slow]
short = partial(patroni_scenario, **SHORT)
CUT_OFF = {"at": "15s", "partition": [["leader", "c1"], ["others"]], "for": "25s"}


def test_patroni_restarts_a_killed_postgres_within_one_cycle() -> None:
    result = run(short({"at": "15s", "crash": "leader", "process": "postgres"}, duration="25s"))
    (_, first), (again_s, again) = primaries(result)
    (fault,) = (record for record in result.records if type(record) is FaultStarted)

    assert again == first
    assert fault.noun == "PostgreSQL crash"
    assert fault.event == f"PostgreSQL crashed on {first}"
    assert 15 < again_s < 15 + 5 + 2
    assert "starting primary after failure" in logged(result)
    following = {
        (record.node, record.leader, record.term) for record in result.records if type(record) is LeaderKnown
    }
    (term,) = {record.term for record in result.records if type(record) is BecameLeader}
    assert following == {(node, first, term) for node in {"n1", "n2", "n3"} - {first}}


@pytest.mark.slow
def test_a_recovery_longer_than_primary_start_timeout_causes_a_failover() -> None:
    fault = {"at": "15s", "crash": "leader", "process": "postgres"}
    result = run(short(fault, recovery_time="10min", primary_start_timeout="10s", duration="30s"))
    (_, old), (promoted_s, new) = primaries(result)

    assert new != old
    assert 15 + 10 < promoted_s < 15 + 10 + 3 * 5


def test_patroni_does_not_need_six() -> None:
    """The development tools install it, but the extra `patroni` does not."""
    pytest.importorskip("dateutil", "4")  # older releases import it
    code = "import sys; sys.modules['six'] = None; "
    code += "from leadersim._addons.hosted.patroni import daemon; daemon.prepare()"

    subprocess.run([sys.executable, "-c", code], cwd=ROOT, check=True)


def test_a_patroni_that_is_back_before_the_lock_expires_keeps_its_primary() -> None:
    fault = {"at": "15s", "crash": "leader", "process": "patroni", "for": "5s"}
    result = run(short(fault, watchdog=True, duration="45s"))

    assert len(primaries(result)) == 1
    assert result.metrics["downtime"] == 0


def test_the_watchdog_resets_the_machine_of_a_dead_patroni_before_the_lock_expires() -> None:
    fault = {"at": "15s", "crash": "leader", "process": "patroni"}
    result = run(short(fault, watchdog=True, boot_time="10s", duration="42s"))
    (reset,) = (record for record in result.records if type(record) is Crashed)
    (booted,) = (record for record in result.records if type(record) is Started and record.incarnation)

    assert 15 + 10 <= reset.at_ns / 1e9 <= 15 + 15  # ttl - safety_margin after a renewal up to 5 s before
    assert reset.cause == "watchdog"
    assert booted.at_ns - reset.at_ns == 10**10
    assert result.metrics["split_brain_time"] == 0


def test_a_paused_postgres_blocks_its_patroni_and_so_causes_a_failover() -> None:
    result = run(short({"at": "15s", "pause": "leader", "process": "postgres", "for": "1h"}, duration="30s"))
    (_, old), (promoted_s, new) = primaries(result)

    assert new != old
    assert promoted_s >= 15 + 20 - 5


def test_a_crash_loses_the_commits_of_the_replication_lag_and_waits_for_the_replay() -> None:
    fault = {"at": "15s", "power_off": "leader"}
    result = run(short(fault, replication_lag="3s", replay_lag="30s", duration="20s"))

    assert result.metrics["lost_write_period"] == pytest.approx(3, abs=0.6)
    assert primaries(result)[1][0] == pytest.approx(15 + 30, abs=0.6)


@pytest.mark.parametrize(
    ("settings", "action"),
    [
        ({"use_pg_rewind": True}, "running pg_rewind"),
        ({"config": {"postgresql": {"remove_data_directory_on_diverged_timelines": True}}}, "reinitializing"),
        ({}, ""),
    ],
)
def test_an_old_primary_can_stream_again_only_after_a_rewind(settings: dict[str, Any], action: str) -> None:
    """Strict mode confirms nothing without the old primary, which is the only possible standby."""
    strict: dict[str, Any] = {"synchronous_mode": True, "synchronous_mode_strict": True}
    cut_off = CUT_OFF | {"at": "20s"}  # Patroni 5 needs three cycles to make a standby synchronous
    result = run(short(cut_off, nodes=2, duration="75s", **strict, **settings))

    assert "demoting self because DCS is not accessible" in logged(result)
    assert action in logged(result)
    assert result.metrics["lost_writes"] == 0
    assert bool(result.metrics["not_recovered"]) == (not action)


def test_the_standbys_wait_a_cycle_before_they_race_with_primary_race_backoff() -> None:
    """Patroni 5 defers the race for at least loop_wait, which is 5 s."""
    stop = {"at": "15s", "stop": "leader"}

    assert run(short(stop, duration="20s")).metrics["handover_time"] < 5
    assert run(short(stop, duration="20s", config={"primary_race_backoff": 60})).metrics["handover_time"] > 5


def test_a_quorum_commit_needs_only_one_of_two_standbys() -> None:
    faults = {"at": "20s", "isolate": "a follower", "for": "3s"}, CUT_OFF | {"at": "30s"}
    result = run(short(*faults, synchronous_mode="quorum", duration="40s"))

    assert (result.metrics["outages"], result.metrics["lost_writes"]) == (1, 0)


def test_clients_with_a_health_check_leave_a_primary_whose_patroni_hangs() -> None:
    fault = {"at": "15s", "pause": "leader", "process": "patroni", "for": "1min"}
    result = run(short(fault, workload={"health_check": "1s"}))

    assert result.metrics["lost_writes"] == 0
    # From the third missed check until a standby is promoted, 15 to 22 s after the fault.
    assert 15 - 4 < (result.metrics["downtime"] or 0) < 22


@pytest.mark.parametrize("action", ["transfer", "stop"])
def test_a_planned_change_on_zookeeper_does_not_wait_for_the_lock(action: str) -> None:
    result = run(short({"at": "15s", action: "leader"}, store="zookeeper", duration="20s"))

    assert result.metrics["lost_writes"] == 0
    assert 0 < (result.metrics["handover_time"] or 0) < 5


@pytest.mark.slow
def test_the_phase_of_the_loop_depends_on_the_seed() -> None:
    killed = short({"at": "15s", "crash": "leader", "process": "postgres"}, duration="16s")
    times_s = [primaries(run(killed, seed=seed))[1][0] for seed in range(3)]

    assert max(times_s) - min(times_s) > 0.5


def test_a_run_is_the_same_in_another_process_whatever_its_environment() -> None:
    program = "import leadersim, sys; print(leadersim.run(leadersim.loads(sys.stdin.read())).digest)"
    case = short(CUT_OFF, use_pg_rewind=True, synchronous_mode=True)
    environment = os.environ | {"PYTHONHASHSEED": "7", "PATRONI_NAME": "db1", "PYTHONPATH": str(ROOT)}
    elsewhere = subprocess.check_output(
        [sys.executable, "-c", program], input=case.to_yaml(), env=environment, text=True
    )
    result = run(case, trace="summary")

    assert elsewhere.strip() == result.digest
    assert any(type(record) is LostLeadership for record in result.records)


def simulate_with_gap(case: Scenario, seed: int, gap: str) -> Any:
    """Remove a part of the simulation, in the process of the run."""
    from leadersim._addons.hosted.patroni import programs, sql

    match gap:
        case "expression":
            del sql._EXPRESSIONS["pg_is_wal_replay_paused"]
        case "program":
            programs.Popen._PROGRAMS = tuple(set(programs.Popen._PROGRAMS) - {"pg_isready"})
        case "value":
            sql._EXPRESSIONS["pg_last_wal_replay_lsn"] = lambda server, found: "text"
    return simulate(case, seed)


@pytest.mark.parametrize(
    ("gap", "phrase"),
    [("expression", "the SQL expression"), ("program", "pg_isready"), ("value", "Patroni raise TypeError")],
)
def test_a_gap_ends_the_run_although_patroni_would_go_on(gap: str, phrase: str) -> None:
    with pytest.raises(NotSimulated, match=phrase):
        fork_server.call(PROGRAM, partial(simulate_with_gap, gap=gap), short(), 1, echo=False)


@pytest.mark.parametrize(
    ("store", "mode"),
    [
        ("etcd", "quorum"),
        ("zookeeper", "true"),
        pytest.param("etcd", "true", marks=pytest.mark.soak),
        pytest.param("zookeeper", "quorum", marks=pytest.mark.soak),
    ],
)
def test_strict_synchronous_replication_loses_nothing_under_random_faults(store: str, mode: str) -> None:
    lasting = {"uniform": ["1s", "30s"]}
    faults: list[dict[str, Any]] = [
        {"power_off": "leader", "for": lasting},
        {"isolate": "leader", "for": lasting},
        {"crash": "service leader", "for": lasting},
        {"pause": "leader", "process": "patroni", "for": lasting},
        {"pause": "a follower", "process": "postgres", "for": lasting},
        {"crash": "leader", "process": "postgres"},
        {"crash": "leader", "process": "patroni", "for": lasting},
        {"pause": "servers", "for": lasting},
        {"stop": "leader", "for": lasting},
        {"freeze": "leader", "for": lasting},
    ]
    settings: dict[str, Any] = {
        "synchronous_mode_strict": True,
        "use_pg_rewind": True,
        "watchdog": True,
        "boot_time": "9s",
    }
    timed = ({"at": "20s..200s", **fault} for fault in faults)
    case = short(*timed, store=store, synchronous_mode=mode, duration="5min", **settings)

    metrics = run(case).metrics

    assert (metrics["lost_writes"], metrics["not_recovered"]) == (0, 0)


def test_the_log_names_the_member_that_defeats_failsafe_mode_and_does_not_repeat_itself() -> None:
    down = {"at": "12s", "crash": "followers"}
    outage = {"at": "25s", "pause": "servers", "for": "20s"}
    modes: dict[str, Any] = {"failsafe_mode": True, "synchronous_mode": True, "synchronous_mode_strict": True}
    result = run(short(down, outage, nodes=2, duration="45s", **modes))
    lines = logged(result).splitlines()

    assert any(line.startswith("Request failed to") and line.endswith("/failsafe") for line in lines), lines
    demotion = next(number for number, line in enumerate(lines) if line.startswith("demoting self"))
    assert lines[:demotion].count("No standbys available!") <= 2  # at the start, and after the crash


def test_a_finding_names_the_tag_of_the_only_standby() -> None:
    config = {"etcd3": {}, "tags": {"nofailover": True}}
    result = run(short({"at": "8s", "power_off": "leader"}, duration="10s", nodes=2, config=config))
    reason = finding_of(result._summary, "failover-impossible").fields["reason"]

    assert reason.endswith("No replica that may be promoted is running (nofailover: n2).")


def test_a_primary_without_its_disk_gives_up_the_key_and_returns_as_a_copy() -> None:
    result = run(short({"at": "15s", "wipe": "leader", "for": "1s"}, duration="45s"))
    (_, old), (promoted_s, new) = primaries(result)

    assert promoted_s < 15 + 20 - 5, "the key was released, and did not expire"
    assert (old, new) in {
        (record.node, record.leader) for record in result.records if type(record) is LeaderKnown
    }


def test_a_wiped_standby_is_not_promoted() -> None:
    faults = (
        {"at": "15s", "wipe": "a follower", "for": "1s"},
        {"at": "15.5s", "power_off": "leader"},
    )
    result = run(short(*faults, nodes=2, duration="20s"))

    assert "was wiped" in finding_of(result._summary, "failover-impossible").fields["reason"]
