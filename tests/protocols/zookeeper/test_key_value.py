"""The key-value commands with which workloads use `zookeeper-ensemble` as a replicated log."""

from dataclasses import replace

from protocols.api import Reply, Request
from protocols.zookeeper.parameters import ZabParameters
from protocols.zookeeper.server import QuorumPeer
from protocols.zookeeper.spec import ENSEMBLE
from tests.support.bench import Bench

COMMAND = Request("c1", serial=1, oldest=1, command=("cas", "x", None, "new"))
"""It returns True when it is first executed, and would return False if it were executed again."""
SUCCESS = Reply("c1", 1, "ok", True, leader="n3", term=1)


class Store(Bench):
    """The leader n3 of epoch 1, and its followers n1 and n2."""

    def __init__(self) -> None:
        super().__init__(ENSEMBLE, ZabParameters(warm_step=(0, 0), cold_step=(0, 0)))
        self.elect()
        leader = self.processes["n3"]
        assert isinstance(leader, QuorumPeer)
        self.leader = leader

    def elect(self) -> None:
        """Complete an election among all servers."""
        self.settle()
        for server in ("n3", "n2", "n1"):
            self.fire(server, "finalize")
        self.settle()

    def depose_leader(self) -> None:
        """Let ticks pass without delivering any message, until n3 steps down."""
        while self.leader.leading:
            self.fire("n3", "beat")

    def take_replies(self) -> list[tuple[str, Reply]]:
        """Return the replies since the last call, each with its receiver."""
        replies = [(envelope.target, envelope.message) for envelope in self.mail]
        self.mail.clear()
        return replies


def test_only_the_leader_answers_a_command_and_only_after_the_commit() -> None:
    store = Store()
    store.tell("c1", "n3", COMMAND)
    assert store.take_replies() == []

    store.settle()

    assert store.take_replies() == [("c1", SUCCESS)]


def test_a_follower_redirects_the_client_to_the_leader() -> None:
    store = Store()

    store.tell("c1", "n1", COMMAND)

    assert store.take_replies() == [("c1", Reply("c1", 1, "not_leader", None, leader="n3", term=1))]


def test_a_server_in_an_election_names_no_leader() -> None:
    store = Store()
    store.fire("n1", "limit")

    store.tell("c1", "n1", COMMAND)

    assert store.take_replies() == [("c1", Reply("c1", 1, "not_leader", None, leader=None, term=1))]


def test_a_retry_of_a_pending_command_is_not_proposed_again_and_its_sender_gets_the_reply() -> None:
    store = Store()

    store.tell("c1", "n3", COMMAND)
    store.tell("proxy", "n3", COMMAND)
    store.settle()

    assert store.take_replies() == [("proxy", SUCCESS)]
    assert store.leader.log.last_index == 1


def test_a_retry_of_an_executed_command_gets_the_stored_result() -> None:
    store = Store()
    store.tell("c1", "n3", COMMAND)
    store.settle()

    store.tell("c1", "n3", COMMAND)

    assert store.take_replies() == [("c1", SUCCESS)] * 2
    assert store.leader.log.last_index == 1


def test_commands_that_differ_in_client_or_serial_are_all_executed() -> None:
    store = Store()

    for request in (COMMAND, replace(COMMAND, serial=2), replace(COMMAND, client="c2")):
        store.tell(request.client, "n3", request)
    store.settle()

    results = [(client, reply.serial, reply.value) for client, reply in store.take_replies()]
    assert results == [("c1", 1, True), ("c1", 2, False), ("c2", 1, False)]


def test_a_command_that_its_client_has_abandoned_has_an_unknown_outcome() -> None:
    store = Store()
    store.tell("c1", "n3", replace(COMMAND, serial=2, oldest=2))
    store.settle()
    store.take_replies()

    store.tell("c1", "n3", COMMAND)

    assert store.take_replies() == [("c1", replace(SUCCESS, outcome="unknown", value=None))]


def test_a_deposed_leader_answers_its_pending_commands_once_with_an_unknown_outcome() -> None:
    """The pending commands are in the leader's log, so the next epoch commits them after all."""
    store = Store()
    store.tell("c1", "n3", COMMAND)
    store.settle()
    store.take_replies()
    for serial in (2, 3):
        store.tell("c1", "n3", replace(COMMAND, serial=serial))

    store.depose_leader()
    unknown = Reply("c1", 2, "unknown", None, leader=None, term=1)
    assert store.take_replies() == [("c1", unknown), ("c1", replace(unknown, serial=3))]

    store.elect()
    assert store.take_replies() == []
