"""Whether the settings of `network:`, `clocks:`, `disk:` and `nodes:` can do harm as a fault does."""

from collections.abc import Collection

from sim.accuracy import NOTABLE_DRIFT_PPB
from sim.network.spec import LinkSpec
from sim.rng.distributions import Distribution
from sim.rng.sampling import find_slowest, quantiles
from sim.scenario import Scenario
from sim.scenario.hardware import Clocks


def has_adverse_settings(scenario: Scenario, links: Collection[LinkSpec], timer_ns: int) -> bool:
    """Return whether any setting is large beside the protocol's timer or the client timeout."""
    clocks = scenario.clocks
    disk = scenario.disk
    durations_ns = [
        *(_find_extreme(link.latency) + _find_extreme(link.extra_latency) for link in links),
        *map(_find_extreme, clocks.offset.values()),
        _find_extreme(clocks.ntp.error if clocks.ntp else None),
        _find_extreme(find_slowest(scenario.nodes.service_time)),
        _find_extreme(find_slowest(disk.write)) + _find_extreme(find_slowest(disk.fsync)),
    ]
    return (
        max(durations_ns) > min(timer_ns, scenario.client_timeout_ns) // 10
        or any(link.loss.fraction or link.bytes_per_second for link in links)
        or _find_largest_drift_ppb(clocks) > NOTABLE_DRIFT_PPB
        or disk.stalls is not None
    )


def _find_largest_drift_ppb(clocks: Clocks) -> int:
    model = clocks.drift_model
    rates_ppb = [
        clocks.drift.bound_ppb,
        *map(_find_extreme, clocks.drift.by_node.values()),
        *(abs(piece.rate_ppb) for piece in model.piecewise),
    ]
    if model.random_walk is not None:
        rates_ppb.append(model.random_walk.limit_ppb)
    return max(rates_ppb)


def _find_extreme(distribution: Distribution | None) -> int:
    """Return the magnitude that only about one draw in a thousand exceeds, to two significant digits."""
    if distribution is None:
        return 0
    extreme = max(map(abs, quantiles(distribution, [0.001, 0.999])))
    return round(extreme, 2 - len(str(extreme)))
