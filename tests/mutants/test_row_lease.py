"""Each mutant of `lease` causes an anomaly, and the original protocol causes none in the same scenario.

Unless a scenario says otherwise, the lease lasts 30 s and is renewed every 10 s.
"""

from typing import Any

import pytest

from tests.mutants.leases import Anomaly, stuck, two_leaders
from tests.mutants.row_lease import ROW_LEASE
from tests.support.lease import outcome, world_of

N1_FIRST = {"at": "0s", "pause": ["n2", "n3"], "for": "5s"}


def cut_off_n1(at: str) -> dict[str, Any]:
    return {"at": at, "partition": [["n1"], ["s1"]]}


SCENARIOS: dict[str, tuple[Anomaly, dict[str, Any]]] = {
    "D01": (
        two_leaders,
        {"faults": [N1_FIRST, cut_off_n1("15s"), {"at": "16s", "clock": {"of": "n1", "step": "-20s"}}]},
    ),
    "D02": (
        two_leaders,
        {
            "settings": {"request_timeout": "5s"},
            "network": {"links": [{"from": "s1", "to": "n1", "latency": "3s"}]},
            "faults": [{**N1_FIRST, "for": "10s"}, cut_off_n1("25s")],
        },
    ),
    "D03": (two_leaders, {"faults": [N1_FIRST, cut_off_n1("15s")]}),
    # The database ends the lease after 30 s / 1.2 = 25 s. The mutant relies on it for 24 s / 0.8 = 30 s.
    "D04": (
        two_leaders,
        {
            "settings": {"rate_bound": "20%", "clock_error": "0s"},
            "clocks": {"drift": {"n1": "-20%", "s1": "20%"}},
            "faults": [N1_FIRST, cut_off_n1("15s")],
        },
    ),
    # The first renewal of n1 arrives when its successor leads. Then n1 finds its own name in the row.
    "D05": (
        two_leaders,
        {
            "faults": [
                N1_FIRST,
                {"at": "5s", "cut": {"from": "n1", "to": "s1"}, "mode": "hold", "for": "30s"},
            ]
        },
    ),
    # The release of n1 arrives when its successor leads.
    "D06": (
        two_leaders,
        {
            "settings": {"hold_for": "15s"},
            "faults": [
                N1_FIRST,
                {"at": "13s", "cut": {"from": "n1", "to": "s1"}, "mode": "hold", "for": "30s"},
            ],
        },
    ),
    # n1 gives up on its release, and claims the row again when the link is back. TCP has backed off by then,
    # and delivers the release during that second lease.
    "D07": (
        two_leaders,
        {
            "settings": {"hold_for": "15s"},
            "faults": [N1_FIRST, {"at": "15s", "cut": {"from": "n1", "to": "s1"}, "for": "8s"}],
        },
    ),
    # n1 restarts 9 s into its lease, claims it again, and cannot renew it.
    "D08": (
        two_leaders,
        {"faults": [N1_FIRST, {"at": "8s", "crash": "n1", "for": "1s"}, cut_off_n1("12s")]},
    ),
    "D09": (stuck, {"faults": [N1_FIRST, {"at": "6s", "crash": "n1"}]}),
    "D10": (two_leaders, {"faults": [N1_FIRST, {"at": "6s", "crash": "s1", "for": "1s"}]}),
    "D11": (two_leaders, {"faults": [N1_FIRST, {"at": "35s", "crash": "s1", "for": "1s"}]}),
    "D12": (
        two_leaders,
        {"disk": {"fsync": "3s"}, "faults": [N1_FIRST, {"at": "2s", "power_off": "s1", "for": "1s"}]},
    ),
}


@pytest.mark.parametrize("number", ROW_LEASE)
def test_the_mutant_causes_an_anomaly_and_the_original_does_not(number: str) -> None:
    has_anomaly, scenario = SCENARIOS[number]
    world = world_of("lease", duration="70s", **scenario)

    assert not has_anomaly(outcome(world))
    with ROW_LEASE[number].applied():
        assert has_anomaly(outcome(world))
