"""A scenario in which the `for` of a fault has a `band`, so that it stands for a part of its incidents."""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from math import nextafter

from protocols.api import SECOND
from sim.rng.distributions import Band, Uniform
from sim.scenario.model import Scenario
from sim.trace.expectation import Expectation, MetricInfo, is_about_problem


def find_band(scenario: Scenario) -> Band | None:
    """Return the band that a scenario is limited to, if any."""
    return next((fault.for_ for fault in scenario.faults if isinstance(fault.for_, Band)), None)


def narrow_to_band[S: Scenario](scenario: S, metrics: Mapping[str, MetricInfo]) -> S:
    """Return a scenario with a name for its band, and only those conditions that hold for every run."""
    if (band := find_band(scenario)) is None:
        return scenario
    changes = {
        "name": f"{scenario.name}-p{100 * band.low:.10g}",
        "title": f"{scenario.title or scenario.name}, {_describe_lengths(band, scenario.lasts_ns)}",
        "preconditions": (),
        "expect": tuple(kept for each in scenario.expect for kept in _narrow_condition(each, metrics)),
    }
    return scenario.model_copy(update=changes)


def _describe_lengths(band: Band, lasts_ns: int | None) -> str:
    """Return words such as "for 1.2s to 5s". With `lasts`, the runs stand for the band's mean."""
    from sim.rng.sampling import quantiles  # late, since it imports numpy

    lengths_ns = (*quantiles(band, [0, nextafter(1, 0)]), lasts_ns or 0)
    shortest, longest, mean = (f"{float(f'{each_ns / SECOND:.2g}'):.12g}s" for each_ns in lengths_ns)
    if lasts_ns or shortest == longest:
        return f"for {mean if lasts_ns else longest} on average"
    is_open = band.high == 1 and not isinstance(band.whole, Uniform)
    return f"for over {shortest}" if is_open else f"for {shortest} to {longest}"


def _narrow_condition(condition: Expectation, metrics: Mapping[str, MetricInfo]) -> Iterator[Expectation]:
    """Yield what a condition asks of every run. A band tolerates a required problem, but need not have it."""
    metric = condition.metric
    if condition.demands_presence and is_about_problem(metric, metrics):
        yield Expectation(metric, ">=", 0, ">= 0")
        if condition.is_limit and not condition.percentile:
            yield replace(condition, operator="<=", text=f"<= {condition.text.lstrip('= ')}")
    elif condition.allows_any or not condition.needs_whole:
        yield condition
