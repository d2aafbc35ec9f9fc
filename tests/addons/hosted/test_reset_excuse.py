"""A reset excuses two leaders only if it hit a copy that was told that it had the advisory lock."""

import pytest

import leadersim

pytestmark = pytest.mark.slow


def lose(what, request, nth):
    return {"when": {"event": "request_sent", "request": request, "nth": nth}, "lose": what, "times": 1}


def run(name, fault, seed=0):
    protocol = {"name": f"tests.addons.hosted.advisory_services:{name}", "nodes": 2}
    keys = {"warm_up": "0s", "duration": "4s", "network": {"latency": "1ms..3ms"}, "expect": "safety"}
    return leadersim.run(keys | {"protocol": protocol, "faults": [fault]}, seed=seed)


@pytest.mark.parametrize(
    ("name", "fault"),
    [
        ("WAITING", lose("reply", "SELECT pg_advisory_lock", 1)),
        ("WAITING", lose("request", "SELECT pg_advisory_lock", 2)),
        ("WAITING", {"at": "2s", "reset_connections": "a follower"}),
        ("WAITING", {"at": "2s", "reset_connections": "servers", "to": "a follower"}),
        ("POLLING", lose("reply", "SELECT pg_try_advisory_lock", 4)),
        ("POLLING", {"at": "2s", "reset_connections": "a follower"}),
    ],
)
def test_a_waiter_that_takes_an_error_for_the_lock_has_no_excuse(name, fault):
    result = run(name, fault)

    assert result.metrics["split_brain_incidents"] == 1
    assert result.status == "fail"


@pytest.mark.parametrize("target", ["leader", "servers"])
def test_the_reset_of_a_holder_is_an_excuse(target):
    result = run("WAITING", {"at": "2s", "reset_connections": target})

    assert result.metrics["split_brain_incidents"] == 1
    assert result.status == "unsafe_as_expected"


def test_so_is_that_of_a_holder_which_does_not_lead_yet():
    statuses = {run("WATCHING", lose("reply", "SELECT 1", 1), seed).status for seed in range(4)}

    assert "unsafe_as_expected" in statuses
    assert statuses <= {"unsafe_as_expected", "pass"}
