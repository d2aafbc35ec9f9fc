"""The settings of `network:`, `clocks:`, `disk:` and `nodes:` that can do harm as a fault does.

`run` names them as possible causes. Only `explain` can tell whether they are, by trying the run without them.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator

from sim.accuracy import NOTABLE_DRIFT_PPB
from sim.engine.clock import BILLION
from sim.engine.network.spec import LinkSpec
from sim.rng.distributions import Distribution
from sim.rng.sampling import find_slowest, quantiles
from sim.scenario import Scenario
from sim.scenario.hardware import Clocks
from sim.syntax.quantities import write_duration


def describe_adverse_settings(
    scenario: Scenario, links: Collection[LinkSpec], timer_ns: int
) -> Iterator[str]:
    """Yield a phrase for each setting that is large beside the protocol's timer or the client timeout."""
    notable_ns = min(timer_ns, scenario.client_timeout_ns) // 10
    latencies_ns = (_find_extreme(link.latency) + _find_extreme(link.extra_latency) for link in links)
    durations_ns = {
        "network latency": max(latencies_ns, default=0),
        "clock offsets": max(map(_find_extreme, scenario.clocks.offset.values()), default=0),
        "NTP errors": _find_extreme(scenario.clocks.ntp.error if scenario.clocks.ntp else None),
        "processing time": _find_extreme(find_slowest(scenario.nodes.service_time)),
        "disk latency": _find_extreme(find_slowest(scenario.disk.write))
        + _find_extreme(find_slowest(scenario.disk.fsync)),
    }
    for name, duration_ns in durations_ns.items():
        if duration_ns > notable_ns:
            yield f"{name} of up to {write_duration(duration_ns)}"
    if loss := max((link.loss.fraction for link in links), default=0):
        yield f"packet loss of {100 * loss:.3g}%"
    if any(link.bytes_per_second for link in links):
        yield "limited bandwidth"
    if (drift_ppb := _find_largest_drift_ppb(scenario.clocks)) > NOTABLE_DRIFT_PPB:
        yield f"clock drift of up to {100 * drift_ppb / BILLION:.3g}%"
    if scenario.disk.stalls is not None:
        yield "disk stalls"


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
