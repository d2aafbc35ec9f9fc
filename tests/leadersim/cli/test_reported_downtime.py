"""The commands show the downtime and the failover time that a scenario must have."""

from statistics import median

import pytest

from leadersim._cli.output.console import Exit
from tests.support.result_cases import THREE, case, explained_code, results, values
from tests.support.screens import command, shows

pytestmark = pytest.mark.slow


def test_an_openshift_leader_survives_one_minute_without_the_api_server_but_mostly_not_two() -> None:
    """A holder that retries for 107 s survives 60 s without the API server, but mostly not 120 s."""
    name, longer = "02-openshift-outage", "faults.0.for=120s"
    survived, lost = results(name, 10), results(name, 25, longer)

    # The fault may have ended by the time that the holder gives up, and is still the cause.
    assert {cause for result in lost for cause in result.leader_changes["cause"]} == {"crash"}
    assert "no fault" not in command("run", case(name), "--seeds", 25, "--set", longer).text
    assert {(each.metrics["leadership_lost"], each.metrics["downtime"]) for each in survived} == {(0, 0)}
    assert sum(map(bool, values("leadership_lost", lost))) > 25 / 2


@pytest.mark.parametrize("name", ["b1-loss-100", "b1-same-as-isolate"])
def test_a_leader_that_cannot_send_is_replaced_after_its_lease(name: str) -> None:
    """The failover takes the lease duration of 15 s, give or take the retry periods of 2 s to 4.4 s."""
    times_s = values("failover_time", results(name, 9))

    assert 15 - 2 <= median(times_s) <= 15 + 4.4
    assert shows(command("run", case(name), "--seeds", 9).text, median(times_s))


def test_total_packet_loss_is_downtime() -> None:
    """Raft is down for the 30 s in which no packet arrives, and for an election afterwards."""
    name = "b2-all-packets-lost"
    downtimes_s = values("downtime", results(name, 2))
    screen = command("compare", case(name), "--protocol", ",".join(THREE), "--seeds", 2)

    assert all(30 <= downtime_s <= 31 for downtime_s in downtimes_s)
    assert shows(screen.text, sum(downtimes_s) / 2)


def test_a_stalled_store_is_downtime_without_a_failover() -> None:
    """The store confirms no write for 40 s of 90 s. That is an outage, although the leader stays."""
    file = case("b3-store-stalls")
    metrics, screen = (
        command("run", file, "--seed", 1, "--json").json["metrics"],
        command("run", file, "--seed", 1),
    )

    assert metrics["downtime"] == pytest.approx(40, abs=1)
    assert metrics["availability"] == pytest.approx(50 / 90, abs=1 / 90)
    assert metrics["failover_time"] is None
    assert shows(screen.text, metrics["downtime"])


def test_bully_serves_without_a_majority() -> None:
    """The coordinator n3 needs neither of the others, and confirms every write."""
    file = case("b5-bully-serves")
    metrics, screen = (
        command("run", file, "--seed", 1, "--json").json["metrics"],
        command("run", file, "--seed", 1),
    )

    assert (metrics["downtime"], metrics["availability"], metrics["failed_writes"]) == (0, 1, 0)
    assert "not-recovered" not in screen.codes
    assert screen.code is Exit.PASS


@pytest.mark.usefixtures("hasty")
def test_missed_jobs_are_reported_and_fail_no_run() -> None:
    """A failover of 15 s skips the jobs that are more than 2 s overdue."""
    file = case("d2-jobs-missed")
    once, swept = command("run", file), command("run", file, "--seeds", 5)
    compared = command("compare", file, "--protocol", "kubernetes,raft", "--seeds", 3)

    assert explained_code(file) == "missed-job"
    for screen in (once, swept, compared):
        assert "had missed jobs" in screen.text
    assert once.code is swept.code is Exit.PASS
