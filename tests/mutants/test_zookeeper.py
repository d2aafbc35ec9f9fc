"""Mutants of ZooKeeper's servers, leader election and client recipes.

A server mutant replaces the original class in a whole cluster, which then violates a property or ends without
a leader. A mutant of the election or of a recipe is exposed by a short scripted exchange that ends
differently than with the original.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from types import ModuleType
from typing import Any
from unittest.mock import patch

import pytest

from leadersim._run.loading import from_dict
from protocols.api import MS, Entry, Host
from protocols.zookeeper import election, history, recipes, server, service
from protocols.zookeeper.election import FOLLOWING, FastLeaderElection, Vote, supporters
from protocols.zookeeper.history import History
from protocols.zookeeper.messages import Ack, Diff, NewLeader, Proposal, Trunc, Txn, UpToDate
from protocols.zookeeper.recipes import (
    ROOT,
    WAIT,
    Curator,
    Herd,
    Recipe,
    Script,
    Sequential,
    ZooKeeperError,
    unless,
)
from protocols.zookeeper.server import Follower, Leader, Learner
from protocols.zookeeper.tree import DataTree, SessionTracker, TransactionResult
from sim.cluster.topology import Topology
from sim.run import build
from sim.trace.records import BecameLeader, Violated
from sim.trace.rules import find_end_of_follow_up_ns
from tests.support.zab import Looking
from tests.support.zookeeper import Desk

# Servers ----------------------------------------------------------------------------------------


def by_number_alone(new: Vote, old: Vote) -> bool:
    """Z14: votes are compared by server number alone, ignoring the histories (ZOOKEEPER-1419)."""
    return new.leader > old.leader


class DeadLeader(FastLeaderElection):
    """Z24: servers keep voting for the leader that has crashed (ZOOKEEPER-131)."""

    def start(self, zxid: int, peer_epoch: int) -> None:
        super().start(zxid, peer_epoch)
        if self.proposal.leader != self._voters:
            self._own = Vote(self._voters, 1 << 50, 1 << 20, self.round)
            self._propose(self._own)
            self._wait_or_finish()


class ForgottenPromise(History):
    """Z17: acceptedEpoch is not saved."""

    def accept(self, epoch: int) -> None:
        self.accepted_epoch = epoch


class NotApplied(History):
    """Z20: after a restart, the log counts as applied although it was not."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.committed = self.log.last_index


class LateLog(Follower):
    """Z18: NEWLEADER is acknowledged before the log is on disk (ZOOKEEPER-3911)."""

    _held: tuple[Entry, ...] = ()

    def _process_packet(self, packet: Any) -> None:
        match packet:
            case Diff():
                self._held = packet.entries
            case NewLeader():
                self.send(Ack(packet.zxid))
                self.history.enter(self.epoch)
            case Proposal() | UpToDate():
                held = self._held
                self._held = ()
                self.history.append(held)
                super()._process_packet(packet)
            case _:
                super()._process_packet(packet)


class EagerAck(Follower):
    """Z18b: a proposal is acknowledged before it is on disk."""

    def _process_packet(self, packet: Any) -> None:
        if isinstance(packet, Proposal):
            self.send(Ack(packet.entry.command.zxid))
            self.history.append((packet.entry,))
        else:
            super()._process_packet(packet)


class KeepsTail(Follower):
    """Z21: a follower ignores TRUNC."""

    def _process_packet(self, packet: Any) -> None:
        if not isinstance(packet, Trunc):
            super()._process_packet(packet)


class EarlyNewLeader(Leader):
    """Z19: NEWLEADER overtakes the history."""

    def _synchronise(self, learner: Learner) -> None:
        learner.connection.send(NewLeader(self.new_leader_zxid))
        super()._synchronise(learner)


class NoQuorum(Leader):
    """Z19b: the leader treats a single acknowledgement as a quorum."""

    def _quorum_zxid(self) -> int:
        return max(self._acked.values(), default=0)


class Undead(DataTree):
    """Z11: ephemeral nodes survive their session (ZOOKEEPER-2355, -3144, -3471, -1208)."""

    def _remove(self, path: str, zxid: int) -> tuple[tuple[str, str], ...]:
        node = self.nodes[path]
        return () if node.owner and node.owner not in self.sessions else super()._remove(path, zxid)


class TakesAnother(DataTree):
    """Z11b: closing a session deletes another session's znode."""

    def _close_session(self, txn: Txn) -> TransactionResult:
        others = [path for path, node in self.nodes.items() if node.owner not in (0, txn.session)]
        return (
            TransactionResult(events=self._remove(others[0], txn.zxid))
            if others
            else super()._close_session(txn)
        )


class WallClock(SessionTracker):
    """Z13: sessions expire by the wall clock (ZOOKEEPER-1366)."""

    def __init__(self, host: Host, *arguments: Any) -> None:
        super().__init__(host, *arguments)
        self._now = host.wall


@dataclass(frozen=True, slots=True)
class Mutant:
    """A replacement (`wrong`) for the class or function `name` of a module.

    `found_by` lists the problems that expose the mutant: violated properties, or "no leader".
    """

    module: ModuleType
    name: str
    wrong: Any
    found_by: tuple[str, ...]


UNSAFE: dict[str, Mutant] = {
    "Z17": Mutant(server, "History", ForgottenPromise, ("election_safety",)),
    "Z18": Mutant(server, "Follower", LateLog, ("commit_on_quorum",)),
    "Z18b": Mutant(server, "Follower", EagerAck, ("commit_on_quorum",)),
    "Z19": Mutant(server, "Leader", EarlyNewLeader, ("commit_on_quorum",)),
    "Z19b": Mutant(server, "Leader", NoQuorum, ("commit_on_quorum",)),
    "Z20": Mutant(server, "History", NotApplied, ("state_machine_safety",)),
    "Z21": Mutant(server, "Follower", KeepsTail, ("log_matching", "state_machine_safety")),
}

CRASHES: dict[str, Any] = {
    "warm_up": "0s",
    "name": "trouble",
    "description": "Crashes of all kinds around every change of leader.",
    "duration": "12s",
    "protocol": {
        "name": "zookeeper-ensemble",
        "nodes": 3,
        "tick_time": "200ms",
        "finalize_wait": "20ms",
        "notification_min": "50ms",
        "notification_max": "400ms",
        "connect_retry": "20ms",
        # The measured processing times do not fit timers that are ten times shorter than the real ones.
        "warm_step": ["0s", "0s"],
        "cold_step": ["0s", "0s"],
    },
    "network": {"latency": {"uniform": ["1ms", "5ms"]}},
    "disk": {"fsync": {"uniform": ["1ms", "20ms"]}},
    "workload": {"name": "database-primary", "rate": "100/s"},
    "faults": [
        {"rate": "25/min", "from": "1s", "crash": "leader", "for": "300ms"},
        {"rate": "10/min", "from": "1s", "crash": "all", "for": "200ms"},
        {"rate": "10/min", "from": "1s", "isolate": "leader", "for": "2s"},
        {"when": {"event": "leader_elected", "nth": 2}, "times": 4, "delay": "30ms", "crash": "followers",
         "for": "200ms"},
    ],
}  # fmt: skip

LEADER_CRASH: dict[str, Any] = {
    **CRASHES,
    "name": "no-faults",
    "description": "The leader crashes once, and does not restart.",
    "workload": {"name": "database-primary", "rate": "20/s"},
    "faults": [{"at": "3s", "crash": "leader"}],
}

LAGGING_SERVER: dict[str, Any] = {
    **CRASHES,
    "name": "lag",
    "description": "All servers restart, and the one with the highest number has the oldest history.",
    # A server that was elected and cannot lead gives up after initLimit ticks, two seconds.
    "duration": "7s",
    "workload": {"name": "database-primary", "rate": "20/s"},
    "faults": [
        {"at": "2s", "crash": "n3", "for": "3s"},
        {"at": "4s", "crash": ["n1", "n2"], "for": "1s"},
    ],
}

CLIENT_CRASH: dict[str, Any] = {
    **CRASHES,
    "name": "sessions",
    "description": "The leading client crashes and restarts.",
    "protocol": {
        **CRASHES["protocol"],
        "name": "zookeeper",
        "nodes": 3,
        "servers": 3,
        "session_timeout": "1s",
    },
    "workload": {"name": "external-store", "rate": "10/s"},
    "faults": [{"at": "5s", "crash": "leader", "for": "3s"}],
}

CLIENT_PARTITION: dict[str, Any] = {
    **CLIENT_CRASH,
    "name": "cut-off",
    "description": "The leading client is partitioned from all servers until its session has expired.",
    "protocol": {**CLIENT_CRASH["protocol"], "session_timeout": "3s"},
    "faults": [{"at": "4s", "partition": [["leader"], ["others"]], "for": "6s"}],
}

CLOCK_JUMP: dict[str, Any] = {
    **CLIENT_CRASH,
    "name": "jump",
    "description": "Wall clocks jump, and nothing else happens.",
    "faults": [{"at": "5.5s", "clock": {"of": "servers", "step": "60s"}}],
}


def run_and_list_problems(scenario: dict[str, Any], seed: int, mutant: Mutant | None = None) -> set[str]:
    """Return the properties that a run violates, plus "no leader" and "a change of leader" if they apply."""
    if mutant is not None:
        with patch.object(mutant.module, mutant.name, mutant.wrong):
            return run_and_list_problems(scenario, seed)
    cluster = build(Topology(from_dict(scenario)), seed)
    cluster.run()
    records = cluster.trace.events
    found = {record.property for record in records if isinstance(record, Violated)}
    if cluster.now > find_end_of_follow_up_ns(records):  # a run goes on if it has no leader by then
        found.add("no leader")
    if sum(isinstance(record, BecameLeader) for record in records) > 1:
        found.add("a change of leader")
    return found


@pytest.mark.slow
@pytest.mark.parametrize("name", UNSAFE)
def test_an_unsafe_mutant_violates_its_property_within_four_seeds(name: str) -> None:
    mutant = UNSAFE[name]

    assert any(
        run_and_list_problems(CRASHES, seed, mutant).intersection(mutant.found_by) for seed in range(1, 5)
    )


@pytest.mark.slow
def test_the_original_servers_violate_nothing_in_the_same_runs() -> None:
    for seed in range(1, 5):
        assert run_and_list_problems(CRASHES, seed) <= {"a change of leader", "no leader"}


@pytest.mark.parametrize(
    ("scenario", "mutant"),
    [
        (LAGGING_SERVER, Mutant(election, "beats", by_number_alone, ("no leader",))),
        (LEADER_CRASH, Mutant(server, "FastLeaderElection", DeadLeader, ("no leader",))),
        (CLIENT_CRASH, Mutant(history, "DataTree", Undead, ("ephemeral_lifetime",))),
        (CLIENT_CRASH, Mutant(history, "DataTree", TakesAnother, ("ephemeral_lifetime",))),
    ],
    ids=["Z14", "Z24", "Z11", "Z11b"],
)
def test_a_mutant_fails_in_a_run_in_which_the_original_fails_over(
    scenario: dict[str, Any], mutant: Mutant
) -> None:
    """An elected server must be alive and able to lead; an ephemeral znode must end with its session."""
    # Z14 shows only if the servers hear of each other in a certain order.
    for seed in range(1, 5):
        if run_and_list_problems(scenario, seed, mutant).intersection(mutant.found_by):
            break
    else:
        pytest.fail("no seed exposed the mutant")

    assert run_and_list_problems(scenario, seed) == {"a change of leader"}


def test_sessions_do_not_expire_because_a_wall_clock_jumps() -> None:
    """ZOOKEEPER-1366: a step of a minute must not end all sessions."""
    mutant = Mutant(service, "SessionTracker", WallClock, ())

    # The seed matters: a session survives if its client pings between the jump and the next tick.
    assert run_and_list_problems(CLOCK_JUMP, 2, mutant) == {"a change of leader", "session_lifetime"}
    assert run_and_list_problems(CLOCK_JUMP, 2) == set()


# Elections --------------------------------------------------------------------------------------


class AnyRound(FastLeaderElection):
    """Z15: a server leads because a quorum follows it from another round (ZOOKEEPER-1514)."""

    def _is_established(self, votes: dict[int, Vote], vote: Vote) -> bool:
        if vote.leader == self.me:
            return supporters(votes.values(), vote) > self._voters // 2
        return super()._is_established(votes, vote)


class SkipsLeaderCheck(FastLeaderElection):
    """Z16: a server joins a leader that has not itself reported LEADING (ZOOKEEPER-975)."""

    def _is_established(self, votes: dict[int, Vote], vote: Vote) -> bool:
        return supporters(votes.values(), vote) > self._voters // 2


class NoFinalizeWait(FastLeaderElection):
    """Z22: a server with a quorum does not wait for a better vote."""

    def _wait_or_finish(self) -> None:
        if self._has_quorum(self.received, self.proposal):
            self._finish(self.proposal)
        else:
            super()._wait_or_finish()


class UnboundedBackoff(FastLeaderElection):
    """Z23: the interval between resent votes has no upper bound (ZOOKEEPER-822, -3756)."""

    def _on_silence(self) -> None:
        self._notify()
        self._timeout_ns *= 2
        self._resend.set(self._timeout_ns)


def leads_with_followers_from_another_round(election: type[FastLeaderElection]) -> bool:
    """Return whether a server leads because two others still follow it from another round."""
    server = Looking(election=election)
    for other in (1, 3):
        server.hear(other, Vote(2, 10, 5, 9, FOLLOWING))
    return bool(server.elected)


def joins_a_silent_leader(election: type[FastLeaderElection]) -> bool:
    """Return whether a server joins a leader of which it has heard only from the followers."""
    server = Looking(5, election)
    for other in (1, 3, 4):
        server.hear(other, Vote(5, 10, 6, 3, FOLLOWING))
    return bool(server.elected)


def winner_when_the_best_vote_is_late(election: type[FastLeaderElection]) -> int:
    """Return the server that is elected when the best vote comes last, within finalizeWait."""
    server = Looking(5, election)
    for other in (1, 4):
        server.hear(other, Vote(2, 10, 5, 1))
    for other in (3, 1):
        server.hear(other, Vote(3, 11, 5, 1))
    if server.host.timers["finalize"].after_ns is not None:
        server.fire("finalize")
    return server.elected[0].leader


def resends_every_minute_after_an_hour(election: type[FastLeaderElection]) -> bool:
    """Return whether a server still resends its vote every minute after an hour of silence."""
    server = Looking(election=election)
    waited = 0
    while waited < 3_600_000 * MS:
        after = server.host.timers["notification"].after_ns
        assert after is not None
        waited += after
        server.fire("notification")
    return server.host.timers["notification"].after_ns == 60_000 * MS


# Recipes ----------------------------------------------------------------------------------------


class LeadsWhenNotified(Sequential):
    """Z01: a candidate leads as soon as its predecessor is gone, without listing the others."""

    def wait_behind(self, predecessor: str) -> Script:
        yield from super().wait_behind(predecessor)
        self.contender.lead(1)


class WaitsForTheGone(Sequential):
    """Z03: a candidate waits for the deletion of a predecessor that is already gone."""

    def wait_behind(self, predecessor: str) -> Script:
        yield from self.contender.read("exists", predecessor, True)
        yield WAIT


class EntersAgain(Curator):
    """Z04: a candidate whose predecessor is already gone creates a second znode (CURATOR-644)."""

    def wait_behind(self, predecessor: str) -> Script:
        if (yield from unless("no_node", self.contender.read("get_data", predecessor, True))):
            yield WAIT
        else:
            yield ("create", f"{ROOT}/again-n_", self.contender.host.id, True, True)


class TrustsItsPath(Curator):
    """Z05: a candidate leads with a znode of its previous session (CURATOR-696)."""

    def confirm(self, own: str) -> Script:
        return True
        yield


class IgnoresDisconnected(Sequential):
    """Z06: a disconnected leader keeps leading until a server says that its session has expired."""

    def interrupt(self, reason: str) -> None:
        pass


class BeginsAnew(Sequential):
    """Z07: a candidate treats Disconnected as Expired, and creates a second znode behind its first."""

    _lost = False

    def interrupt(self, reason: str) -> None:
        super().interrupt(reason)
        self._lost = True

    def candidates(self) -> Script:
        if self._lost:
            self._lost = False
            yield from self.enter()
        return (yield from super().candidates())


class CreatesAgain(Sequential):
    """Z08: a candidate repeats a create whose reply was lost."""

    def find(self, prefix: str) -> Script:
        yield from self.contender.wait_for_connection()
        return None


class OldToken(Sequential):
    """Z09: a leader uses the fencing token of its earlier znode (CURATOR-537)."""

    _first: int | None = None

    def enter(self) -> Script:
        own, epoch = yield from super().enter()
        self._first = self._first or epoch
        return own, self._first


class GivesUp(Sequential):
    """Z10: a candidate does not recreate a deleted parent znode (CURATOR-724)."""

    def campaign(self) -> Script:
        try:
            yield from super().campaign()
        except ZooKeeperError as error:
            while error.code == "no_node":
                yield WAIT


class Wraps(Sequential):
    """Z25: sequence numbers overflow at 32 bits and become negative."""

    @staticmethod
    def number(path: str) -> int:
        return (Sequential.number(path) + (1 << 31)) % (1 << 32) - (1 << 31)


def leads_when_the_middle_candidate_dies(recipe: type[Recipe]) -> bool:
    """Return whether the third candidate leads when the second dies, although the first is still alive."""
    desk = Desk(recipe)
    desk.other()
    second = desk.other()
    desk.settle()
    desk.do(second, "close_session")
    desk.settle()
    return desk.leads is not None


def is_woken_by_a_later_candidate(recipe: type[Recipe]) -> bool:
    """Return whether a waiting candidate is woken when another candidate joins the queue behind it."""
    desk = Desk(recipe)
    desk.other()
    desk.settle()
    desk.other()
    return desk.question is not None


def predecessor_dies_before_the_watch(recipe: type[Recipe]) -> tuple[bool, int]:
    """Return whether the candidate ends up leading, and how many znodes it has."""
    desk = Desk(recipe)
    first = desk.other()
    desk.settle("exists" if not issubclass(recipe, Curator) else "get_data")
    desk.do(first, "close_session")
    desk.settle()
    return desk.leads is not None, len(desk.own())


def leads_with_the_znode_of_an_expired_session(recipe: type[Recipe]) -> bool:
    """Return whether the candidate leads in a new session with the znode of its old session."""
    desk = Desk(recipe)
    desk.settle()
    before = desk.leads
    desk.expire()
    desk.connect()
    desk.settle()
    return desk.leads == before


def leads_while_disconnected(recipe: type[Recipe]) -> bool:
    """Return whether a leader that lost its connection still thinks that it leads."""
    desk = Desk(recipe)
    desk.settle()
    desk.lose()
    return desk.leads is not None


def leader_reconnects(recipe: type[Recipe]) -> tuple[bool, int]:
    """Return whether the leader leads again after it has reconnected, and how many znodes it has."""
    desk = Desk(recipe)
    desk.settle()
    desk.lose()
    desk.connect()
    desk.settle()
    return desk.leads is not None, len(desk.own())


def count_znodes_after_a_lost_reply(recipe: type[Recipe]) -> int:
    """Return how many znodes the candidate has if its connection breaks between a create and the reply."""
    desk = Desk(recipe)
    desk.step()  # the first request is about the parent, which exists
    assert desk.question is not None
    assert desk.question[0] == "create"
    desk.step_and_lose()
    desk.connect()
    desk.settle()
    return len(desk.own())


def uses_a_new_token_in_a_new_session(recipe: type[Recipe]) -> bool:
    """Return whether the fencing token in a second session is the czxid of that session's znode."""
    desk = Desk(recipe)
    desk.settle()
    old = desk.client.session
    desk.expire()
    desk.do(old, "close_session")
    desk.connect()
    desk.settle()
    (own,) = desk.own()
    return desk.leads == desk.tree.nodes[own].czxid


def leads_after_the_parent_was_deleted(recipe: type[Recipe]) -> bool:
    """Return whether the candidate leads again if its znode and the parent are deleted during an outage."""
    desk = Desk(recipe)
    desk.settle()
    desk.lose()
    for path in (*desk.own(), ROOT):
        desk.do(desk.client.session, "delete", path, -1)
    desk.connect()
    desk.settle()
    return desk.leads is not None


def overtakes_at_the_32_bit_boundary(recipe: type[Recipe]) -> bool:
    """Return whether the candidate with sequence number 2^31 leads before the one with 2^31 - 1."""
    desk = Desk(recipe)
    desk.other(f"{ROOT}/other-n_2147483647", sequential=False)
    desk.tree.nodes[ROOT] = replace(desk.tree.nodes[ROOT], created_children=1 << 31)
    desk.settle()
    return desk.leads is not None


@dataclass(frozen=True, slots=True)
class ScriptedMutant:
    """A mutated class, the original, a scripted exchange (`play`), and its result with each."""

    wrong: type[Any]
    right: type[Any]
    play: Callable[[type[Any]], Any]
    wrong_result: Any
    right_result: Any


SCRIPTED: dict[str, ScriptedMutant] = {
    "Z01": ScriptedMutant(LeadsWhenNotified, Sequential, leads_when_the_middle_candidate_dies, True, False),
    "Z02": ScriptedMutant(Herd, Sequential, is_woken_by_a_later_candidate, True, False),
    "Z03": ScriptedMutant(
        WaitsForTheGone, Sequential, predecessor_dies_before_the_watch, (False, 1), (True, 1)
    ),
    "Z04": ScriptedMutant(EntersAgain, Curator, predecessor_dies_before_the_watch, (True, 2), (True, 1)),
    "Z05": ScriptedMutant(TrustsItsPath, Curator, leads_with_the_znode_of_an_expired_session, True, False),
    "Z06": ScriptedMutant(IgnoresDisconnected, Sequential, leads_while_disconnected, True, False),
    "Z07": ScriptedMutant(BeginsAnew, Sequential, leader_reconnects, (True, 2), (True, 1)),
    "Z08": ScriptedMutant(CreatesAgain, Sequential, count_znodes_after_a_lost_reply, 2, 1),
    "Z09": ScriptedMutant(OldToken, Sequential, uses_a_new_token_in_a_new_session, False, True),
    "Z10": ScriptedMutant(GivesUp, Sequential, leads_after_the_parent_was_deleted, False, True),
    "Z15": ScriptedMutant(AnyRound, FastLeaderElection, leads_with_followers_from_another_round, True, False),
    "Z16": ScriptedMutant(SkipsLeaderCheck, FastLeaderElection, joins_a_silent_leader, True, False),
    "Z22": ScriptedMutant(NoFinalizeWait, FastLeaderElection, winner_when_the_best_vote_is_late, 2, 3),
    "Z23": ScriptedMutant(
        UnboundedBackoff, FastLeaderElection, resends_every_minute_after_an_hour, False, True
    ),
    "Z25": ScriptedMutant(Wraps, Sequential, overtakes_at_the_32_bit_boundary, True, False),
}


@pytest.mark.parametrize("name", SCRIPTED)
def test_a_scripted_exchange_ends_differently_with_the_mutant(name: str) -> None:
    mutant = SCRIPTED[name]

    assert mutant.play(mutant.wrong) == mutant.wrong_result
    assert mutant.play(mutant.right) == mutant.right_result


def test_a_leader_that_ignores_disconnection_causes_split_brain() -> None:
    """Z06: the old leader keeps writing to the external store after its successor has been elected."""
    recipe = Mutant(recipes, "BY_NAME", {"sequential": IgnoresDisconnected}, ())

    assert run_and_list_problems(CLIENT_PARTITION, 1, recipe) == {
        "exclusive_leadership",
        "stale_write",
        "a change of leader",
    }
    assert run_and_list_problems(CLIENT_PARTITION, 1) == {"a change of leader"}
