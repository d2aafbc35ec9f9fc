"""The servers of Consul and Nomad lose and regain their votes as the real ones do.

validation/calibration/measure_consul_autopilot.py measured the real ones. The other tests follow from the
source.
"""

import csv
from statistics import median
from typing import Any, NamedTuple

import pytest
import yaml

import leadersim
from analysis.summary.events import events
from leadersim._explain.mitigations import likely_mitigations
from leadersim._run.loading import from_dict
from sim.trace.records import BecameLeader, Crashed, MembersChanged
from tests.protocols.products.hashicorp.support import FAULT_S, at, records_of, voter_counts
from tests.support.paths import ROOT

REPAIR_S = FAULT_S + 40
SEEDS = 12


# Real Consul ----------------------------------------------------------------------------------------


class Experiment(NamedTuple):
    name: str
    servers: int
    setting: str


MEASURED: dict[Experiment, dict[str, list[float | None]]] = {}
with (ROOT / "validation" / "calibration" / "consul_autopilot.csv").open(encoding="utf-8") as file:
    for row in csv.DictReader(file):
        by_event = MEASURED.setdefault(Experiment(row["experiment"], int(row["servers"]), row["setting"]), {})
        by_event.setdefault(row["event"], []).append(float(row["seconds"]) if row["seconds"] else None)


def simulated(experiment: Experiment, seed: int) -> dict[str, float | None]:
    """Return the seconds until each event, as the tool defines them."""
    down_s = 40 + 30 * seed // SEEDS
    faults = {
        "restart": [at(FAULT_S, crash="a follower", **{"for": f"{down_s}s"})],
        "pause": [at(FAULT_S, pause="a follower", **{"for": f"{down_s}s"})],
        "partition": [at(FAULT_S, isolate="a follower", **{"for": f"{down_s}s"})],
        "link": [at(FAULT_S, partition=[["leader"], ["a follower"]])],
        "two_stops": [at(FAULT_S, stop="a follower", **{"for": "40s"}), at(FAULT_S + 30, stop="leader")],
        "one_by_one": [at(FAULT_S + 20 * count, crash=f"n{count + 2}") for count in range(4)],
        "stop_leader": [at(FAULT_S, stop="leader")],
    }[experiment.name]
    if experiment.name == "one_by_one":
        faults.insert(0, at(FAULT_S - 5, transfer="leader", to="n1"))
    settings = yaml.safe_load(experiment.setting.replace("=", ": ")) or {}
    records = records_of(*faults, seconds=180, seed=seed, nodes=experiment.servers, **settings)
    changes = [record for record in records if type(record) is MembersChanged]

    def first(among: list[Any], since_s: float) -> float | None:
        return next((each.at_ns / 1e9 - since_s for each in among if each.at_ns / 1e9 >= since_s), None)

    def with_voters(count: int) -> list[MembersChanged]:
        return [change for change in changes if len(change.voters) == count]

    led = [record for record in records if type(record) is BecameLeader]
    return {
        "removed": first(with_voters(experiment.servers - 1), FAULT_S),
        "votes again": first(with_voters(experiment.servers), FAULT_S + down_s),
        "elected": first(led, REPAIR_S if experiment.name == "two_stops" else FAULT_S),
        "exited": first([record for record in records if type(record) is Crashed], FAULT_S),
        **{
            f"removed {count}": first(with_voters(experiment.servers - count), FAULT_S + 20 * (count - 1))
            for count in range(1, 5)
        },
    }


@pytest.mark.slow
@pytest.mark.parametrize("experiment", MEASURED, ids=lambda each: "-".join(map(str, each)))
def test_the_model_agrees_with_real_consul(experiment: Experiment) -> None:
    """An event occurs in all trials or in none, and the medians differ by less than the timers allow.

    Autopilot acts every 10 s at a random phase, so the median of a few trials is uncertain by half of that.
    """
    runs = [simulated(experiment, seed) for seed in range(SEEDS)]
    for event, real in MEASURED[experiment].items():
        model = [run[event] for run in runs]
        assert {seconds is None for seconds in model} == {seconds is None for seconds in real}, event
        # The tool kills each further server just after autopilot has acted, and so not at a random phase.
        if real[0] is not None and event not in ("removed 2", "removed 3"):
            expected = median(each for each in real if each is not None)
            assert median(each for each in model if each is not None) == pytest.approx(
                expected, abs=min(5, 0.5 + expected / 2)
            ), event


# The rules of the source ----------------------------------------------------------------------------


def test_a_removed_follower_cannot_help_to_replace_the_leader() -> None:
    faults = at(FAULT_S, stop="a follower", **{"for": "40s"}), at(FAULT_S + 30, stop="leader")

    def is_replaced(**settings: Any) -> bool:
        return any(type(record) is BecameLeader for record in records_of(*faults, seconds=100, **settings))

    assert not is_replaced()
    assert is_replaced(min_quorum=3)
    assert is_replaced(cleanup_dead_servers=False)
    assert is_replaced(name="vault-cluster")


def test_a_server_that_returns_has_no_vote_at_first() -> None:
    records = records_of(at(FAULT_S, crash="a follower", **{"for": "40s"}), seconds=100)
    removed, added, promoted = (record for record in records if type(record) is MembersChanged)

    assert [(len(each.voters), len(each.learners)) for each in (removed, added, promoted)] == [
        (2, 0),
        (2, 1),
        (3, 0),
    ]
    assert promoted.at_ns - added.at_ns >= 10e9  # server_stabilization_time


def test_a_leader_without_a_quorum_removes_nobody() -> None:
    assert voter_counts(records_of(at(FAULT_S, crash="followers"), seconds=60)) == []


@pytest.mark.parametrize(
    "fault",
    [
        {"pause": "a follower", "for": "4s"},
        {"disk": {"of": "a follower", "stall": True}, "for": "30s"},
        {"degrade": {"loss": "20%"}, "for": "30s"},
    ],
    ids=["short pause", "disk", "loss"],
)
def test_a_server_that_still_gossips_is_not_removed(fault: dict[str, Any]) -> None:
    assert voter_counts(records_of(at(FAULT_S, **fault), seconds=60)) == []


def test_a_server_that_can_only_send_has_failed() -> None:
    deaf = at(FAULT_S, isolate="a follower", direction="in")

    assert voter_counts(records_of(deaf, seconds=60)) == [2]


def test_nomad_suspects_a_server_for_30_seconds() -> None:
    """It gossips with the timers of a WAN."""
    for down_s, expected in ((25, []), (600, [2])):
        crash = at(FAULT_S, crash="a follower", **{"for": f"{down_s}s"})
        assert voter_counts(records_of(crash, seconds=FAULT_S + 55, name="nomad-cluster")) == expected


def test_the_servers_of_a_lock_have_autopilot_too() -> None:
    assert voter_counts(records_of(at(FAULT_S, crash="s3"), seconds=60, name="consul-lock")) == [2]


@pytest.mark.slow
def test_the_run_tells_of_the_lost_vote_and_explain_tries_to_keep_it() -> None:
    faults = [at(FAULT_S, stop="a follower", **{"for": "40s"}), at(FAULT_S + 30, stop="leader")]
    scenario = from_dict({"duration": "90s", "protocol": "consul-cluster", "faults": faults})
    incident = leadersim.run(scenario)
    removed_ns = incident.metrics.facts.of(MembersChanged)[1].at_ns

    assert removed_ns in [event.at_ns for event in events(incident.metrics.facts)]
    assert ("protocol.min_quorum=3",) in [each.settings for each in likely_mitigations(incident, scenario)]
