"""The second phase of a run (`liveness`): everything is healed, and then the cluster must recover."""

from __future__ import annotations

from collections.abc import Callable

from sim.engine.kernel import Steps
from sim.engine.world import World
from sim.faults.network import around
from sim.scenario.model import Liveness
from sim.schema.selectors import Moment, Nodes, Selector, resolve
from sim.trace.records import Led, Served


class LivenessPhase:
    """Restarts everybody, and judges what comes of it where a majority of the servers lives."""

    def __init__(self, world: World, liveness: Liveness) -> None:
        self._world = world
        self._liveness = liveness
        self._begin_ns = liveness.heal_at_ns + liveness.settle_ns
        self._long_ns = liveness.within_ns // 2
        self._served = False  # a leader has, since everything was healed
        self._due, self._by = 0, ""  # the last index that was committed long before the end, and by whom
        self._term = 0  # in which it was
        self._away: Nodes = ()  # who stays dead or cut off
        # Where members change: those that each server knows, all sets of voters since the heal, and since
        # when each server is between two sets.
        self._members: dict[str, set[str]] = {}
        self._voters: dict[str, list[Nodes]] = {}
        self._joint_since: dict[str, int] = {}
        world.trace.listen("membership", self._changed)

    def run(self, end_faults: Callable[[], None]) -> Steps:
        """Wait for the time of healing, call `end_faults`, restart all nodes and check the recovery."""
        world, liveness = self._world, self._liveness
        yield world.kernel.timeout(liveness.heal_at_ns)
        end_faults()
        if liveness.settle_ns:
            for node in world.nodes.values():
                node.start()
            yield world.kernel.timeout(liveness.settle_ns)
        dead = self._resolve(liveness.without)
        cut_off = self._resolve(liveness.cut_off, dead)
        self._away = dead + cut_off
        world.network.cut(self, around(cut_off, tuple(world.nodes), "both"), "drop")
        for name, node in world.nodes.items():
            if name in dead:
                node.crash()
            else:
                node.start()
        if not self._can_recover():
            return
        world.trace.listen("led", self._led)
        world.trace.listen("committed", self._committed)
        world.trace.listen("answered_client", lambda node, term, newest: self._serves(node, term))
        world.trace.listen(
            "effect", lambda _, node, term, accepted, fenced: self._serves(node, term, accepted)
        )
        # The end of the run, which may be the same instant, must not come first.
        yield world.kernel.timeout(min(liveness.within_ns, world.scenario.duration_ns - 1 - world.now))
        if not self._can_recover():
            return
        # Without clients a leader commits once, when it is elected, and that may have been before.
        if not (self._served or (not world.group.clients and self._leader_has_served())):
            but = f" but {', '.join(self._away)}" if self._away else ""
            world.report("convergence", world.servers, f"no leader served after everything{but} was healed")
        self._look_for_two()
        self._look_behind()
        self._look_at_changes()
        self._look_at_cut_off()
        if liveness.steady_ns is not None:
            self._watch_leader(world.now + liveness.steady_ns)

    def _can_recover(self) -> bool:
        """Return whether a contender is there, and a majority of those whom any server takes for voters."""
        world, away = self._world, set(self._away)
        sets = [voters for known in self._voters.values() for voters in known] or [world.servers]
        return not set(world.contenders) <= away and all(2 * len({*each} - away) > len(each) for each in sets)

    def _resolve(self, who: Selector | None, named: Nodes = ()) -> Nodes:
        """Return who is not to be healed; "another follower" is none of `named`."""
        if who is None:
            return ()
        stream = self._world.seed.stream("converge without")
        return resolve(who, Moment(self._world, stream, named=named))

    # What happens meanwhile ---------------------------------------------------------------------

    def _changed(
        self, node: str, voters: tuple[str, ...], outgoing: tuple[str, ...], learners: tuple[str, ...]
    ) -> None:
        self._members[node] = {*voters, *outgoing, *learners}
        before = self._voters.get(node, []) if self._away else []
        self._voters[node] = [*before, voters, outgoing or voters]
        self._joint_since.pop(node, None)
        if outgoing:
            self._joint_since[node] = self._world.now

    def _committed(self, node: str, index: int, term: int) -> None:
        self._serves(node, term)
        if index > self._due and self._world.now <= self._begin_ns + self._long_ns:
            self._due, self._by, self._term = index, node, term

    def _led(self, node: str, term: int) -> None:
        """To lead is to serve where there is neither a log nor a store, also under a term led before."""
        if self._world.log(node) is None and not self._world.group.resources:
            self._serves(node, term)

    def _serves(self, node: str, term: int, accepted: bool = True) -> None:
        world = self._world
        if accepted and not self._served:
            self._served = world.leading_term(node) == term and node == self._leader()

    # What is judged at the end ------------------------------------------------------------------

    def _leader_has_served(self) -> bool:
        leader = self._leader()
        return leader is not None and any(
            type(record) is Served
            and (record.node, record.term) == (leader, self._world.leading_term(leader))
            for record in self._world.trace.milestones
        )

    def _leaders(self) -> tuple[str, ...]:
        there = (node for node in self._world.contenders if node not in self._away)
        return tuple(node for node in there if self._world.leading_term(node) is not None)

    def _leader(self) -> str | None:
        return max(self._leaders(), key=lambda node: (self._world.leading_term(node), node), default=None)

    def _look_for_two(self) -> None:
        """Report leaders that lead side by side for long."""
        world, leaders = self._world, self._leaders()
        began = {record.node: record.at_ns for record in world.trace.milestones if type(record) is Led}
        # Where messages are lost another one may lead for a moment, again and again.
        if len(leaders) > 1 and world.now - max(began[node] for node in leaders) > self._long_ns:
            world.report("lasting_split", leaders, "they all lead, long after everything was healed")

    def _look_behind(self) -> None:
        """Report members that still lack what was committed long ago."""
        world, due = self._world, self._due
        living = [node for node in world.servers if node not in self._away]
        members = self._members.get(self._by, living)
        logs = {node: world.log(node) for node in living if node in members and not self._stays_out(node)}
        behind = {node: log.last_index for node, log in logs.items() if log and log.last_index < due}
        if behind:
            ends = ", ".join(f"the log of {node} ends at {index}" for node, index in behind.items())
            world.report("left_behind", tuple(behind), f"index {due} was committed long ago, but {ends}")

    def _stays_out(self, node: str) -> bool:
        """Return whether the protocol keeps a member out of the leader's term
        (`protocols.api.MayLagBehind`)."""
        ask = getattr(self._world.nodes[node].process, "stays_out_of", None)
        return ask is not None and bool(ask(self._term))

    def _look_at_changes(self) -> None:
        """Report a leader that commits, and yet stays between two sets of voters."""
        world, leader = self._world, self._leader()
        if leader == self._by and self._joint_since.get(leader, world.now) <= self._begin_ns:
            evidence = f"{leader} leads, and still needs both the old and the new voters"
            world.report("unfinished_change", (leader,), evidence)

    def _look_at_cut_off(self) -> None:
        """Report a leader that goes on alone, if its protocol promises that none does."""
        world = self._world
        for node in self._away:
            if world.leading_term(node) is not None and "step_down" in world.protocol.guarantees_for(
                world.parameters
            ):
                world.report("step_down", (node,), f"{node} still leads, long after it was cut off")

    def _watch_leader(self, until_ns: int) -> None:
        """Report a leader that stops, or another one that begins, before that time."""
        world, leaders = self._world, self._leaders()
        if len(leaders) != 1:
            return
        leader = leaders[0]

        def stopped(node: str, reason: str) -> None:
            if world.now < until_ns and node == leader:
                world.report(
                    "stability", (node,), f"{node} stopped leading though nothing happened: {reason}"
                )

        def began(node: str, term: int) -> None:
            if world.now < until_ns and node != leader:
                world.report(
                    "stability", (leader, node), f"{node} leads beside {leader} though nothing happened"
                )

        world.trace.listen("followed", stopped)
        world.trace.listen("led", began)
