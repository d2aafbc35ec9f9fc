"""How one `timeout` sets the timers of any protocol, so that protocols can be compared on equal terms."""

from dataclasses import Field
from typing import Any

from protocols.api.host import MS, SECOND
from protocols.api.parameters import effective_fields, fields_of_kind, public_fields

Timers = dict[str, int | tuple[int, ...]]
"""Values of timers by the names of their parameters, as they are stored."""


def scale_timers(parameters: Any, timeout_ns: int) -> Timers:
    """Scale a protocol's timers so that a leader may be replaced after being silent for `timeout_ns`.

    The main timer is the first parameter of the kind "lease", or else "election_timeout". It is set to
    `timeout_ns`, or starts at `timeout_ns` if it is a range. The other timers are scaled in proportion.

    Args:
        parameters: An instance of a protocol's parameters dataclass, whose timers give the ratios.
        timeout_ns: The timeout in nanoseconds.

    Returns:
        The values of the timers in nanoseconds, by name.

    Raises:
        ValueError: The protocol has no main timer.

    Example:
        >>> from leadersim.protocol import SECOND, get, scale_timers
        >>> scale_timers(get("raft").parameters(), 3 * SECOND)
        {'election_timeout': (3000000000, 6000000000), 'heartbeat_interval': 1000000000}
    """
    default_ns = read_timeout_ns(parameters)
    if not default_ns:
        raise ValueError('has no duration of the kind "lease" or "election_timeout" that `timeout` could set')

    def scale(value_ns: int) -> int:
        scaled_ns = value_ns * timeout_ns // default_ns
        return scaled_ns if value_ns % default_ns == 0 else round_timer(scaled_ns)

    timers: Timers = {}
    for declared in timer_fields(parameters):
        value = getattr(parameters, declared.name)
        if declared.metadata["unit"] == "duration":
            timers[declared.name] = scale(value)
        elif declared.metadata["unit"] == "duration_range":
            timers[declared.name] = tuple(map(scale, value))
    return timers


def round_timer(value_ns: int) -> int:
    """Round a derived timer down to what one would write in a configuration file: 4 s / 3 is 1333 ms."""
    return value_ns - value_ns % (MS if value_ns >= 10 * MS else MS // 1000)


def require_timeout(timeout_ns: int, *, minimum_ns: int = 0, step_ns: int = 1) -> None:
    """Raise ValueError for a timeout that the product would raise or round, and so not really use."""
    if timeout_ns < minimum_ns:
        raise ValueError(f"needs a timeout of at least {minimum_ns / SECOND:g} s")
    if timeout_ns % step_ns:
        raise ValueError(f"needs a timeout that is a multiple of {step_ns / SECOND:g} s")


def read_timeout_ns(parameters: Any) -> int | None:
    """Return the main timer or its lower end, or None if the protocol has none that is a duration."""
    main = find_main_timer(parameters)
    if main is None or main not in effective_fields(parameters):
        return None
    if main.metadata["kind"] == "tick" or main.metadata["unit"] == "count":
        return None
    value: int | tuple[int, int] = getattr(parameters, main.name)
    return value[0] if isinstance(value, tuple) else value


def find_main_timer(parameters: Any) -> Field[Any] | None:
    """Return the field of a parameters dataclass that `timeout` stands for."""
    timers = timer_fields(parameters)
    kinds = ("lease", "election_timeout", "tick")
    return next((timer for kind in kinds for timer in timers if timer.metadata["kind"] == kind), None)


def timer_fields(parameters: Any) -> list[Field[Any]]:
    """Return the fields of a parameters dataclass that `timeout` sets."""
    kinds = {"lease", "election_timeout", "renew_deadline", "renewal", "heartbeat", "poll", "tick"}
    if fields_of_kind(parameters, "lease") and fields_of_kind(parameters, "election_timeout"):
        kinds -= {"election_timeout", "heartbeat"}  # they belong to the servers that grant the lease
    units = ("duration", "duration_range", "count")
    return [
        declared
        for declared in public_fields(parameters)
        if declared.metadata["kind"] in kinds and declared.metadata["unit"] in units
    ]
