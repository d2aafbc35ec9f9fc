"""Saying how often a scenario occurs never hides a failure."""

from unittest.mock import patch

from hypothesis import given, settings
from hypothesis import strategies as st

import leadersim
from leadersim._sweep.api import sweep_year
from leadersim._sweep.plain_verdict import run_and_judge

LENGTHS = [
    "900ms",
    "100ms..1s",
    {"exponential": {"mean": "300ms"}},
    {"lognormal": {"median": "100ms", "p99": "1.1s"}},
    {"lognormal": {"median": "2s", "p99": "10h"}},
]


@settings(max_examples=max(8, settings.default.max_examples // 40))
@given(
    protocol=st.sampled_from(["lease", "raft"]),
    action=st.sampled_from(["pause", "crash", "isolate"]),
    target=st.sampled_from(["leader", "random"]),
    length=st.sampled_from(LENGTHS),
    stated=st.fixed_dictionaries({}, optional={"seed": st.integers(0, 1000)}),
    occurs=st.sampled_from(["0.05/year", "1/year", "1/day"]),
)
def test_the_one_seed_that_fails_without_occurs_fails_with_it(
    protocol, action, target, length, stated, occurs
):
    """The limit is just below the worst downtime of the seeds, so hardly any other run would fail it."""
    scenario = {
        "name": "incident",
        "duration": "3s",
        "warm_up": "2s",
        "protocol": {"name": protocol, "nodes": 3, "timeout": "600ms"},
        "faults": [{"at": "1.2s..1.6s", action: target, "for": length}],
        **stated,
    }
    first = stated.get("seed", 1)
    runs = leadersim.sweep(scenario, seeds=range(first, first + 30), jobs=1).runs
    scenario["expect"] = {"downtime": f"< {int(runs.downtime.max() * 1e6)}us"}
    plain = run_and_judge(lambda row, seed: leadersim.run(row, seed=seed), leadersim.load(scenario), jobs=1)
    with patch("leadersim._sweep.incident_rows.EVENTS_MAX", 3000):
        year = sweep_year(scenario | {"occurs": occurs})

    assert plain.status == year.status == "fail"
    assert plain.seed in year.runs.query("scenario == 'incident' and verdict == 'fail'").seed.tolist()
