"""A test case without a fault class has none of it, and keeps all others."""

from collections import Counter
from typing import Any

import pytest

from leadersim._explain.fault_classes import FAULT_CLASSES, SPEEDUP, FaultClass
from leadersim._explain.injected import without_injected
from leadersim._run.loading import from_dict
from protocols.api import MS
from sim.run import simulate
from sim.trace.records import ClockChanged, Crashed, FsyncCompleted, Message, Paused, SaveStarted

ROUGH: dict[str, Any] = {
    "warm_up": "0s",
    "name": "rough",
    "description": "Every fault class, as a block and as a fault.",
    "duration": "4s",
    "protocol": {"name": "raft", "nodes": 3},
    "network": {
        "latency": "10ms",
        "loss": "5%",
        "duplicate": "20%",
        "reorder": {"probability": "20%", "by": "30ms"},
    },
    "clocks": {"drift": {"uniform": ["-900ppm", "900ppm"]}},
    "disk": {"fsync": "2ms"},
    "faults": [
        {"at": "0s", "disk": {"of": "n1", "fsync": "3ms"}, "for": "1s"},
        {"at": "500ms", "degrade": {"latency": "8ms", "loss": "30%", "duplicate": "50%"}, "for": "500ms"},
        {"at": "1s", "power_off": "n1", "for": "200ms"},
        {"at": "1500ms", "stop": "n2", "for": "200ms"},
        {"at": "2s", "pause": "n3", "for": "20ms"},
        {"at": "2500ms", "clock": {"of": "n1", "step": "1s"}},
        {"at": "3s", "partition": [["n1"], ["others"]], "for": "500ms"},
    ],
}


def seen(case: dict[str, Any]) -> set[str]:
    """Return the hardships that the records of a run show."""
    run = simulate(from_dict(case), 1, "full")
    kinds = {type(record) for record in run.records}
    messages = [record for record in run.details if type(record) is Message]
    arrived = [each for each in messages if each.outcome == "delivered" and each.target != "n3"]  # n3 pauses
    ages = [each.at_ns - each.sent_at_ns for each in arrived if each.source != each.target]
    # Answers to two copies are alike too, but what a timer sends is sent once.
    asked = [each for each in arrived if each.type == "AppendEntries"]
    copies = Counter((each.sent_at_ns, each.source, each.target, repr(each.fields)) for each in asked)
    links = {(each.source, each.target) for each in arrived}
    sent = [[each.sent_at_ns for each in arrived if (each.source, each.target) == link] for link in links]
    saves = {(record.at_ns, record.node) for record in run.details if type(record) is SaveStarted}
    shown = {
        "restarts": Crashed in kinds,
        "clocks": ClockChanged in kinds,
        "disks": any(
            type(each) is FsyncCompleted and (each.at_ns, each.node) not in saves for each in run.details
        ),
        "pauses": Paused in kinds,
        "duplicates": max(copies.values()) > 1,
        "reordering": any(times != sorted(times) for times in sent),
        "loss": any(each.outcome in ("lost", "cut") for each in messages),
        "latency": min(ages) >= 8 * MS,
    }
    return {name for name, is_shown in shown.items() if is_shown}


@pytest.mark.parametrize("fault_class", FAULT_CLASSES, ids=lambda fault_class: fault_class.name)
def test_only_that_fault_class_is_removed(fault_class: FaultClass) -> None:
    assert seen(fault_class.remove(ROUGH)) == {each.name for each in FAULT_CLASSES} - {fault_class.name}


@pytest.mark.parametrize("fault_class", FAULT_CLASSES, ids=lambda fault_class: fault_class.name)
def test_a_case_without_a_class_of_fault_stays_as_it_is(fault_class: FaultClass) -> None:
    """An unchanged case needs no runs. A permanent crash does not count as a restart."""
    plain = {"protocol": {"name": "raft"}, "clocks": {}, "faults": ({"at": "1s", "crash": "leader"},)}

    assert fault_class.remove(plain) == plain


def test_a_disk_that_takes_no_time_may_still_fail() -> None:
    """Slow writes must not be blamed for what a lying disk has lost."""
    lying = {"at": "1s", "disk": {"of": "n1", "lying": True}}
    (disks,) = (each for each in FAULT_CLASSES if each.name == "disks")

    assert disks.remove({"faults": [lying, ROUGH["faults"][0]]})["faults"] == [lying]


def test_the_jitter_shrinks_and_goes_with_its_latency() -> None:
    case = {"network": {"latency": f"{4 * SPEEDUP}ms", "jitter": f"{SPEEDUP}ms"}}
    latency = next(each for each in FAULT_CLASSES if each.name == "latency")

    assert latency.remove(case)["network"] == {"latency": "4ms", "jitter": "1ms"}
    assert not without_injected(case, [0]).get("network")
