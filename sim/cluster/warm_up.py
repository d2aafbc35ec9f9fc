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

from protocols.api import SECOND, fields_of_kind, timeout_fields
from protocols.api.parameters import ParameterKind
from sim.network.spec import LinkSpec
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
_USUAL_RENEWALS = 3
"""Renewals per timeout, if a protocol does not declare their interval. ZooKeeper and etcd use this many."""
_WORKLOAD_DURATIONS_MAX = 10
"""The workload adds at most this many times the `duration`, so that a daily job costs no day of warm-up."""


class WarmUp(NamedTuple):
    """A warm-up that lasts `shortest_ns`, plus a random part of each of `periods_ns`.

    The sum is uniform modulo each period. One draw over the longest would favour some phases of the others.
    """

    shortest_ns: int
    periods_ns: tuple[int, ...] = ()

    def draw_ns(self, seed: Seed) -> int:
        """Return its length in one run."""
        if not self.periods_ns:
            return self.shortest_ns
        stream = seed.stream("warm-up")
        offsets_ns = [stream.randrange(0, period_ns) for period_ns in self.periods_ns if period_ns]
        return self.shortest_ns + sum(offsets_ns)


class Periods(NamedTuple):
    """The times after which a healthy cluster repeats itself."""

    timeout_ns: int  # the lease, or else the election timeout
    renewal_ns: int  # between two renewals or heartbeats
    workload_ns: int  # between two jobs or writes, or 0 if they come at random

    @property
    def protocol_ns(self) -> int:
        """The timeout, rounded to a whole number of renewals.

        With a lease of 15 s that is renewed every 10 s, a draw from 15 s would hit the first half of a
        renewal interval twice as often as the second.
        """
        return max(1, round(self.timeout_ns / self.renewal_ns)) * self.renewal_ns


def plan_warm_up(scenario: Scenario, links: Iterable[LinkSpec], timer_ns: int) -> WarmUp:
    """Return the warm-up of a scenario with these links, whose protocol has this longest timer.

    `auto` varies from seed to seed. Otherwise a fault at a fixed time would meet the renewals of a lease in
    the same phase in every run, which would favour one protocol or timeout by accident.
    """
    if scenario.warm_up != "auto":
        return WarmUp(scenario.warm_up)
    disk = scenario.disk
    nodes = scenario.nodes
    lease_ns, election_ns = _find_timeouts_ns(scenario, timer_ns)
    # A lease is free at the start, but a cautious protocol lets one expire before it grants the first.
    timers_ns = lease_ns + _ELECTION_ROUNDS * election_ns + _FIXED_WAITS_NS
    latency_ns = max((_add_slow_ns(link.latency, link.extra_latency) for link in links), default=0)
    message_ns = latency_ns + _add_slow_ns(
        find_slowest(disk.write), find_slowest(disk.fsync), find_slowest(nodes.service_time)
    )
    shortest_ns = _add_slow_ns(find_slowest(nodes.start)) + timers_ns + _MESSAGE_DELAYS * message_ns
    periods = find_periods(scenario, timer_ns)
    return WarmUp(shortest_ns, (periods.protocol_ns, periods.workload_ns))


def find_periods(scenario: Scenario, timer_ns: int) -> Periods:
    """Return the periods of a scenario whose protocol has this longest timer."""
    lease_ns, election_ns = _find_timeouts_ns(scenario, timer_ns)
    timeout_ns = lease_ns or election_ns
    # Beside a lease, heartbeats are those of the servers that grant it.
    kind: ParameterKind = "renewal" if lease_ns else "heartbeat"
    renewal_ns = _find_interval_ns(scenario.protocol.parameters, kind, timeout_ns)
    workload_ns = 0
    if scenario.workload is not None:
        workload_ns = scenario.workload.spec.period(scenario.workload.parameters)
    longest_ns = _WORKLOAD_DURATIONS_MAX * scenario.duration_ns
    return Periods(timeout_ns, max(1, renewal_ns), min(workload_ns, longest_ns))


def _find_timeouts_ns(scenario: Scenario, timer_ns: int) -> tuple[int, int]:
    """Return the protocol's lease and its election timeout. One of them may be 0."""
    parameters = scenario.protocol.parameters
    lease_ns = _find_longest_ns(parameters, "lease")
    election_ns = _find_longest_ns(parameters, "election_timeout")
    if not lease_ns:
        election_ns = max(election_ns, getattr(parameters, "longest_timer", 0)) or timer_ns
    return lease_ns, election_ns


def _find_interval_ns(parameters: object, kind: ParameterKind, timeout_ns: int) -> int:
    """Return the interval of this kind, which a protocol gives as a duration or a fraction of its timeout."""
    for field in fields_of_kind(parameters, kind):
        value = getattr(parameters, field.name)
        if value and field.metadata["unit"] == "duration":
            return int(value)
        if value and field.metadata["unit"] == "fraction":
            return int(value * timeout_ns)
    return timeout_ns // _USUAL_RENEWALS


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
