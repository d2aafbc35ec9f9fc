"""Scenarios that once had a misleading answer: one test for each file in tests/data/results."""

from __future__ import annotations

import re
from pathlib import Path
from statistics import median

import pytest

import leadersim
from leadersim._cli.output.console import Exit
from tests.support import screens
from tests.support.files import write_scenario
from tests.support.result_cases import THREE, case, explained_code, results, values
from tests.support.screens import command, durations, shows

pytestmark = pytest.mark.slow


def test_an_openshift_leader_survives_one_minute_without_the_api_server_but_mostly_not_two() -> None:
    """A holder that retries for 107 s survives 60 s without the API server, but mostly not 120 s."""
    name, longer = "02-openshift-outage", "faults.0.restart_after=120s"
    survived, lost = results(name, 10), results(name, 25, longer)

    # The fault may have ended by the time that the holder gives up, and is still the cause.
    assert {cause for result in lost for cause in result.leader_changes["cause"]} == {"crash"}
    assert "no fault" not in command("run", case(name), "--seeds", 25, "--set", longer).text
    assert {(each.metrics["leadership_lost"], each.metrics["downtime"]) for each in survived} == {(0, 0)}
    assert sum(map(bool, values("leadership_lost", lost))) > 25 / 2


@pytest.mark.usefixtures("hasty")
def test_a_cluster_that_never_recovers_has_no_failover_time() -> None:
    """All contenders crash between 20 s and 25 s of 60 s. That allows no leader, so it is inconclusive."""
    file = case("a1-never-back")
    swept = command("run", file, "--seeds", 10)
    compared = command("compare", file, "--protocol", ",".join(THREE), "--seeds", 2)

    for screen in (swept, compared):
        assert "not-recovered" in screen.codes
        assert not re.search(f"back in|{screens.REASSURANCE}", screen.text)
    assert explained_code(file) == "not-recovered"
    assert swept.code is Exit.INCONCLUSIVE
    assert durations(swept.text, censored=True)
    assert compared.code is Exit.INCONCLUSIVE
    for protocol in THREE:
        metrics = command("run", file, "--protocol", protocol, "--json").json["metrics"]
        assert metrics["failover_time"] is None
        assert 35 <= metrics["downtime"] <= 40


def test_no_varied_value_passes_if_no_run_recovers() -> None:
    """No run recovers, so neither lease duration passes."""
    screen = command("compare", case("a2-varied-never-back"), "--vary", "protocol.lease_duration=15s,30s")

    assert "PASSED" not in screen.out
    assert "not-recovered" in screen.codes
    assert screen.code is not Exit.PASS


@pytest.mark.usefixtures("hasty")
def test_a_run_that_never_elects_a_leader_fails() -> None:
    """Votes take longer than the election timeout. No fault prevents a leader, so the run fails."""
    file = case("a3-never-a-leader")
    once, swept = command("run", file), command("run", file, "--seeds", 2)

    assert explained_code(file) in ("no-leader", "recovery-overdue")
    for screen in (once, swept):
        assert screen.codes & {"no-leader", "recovery-overdue"}
        assert not re.search(screens.REASSURANCE, screen.text)
    assert once.code is swept.code is Exit.FAIL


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
    metrics, screen = command("run", file, "--json").json["metrics"], command("run", file)

    assert metrics["downtime"] == pytest.approx(40, abs=1)
    assert metrics["availability"] == pytest.approx(50 / 90, abs=1 / 90)
    assert metrics["failover_time"] is None
    assert shows(screen.text, metrics["downtime"])


def test_bully_serves_without_a_majority() -> None:
    """The coordinator n3 needs neither of the others, and confirms every write."""
    file = case("b5-bully-serves")
    metrics, screen = command("run", file, "--json").json["metrics"], command("run", file)

    assert (metrics["downtime"], metrics["availability"], metrics["failed_writes"]) == (0, 1, 0)
    assert "not-recovered" not in screen.codes
    assert screen.code is Exit.PASS


def test_paused_raft_leader_is_no_split_brain() -> None:
    """The node is a stale leader for the 30 s of its pause, less the election of its successor."""
    file = case("c1-paused-is-two")
    metrics, screen = command("run", file, "--json").json["metrics"], command("run", file)

    assert "split brain none" in screen.text
    assert screen.code is Exit.PASS
    assert (metrics["split_brain_time"], metrics["split_brain_incidents"]) == (0, 0)
    assert 29 <= metrics["stale_leader_time"] <= 30


def test_split_brain_is_the_same_in_every_command() -> None:
    """After its pause, the old holder goes on leading until its renew deadline of 10 s has passed."""
    file, protocols = case("c2-two-only-in-one-run"), ("kubernetes", "lock-server")
    split_s = command("run", file, "--json").json["metrics"]["split_brain_time"]
    once, swept = command("run", file), command("run", file, "--seeds", 5)
    compared = command("compare", file, "--protocol", ",".join(protocols), "--seeds", 5)

    assert split_s == pytest.approx(10, abs=0.05)
    assert shows(once.text, split_s)
    for screen in (once, swept, compared):
        assert re.search("without fencing|unfenced split brain", screen.text.partition(" failed ")[2])
        assert shows(screen.text, split_s)
    assert once.code is swept.code is Exit.FAIL
    assert compared.code is Exit.FAIL


def test_bully_has_split_brain_in_a_partition() -> None:
    """Each side has a coordinator for the 25 s of the partition, less the election."""
    name = "c3-bully-split"
    times_s = values("split_brain_time", results(name, 5))
    screen = command("run", case(name), "--seeds", 5)

    assert all(23.5 <= time_s <= 25.5 for time_s in times_s)
    assert "split-brain" in screen.codes
    assert re.search(r"\b(5 of 5|all 5)\b", screen.text)
    assert shows(screen.text, median(times_s))
    assert screen.code is Exit.FAIL


def test_a_leader_that_receives_nothing_causes_split_brain_and_stale_writes() -> None:
    """For 30 s it does not hear of its successor, and writes to the external store five times a second."""
    file = case("c5-deaf-leader")
    metrics, screen = command("run", file, "--json").json["metrics"], command("run", file)

    assert 29 <= metrics["split_brain_time"] <= 30.5
    assert metrics["stale_writes"] == pytest.approx(5 * metrics["split_brain_time"], abs=2)
    assert "stale-write" in screen.codes
    assert shows(screen.text, metrics["split_brain_time"])


def test_only_the_fenced_setting_passes() -> None:
    """Both settings have the same downtime, but only one has no stale writes."""
    options = ("--vary", "workload.fenced=false,true", "--set", "workload.rate=1/s")
    screen = command("compare", case("d1-varied-no-difference"), *options)

    assert re.search(r"failed fenced=false had .*stale writes", screen.text)
    assert "verdict failed ok" in screen.text
    assert not re.search(screens.REASSURANCE, screen.text)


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


def test_a_lock_that_is_released_on_purpose_causes_no_downtime() -> None:
    """The lock is idle between its holders, which is no outage."""
    result = leadersim.run(case("lock-released-on-purpose"))

    assert (result.metrics["downtime"], result.metrics["availability"]) == (0, 1)
    assert result.metrics["failover_time"] is None
    assert result.verdict.status == "pass"


def test_more_seeds_do_not_hide_split_brain() -> None:
    """In about nine runs of ten, the successor takes over before the pause of 20 s ends."""
    name = "more-seeds-hide-split-brain"
    affected = sum(map(bool, values("split_brain_incidents", results(name, 100))))
    screen = command("run", case(name), "--seeds", 100)

    assert 80 <= affected < 100
    assert "split-brain" in screen.codes
    assert f"{affected} of 100" in screen.text
    assert screen.code is Exit.FAIL


@pytest.mark.usefixtures("few_reruns")
def test_stale_write_of_the_readme_is_no_bug_in_raft() -> None:
    """The pause causes it, and a fencing token prevents it."""
    faults = "[{at: 6s..7s, crash: leader, restart_after: 3s}, {at: 13s..14s, pause: leader, for: 4s}]"
    shortened = ("--set", "duration=24s", "--set", f"faults={faults}", "--set", "workload.work=150ms")
    explained = command("explain", case("readme-cluster"), *shortened, "--json").json

    assert explained["finding"]["code"] == "stale-write"
    assert ["pause" in row["names"][0] for row in explained["faults"] if row["necessary"]] == [True]
    assert explained["blame"] != "bug"
    assert ["workload.fenced=true"] in [each["set"] for each in explained["mitigations"]]


def test_compare_refuses_a_setting_without_effect() -> None:
    """The scenario's servers count ticks, so they ignore `election_timeout`."""
    values = "protocol.election_timeout=[150ms,300ms],[1s,2s]"
    screen = command("compare", case("varied-without-effect"), "--vary", values, may_refuse=True)

    assert not screen.out
    assert screen.code is Exit.BAD_INPUT
    assert "election_timeout" in screen.text


def test_clients_that_are_not_served_decide_a_comparison(tmp_path: Path) -> None:
    """The holder keeps its lease without them, but they are without a leader for 15 of the 20 s."""
    file = write_scenario(
        tmp_path,
        "duration: 20s\nprotocol: lock-server\nworkload: {name: database-primary, rate: 5/s}\n"
        "faults: [{at: 5s, isolate: clients}]",
    )
    compared = command("compare", file, "--protocol", "lock-server,kubernetes", "--seeds", 2)

    assert leadersim.run(file).metrics["downtime"] == 15
    assert "not-recovered" in command("run", file).codes
    assert compared.code is Exit.INCONCLUSIVE


@pytest.mark.parametrize(
    ("fault", "reason"),
    [
        ("{at: 25s, crash: servers}", "not-recovered"),
        ("{at: 5s, pause: leader, for: 1min}", "split-brain"),
        ("{at: 5s, pause: leader, for: 1h}", "ended-too-early"),
        ("{at: 5s, crash: leader}", None),
    ],
)
def test_a_scenario_that_ends_before_its_faults_have_played_out(
    tmp_path: Path, fault: str, reason: str | None
) -> None:
    """The lease outlasts the duration, or its old holder has yet to resume. A dead one is harmless."""
    summary = leadersim.run(
        write_scenario(tmp_path, f"duration: 30s\nprotocol: kubernetes\nfaults: [{fault}]")
    ).summary

    assert (summary._main_finding and summary._main_finding.code) == reason
    assert summary.ok == (reason is None)


def test_every_fault_that_may_have_prevented_the_recovery_is_named(tmp_path: Path) -> None:
    """The pause began the outage, but the crash is why it did not end."""
    faults = "[{at: 2s, pause: leader, for: 100ms}, {at: 2050ms, crash: contenders}]"
    screen = command("run", write_scenario(tmp_path, f"duration: 3s\nprotocol: raft\nfaults: {faults}"))

    assert "paused" in screen.text
    assert "crashed" in screen.text


def test_a_failed_expectation_is_the_verdict(tmp_path: Path) -> None:
    """Raft cannot fail over within a millisecond."""
    text = (
        "duration: 2s\nprotocol: raft\nfaults: [{at: 1s, crash: leader}]\nexpect: {failover_time.p50: < 1ms}"
    )

    for seeds in ((), ("--seeds", 3)):
        verdict = command("run", write_scenario(tmp_path, text), *seeds).out.partition("\nFAILED ")[2]
        assert "failover_time.p50" in verdict


def test_a_leader_whose_clock_stands_still_does_not_serve(tmp_path: Path) -> None:
    """The timer for the next write never fires. A write is overdue after two intervals of 1 s."""
    text = (
        "duration: 30s\nprotocol: {name: raft, nodes: 1}\nworkload: {name: external-store, rate: 1/s}\n"
        "faults: [{at: 5s, clock: {of: servers, freeze: true}, for: 20s}]"
    )

    assert 18 <= (leadersim.run(write_scenario(tmp_path, text)).metrics["downtime"] or 0) <= 20


def test_requests_before_the_first_leader_have_not_failed(tmp_path: Path) -> None:
    """Like downtime, they count from the first leader on, which takes at least 3 s here."""
    protocol = "{name: raft, election_timeout: [3s, 4s]}"
    file = write_scenario(
        tmp_path, f"duration: 8s\nprotocol: {protocol}\nworkload: {{name: database-primary}}"
    )

    assert leadersim.run(file).metrics["failed_writes"] == 0


def test_a_server_that_never_campaigns_may_have_the_only_complete_log() -> None:
    """n3 misses the entry of the second term. So n2 refuses it its vote, and cannot stand itself."""
    faults = [
        {"at": "1s", "crash": "n3", "restart_after": "2s"},
        {"at": "1.5s", "crash": "n1", "restart_after": "100ms"},
        {"at": "2.9s", "crash": "n1"},
    ]
    protocol = {"name": "raft", "nodes": 3, "priorities": "2 0 1"}
    result = leadersim.run({"duration": "7s", "protocol": protocol, "faults": faults})

    assert (result.metrics["not_recovered"], result.metrics["recovery_timeouts"]) == (1, 0)


def test_servers_that_never_campaign_are_why_there_is_no_leader() -> None:
    """Two of three Raft servers are a majority, but neither may stand for election."""
    protocol = {"name": "raft", "nodes": 3, "priorities": "1 0 0"}
    result = leadersim.run({"duration": "2s", "protocol": protocol, "faults": [{"at": "1s", "crash": "n1"}]})

    (finding,) = (each for each in result.summary.findings if each.code == "failover-impossible")
    assert "priority 0: n2, n3" in finding.text
    assert result.metrics["recovery_timeouts"] == 0
