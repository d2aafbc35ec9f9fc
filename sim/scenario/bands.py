"""A scenario in which the `for` of a fault has a `band`, so that it stands for a part of its incidents."""

from sim.rng.distributions import Band
from sim.scenario.model import Scenario
from sim.trace.expectation import Expectation


def find_band(scenario: Scenario) -> Band | None:
    """Return the band that a scenario is limited to, if any."""
    return next((fault.for_ for fault in scenario.faults if isinstance(fault.for_, Band)), None)


def needs_whole(condition: Expectation) -> bool:
    """Return whether a condition is about the usual incident, so that a single band cannot judge it."""
    return bool(condition.percentile) or condition.limits_share or not condition.is_limit


def narrow_to_band[S: Scenario](scenario: S) -> S:
    """Return a scenario with a name for its band, and only those conditions that hold for every run."""
    if (band := find_band(scenario)) is None:
        return scenario
    changes = {
        "name": f"{scenario.name}-p{100 * band.low:.10g}",
        "preconditions": (),
        "expect": tuple(each for each in scenario.expect if each.allows_any or not needs_whole(each)),
    }
    return scenario.model_copy(update=changes)
