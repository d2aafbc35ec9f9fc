"""The settings that lease protocols have in common, with their checks and rules."""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from typing import Any

from protocols.api import (
    MS,
    SECOND,
    Assumptions,
    BrokenRule,
    Environment,
    Invalid,
    Timers,
    parameter,
    scale_timers,
)
from protocols.common.validation import round_up, seconds

PPM = 1_000_000
NEVER = 1 << 63
CLOCKS = ("monotonic", "wall")
VALIDITY = ("send", "reply")

# Checks -------------------------------------------------------------------------------------------


def shorten_for_drift(length_ns: int, rate_bound: float) -> int:
    """Compute how long the holder of a lease may rely on it, given a bound on clock drift.

    The result V for a lease T and a bound r satisfies V / (1 - r) <= T / (1 + r). The holder therefore stops
    before the grantor sees the lease expire, even if the holder has the slowest clock and the grantor the
    fastest (Gray and Cheriton, "Leases", SOSP 1989).

    Args:
        length_ns: The duration of the lease on the grantor's clock, in nanoseconds.
        rate_bound: The largest rate error of any clock, as a fraction: 0.001 is 1,000 ppm.

    Returns:
        The safe duration on the holder's clock, in nanoseconds.

    Example:
        >>> from leadersim.protocol import SECOND, shorten_for_drift
        >>> shorten_for_drift(10 * SECOND, 0.25) / SECOND
        6.0
    """
    ppm = round(rate_bound * PPM)
    return length_ns * (PPM - ppm) // (PPM + ppm)


def assume_bounds(parameters: Any) -> list[Assumptions]:
    """Derive the assumptions of a lease from its parameters. Pass it as `ProtocolSpec.assumptions`.

    Args:
        parameters: An object with `rate_bound` (a fraction) and `pause_bound` (nanoseconds).

    Returns:
        The assumptions that no clock drifts more, and no contender is paused longer, than these bounds.
        Pauses of servers need no bound, because they only make a lease expire later.

    Example:
        >>> from types import SimpleNamespace
        >>> from leadersim.protocol import assume_bounds
        >>> assume_bounds(SimpleNamespace(rate_bound=0.001, pause_bound=0))[0].clock_rate_ppm
        1000
    """
    return [
        Assumptions(clock_rate_ppm=round(parameters.rate_bound * PPM)),
        Assumptions(pause_ns=parameters.pause_bound, roles=("contender",)),
    ]


def clock_must_not_step(name: str, clock: str) -> Iterator[str]:
    """Yield an error message if a lease is measured on a wall clock, which can step."""
    if clock == "wall":
        yield f"{name}: a wall clock can step, so a lease measured on it can end early or late"


def check_fraction(setting: str, value: float) -> Iterator[str]:
    """Refuse an allowance for clock drift that would leave nothing of the lease."""
    if not 0 <= value < 1:
        yield Invalid(f"{setting} must be a fraction of at least 0 and less than 100%, not {value:g}")


def check_renew_fraction(fraction: float, interval_ns: int) -> Iterator[str]:
    """Refuse a `renew_fraction` that is zero or above 1. A value such as 30 probably means 30%."""
    if interval_ns < 1 or fraction > 1:
        yield Invalid(f"renew_fraction must be greater than 0 and at most 100%, not {fraction:g}")


def check_renewal(setting: str, interval_ns: int, validity_ns: int) -> Iterator[str]:
    """Yield an error message if a lease would expire before its first renewal.

    `setting` is the name of the setting that controls the renewal interval.
    """
    if interval_ns >= validity_ns:
        yield (
            f"the holder treats its lease as valid for {seconds(validity_ns)}, but renews it only after "
            f"{seconds(interval_ns)}, so it ends before its first renewal; lower {setting} or raise ttl"
        )


# Settings that several lease protocols have in common ---------------------------------------------


def rate_bound_parameter() -> Any:
    """Declare the parameter `rate_bound`."""
    return parameter(
        0.001,
        "ratio",
        "Largest clock rate error to tolerate, as a fraction below 1 (0.001 is 1,000 ppm). The holder "
        "shortens its lease by about twice this fraction.",
        0,
    )


def pause_bound_parameter() -> Any:
    """Declare the parameter `pause_bound`."""
    return parameter(
        0,
        "duration",
        "Longest process pause to tolerate. The holder subtracts it from its lease.",
        0,
        kind="pause_bound",
    )


def hold_for_parameter() -> Any:
    """Declare the parameter `hold_for`."""
    return parameter(
        0,
        "duration",
        "How long a leader holds the lock before it releases it voluntarily. 0 means indefinitely.",
        0,
        kind="hold_time",
        internal=True,
    )


def release_on_stop_parameter() -> Any:
    """Declare the parameter `release_on_stop`."""
    return parameter(
        True,
        "flag",
        "The application handles SIGTERM, and releases the lock before it exits. Otherwise its successor "
        "waits for the lock to expire.",
        kind="handover",
        mitigation=(True, "the application has to stop its work and release the lock on SIGTERM"),
    )


def unsafe_parameter() -> Any:
    """Declare the parameter `unsafe`."""
    return parameter(
        False,
        "flag",
        "Accept settings that break the safety rules, in order to study the resulting failures.",
    )


# Settings that are too short for the network --------------------------------------------------------


def reply_rules(
    name: str, check: Callable[[Any], Iterable[str]], parameters: Any, environment: Environment
) -> Iterator[BrokenRule]:
    """Report a `BrokenRule` if the timeout called `name` is too short for one round trip.

    The suggested timeout is three round trips: one to connect, one for the request, and one to spare. There
    is no suggestion if the protocol's `check` would refuse that value.
    """
    timeout_ns = getattr(parameters, name)
    rtt_ns = environment.contender_round_trip_ns
    if timeout_ns <= rtt_ns:
        fix = {name: round_up(3 * rtt_ns, 10 * MS)}
        if any(check(replace(parameters, **fix))):
            fix = {}
        fields = {"name": name, "timeout": timeout_ns / SECOND, "rtt": rtt_ns / SECOND}
        yield BrokenRule("timeout-below-round-trip", (name,), fix, "the scenario's latency", fields)


def latency_rules(
    name: str, check: Callable[[Any], Iterable[str]], parameters: Any, environment: Environment
) -> Iterator[BrokenRule]:
    """Report a `BrokenRule` if the network is too slow to renew a lease in time, and apply `reply_rules`.

    `parameters` must have a `ttl`, a `validity` and a `renew_interval`. If the TTL and the timeout called
    `name` are both too short, the timeout's fix raises both.
    """
    # The lease counts from before the contender connects, but the renewal interval only from the reply:
    #
    #     connect   acquire   renew_interval   renew
    #     |-------|---------|----------------|-------|
    #
    # So the validity must cover the interval and three round trips.
    travel_ns = 3 * environment.contender_round_trip_ns
    fix: dict[str, int] = {}
    spare_ns = parameters.validity - parameters.renew_interval
    if 0 < spare_ns <= travel_ns:  # `check_renewal` reports a lease that has no time to spare at all
        longer = parameters
        while longer.validity - longer.renew_interval < 2 * travel_ns:
            longer = replace(longer, ttl=2 * longer.ttl)
        fix = {"ttl": longer.ttl}
        fields = {
            "step": "Taking the lease and renewing it",
            "needed": (travel_ns + parameters.renew_interval) / SECOND,
            "timeout": parameters.validity / SECOND,
            "name": "ttl, less its safety margins",
        }
        yield BrokenRule("timeout-below-exchange", ("ttl",), fix, "the scenario's latency", fields)
    for rule in reply_rules(name, check, replace(parameters, **fix), environment):
        if rule.fix:
            yield replace(rule, fix={**rule.fix, **fix})
        else:
            yield rule


def derive_timers(parameters: Any, timeout_ns: int) -> Timers:
    """Scale a lease's timers to the scenario's `timeout`.

    `request_timeout` rises to a quarter of `timeout`. Otherwise a user who chose a long lease for a slow
    network would still see every request time out.
    """
    request_timeout_ns = max(parameters.request_timeout, timeout_ns // 4)
    return {**scale_timers(parameters, timeout_ns), "request_timeout": request_timeout_ns}
