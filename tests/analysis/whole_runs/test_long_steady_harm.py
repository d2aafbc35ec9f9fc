"""Steady harm after the `duration` counts in full for the downtime, and as a share for the availability."""

import pytest

import leadersim


def run(loss, expect):
    return leadersim.run(
        {
            "duration": "60s",
            "protocol": {"name": "lease", "timeout": "30s"},
            "workload": {"name": "database-primary", "rate": "10/s", "fenced": True},
            "accept": ["packet-loss"],
            "faults": [loss],
            "expect": expect,
        }
    )


@pytest.mark.parametrize("length", ["1min", "3min", "6min"])
def test_the_availability_under_steady_loss_does_not_depend_on_its_length(length):
    """About 7% of the requests are late, and leave 93%."""
    assert run({"at": "0s", "loss": "15%", "for": length}, {"availability": ">= 85%"}).status == "pass"


def test_a_limit_on_the_downtime_counts_all_of_it():
    """7% of four minutes are 17 s."""
    assert run({"at": "0s", "loss": "15%", "for": "4min"}, {"downtime": "< 8s"}).status == "fail"


def test_heavy_loss_just_before_the_end_still_fails():
    assert run({"at": "55s", "loss": "40%", "for": "2min"}, {"availability": ">= 85%"}).status == "fail"
