"""The experiment that finds how many machines may fail, at once and one after the other.

Failed machines stay down. A sequence is survived if a leader serves afterwards and an election is still
possible, so a primary that outlives its coordinator does not count. The two numbers can differ, because a
system that has time between the failures may remove a voter, or choose another synchronous standby.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple

from analysis.formatting import format_count
from analysis.measures.metrics import Metrics
from leadersim._check.systems.base import ORDERS, Deviations, System
from leadersim._run.loading import from_dict
from sim.run import simulate
from sim.syntax.quantities import write_duration

_SEEDS = 3
"""How many seeds are tried if a run ends without a leader although an election is possible."""


class Failures(NamedTuple):
    """A sequence of machine failures.

    Attributes:
        nodes: A node on each machine, in the order of the failures.
        are_servers: Whether these are servers of the coordinator. Otherwise they are followers, and the last
            is the leader.
        is_at_once: Whether they fail together. Otherwise the system has its `rest_ns` after each.
        returning: How many of the first then return.
    """

    nodes: tuple[str, ...]
    are_servers: bool = False
    is_at_once: bool = False
    returning: int = 0

    def clause(self, system: System) -> str:
        """Return a clause such as "1 follower and then the leader fail"."""
        count, leader = len(self.nodes), system.leader_noun
        if count == 1:
            return f"1 {system.server_noun} fails" if self.are_servers else f"the {leader} fails"
        followers = format_count(count - 1, system.follower_noun)
        if self.are_servers:
            order = "at once" if self.is_at_once else "one after the other"
            return f"{format_count(count, system.server_noun)} fail {order}"
        if self.is_at_once:
            return f"the {leader} and {followers} fail at once"
        return f"{followers} and then the {leader} fail"

    def scenario(self, system: System) -> dict[str, Any]:
        """Return the scenario, without its seed."""
        steps: list[dict[str, Any]] = [{"power_off": node} for node in self.nodes]
        if self.is_at_once:
            steps = [{"power_off": list(self.nodes)}]
        if self.returning:
            steps.append({"restart": list(self.nodes[: self.returning])})
        at_ns, faults = system.window_ns[1] + 50 * system.rtt_ns, []
        if system.members_vote:  # their first election takes as long as any other
            at_ns = system.rest_ns
        for step in steps:
            faults.append({"at": write_duration(at_ns), **step})
            at_ns += system.rest_ns
        return {"duration": write_duration(at_ns), **system.environment(), "faults": faults}


class Outcome(NamedTuple):
    """Whether, at the end of a run with some failures, a leader served and an election was possible."""

    failures: Failures
    has_leader: bool
    can_elect: bool

    @property
    def is_survived(self) -> bool:
        """Whether there is a leader, and the votes to replace it."""
        return self.has_leader and self.can_elect

    def sentence(self, system: System) -> str:
        """Return the failures and their result in words."""
        failures, leader = self.failures, system.leader_noun
        if self.has_leader:
            return f"If {failures.clause(system)}, the {leader} stays, but no failover is possible."
        lost = f"If {failures.clause(system)}, no {leader} serves."
        if not failures.returning:
            return lost
        first = "the first is" if failures.returning == 1 else f"the first {failures.returning} are"
        return (
            f"{lost} There is still none when {first} back and a majority is up, because autopilot removes "
            f"failed voters. A min_quorum of {system.voters} prevents that."
        )


class Tolerance(NamedTuple):
    """The shortest sequences that a system does not survive. One machine fewer may fail.

    Attributes:
        outcomes: The sequence for each of `ORDERS`, and `despite_return` if there is one after which there is
            no leader although a majority of the voters is up again.
        seed: The seed of the runs.
        deviations: The known deviations of the model that they met.
    """

    outcomes: Mapping[str, Outcome]
    seed: int
    deviations: Deviations = ()

    def count(self, order: str) -> int:
        """Return how many machines may fail in one of `ORDERS`."""
        return len(self.outcomes[order].failures.nodes) - 1


@dataclass(frozen=True)
class ToleranceSearch:
    """The search for the shortest sequences. It assumes that a further failure never helps."""

    system: System

    def run(self) -> Tolerance:
        """Return the sequences. A slow election, as after a split vote, is told from none by other seeds."""
        found = []
        for seed in dict.fromkeys(map(self.system.seed, range(_SEEDS))):
            found.append(_Runs(self.system, seed).tolerance())
            if not any(outcome.can_elect for outcome in found[-1].outcomes.values()):
                return found[-1]
        return max(found, key=lambda tolerance: sum(map(tolerance.count, ORDERS)))


class _Runs:
    """The runs of a search with one seed, so that the same node leads before the first failure of each."""

    def __init__(self, system: System, seed: int) -> None:
        self._system, self._seed = system, seed
        self._outcomes: dict[Failures, Outcome] = {}
        self._deviations: Deviations = ()
        self._leader = self._simulate(Failures(())).facts.leaderships[-1].node

    def tolerance(self) -> Tolerance:
        """Return the shortest sequences, and try whether the cluster recovers when machines return."""
        outcomes = {order: self._shortest(is_at_once=order == "at_once") for order in ORDERS}
        failures = outcomes["one_by_one"].failures
        returning = len(failures.nodes) - (self._system.voters - 1) // 2  # so that a minority stays down
        if self._system.removes_voters and 0 < returning < len(failures.nodes):
            returned = self._outcome(failures._replace(returning=returning))
            if not (returned.has_leader or returned.can_elect):
                outcomes["despite_return"] = returned
        return Tolerance(outcomes, self._seed, tuple(dict.fromkeys(self._deviations)))

    def _shortest(self, is_at_once: bool) -> Outcome:
        def not_survived(count: int) -> Outcome | None:
            outcomes = map(self._outcome, self._worst_choices(count, is_at_once and count > 1))
            return next((outcome for outcome in outcomes if not outcome.is_survived), None)

        most = min(len(nodes) for nodes in self._system.failing_nodes if nodes)
        found = not_survived(bisect_left(range(most), True, lo=1, key=lambda n: bool(not_survived(n))))
        assert found, "nobody is elected without candidates, or without servers"
        return found

    def _worst_choices(self, count: int, is_at_once: bool) -> Iterator[Failures]:
        """Yield the sequences that need a failover with the fewest candidates, and with the fewest votes."""
        candidates, servers = self._system.failing_nodes
        followers = [node for node in candidates if node != self._leader]
        if candidates:
            yield Failures((*followers[: count - 1], self._leader), is_at_once=is_at_once)
        if self._system.has_synchronous_standby:  # any follower may be the one
            for first in range(1, len(followers)):
                rotated = followers[first:] + followers[:first]
                yield Failures((*rotated[: count - 1], self._leader), is_at_once=is_at_once)
        are_the_same = len(candidates) == len(servers) == self._system.shared_machines
        if servers and not are_the_same:
            yield Failures(servers[:count], are_servers=True, is_at_once=is_at_once)

    def _outcome(self, failures: Failures) -> Outcome:
        if failures not in self._outcomes:
            end = self._simulate(failures).facts.timeline.moments[-1]
            self._outcomes[failures] = Outcome(failures, end.served > 0, end.can_elect)
        return self._outcomes[failures]

    def _simulate(self, failures: Failures) -> Metrics:
        values = failures.scenario(self._system)
        if failures.nodes:  # a run without a leader would otherwise go on for ten of the longest timeouts
            values["stop_after_faults"] = write_duration(self._system.rest_ns)
        metrics = Metrics(simulate(from_dict(values), self._seed, "off"))
        self._deviations += metrics.facts.end.deviations
        return metrics
