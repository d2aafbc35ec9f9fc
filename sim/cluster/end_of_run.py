"""Decides when a run ends, so that its `duration` hides nothing that its faults do."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import fields
from typing import TYPE_CHECKING, Any

from protocols.common.tcp import MAXIMUM_RTO
from sim.kernel.kernel import LONG_AGO_NS
from sim.nodes.clock import BILLION
from sim.trace.cluster_state import ClusterState
from sim.trace.records import BecameLeader, LostLeadership, ReadyToServe, Record, get_start
from sim.trace.rules import find_end_of_follow_up_ns, find_last_fault_change_ns
from sim.workloads.client import RetryingClient

if TYPE_CHECKING:
    from sim.faults.nemesis import FaultEnd
    from sim.world import AwaitedDeliveries, World

RECOVERY_TIMERS = 10
"""The default recovery bound, in multiples of the protocol's longest timer."""


class RunEnd:
    """Ends a run once it has seen what its faults do.

    No fault begins after the `duration`, but the start and the end of every fault have a *follow-up* of
    `RunStarted.watch_ns`. It then ends as soon as the cluster is healthy, and at the latest `extension_ns`
    after the follow-up. With a lease of 4 s, which has a follow-up of 8 s:

        5 s n1 paused   9 s n2 elected   20 s `duration`   35 s n1 resumes, and writes   43 s end

    *Healthy* means that a leader serves, no election is due, no write of a former leader is under way, and no
    client is failing. Each has either had no failure for two client timeouts, or was served for most of the
    time since the faults last changed.

    Much harm is done when a fault ends, so the run waits for that too. Raft's extension may be only 3 s, so
    it waits up to another `duration` longer. A fault that ends even later is treated as permanent.
    """

    def __init__(
        self,
        world: World,
        list_fault_ends: Callable[[], list[FaultEnd]],
        extension_ns: int,
        is_stalled: Callable[[str], bool],
    ) -> None:
        self._world = world
        self._list_fault_ends = list_fault_ends
        self._extension_ns = extension_ns
        self._is_stalled = is_stalled  # whether that leader has a write pending beyond the client timeout
        self._state = ClusterState(get_start(world.trace.events))
        self._seen = 0
        self._released_ns = LONG_AGO_NS  # when a healthy holder released its lock, if nobody has led since
        self._elected_ns = LONG_AGO_NS  # when a leader was last elected, or became ready to serve
        self._awaited_ns: list[int] = []  # the ends of the faults that the run waits for

    def extend(self) -> None:
        """At the scenario's duration, decide which faults to wait for."""
        world = self._world
        followed_up_ns = find_end_of_follow_up_ns(world.trace.events)
        latest_ns = max(followed_up_ns, 2 * world.scenario.duration_ns) + self._extension_ns
        self._awaited_ns = [end.at_ns for end in self._list_fault_ends() if end.at_ns <= latest_ns]
        self._check(None)

    def _check(self, _: object) -> None:
        """End the run if the cluster is healthy or the wait is over. Otherwise check again later."""
        world = self._world
        followed_up_ns = find_end_of_follow_up_ns(world.trace.events, self._awaited_ns)
        if world.now < followed_up_ns:
            world.kernel.call_at(followed_up_ns, self._check)
            return

        state = self._current_state()
        stalled = [node for node in state.leader_terms if self._is_stalled(node)]
        leaders = state.effective_leaders(stalled)
        # A lock with short holds may be free at every check. A later release shows that it works.
        is_healthy = self._released_ns > followed_up_ns
        latest_ns = followed_up_ns + self._extension_ns
        if leaders:
            # A client that is cut off stays so, and waiting for it would show nothing new.
            clients = [client for client in state.running_clients if state.reaches_any(client, leaders)]
            overdue = self._list_overdue([*clients, *state.start.resources])
            is_settled = not state.is_change_due() and not self._may_rival_step_down()
            if overdue:  # even a healthy leader may have nothing to deliver for one interval
                latest_ns += max(deliveries.interval_ns for deliveries in overdue)
            elif is_settled and all(self._is_served(client, followed_up_ns) for client in clients):
                is_healthy = True
        if any(state.reaches_resource(write.node) for write in world.list_pending_writes()):
            is_healthy = False
            latest_ns += MAXIMUM_RTO  # the longest time between two retransmissions

        if is_healthy:
            world.stop("duration")
        elif world.now >= latest_ns:
            world.stop("duration" if leaders else "no leader")
        else:
            next_ns = world.now + world.scenario.client_timeout_ns
            world.kernel.call_at(min(latest_ns, next_ns), self._check)

    def _list_overdue(self, nodes: Sequence[str]) -> list[AwaitedDeliveries]:
        awaited = self._world.deliveries
        return [awaited[node] for node in nodes if node in awaited and awaited[node].is_overdue()]

    def _may_rival_step_down(self) -> bool:
        """Return whether there are several leaders, and the follow-up is not over on the clock of one.

        A leader whose clock runs at half speed keeps a lease of 30 s for 60 s. Rivals that have outlasted the
        follow-up on their own clocks, as in a partition of Bully, would stay for ever.
        """
        world = self._world
        leaders = self._state.acting_leaders
        changed_ns = find_last_fault_change_ns(world.trace.events)
        if len(leaders) < 2 or changed_ns is None:
            return False
        slowest_ppb = min(world.nodes[leader].clock.rate_ppb for leader in leaders)
        on_slowest_clock_ns = (world.now - changed_ns) * (BILLION + slowest_ppb) // BILLION
        return on_slowest_clock_ns < self._state.start.watch_ns

    def _is_served(self, client: str, followed_up_ns: int) -> bool:
        """Return whether a client's last outage is over, and no outage that would count is beginning."""
        world = self._world
        process: object = world.nodes[client].process
        if not isinstance(process, RetryingClient):
            return True
        failures = process.failures
        timeout_ns = world.scenario.client_timeout_ns
        if failures.is_failing():
            return False
        # A request that is sent within one timeout after an outage can prolong it, and takes another to fail.
        if failures.was_failing_after(world.now - 2 * timeout_ns):
            # Under steady packet loss, such failures never stop. Waiting helps only if most requests fail.
            changed_ns = find_last_fault_change_ns(world.trace.events) or 0
            return failures.was_mostly_served(changed_ns) and not failures.has_slow_request(world.now)
        # An outage is dated from when its first request was sent. To wait for later requests too would keep a
        # healthy run going for as long as all its requests are a little slow.
        sent_by_ns = max(followed_up_ns, self._elected_ns + timeout_ns)
        return not failures.has_slow_request(sent_by_ns)

    def _current_state(self) -> ClusterState:
        events = self._world.trace.events
        for record in events[self._seen :]:
            if isinstance(record, (BecameLeader, LostLeadership)):
                self._released_ns = record.at_ns if self._is_healthy_release(record) else LONG_AGO_NS
            if isinstance(record, (BecameLeader, ReadyToServe)):
                self._elected_ns = record.at_ns
            if self._state.apply(record):
                self._state.raise_fence()
        self._seen = len(events)
        return self._state

    def _is_healthy_release(self, record: Record) -> bool:
        """Return whether an effective, unimpaired holder releases its lock."""
        if type(record) is not LostLeadership or not record.released:
            return False
        return record.node in self._state.effective_leaders() and not self._state.is_impaired(record.node)


def longest_timer(parameters: Any) -> int:
    """Return the longest duration among a protocol's parameters, in nanoseconds.

    Parameters that count ticks provide a `longest_timer` attribute of their own. Those whose longest
    durations seldom apply provide `main_timer`, which is returned instead.
    """
    if hasattr(parameters, "main_timer"):
        return int(parameters.main_timer)
    durations = [getattr(parameters, "longest_timer", 0)]
    for parameter in fields(parameters):
        value = getattr(parameters, parameter.name)
        unit = parameter.metadata["unit"]
        if unit == "duration_range":
            durations.append(value[1])
        elif unit == "duration":
            durations.append(value)
    return max(durations)
