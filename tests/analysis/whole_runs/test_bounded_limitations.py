"""A limit passes if it has room for the bound of a limitation, and otherwise says how much it lacks."""

import pytest
import yaml

import leadersim
from protocols import registry

STOP = "{at: 3s, stop: leader}"
CLIENTS = "workload: {name: database-primary, rate: 5/s}"


def write(protocol, faults, expect, keys="duration: 6s"):
    return yaml.safe_load(f"{{protocol: {protocol}, faults: [{faults}], expect: {{{expect}}}, {keys}}}")


def run(*arguments, **settings):
    return leadersim.run(leadersim.load(write(*arguments), settings), seed=1)


def list_unknown(result):
    return result.checks.query("outcome == 'unknown'").name.tolist()


def squeeze(shown):
    return " ".join(str(shown).split())


@pytest.mark.parametrize(
    ("faults", "expect", "unknown"),
    [
        # A stop adds its grace period of 30 s, and two election timers of 2 s.
        (STOP, "handover_time: < 34s, leader_changes: 1", ["handover_time"]),
        (STOP, "handover_time: < 35s, downtime: < 35s, longest_outage: < 35s", []),
        (STOP, "availability: '> 1%'", ["availability"]),
        ("{at: 3s, stop: leader, grace_period: 2s}", "handover_time: < 7s", []),
        # The real successor may be the node that crashes, which adds another 4 s.
        ("{at: 1s, stop: leader, for: 1s}, {at: 3s, crash: a follower}", "downtime: < 38s", ["downtime"]),
        ("{at: 1s, stop: leader, for: 1s}, {at: 3s, crash: a follower}", "downtime: < 39s", []),
        ("{at: 1s, crash: a follower, for: 1s}, " + STOP, "downtime: < 35s", []),
    ],
)
def test_a_limit_needs_room_for_the_bound(faults, expect, unknown):
    result = run("etcd-cluster", faults, expect)

    assert list_unknown(result) == unknown
    assert result.status == ("inconclusive" if unknown else "pass")


@pytest.mark.parametrize(
    ("second_at", "unknown"), [("5s", ["longest_outage", "downtime"]), ("9s", ["downtime"])]
)
def test_only_the_bounds_that_can_overlap_add_up_to_one_outage(second_at, unknown):
    """Each of the two stops can add 5 s."""
    stop = "stop: leader, for: 1s, grace_period: 1s"
    faults = f"{{at: 2s, {stop}}}, {{at: {second_at}, {stop}}}"
    result = run("etcd-cluster", faults, "longest_outage: < 6s, downtime: < 6s", "duration: 12s")

    assert list_unknown(result) == unknown


def test_an_undecided_limit_shows_its_range_and_the_grace_period_that_meets_it():
    shown = squeeze(leadersim.sweep(write("etcd-cluster", STOP, "handover_time: < 20s"), seeds=3, jobs=1))

    assert "UNKNOWN handover_time < 20s" in shown
    assert " to 34s 3/3" in shown
    assert "At worst, handover_time is 34s." in shown
    assert "overrides={'faults.0.grace_period': '15s'}" in shown
    assert "accept" not in shown
    assert run("etcd-cluster", STOP, "handover_time: < 20s", **{"faults.0.grace_period": "15s"})
    assert not run("etcd-cluster", STOP, "handover_time: < 20s", **{"faults.0.grace_period": "16s"})


def test_a_limit_below_the_takeover_can_only_be_accepted():
    assert "{'accept': '[instant-stop]'}" in str(run("etcd-cluster", STOP, "handover_time: < 4s"))


@pytest.mark.parametrize(
    ("limit", "status"), [("< 35s", "pass"), ("< 34s", "inconclusive"), ("< 1ms", "fail")]
)
def test_a_percentile_needs_the_same_room(limit, status):
    scenario = write("etcd-cluster", STOP, f"handover_time.p50: {limit}", "duration: 4s")

    assert leadersim.sweep(scenario, seeds=20, jobs=1).status == status


@pytest.mark.parametrize(
    ("limit", "status"),
    [
        ("longest_outage: < 28s", "inconclusive"),
        ("longest_outage: < 35s", "pass"),
        ("leader_changes: 0", "pass"),
        ("failed_writes: < 90%", "inconclusive"),
    ],
)
def test_a_real_client_of_zookeeper_leaves_a_silent_server_within_its_longest_session(limit, status):
    result = run("zookeeper-ensemble", "{at: 3s, power_off: a follower}", limit, f"duration: 6s, {CLIENTS}")

    assert result.status == status
    assert "accept" not in str(result)


@pytest.mark.parametrize(
    "protocol", ["{name: vault-cluster, performance_multiplier: 1}", "{name: consul-lock, preset: vault}"]
)
def test_the_setup_of_vault_doubts_only_times_and_offers_its_setting(protocol):
    arguments = (
        protocol,
        "{at: 3s, crash: leader}",
        "leader_changes: 1, failover_time: < 90s",
        "duration: 70s",
    )
    unstated = run(*arguments)
    quick, slow = (run(*arguments, **{"protocol.setup_time": each}) for each in ("1s", "6s"))

    assert list_unknown(unstated) == ["failover_time"]
    assert "{'protocol.setup_time': '6s'}" in str(unstated)
    assert slow.status == "pass"
    assert 6 < slow.metrics["failover_time"] > quick.metrics["failover_time"]


def test_a_limitation_of_one_metric_leaves_the_others_known():
    expect = "failed_writes: < 90%, downtime: < 5s"
    result = run("etcd-cluster", "{at: 1s, crash: leader}", expect, f"duration: 6s, {CLIENTS}")

    assert list_unknown(result) == ["failed_writes"]


def test_no_limit_is_ok_if_a_limitation_could_hide_any_problem():
    result = run("raft", "{at: 1s, disk: {of: leader, fsync: 50ms}, for: 2s}", "downtime: < 5s")

    assert {"model.idle-disk", "downtime"} <= set(list_unknown(result))


@pytest.mark.slow
@pytest.mark.parametrize("protocol", ["etcd-cluster", "vault-cluster", "kubernetes", "etcd", "consul-lock"])
def test_no_takeover_after_a_kill_outlasts_its_bound(protocol):
    bound_s = registry.get(protocol).parameters().longest_takeover / 1e9
    crash = {"at": f"1s..{bound_s / 2}s", "crash": "leader"}
    scenario = {"protocol": protocol, "duration": f"{2 * bound_s}s", "faults": [crash]}
    longest_s = leadersim.sweep(scenario, seeds=50, jobs=1).runs.failover_time.max()

    assert bound_s / 3 < longest_s < bound_s
