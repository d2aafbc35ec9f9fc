"""A limit on election or failover time sees the whole time for which clients waited for a leader."""

import pytest

import leadersim
from tests.support.short_scenarios import list_codes, load
from tests.support.verdicts import list_expected

ISOLATION = "{at: 2s, isolate: leader, for: 25s}"


@pytest.mark.parametrize("name", ["election_time", "failover_time", "failover_time.p50"])
def test_the_wait_breaks_an_expectation(name: str) -> None:
    result = leadersim.sweep(load(ISOLATION, "timeout=60s", f"expect.{name}=< 5s"), seeds=5, jobs=1)

    assert list(result.checks.query("outcome == 'failed'")["observed"]) == [25]
    assert "leader-not-replaced" in list_codes(result)


@pytest.mark.parametrize(
    ("faults", "outcome"),
    [
        ("{at: 2s, isolate: leader, for: 4s}", "ok"),
        ("{at: 2s, partition: [leader, servers], for: 25s}", "ok"),
        ("{at: 2s, latency: 1500ms, for: 7s}", "unknown"),
    ],
)
def test_a_leader_survives_only_if_it_is_known_to_have_served(faults: str, outcome: str) -> None:
    result = leadersim.run(load(faults, "timeout=60s", "expect.failover_time=< 5s"))

    assert [check.outcome for check in list_expected(result.verdict)] == [outcome]


def test_a_quick_failover_does_not_hide_an_earlier_wait() -> None:
    faults = "{at: 2s, partition: [leader, r1], for: 10s}, {at: 12s, crash: leader}"
    result = leadersim.run(load(faults, "workload=external-store", "expect.election_time=< 5s"))
    (elected_at,) = result.leader_changes["elected_at"]

    # The wait begins with the partition, or with the write that it cuts off, at most 0.1 s earlier.
    assert list_expected(result.verdict)[0].observed == pytest.approx(elected_at - 2, abs=0.1)


@pytest.mark.parametrize("fault", ["crash: r1", "disk: {of: r1, stall: true}"])
def test_a_wait_below_the_client_timeout_counts_if_a_fault_explains_it(fault: str) -> None:
    """The store fails at 5 s, and the leader at 9 s. Its successor needs at most 4.2 s more."""
    faults = f"{{at: 5s, {fault}, for: 5s}}, {{at: 9s, crash: leader}}"
    workload = "workload={name: database-primary, clients: 1, rate: 20/s, arrival: steady, reads: 0%}"
    settings = workload, "duration=15s", "client_timeout=4.5s", "expect.failover_time=< 6s"
    result = leadersim.run(load(faults, *settings))
    (elected_at,) = result.leader_changes["elected_at"]

    assert list_expected(result.verdict)[0].observed == pytest.approx(elected_at - 5, abs=0.1)


def test_a_request_that_was_sent_just_before_a_crash_does_not_prolong_the_failover() -> None:
    workload = "workload={name: database-primary, work: 500ms, fenced: true}"
    result = leadersim.run(
        load("{at: 9s, crash: leader}", workload, "duration=15s", "expect.failover_time=< 1s")
    )

    assert result.outages["start"].iloc[0] < 9
    assert list_expected(result.verdict)[0].observed == result.metrics["failover_time"]


DEPLOY = "{at: 2s, stop: contenders, for: 10s}"
LATER_CRASH = "{at: 20s..22s, crash: leader}"


@pytest.mark.parametrize(
    ("faults", "allows_handover", "status"),
    [
        pytest.param(f"{DEPLOY}, {LATER_CRASH}", False, "fail", id="a slow deploy"),
        pytest.param(f"{DEPLOY}, {LATER_CRASH}", True, "pass", id="an allowed deploy"),
        pytest.param("{at: 2s, stop: leader}", False, "inconclusive", id="only a quick handover"),
        pytest.param(
            f"{{at: 1s, crash: r1, for: 2s}}, {DEPLOY}, {LATER_CRASH}", True, "pass", id="a short wait before"
        ),
        pytest.param(
            f"{{at: 1s, crash: r1, for: 9s}}, {{at: 9s, stop: leader}}, {LATER_CRASH}",
            True,
            "fail",
            id="a long wait before",
        ),
    ],
)
def test_a_limit_on_handovers_exempts_only_the_handover(
    faults: str, allows_handover: bool, status: str
) -> None:
    settings = ["workload={name: external-store, fenced: true}", "expect.failover_time=< 6s"]
    if allows_handover:
        settings.append("expect.handover_time=< 15s")

    assert leadersim.run(load(faults, *settings)).status == status


def test_short_waits_do_not_make_up_for_long_ones() -> None:
    """No run has a failover, so only the waits above the limit are values: too few for a median."""
    scenario = load("{at: 2s, isolate: leader, for: 1s..6s}", "timeout=60s", "expect.failover_time.p50=< 5s")
    result = leadersim.sweep(scenario, seeds=20, jobs=1)

    assert result.runs["downtime"].median() < 5 < result.runs["downtime"].max()
    assert result.status == "inconclusive"


@pytest.mark.parametrize("name", ["failover_time", "failover_time.p50"])
def test_a_quick_failover_does_not_vouch_for_a_fault_whose_effect_is_unseen(name: str) -> None:
    faults = "{at: 1s, crash: leader}, {at: 10s, latency: 400ms, for: 15s}"

    assert leadersim.sweep(load(faults, f"expect.{name}=< 5s"), seeds=5, jobs=1).status == "inconclusive"


@pytest.mark.parametrize(
    ("fault", "status"),
    [
        ("{at: 5s, latency: 400ms, for: 20s}", "inconclusive"),
        ("{at: 5s, degrade: {latency: 400ms, loss: 1%}, for: 20s}", "inconclusive"),
        ("{at: 3.5s, latency: 400ms, for: 7s}", "inconclusive"),  # 6.5 s, and then a failover of over 2 s
        ("{at: 9s, latency: 400ms, for: 2s}", "pass"),
        ("{at: 5s, loss: 1%, for: 20s}", "pass"),
    ],
)
def test_a_failover_does_not_show_what_latency_does_to_clients(fault: str, status: str) -> None:
    scenario = load(f"{fault}, {{at: 10s, crash: leader}}", "expect.failover_time=< 8s")

    assert leadersim.run(scenario).status == status
