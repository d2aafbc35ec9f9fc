"""The main timeouts of a protocol as the page's inputs have them, and as overrides of the scenario."""

from collections.abc import Mapping
from typing import Any

from protocols.api import SECOND
from sim.cluster.topology import Topology
from sim.errors import UserError
from sim.syntax.quantities import write_duration

TIMEOUT_FACTOR = 20
"""A timeout can be made this many times shorter or longer. Shorter ones would keep a run busy for minutes."""


def list_timeouts(topology: Topology) -> list[dict[str, Any]]:
    """Return the timeouts that the page can change. `values` has a number, or the ends of a range."""
    offered = []
    for declared in topology.main_timers():
        value = getattr(topology.parameters, declared.name)
        if isinstance(value, str | bool):
            continue
        values = list(value) if isinstance(value, tuple) else [value]
        is_time = "duration" in declared.metadata["unit"]
        if is_time:
            values = [value_ns / SECOND for value_ns in values]
        offered.append(
            {"name": declared.name, "doc": declared.metadata["doc"], "seconds": is_time, "values": values}
        )
    return offered


def override_timeouts(topology: Topology, edited: Mapping[str, list[float]]) -> dict[str, object]:
    """Return the overrides with which all of `list_timeouts` have the values that the page shows."""
    offered = {each["name"]: each for each in list_timeouts(topology)}
    if "timeout" in topology.scenario.written["protocol"]:  # the others would follow the main timer
        edited = {**{name: each["values"] for name, each in offered.items()}, **edited}
    return {f"protocol.{name}": _written_timeout(offered[name], numbers) for name, numbers in edited.items()}


def _written_timeout(offered: Mapping[str, Any], numbers: list[float]) -> Any:
    """Return the page's numbers for one of `list_timeouts` as a scenario has them."""
    is_time = offered["seconds"]
    lowest = min(offered["values"]) / TIMEOUT_FACTOR
    highest = max(offered["values"]) * TIMEOUT_FACTOR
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
