"""The hosted Patroni agrees with real Patroni, PostgreSQL and etcd.

validation/calibration/measure_patroni.py defines the trials and the columns. `patroni_loopback.csv` has
earlier trials of the same kind with all processes on one loopback interface, where `freeze-both` is SIGSTOP
for Patroni and PostgreSQL. Each trial is repeated in the simulator, in the same phase of Patroni's loop and
with a seed of its own, because chance decides whether a write arrives during the leader race.
"""

import csv
from functools import cache
from statistics import median
from typing import Any

import pytest

from leadersim import run
from sim.trace.records import LostLeadership, Message
from tests.addons.hosted.patroni.support import needs_patroni, patroni_scenario, primaries
from tests.support.paths import ROOT

pytestmark = needs_patroni
Trial = dict[str, str]
TRIALS: dict[str, list[Trial]] = {}
for file in ("patroni.csv", "patroni_loopback.csv"):
    for row in csv.DictReader((ROOT / "validation" / "calibration" / file).read_text("utf-8").splitlines()):
        TRIALS.setdefault(row["experiment"], []).append(row)

FAULTS: dict[str, dict[str, Any]] = {
    "kill": {"crash": "leader"},
    "power-off": {"power_off": "leader"},
    "partition": {"partition": [["leader", "c1"], ["others"]]},
    "freeze-both": {"pause": "leader", "for": "10min"},
    "freeze-patroni": {"pause": "leader", "process": "patroni"},
    "kill-patroni": {"crash": "leader", "process": "patroni"},
    "stop-patroni": {"stop": "leader"},
    "kill-postgres": {"crash": "leader", "process": "postgres"},
    "freeze-etcd": {"pause": "servers"},
}
QUICK = ("kill", "partition", "held-out-partition", "short-freeze-etcd", "busy-kill-patroni")
KNOWN = {"stop-patroni": "computing takes no time, and is a fifth of the 1.8 s that a real handover takes"}
"""The experiments that differ by more than the tolerance. sim/accuracy.yaml lists them."""


def parameters(settings: str) -> dict[str, Any]:
    pairs = (setting.split("=") for setting in settings.split())
    found: dict[str, Any] = {
        name: f"{value}s" if value.isdigit() else value == "true" for name, value in pairs
    }
    return {"workload": {"rate": found.pop("writes_per_s", "10s").replace("s", "/s")}, **found}


@cache
def last_cycle_s(settings: str, seed: int) -> float:
    """Return when the primary renews its lock, once the cluster has settled."""
    result = run(patroni_scenario(duration="30s", **parameters(settings)), seed=seed, trace="full")
    ((_, primary),) = primaries(result)
    sent = (record for record in result.details if type(record) is Message and record.source == primary)
    return max(each.sent_at_ns for each in sent if "lease/keepalive" in each.fields.get("text", "")) / 1e9


def simulate(trial: Trial, seed: int) -> dict[str, float | None]:
    """Return the columns of a trial as the simulator gives them."""
    at_s = last_cycle_s(trial["settings"], seed) + float(trial["since_cycle_s"])
    fault = {"at": f"{at_s:.3f}s", **FAULTS[trial["fault"]]}
    if trial["duration_s"]:
        fault["for"] = f"{trial['duration_s']}s"
    duration = f"{at_s + float(trial['duration_s'] or 0) + 10:.0f}s"
    result = run(patroni_scenario(fault, duration=duration, **parameters(trial["settings"])), seed=seed)
    ends = (record.at_ns / 1e9 - at_s for record in result.records if type(record) is LostLeadership)
    return {
        "last_write_s": next(ends, None),
        "next_write_s": next((since_s - at_s for since_s, _ in primaries(result)[1:]), None),
        "lost_write_period_s": result.metrics["lost_write_period"],
    }


def compare(real: list[Trial], simulated: list[dict[str, float | None]]) -> None:
    """Assert that the median failover agrees within 15 %, and the period of lost writes within 20 %."""
    tolerances = {"next_write_s": 0.15, "lost_write_period_s": 0.2}
    tolerances |= {"last_write_s": 0.15} if real[0]["fault"] == "freeze-etcd" else {}
    for column, tolerance in tolerances.items():
        if pairs := [pair for pair in zip(real, simulated, strict=False) if column in pair[0]]:
            # A trial without an interruption counts as 0. The real clients write only every 0.1 s.
            expected = median(float(trial[column] or 0) for trial in real if column in trial)
            found = median(trial[column] or 0 for _, trial in pairs)
            assert found == pytest.approx(expected, rel=tolerance, abs=0.1), column


@pytest.mark.slow
@pytest.mark.parametrize("experiment", QUICK)
def test_a_fault_in_the_median_phase_gives_the_median_result(experiment: str) -> None:
    trials = TRIALS[experiment]
    phase_s = median(float(trial["since_cycle_s"]) for trial in trials)

    # With seed 1, the busy standbys would repeat their race by chance, even without `status_time`.
    compare(trials, [simulate(trials[0] | {"since_cycle_s": str(phase_s)}, seed=2)])


@pytest.mark.soak
@pytest.mark.parametrize(
    "experiment",
    [
        pytest.param(name, marks=pytest.mark.xfail(name in KNOWN, reason=KNOWN.get(name, "")))
        for name in TRIALS
    ],
)
def test_the_medians_of_all_trials_agree(experiment: str) -> None:
    trials = TRIALS[experiment]

    compare(trials, [simulate(trial, seed) for seed, trial in enumerate(trials, 1)])
