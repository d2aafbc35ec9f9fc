"""The main timeouts of a protocol as the page's inputs have them, and as overrides of the scenario."""

from collections.abc import Container, Mapping
from typing import Any

from protocols.api import SECOND, find_main_timer, read_timeout_ns, with_effective_values
from sim.cluster.topology import Topology
from sim.errors import UserError
from sim.scenario.common_settings import derives_timers
from sim.syntax.quantities import write_duration

TIMEOUT_FACTOR = 20
"""A timeout can be made this many times shorter or longer. Shorter ones would keep a run busy for minutes."""
LONG_TIMEOUT_S = 120
"""Any duration can be raised to this, so that Raft can have the timeouts of the other tabs."""


def list_timeouts(topology: Topology, kept: Container[str] = ()) -> list[dict[str, Any]]:
    """Return the timeouts that the page can change, as `Timeout` in page/src/play/setup.ts.

    The timers in `kept` stay as they are when the user enters the main one.
    """
    parameters = topology.parameters
    effective = with_effective_values(parameters)
    main = None
    if derives_timers(topology.scenario.protocol.spec) and read_timeout_ns(parameters):
        main = find_main_timer(parameters)
    offered = []
    for declared in topology.main_timers():
        value = getattr(parameters, declared.name)
        if isinstance(value, str | bool):
            continue
        is_time = "duration" in declared.metadata["unit"]
        offered.append(
            {
                "name": declared.name,
                "doc": declared.metadata["doc"],
                "seconds": is_time,
                "is_main": declared is main,
                "is_kept": declared.name in kept and declared is not main,
                "values": _list_numbers(value, is_time),
                "in_effect": _list_numbers(getattr(effective, declared.name), is_time),
            }
        )
    return offered


def _list_numbers(value: float | tuple[float, ...], is_time: bool) -> list[float]:
    """Return a number, or the ends of a range. Durations are converted to seconds."""
    values = list(value) if isinstance(value, tuple) else [value]
    return [value_ns / SECOND for value_ns in values] if is_time else values


def override_timeouts(topology: Topology, entered: Mapping[str, list[float]]) -> dict[str, object]:
    """Return the overrides for the timeouts that the user has entered.

    The name `timeout` works as in `--set timeout=4s`: it sets the main timer, and all others that were not
    entered follow. Any other name changes only its own timer.
    """
    offered = {each["name"]: each for each in list_timeouts(topology)}
    main = next((each for each in offered.values() if each["is_main"]), None)
    values: dict[str, list[float]] = {}
    if main is not None and "timeout" in entered:
        offered["timeout"] = main
        values["timeout"] = entered["timeout"]  # it comes first, because it replaces the timers before it
    elif "timeout" in topology.scenario.written["protocol"]:  # the others would follow the main timer
        values = {name: each["values"] for name, each in offered.items()}
    values.update(entered)
    return {f"protocol.{name}": _written_timeout(offered[name], numbers) for name, numbers in values.items()}


def _written_timeout(offered: Mapping[str, Any], numbers: list[float]) -> Any:
    """Return the page's numbers for one of `list_timeouts` as a scenario has them."""
    is_time = offered["seconds"]
    lowest = min(offered["values"]) / TIMEOUT_FACTOR
    highest = max(offered["values"]) * TIMEOUT_FACTOR
    if is_time:
        highest = max(highest, LONG_TIMEOUT_S)
    written: list[str | float] = []
    for number in map(float, numbers):
        if not lowest <= number <= highest:
            limits = f"{lowest:g} and {highest:g}"
            if is_time:
                limits = f"{_write_seconds(lowest)} and {_write_seconds(highest)}"
            raise UserError(f"on this page, {offered['name']} must be between {limits}")
        if is_time:
            written.append(_write_seconds(number))
        else:
            written.append(int(number) if number.is_integer() else number)
    return written if len(written) > 1 else written[0]


def _write_seconds(seconds: float) -> str:
    return write_duration(round(seconds * SECOND))
