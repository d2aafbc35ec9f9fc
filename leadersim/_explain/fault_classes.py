"""Fault classes for ablation. `explain` disables one at a time and checks whether the failure remains.

A class covers both the faults of a category and the scenario blocks with the same effect, such as `clocks:`.
Disabling it must leave all other effects in place, or the class is blamed for them. A partition that no
longer loses messages still delays them, for example, and a disk that takes no time may still lie.
"""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from inspect import isgeneratorfunction
from typing import Any

from leadersim._cases.editing import Case, put, walk, without, without_faults
from sim.faults import Fault, fault_type
from sim.syntax.quantities import duration, write_duration
from sim.syntax.yaml_document import Path
from sim.trace.records import FaultCategory

SPEEDUP = 20


@dataclass(frozen=True, slots=True)
class FaultClass:
    """A kind of adverse condition that a failure may depend on.

    Attributes:
        name: Its name in the JSON output of `explain`.
        instead: What holds without it, in words.
        remove: A function that returns a test case without it.
        settings: The settings of the environment that belong to it, such as "network.loss".
    """

    name: str
    instead: str
    remove: Callable[[Case], Case]
    settings: tuple[str, ...] = ()


def _isolate_instead(category: FaultCategory, mode: str, case: Case) -> Case:
    """Replace each fault of a category that has a duration by an isolation of the same nodes."""
    common = {field.alias or name for name, field in Fault.model_fields.items()}
    for index, fault in enumerate(case.get("faults", ())):
        kind = fault_type(fault)
        lasts = fault.get("for")
        if isgeneratorfunction(kind.begin):  # it acts in steps, which one isolation does not imitate
            continue
        if kind.category == category and kind.main_key() in fault and lasts and "process" not in fault:
            timing = {key: value for key, value in fault.items() if key in common} | {"mode": mode}
            case = put(case, ("faults", index), {**timing, "isolate": fault[kind.main_key()], "for": lasts})
    return case


def _without_faults(is_meant: Callable[[Case], bool], case: Case) -> Case:
    indexes = [index for index, fault in enumerate(case.get("faults", ())) if is_meant(fault)]
    return without_faults(case, *indexes) if indexes else case


def _accurate_clocks(case: Case) -> Case:
    case = without(case, ("clocks",)) if case.get("clocks") else case
    for index, fault in enumerate(case.get("faults", ())):
        if "freeze" in fault and fault.get("clocks") == "stop":
            case = put(case, ("faults", index, "clocks"), "run")
    return _without_faults(lambda fault: fault_type(fault).category == "clock", case)


def _instant_disks(case: Case) -> Case:
    for key in {"write", "fsync", "stalls"}.intersection(case.get("disk", ())):
        case = without(case, ("disk", key))
    return _without_faults(
        lambda fault: bool({"stall", "fsync", "next_fsync"} & {*fault.get("disk", ())}), case
    )


def _link_settings(key: str, case: Case) -> list[tuple[Path, Any]]:
    """Return the paths and values at and below a property of links, such as `loss`, wherever it is set."""
    return [(path, value) for path, value in walk(case) if key in path and path[0] in ("network", "faults")]


def _everywhere(key: str, value: Any, case: Case) -> Case:
    for path, _ in _link_settings(key, case):
        case = put(case, path, value) if path[-1] == key else case
    return case


def _in_order(case: Case) -> Case:
    """Return the test case with FIFO links. Varying latency reorders messages, as `reorder` does."""
    if not (_link_settings("latency", case) or _link_settings("reorder", case)):
        return case
    return _everywhere("fifo", True, {**case, "network": {**case.get("network", {}), "fifo": True}})


def _lossless(case: Case) -> Case:
    for index, fault in enumerate(case.get("faults", ())):
        kind = fault_type(fault)
        if kind.category == "partition" and "mode" in kind.model_fields:
            case = put(case, ("faults", index, "mode"), "hold")
    return _everywhere("loss", "0%", case)


def _faster(case: Case) -> Case:
    if case.get("network", {}).get("regions"):  # their latencies would stay as they are
        return case
    jitter = ("network", "jitter"), case.get("network", {}).get("jitter")
    for path, value in (*_link_settings("latency", case), jitter):
        with suppress(ValueError):  # it is not a duration
            if isinstance(value, str):
                case = put(case, path, write_duration(duration(value) // SPEEDUP))
    return case


FAULT_CLASSES = (
    # The most specific classes come first. Latency is last, because nearly every race needs some.
    FaultClass(
        "restarts",
        "nodes are isolated instead of being restarted",
        partial(_isolate_instead, "crash", "drop"),
    ),
    FaultClass(
        "clocks",
        "all clocks are accurate",
        _accurate_clocks,
        ("clocks.drift", "clocks.drift_model", "clocks.offset", "clocks.ntp"),
    ),
    FaultClass(
        "disks", "disk writes take no time", _instant_disks, ("disk.write", "disk.fsync", "disk.stalls")
    ),
    # A paused node gets its messages late, too.
    FaultClass(
        "pauses", "nodes are isolated instead of being paused", partial(_isolate_instead, "pause", "hold")
    ),
    FaultClass(
        "duplicates",
        "no message is duplicated",
        partial(_everywhere, "duplicate", "0%"),
        ("network.duplicate",),
    ),
    FaultClass("reordering", "each link delivers its messages in order", _in_order, ("network.reorder",)),
    FaultClass("loss", "the network loses no message", _lossless, ("network.loss",)),
    FaultClass("latency", f"the network is {SPEEDUP} times as fast", _faster, ("network.latency",)),
)
