"""Turn the tail of a histogram of fsync times into a fault with a rate.

An fsync that is slow enough to start an election is too rare to occur in a few simulated minutes, and yet
occurs many times a year. The histogram is therefore cut in two. The short fsyncs remain the disk's latency,
and the long ones become incidents like those of any other fault.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from typing import Any

from leadersim._run.loading import from_dict
from leadersim._year.arrivals import YEAR_S
from protocols.api import SECOND
from sim.errors import UserError
from sim.rng.distributions import Histogram
from sim.run import simulate, topology_of
from sim.scenario import Scenario
from sim.syntax import histograms
from sim.syntax.quantities import write_duration
from sim.trace.records import Synced

DESCRIPTION = "slow fsync"
SPANS_NS = (10 * SECOND, 120 * SECOND, 1200 * SECOND)
"""The periods over which fsyncs are counted, until there are `ENOUGH` for each server."""
ENOUGH = 1000
RATE_MAX = 1 / 120
"""The most slow fsyncs per second. More frequent ones are not separate incidents, and show in any run."""

_log = logging.getLogger("leadersim.notices")


def with_slow_fsyncs(
    scenario: Scenario, quiet: dict[str, Any], start_ns: int, does_harm: Callable[[dict[str, Any]], bool]
) -> Scenario:
    """Return the scenario with the tail of its fsync histogram as a fault.

    Args:
        scenario: A scenario whose `disk.fsync` is a histogram.
        quiet: Its keys, without faults and conditions.
        start_ns: The time by which its cluster has started.
        does_harm: Tells whether an entry of `faults:`, given without its timing, has any consequence.

    Raises:
        UserError: The servers never sync and there is no fault, so that nothing would be estimated.
    """
    histogram, group = scenario.disk.fsync, topology_of(scenario).group
    assert isinstance(histogram, Histogram)
    per_second = _fsyncs_per_second(quiet, group.servers, start_ns)
    if not per_second:
        idle = "the servers never sync in this scenario; slow fsyncs need a workload"
        if not scenario.faults:
            raise UserError(f"{scenario.source}: {idle}, such as `workload: database-primary`")
        _log.info("%s: %s", scenario.name, idle)
        return scenario
    are_contenders = group.servers == group.contenders
    leader, anyone = ("leader", "a contender") if are_contenders else ("a server", "a server")

    def is_harmless(length_ns: int) -> bool:
        length = write_duration(length_ns)
        entries = ({"disk": {"of": who, "next_fsync": length}, "for": length} for who in (leader, "servers"))
        return not any(map(does_harm, entries))

    edges, counts, total = histogram.edges, histogram.counts, histogram.counts[-1]
    cut = None
    for index in reversed(range(1, len(edges))):
        if counts[index] == total:
            continue
        if not counts[index] or per_second * (1 - counts[index] / total) > RATE_MAX:
            break
        cut = index
        # A few runs can miss harm that depends on timing, so they test twice the length.
        if is_harmless(2 * edges[index]):
            break
    if cut is None:
        return scenario
    per_year = YEAR_S * per_second * (total - counts[cut]) / total
    _log.info(
        "%s: each server syncs %.3g times a second in this scenario, so %s fsyncs a year take over %s",
        *(scenario.name, per_second / len(group.servers), f"{per_year:,.0f}", write_duration(edges[cut])),
    )
    body = histograms.write(Histogram(edges[: cut + 1], counts[: cut + 1]))
    tail = histograms.write(Histogram((0, *edges[cut:]), (0, *(n - counts[cut] for n in counts[cut:]))))
    fault = {
        "rate": f"{max(per_year, 0.1):.3f}/year",
        "disk": {"of": anyone, "next_fsync": tail},
        "for": tail,
        "description": DESCRIPTION,
    }
    values = scenario.as_dict()
    changed = {"disk": {**values["disk"], "fsync": body}, "faults": (*values.get("faults", ()), fault)}
    return from_dict(values | changed, scenario.source)


def _fsyncs_per_second(quiet: dict[str, Any], servers: tuple[str, ...], start_ns: int) -> float:
    """Return how often the servers sync in all. If that is seldom, count for longer to reduce the error."""
    for span_ns in SPANS_NS:
        run = simulate(from_dict({**quiet, "duration": write_duration(start_ns + span_ns)}), 0, "full")
        synced = (record for record in run.details if type(record) is Synced)
        count = sum(record.node in servers and record.at_ns > start_ns for record in synced)
        if count >= ENOUGH * len(servers):
            break
    return count * SECOND / span_ns
