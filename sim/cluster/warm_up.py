"""The length of the warm-up, in which a cluster elects its first leader before the scenario begins.

The warm-up takes place at negative times: the kernel starts that long before 0. A time in a scenario is thus
the same number in the engine, in the records and on every screen, and nothing has to convert it.

         warm-up                  measured
    |----------------|---------+-----------------|
    processes start  0       `at`            `duration`

Faults, triggers and the figures of the service begin at 0. The checks of safety see the whole run. The nodes'
clocks count from the start of the warm-up, so a protocol never sees a negative time.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, NamedTuple

from protocols.api import SECOND, timeout_fields
from sim.engine.network.spec import LinkSpec
from sim.rng.distributions import Distribution
from sim.rng.sampling import find_slowest, quantiles
from sim.rng.streams import Seed

if TYPE_CHECKING:
    from sim.scenario import Scenario

_ELECTION_ROUNDS = 3
"""A first election may need this many timeouts, because votes can split."""
_MESSAGE_DELAYS = 40
"""Connections, the servers' own election, a session and a lock take up to this many messages in a row."""
_FIXED_WAITS_NS = 2 * SECOND
"""Products also have waits that no timeout scales, such as that before a client connects again."""


class WarmUp(NamedTuple):
    """A warm-up that lasts `shortest_ns`, and up to `spread_ns` longer."""

    shortest_ns: int
    spread_ns: int = 0

    def draw_ns(self, seed: Seed) -> int:
        """Return its length in one run."""
        if not self.spread_ns:
            return self.shortest_ns
        return self.shortest_ns + seed.stream("warm-up").randrange(0, self.spread_ns)


def plan_warm_up(scenario: Scenario, links: Iterable[LinkSpec], timer_ns: int) -> WarmUp:
    """Return the warm-up of a scenario with these links, whose protocol has this longest timer.

    `auto` varies by one timeout from seed to seed. Otherwise a fault at a fixed time would meet the renewals
    of a lease in the same phase in every run, which would favour one protocol or timeout by accident.
    """
    if scenario.warm_up != "auto":
        return WarmUp(scenario.warm_up)
    parameters, disk, nodes = scenario.protocol.parameters, scenario.disk, scenario.nodes
    lease_ns = _find_longest_ns(parameters, "lease")
    election_ns = _find_longest_ns(parameters, "election_timeout")
    if schedule := scenario.protocol.spec.schedule:  # the lock is taken anew for each job
        lease_ns, _ = schedule(parameters)
    if not lease_ns:
        election_ns = max(election_ns, getattr(parameters, "longest_timer", 0)) or timer_ns
    # A lease is free at the start, but a cautious protocol lets one expire before it grants the first.
    timers_ns = lease_ns + _ELECTION_ROUNDS * election_ns + _FIXED_WAITS_NS
    latency_ns = max((_add_slow_ns(link.latency, link.extra_latency) for link in links), default=0)
    message_ns = latency_ns + _add_slow_ns(
        find_slowest(disk.write), find_slowest(disk.fsync), find_slowest(nodes.service_time)
    )
    shortest_ns = _add_slow_ns(find_slowest(nodes.start)) + timers_ns + _MESSAGE_DELAYS * message_ns
    return WarmUp(shortest_ns, spread_ns=lease_ns or election_ns)


def _find_longest_ns(parameters: object, kind: str) -> int:
    """Return the longest duration among the timeouts of one kind, or 0 if there is none."""
    longest_ns = 0
    for field in timeout_fields(parameters):
        if field.metadata["kind"] == kind and field.metadata["unit"].startswith("duration"):
            value = getattr(parameters, field.name)
            longest_ns = max(longest_ns, value[1] if isinstance(value, tuple) else value)
    return longest_ns


def _add_slow_ns(*delays: Distribution | None) -> int:
    """Return the sum of the 99th percentiles of some delays."""
    return sum(quantiles(delay, [0.99])[0] for delay in delays if delay)
