"""What a year reports, on scenarios whose answer is known."""

from __future__ import annotations

import json
import math
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

import leadersim
from analysis.render import Finding
from leadersim._year import Year
from leadersim._year.estimator import StratumSample
from leadersim._year.findings import of_incidents
from leadersim._year.strata import Incidents, Kind, measure
from leadersim.errors import UserError
from protocols import registry
from tests.leadersim.fuzz.test_fuzzing import MUTANT
from tests.support.years import first_round_only

pytestmark = pytest.mark.usefixtures("short_settling")
STORE = {"name": "external-store", "rate": "1/s"}
PAUSE = {"rate": "0.5/year", "pause": "leader", "for": "40s"}


def year(protocol: Any, *faults: dict[str, Any], **parts: Any) -> Year:
    """Return a year from the first round of incidents."""
    written = {"duration": "1h", "protocol": protocol, "faults": faults, **parts}
    with first_round_only():
        return leadersim.year(written, jobs=1)


@pytest.fixture(scope="module")
def paused() -> Year:
    """Return a year in which a Kubernetes leader pauses for longer than its lease."""
    return year({"name": "kubernetes", "nodes": 2}, PAUSE, workload=STORE)


def codes(estimate: Year) -> list[str]:
    """Return the codes of the serious findings."""
    return [finding.code for finding in estimate.findings if finding.is_serious]


def cells(estimate: Year) -> dict[str, list[str]]:
    """Return the rows of the table on the screen, by their labels."""
    return {label: others for label, *others in estimate.as_dict()["text"]["figures"][0]["rows"]}


@pytest.mark.slow
def test_a_year_has_the_findings_and_the_verdict_of_its_incidents(paused: Year) -> None:
    """Every pause outlasts the lease, so each finding is as frequent as the fault."""
    incident = leadersim.run(paused.incident(paused.findings[0].seed or 0))

    assert codes(paused) == ["stale-write", "split-brain"] == list(incident.verdict.reasons)
    assert paused.status == incident.verdict.status == "fail"
    assert paused.as_dict()["deciding"] == "stale-write"
    assert [each.fields["per_year"] for each in paused.findings[:2]] == pytest.approx([0.5, 0.5], rel=0.01)


def test_the_results_stand_in_the_order_of_a_run(paused: Year) -> None:
    labels = [label for label in cells(paused) if not label.startswith(" ")]

    assert labels == ["leader changes", "split brain, unfenced", "downtime", "stale writes"]


@pytest.mark.slow
def test_fenced_split_brain_passes_and_the_words_of_the_scenario_are_shown() -> None:
    words = {"title": "Our controllers", "description": "They share one host."}
    fault = PAUSE | {"description": "a live migration of the virtual machine"}
    fenced = year({"name": "kubernetes", "nodes": 2}, fault, workload=STORE | {"fenced": True}, **words)

    assert fenced.status == "pass"
    assert codes(fenced) == ["fenced-split-brain"]
    assert max(map(len, str(fenced).splitlines())) <= 80
    for shown in (str(fenced), fenced.as_markdown(), fenced._repr_html_()):
        assert [text for text in (*words.values(), fault["description"]) if text not in shown] == []


def test_the_example_of_a_finding_is_typical_and_its_frequency_is_weighted() -> None:
    """The rare fault has as many incidents as the frequent one, and comes first."""
    samples = [
        StratumSample(Kind("rare", 0.001), fractions=[0, 1]),
        StratumSample(Kind("frequent", 8), fractions=[0, 1]),
    ]
    rows = [{"seed": n, "findings": [Finding("same-term", seed=n)] if n < 4 else []} for n in (1, 2, 3, 4)]
    (finding,) = of_incidents(rows, samples)

    assert finding.seed == 2
    assert finding.fields["per_year"] == pytest.approx(0.001 + 8 / 2)


def test_a_shorter_renew_deadline_halves_the_stale_writes(paused: Year) -> None:
    """The paused leader writes until its renew deadline has passed, so half of that halves the writes."""
    with first_round_only():
        shorter = leadersim.year(paused.scenario, overrides={"protocol.renew_deadline": "5s"}, jobs=1)
    ratio = shorter.figures["stale_writes"].mean / paused.figures["stale_writes"].mean

    assert ratio == pytest.approx(0.5, abs=0.005)


@pytest.mark.slow
def test_stalled_store_is_downtime_without_a_failover() -> None:
    """Half a year's worth of a 30 s pause is 15 s."""
    stalled = year("kubernetes", {**PAUSE, "pause": "r1", "for": "30s"}, workload=STORE)

    assert stalled.figures["leader_changes"].mean == 0
    assert stalled.figures["downtime"].mean == pytest.approx(15, rel=0.1)
    assert stalled.status == "pass"
    assert cells(stalled)["downtime"][0] == "15 s"


QUIET_RAFT = {"name": "raft", "nodes": 3, "election_timeout": ["2s", "4s"], "heartbeat_interval": "1s"}
CLIENTS = {"name": "database-primary", "clients": 5, "rate": "1/s"}
CUT_OFF = {"partition": [["c1", "c2", "c3", "c4"], ["others"]]}


@pytest.mark.slow
def test_an_outage_of_some_clients_counts_by_their_share() -> None:
    """Four of five clients for 30 s make 24 s, as in `run`, and that happens every other year.

    Each of them then needs up to 0.25 s until its next request, and one attempt of 0.3 s may still be open.
    """
    workload = CLIENTS | {"rate": "20/s", "arrival": "steady"}
    partial = year(QUIET_RAFT, {"rate": "0.5/year", **CUT_OFF, "for": "30s"}, workload=workload)
    row = partial.rows[0]

    assert row["downtime"] == leadersim.run(partial.incident(row["seed"])).metrics["downtime"]
    assert 24 <= row["downtime"] <= 4 / 5 * 30.55
    assert 24 <= 2 * partial.figures["downtime"].mean <= 4 / 5 * 30.55


def test_an_outage_that_does_not_end_for_some_clients_has_no_downtime() -> None:
    """The other client is served, so the run counts as recovered."""
    fault = {"rate": "0.5/year", "pause": "a follower", "for": "1ms"}
    written = {"duration": "1h", "protocol": QUIET_RAFT, "workload": CLIENTS, "faults": [fault]}
    incidents = Incidents.of(leadersim.load(written))
    for_ever = {"at": "50s", **CUT_OFF}
    (row,) = measure(replace(incidents, handover=(for_ever,)), 1)["runs"]

    assert (row["not_recovered"], row["downtime"]) == (0, None)


def test_idle_lock_is_no_outage() -> None:
    idle = year({"name": "lock-server", "hold_for": "20s"}, {**PAUSE, "pause": "a follower", "for": "1ms"})

    assert idle.figures["downtime"].mean == 0
    assert [finding.code for finding in idle.findings] == ["never-seen", "no-workload"]
    assert "stale_writes" not in idle.figures


def test_incident_that_does_not_recover_has_no_downtime() -> None:
    """The only replica exits when it cannot renew its Lease, and nothing restarts it."""
    protocol = {"name": "kubernetes", "nodes": 1}
    dead = year(protocol, {"rate": "0.1/year", "pause": "s1", "for": "1min"}, nodes={"restart": "never"})
    downtime = json.loads(json.dumps(dead.as_dict(), allow_nan=False))["figures"]["downtime"]

    assert dead.status == "inconclusive"
    assert codes(dead) == ["not-recovered"]
    assert dead.findings[0].fields["per_year"] == pytest.approx(0.1, rel=0.01)
    assert downtime["mean"] is None
    assert downtime["low"] == 0
    assert downtime["censored"] is True
    assert math.isnan(dead.table["mean"]["downtime"])
    assert dead.worst()["downtime"] is None


def test_violated_invariant_fails_the_year(monkeypatch: pytest.MonkeyPatch) -> None:
    """The mutant holds on to its lease for a second too long. It has no log and no workload."""
    monkeypatch.setitem(registry._registered, MUTANT.name, MUTANT)
    broken = year(MUTANT.name, {"rate": "0.5/year", "isolate": "leader", "for": "1min"})

    assert broken.status == "fail"
    assert codes(broken)[0] == "invariant-violated"
    assert broken.findings[0].fields["property"] == "exclusive_leadership"
    assert broken.figures["violations"].hits


def test_description_does_not_move_the_result() -> None:
    """The name of a cause once selected the random numbers of its rate, and could merge two causes."""
    fault = {"seen": "1 in 10 years", "pause": "leader", "for": "40s"}
    one, other = (
        year("kubernetes", fault | {"description": name}).table.drop(columns="cause")
        for name in ("freeze", "several faults at once")
    )

    assert one.equals(other)


JOB = {"name": "shedlock", "nodes": 1, "lock_at_most_for": "10min", "job_duration": "20s", "interval": "1min"}


def test_a_fault_of_any_node_also_hits_one_between_two_jobs() -> None:
    estimate = year(JOB, {"rate": "1/year", "crash": "each contender", "restart_after": "5s"})

    assert codes(estimate) == ["missed-job"]
    assert not any(row["missed"] for row in estimate.rows)
    idle = next(row for row in estimate.rows if row["who"] == "a contender")
    assert leadersim.run(estimate.incident(idle["seed"])).metrics["detail.missed_faults"] == 0


def test_a_fault_of_the_leader_tests_nothing_only_if_it_never_hits() -> None:
    fault = {"rate": "1/year", "crash": "leader", "restart_after": "5s"}
    sometimes, never = year(JOB, fault), year(JOB | {"job_duration": "1s"}, fault | {"rate": "0.1/year"})

    assert sometimes.status == "pass"
    assert codes(sometimes) == ["missed-job"]
    assert "fault-sometimes-missed" in [finding.code for finding in sometimes.findings]
    assert never.status == "inconclusive"
    assert never.as_dict()["deciding"] == "fault-missed"


@pytest.mark.slow
def test_the_limit_on_incidents_is_kept_or_refused() -> None:
    """The first round has 20 incidents of a frequent fault, and 2 of faults that coincide."""
    written = {"duration": "1h", "protocol": JOB, "faults": [{**PAUSE, "rate": "2/year", "for": "5s"}]}
    with pytest.raises(UserError, match="at least 22"):
        leadersim.year(written, max_incidents=21, jobs=1)
    written["faults"] = [{**PAUSE, "rate": "2/year", "for": length} for length in ("5s", "9s")]

    assert len(leadersim.year(written, relative_error=0.001, max_incidents=43, jobs=1).rows) == 43


@pytest.mark.slow
def test_a_warning_about_the_settings_has_no_incident_to_show(tmp_path: Path) -> None:
    path = tmp_path / "unsafe.yaml"
    path.write_text("duration: 1min\nprotocol: {name: kubernetes, renew_deadline: 14s}")
    estimate = leadersim.year(path, jobs=1)

    assert estimate.as_dict()["deciding"] == "stale-leader-after-partition"
    assert "--show" not in str(estimate)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("protocol", "parts", "fault", "code"),
    [
        (
            {"name": "patroni", "nodes": 2},
            {},
            {"disk": {"of": "leader", "stall": True}},
            "harm-not-simulated",
        ),
        (
            QUIET_RAFT,
            {"workload": CLIENTS | {"rate": "5/s"}, "nodes": {"service_time": "100ms"}},
            {"clock": {"of": "leader", "rate": "1%"}},
            "workload-overloaded",
        ),
    ],
)
def test_an_incident_is_inconclusive_if_its_figures_do_not_describe_the_system(
    protocol: dict[str, Any], parts: dict[str, object], fault: dict[str, object], code: str
) -> None:
    faults = [{"rate": "2/year", "for": "1s", **fault}]
    scenario = leadersim.load({"duration": "1h", "protocol": protocol, "faults": faults, **parts})
    (row,) = measure(Incidents.of(scenario), 1)["runs"]

    assert (row["verdict"], row["reason"]) == ("inconclusive", code)


def first_incident(protocol: Any, fault: dict[str, Any], **parts: Any) -> dict[str, Any]:
    """Return the row of the first incident of a year with one fault."""
    written = {"duration": "1h", "protocol": protocol, "faults": [{"rate": "2/year", **fault}], **parts}
    (row,) = measure(Incidents.of(leadersim.load(written)), 1)["runs"]
    return row


@pytest.mark.slow
@pytest.mark.parametrize(("accept", "verdict"), [([], "inconclusive"), (["packet-loss"], "pass")])
def test_hidden_outages_matter_because_a_year_estimates_downtime(accept: list[str], verdict: str) -> None:
    row = first_incident("etcd-cluster", {"degrade": {"loss": "20%"}, "for": "2s"}, accept=accept)

    assert row["verdict"] == verdict


@pytest.mark.slow
@pytest.mark.parametrize(
    ("protocol", "fault", "absent"),
    [
        ("etcd-cluster", {"wipe": "n2", "restart_after": "5s"}, [["n2"]]),
        ("etcd-cluster", {"crash": "n2", "restart_after": "5s"}, []),
        # Autopilot removes the server, and adds it again when it returns.
        ("consul-cluster", {"power_off": "n2", "restart_after": "2min"}, []),
    ],
)
def test_a_node_that_does_not_rejoin_is_assumed_to_be_repaired(
    protocol: str, fault: dict[str, Any], absent: list[list[str]]
) -> None:
    findings = first_incident(protocol, fault)["findings"]

    assert [each.fields["nodes"] for each in findings if each.code == "repair-assumed"] == absent


@pytest.mark.slow
def test_the_notes_are_about_the_users_fault_and_not_about_the_warm_up() -> None:
    """The warm-up stops a leader of ZooKeeper, which by default does not hand over."""
    findings = first_incident("zookeeper", {"delete_lock": "leader"}, workload=STORE)["findings"]

    assert [each.code for each in findings if not each.is_serious] == ["state-lost"]
