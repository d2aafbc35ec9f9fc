"""Each key of `must_tolerate` makes the violation of a user's program count, as it does that of a model."""

import time
from typing import Any

import pytest

import leadersim
from leadersim.faults import ActiveFault, Fault, Targets
from sim.trace.records import Violated
from tests.addons.hosted import peers

pytestmark = pytest.mark.slow
PAUSE = {"at": "3s", "pause": "leader", "for": "6s"}
SLOW_CLOCK = {"at": "3s", "clock": {"of": "leader", "rate": "-90%"}}
DELETE = {"at": "3s", "delete_lock": "leader"}


def work() -> None:
    time.sleep(60)


def hold() -> None:
    """Renew a lock of 4 s every second, and never notice its loss."""
    from redis import Redis

    redis, held = Redis("redis"), False
    leadersim.leading(lambda: held)
    while not redis.set("lock", "taken", nx=True, ex=4):
        time.sleep(1)
    held = True
    while True:
        redis.expire("lock", 4)
        time.sleep(1)


def hold_and_work() -> None:
    """Work under a lock that outlasts the run."""
    from redis import Redis

    redis, held = Redis("redis"), False
    leadersim.leading(lambda: held)
    while not redis.set("lock", "taken", nx=True, ex=60):
        time.sleep(1)
    held = True
    work()


HOLDER = leadersim.service(hold, {"redis": leadersim.servers.redis})
WORKER = leadersim.service(hold_and_work, {"redis": leadersim.servers.redis}, writes=[f"{__name__}:work"])


def delay(latency: str, **more: str) -> dict[str, Any]:
    return {"at": "3s", "degrade": {"from": "leader", "latency": latency, **more}, "for": "9s"}


def counts(property: str = "exclusive_leadership", **parts: Any) -> bool:
    """Return whether the first violation of a property counts. There must be one."""
    result = leadersim.run({"duration": "14s", "protocol": f"{__name__}:HOLDER", **parts})
    violations = [each for each in result.records if type(each) is Violated and each.property == property]
    return not violations[0].broken_assumption


@pytest.mark.parametrize(
    ("fault", "key", "enough", "too_little"),
    [
        (PAUSE, "pause", "6s", "1s"),
        ({"at": "3s", "freeze": "leader", "for": "6s"}, "pause", "6s", "1s"),
        ({"at": "3s", "pause": "s1", "for": "4s"}, "pause", "4s", "1s"),
        (SLOW_CLOCK, "clock_rate", "90%", "10%"),
        ({"at": "3s", "clock": {"of": "s1", "step": "10s"}}, "clock_error", "10s", "1s"),
        (delay("8s"), "delay", "8s", "1s"),  # no slow message has arrived yet when the lock expires
        (DELETE, "lost_state", True, False),
        ({"at": "3s", "wipe": "s1", "for": "1ms"}, "lost_state", True, False),
    ],
)
def test_a_violation_counts_only_within_the_limit(
    fault: dict[str, Any], key: str, enough: object, too_little: object
) -> None:
    assert not counts(faults=[fault], must_tolerate={key: too_little})
    assert counts(faults=[fault], must_tolerate={key: enough})


@pytest.mark.parametrize(
    "other",
    [
        {"at": "1s", "isolate": "a follower", "for": "100ms"},
        {"at": "1s", "slow": "leader", "factor": "2x", "for": "100ms"},
        {"at": "1s", "clock": {"of": "leader", "step": "1ms"}},
        delay("2ms", loss="1%"),
    ],
)
def test_a_limit_covers_no_other_fault(other: dict[str, Any]) -> None:
    assert not counts(faults=[other, PAUSE], must_tolerate={"pause": "6s", "delay": "1s", "clock_rate": "1%"})


@pytest.mark.parametrize("is_required", [True, False])
def test_work_must_stay_exclusive_if_lost_state_must_be_tolerated(is_required: bool) -> None:
    parts = {"protocol": f"{__name__}:WORKER", "must_tolerate": {"lost_state": is_required}}

    assert counts("exclusive_work", faults=[DELETE], **parts) == is_required


@pytest.mark.parametrize("is_required", [True, False])
def test_peers_without_a_disk_can_be_required_to_tolerate_that(is_required: bool) -> None:
    """n3 votes for one candidate, forgets that, and votes for the other."""
    faults = [
        {"at": "0s", "partition": [["n1"], ["n2"]], "for": "3s"},
        {"at": "0s", "clock": {"of": "n3", "rate": "-90%"}, "for": "3s"},
        {"when": {"event": "leader_elected"}, "crash": "n3", "for": "1ms"},
    ]
    parts = {
        "protocol": {"name": f"{peers.__name__}:IN_MEMORY", "bug": "no_files"},
        "network": {"latency": "2ms"},
        "must_tolerate": {"lost_state": is_required},
    }

    assert counts("election_safety", warm_up="0s", duration="5s", faults=faults, **parts) == is_required


class SlowQuartz(Fault):
    """A user's own fault with the effect of `SLOW_CLOCK`."""

    category = "clock"
    nodes: Targets

    def begin(self, on: ActiveFault) -> None:
        for node in on.nodes:
            node.clock.override_rate(-900_000_000)


def test_the_limit_on_the_clock_rate_covers_a_users_own_fault() -> None:
    fault = {"at": SLOW_CLOCK["at"], "name": f"{__name__}:SlowQuartz", "nodes": "leader"}

    assert not counts(faults=[fault], must_tolerate={"clock_rate": "10%"})
    assert counts(faults=[fault], must_tolerate={"clock_rate": "90%"})
