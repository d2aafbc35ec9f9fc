"""The step `recover`: all faults end for the nodes that are running, and they must settle on one leader.

A recovery consists of ordinary steps, taken in the order of time. If it fails, the execution lists them as
the one step `recover`. Otherwise they stay as they are, so a violation of safety among them shrinks as usual.

Sources: Killian et al., "Life, Death, and the Critical Transition", NSDI 2007; TigerBeetle's liveness mode.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Set
from contextlib import suppress
from math import inf
from typing import NamedTuple

from protocols.api import SECOND, NodeId, ProtocolSpec, fields_of_kind, find_main_timer
from protocols.quorum_rules import ClusterView
from sim.cluster.end_of_run import longest_timer
from sim.cluster.fault_model import find_common_assumptions
from sim.engine.watchdog import EndlessLoop, watch_for_loops
from sim.steps.execution import Execution, Impossible, Sent, Setup, Step
from sim.steps.file import takes_steps
from sim.syntax.quantities import write_duration
from sim.trace.wording import join_words

RECOVER = Step("recover", "")
PROPERTIES = ("convergence", "lasting_split", "stability")
"""The properties that a recovery checks."""
DEADLINE, STEADY = 100, 2
"""The time allowed, and the time for which one node must lead alone, in multiples of the longest timer."""
BUSY_DEADLINE, BUSY_EVENTS = 5, 5000
"""A shorter deadline, for nodes that have had so many events that it is not attempts that they lack."""
CONTROL_STEADY = 5 * STEADY
"""A leader must last longer in the control, so that settings with which leaders flap do not pass by luck."""
DRIFT_MAX_PPM = 100_000
"""The drift up to which a leader is expected, unless the protocol states a limit for all its properties.

With much more, the only node that can win an election may always be the last to time out.
"""
EVENTS_MAX = 100_000
"""The number of events after which a recovery is left undecided."""
BURST_MAX, BURST_LATENCY = 1000, 0.002
"""After this many steps between two timers, messages take this fraction of the longest timer.

Without latency, no time would pass for nodes that retry without a pause.
"""


class Undecided(Exception):
    """A recovery has neither succeeded nor shown a bug. The message is a clause that says why."""


def recover(execution: Execution, watch_events: float = inf) -> None:
    """Report a violation if the running nodes do not settle, although they would without the earlier steps.

    Args:
        execution: The execution.
        watch_events: The number of events after which a leader that seems to last is left undecided. This
            saves a search work, and never turns a success into a failure.

    Raises:
        Impossible: The protocol promises no leader with the nodes that are running.
        Undecided: It takes too many events, or the failure need not be a bug.
    """
    world, first = execution.world, len(execution.steps)
    nodes = [node for node in execution.machines if node in world.processes]
    execution.voters.forget_replaced()
    if not must_recover(execution, set(nodes)):
        raise Impossible("the protocol promises no leader with these settings and the nodes that are running")
    machines = execution.machines.values()
    if any(machine.tcp.programs for machine in machines) and not all(each.has_power for each in machines):
        raise Impossible("a machine has no power, and steps do not simulate the timeouts of TCP")
    timer_ns = max(
        find_longest_timer(execution.setup.spec, execution.setup.parameters), execution.longest_timer_ns
    )
    recovery = _Recovery(execution, nodes, timer_ns)
    failure = recovery.run(STEADY, watch_events)
    if failure is None:
        return
    if not must_recover(execution, set(nodes)) or _is_blocked_by_learner(execution, nodes):
        raise Undecided("a change of members has left the running nodes without a quorum")
    # The steps are replaced first, so that a replay also repeats an exception in the control.
    taken, execution.steps[first:] = execution.steps[first:], [RECOVER]
    steady = CONTROL_STEADY if failure.property == "stability" else STEADY
    is_bug = _settles_from_start(execution, nodes, recovery, steady)
    if is_bug:
        world.report(failure.property, tuple(nodes), failure.evidence)
    if execution.violation is None:
        execution.steps[first:] = taken
    if not is_bug:
        raise Undecided("with these settings, no leader lasts even without the earlier steps")


def must_recover(execution: Execution, nodes: Set[NodeId]) -> bool:
    """Return whether the protocol promises a leader if only these nodes are running."""
    setup, group = execution.setup, execution.world.group
    ppm = find_common_assumptions(setup.spec, setup.parameters).clock_rate_ppm or DRIFT_MAX_PPM
    if "convergence" in execution.world.lapsed or setup.drifts_more_than(ppm):
        return False
    if setup.spec.replication and not nodes >= set(group.contenders):
        return False  # the replicas that are left may be too stale to be promoted
    view = ClusterView(group.contenders, group.servers, execution.voters.list_sets(group.servers), nodes)
    return setup.spec.quorum_rules(setup.parameters).must_recover(view)


def _is_blocked_by_learner(execution: Execution, nodes: list[NodeId]) -> bool:
    """Return whether the best log may be on a server whose promotion to voter was overwritten.

    It neither campaigns nor votes for a candidate that needs it, so correct Raft must wait for more nodes.
    """
    ends = {}  # the term and the index of each last entry that is not in a snapshot
    for node in nodes:
        log = execution.world.log(node)
        if log is not None and log.last_index >= log.first_index:
            ends[node] = log.entry(log.last_index).term, log.last_index
    best = max((end for node, end in ends.items() if execution.voters.is_own_voter(node)), default=(0, 0))
    return any(node not in ends or ends[node] > best for node in nodes if execution.voters.is_left_out(node))


def find_longest_timer(spec: ProtocolSpec, parameters: object) -> int:
    """Return the longest timer of a protocol in nanoseconds, whether it is a setting or a constant."""
    return max(longest_timer(parameters), observe(spec).constant_ns) or max(spec.times_ns)


class Observed(NamedTuple):
    """What a protocol does not declare, but shows in its first election with the default settings.

    Attributes:
        constant_ns: Its longest timer, rounded, if that is far longer than any setting and none is
            declared as its lease or election timeout. Otherwise 0.
        has_terms: False if it leads without giving a term.
    """

    constant_ns: int = 0
    has_terms: bool = True


_observed: dict[object, Observed] = {}


def observe(spec: ProtocolSpec) -> Observed:
    """Let a protocol elect a leader without faults, once in each process."""
    key = spec.parameters, spec.roles
    if key not in _observed and takes_steps(spec):
        execution = Execution(Setup(spec, spec.parameters()))
        # A bug that ends this run is met again by the first test case, which reports it.
        with suppress(Exception, EndlessLoop, SystemExit), watch_for_loops(lambda: execution.events):
            execution.start()
            _Recovery(execution, list(execution.machines), 10 * SECOND).run(STEADY, watch_events=100)
        defaults = execution.setup.parameters
        is_constant = not find_main_timer(defaults) and execution.longest_timer_ns > 2 * longest_timer(
            defaults
        )
        constant_ns = int(float(f"{execution.longest_timer_ns:.1g}")) if is_constant else 0
        _observed[key] = Observed(constant_ns, not execution.world.terms.invented)
    return _observed.get(key, Observed())


def _settles_from_start(execution: Execution, nodes: list[NodeId], failed: _Recovery, steady: int) -> bool:
    """Run the control: the same settings, clocks and latency, but none of the steps."""
    control = Execution(execution.setup)
    control.start()
    if not must_recover(control, set(nodes)):  # the steps have changed the members
        nodes = list(control.machines)
    for node in control.machines:
        if node not in nodes:
            control.world.crash(node)
    try:
        return _Recovery(control, nodes, failed.timer_ns, failed.latency_ns).run(steady) is None
    except Undecided:
        return False
    finally:
        execution.events += control.events


class _Failure(NamedTuple):
    property: str
    evidence: str


class _Recovery:
    """Runs some nodes without faults. Each message arrives at once, and a process that exits is restarted."""

    def __init__(self, execution: Execution, nodes: list[NodeId], timer_ns: int, latency_ns: int = 0) -> None:
        self._execution = execution
        self._nodes = nodes
        self.timer_ns = timer_ns
        self.latency_ns = latency_ns
        self._in_flight: deque[Sent] = deque(execution.list_tcp_in_flight())  # old datagrams are lost
        self._leaders: list[NodeId] = []
        self._changed_ns, self._changed_at = execution.now_ns, execution.events
        self._began_ns, self._began_at = execution.now_ns, execution.events
        self._elections = 0
        self._serial = max(execution.operations, default=0) + 1  # of the write that a leader must confirm
        self._next_request_ns = 0
        parameters = execution.setup.parameters
        self._resigns = any(getattr(parameters, f.name) for f in fields_of_kind(parameters, "hold_time"))

    def run(self, steady: int, watch_events: float = inf) -> _Failure | None:
        """Return None once a leader has lasted for `steady` timers, or at a violation of safety."""
        execution = self._execution
        burst = 0
        with execution.world.listening("sent", lambda node, sent: self._in_flight.append(sent)):
            self._end_faults()
            while execution.violation is None:
                self._note_leaders()
                at_ns, step = self._find_next()
                if len(self._leaders) == 1 and not self._needs_write():
                    if self._resigns or at_ns > self._changed_ns + steady * self.timer_ns:
                        return None
                    if execution.events > self._changed_at + watch_events:
                        raise Undecided("its leader was not watched for long enough")
                    is_late = self._is_late(self._changed_ns)
                else:
                    is_late = self._is_late(at_ns)
                if is_late or step is None:
                    return self._describe_failure(at_ns)
                if execution.events > self._began_at + EVENTS_MAX:
                    raise Undecided(f"it needs more than {EVENTS_MAX:,} events")
                burst = 0 if step.action == "timer" else burst + 1
                if burst > BURST_MAX:
                    self.latency_ns = int(BURST_LATENCY * self.timer_ns)
                self._take(step)
        return None

    def _is_late(self, at_ns: float) -> bool:
        is_busy = self._execution.events - self._began_at > BUSY_EVENTS
        return at_ns - self._began_ns > (BUSY_DEADLINE if is_busy else DEADLINE) * self.timer_ns

    def _take(self, step: Step) -> None:
        if self._execution.violation is None:
            with suppress(Impossible):  # such as a message to a node that is down
                self._execution.take(step)

    def _end_faults(self) -> None:
        """Resume the disks, and reset half-open connections, as TCP keep-alive would in the end."""
        machines = self._execution.machines
        for node in self._nodes:
            self._take(Step("resume_disk", node))
            for own in list(machines[node].tcp.connections.values()):
                is_known = (node, own.id, not own.opener) in machines[own.peer].tcp.connections
                if own.opened and own.is_open and not is_known:
                    self._take(Step("disconnect", node, own.peer))

    def _note_leaders(self) -> None:
        execution, world = self._execution, self._execution.world
        leaders = [node for node in world.leading if node in world.group.contenders]
        if leaders != self._leaders:
            self._elections += len(set(leaders) - set(self._leaders))
            self._leaders, self._changed_ns, self._changed_at = leaders, execution.now_ns, execution.events

    def _needs_write(self) -> bool:
        """Return whether the leader takes requests, but has yet to show that it serves."""
        write = self._execution.operations.get(self._serial)
        is_confirmed = write is not None and write.outcome == "ok"
        return not is_confirmed and self._execution.supports(self._leaders[0], "request")

    def _find_next(self) -> tuple[float, Step | None]:
        """Return the next step and its true time, or no step if nothing will ever happen."""
        execution, now_ns = self._execution, self._execution.now_ns
        for node in self._nodes:
            if node not in execution.world.processes:
                return now_ns, Step("restart", node)
        timer = execution.next_timer(self._nodes)
        due_ns = execution.machines[timer[0]].due[timer[1]] if timer else inf
        if self._in_flight and self._in_flight[0].sent_ns + self.latency_ns < due_ns:
            if (delay_ns := self._in_flight[0].sent_ns + self.latency_ns - now_ns) > 0:
                return now_ns, Step("wait", "", delay_ns)
            return now_ns, self._in_flight.popleft().step
        if len(self._leaders) == 1 and self._needs_write() and now_ns >= self._next_request_ns:
            self._next_request_ns = now_ns + self.timer_ns // 2
            return now_ns, Step("request", self._leaders[0], "put", number=self._serial)
        return due_ns, Step("timer", *timer) if timer else None

    def _describe_failure(self, at_ns: float) -> _Failure:
        span_ns = min(at_ns - self._began_ns, DEADLINE * self.timer_ns)
        when = f"{write_duration(int(float(f'{span_ns:.2g}')))} without faults"
        leaders = join_words(self._leaders)
        is_changing = self._execution.now_ns - self._changed_ns < span_ns / 2
        if is_changing and self._elections > 2:
            return _Failure(
                "stability", f"there were {self._elections} elections in {when}, and no leader lasted"
            )
        if len(self._leaders) > 1:
            return _Failure("lasting_split", f"{leaders} still lead after {when}")
        if self._leaders:
            return _Failure("convergence", f"{leaders} leads, but has confirmed no write after {when}")
        return _Failure(
            "convergence", f"there is no leader after {when}, with {join_words(self._nodes)} running"
        )
