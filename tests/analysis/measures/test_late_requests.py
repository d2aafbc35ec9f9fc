"""Which late requests count as downtime: those of an idle client, and those under steady harm."""

import pytest

import leadersim
from tests.support.short_scenarios import load

RARE = "workload={name: database-primary, clients: %d, rate: %d/min, arrival: steady, fenced: true}"
"""With three requests a minute for each client, a fault of 20 s meets exactly one of them."""


def run_with_rare_requests(faults: str, clients: int = 1) -> leadersim.Result:
    """Run a lease of 4 s for 100 s."""
    return leadersim.run(load(faults, "duration=100s", RARE % (clients, 3 * clients)))


def find_first_request_s(clients: int = 1) -> float:
    """Return when c1 sends its first request after 10 s, which no later fault changes."""
    scenario = load("{at: 99s, pause: a follower, for: 1ms}", "duration=100s", RARE % (clients, 3 * clients))
    requests = leadersim.run(scenario, trace="summary").operations
    return round(float(requests.query("client == 'c1' and invoked_at > 10")["invoked_at"].min()), 3)


def test_idle_client_is_served_once_a_leader_is_back() -> None:
    result = run_with_rare_requests(f"{{at: {find_first_request_s() - 0.1:.3f}s, crash: leader}}")

    assert result.metrics["failed_writes"] or result.metrics["operations.fail"]
    assert result.metrics["downtime"] == pytest.approx(result.metrics["failover_time"])


def test_client_that_never_asks_again_is_served_once_a_leader_is_back() -> None:
    """The client is killed 10 s after its failed request, and so 10 s before its next one."""
    first_s = find_first_request_s()
    faults = f"{{at: {first_s - 0.1:.3f}s, crash: leader}}, {{at: {first_s + 10:.3f}s, crash: c1}}"

    result = run_with_rare_requests(faults)

    assert result.outages["end"].iloc[0] == pytest.approx(
        first_s - 0.1 + result.leader_changes["failover_time"][0]
    )


def test_idle_client_is_served_once_it_reaches_the_leader_again() -> None:
    """One of two clients is cut off for 4 s."""
    fault = f"{{at: {find_first_request_s(2) - 0.1:.3f}s, isolate: c1, for: 4s}}"

    assert run_with_rare_requests(fault, clients=2).metrics["downtime"] == pytest.approx(4 / 2)


def test_request_that_is_late_under_a_leader_counts_until_the_next_success() -> None:
    """Nothing shows when the latency ended. The next request comes 20 s later, and takes up to 1 s."""
    fault = f"{{at: {find_first_request_s() - 0.1:.3f}s, degrade: {{latency: 3s, to: c1}}, for: 4s}}"

    assert run_with_rare_requests(fault).metrics["downtime"] == pytest.approx(20.5, abs=0.5)


def test_time_between_two_failed_requests_counts() -> None:
    """The store is down for the first and for the second request, and is back 3.9 s after the second."""
    first_s = find_first_request_s() - 0.1
    faults = [f"{{at: {at_s:.3f}s, pause: r1, for: 4s}}" for at_s in (first_s, first_s + 20)]

    assert run_with_rare_requests(", ".join(faults)).metrics["downtime"] == pytest.approx(24, abs=0.1)


def test_time_without_a_leader_counts_after_a_duration_of_steady_harm() -> None:
    """The lease of 30 s expires 20 to 30 s after the partition, long after 5 s of late requests."""
    faults = "{at: 0s, loss: 20%}, {at: 0s, partition: [contenders, servers], for: 40s}"
    settings = "timeout=30s", "duration=5s", "workload={name: database-primary, rate: 20/s}"

    result = leadersim.run(load(faults, *settings, "accept=packet-loss", "expect.downtime=< 10s"))

    assert result.status == "fail"
