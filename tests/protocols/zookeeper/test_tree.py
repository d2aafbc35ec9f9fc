"""Znodes and sessions (DataTree.java; ZooKeeper, USENIX ATC 2010, §2.2), and when a session expires."""

from __future__ import annotations

from typing import Any

from protocols.testing import RecordingHost
from protocols.zookeeper.messages import Txn
from protocols.zookeeper.tree import DataTree, Outcome, SessionTracker


class Tree:
    """A tree with the sessions 1 and 2, and a counter of transactions."""

    def __init__(self) -> None:
        self.tree = DataTree()
        self.zxid = 0
        self.do(0, "create_session", 4_000)
        self.do(0, "create_session", 4_000)

    def do(self, session: int, *operation: Any) -> Outcome:
        """Apply the next transaction."""
        self.zxid += 1
        return self.tree.apply(Txn(self.zxid, session, 0, operation))


def test_a_sequential_node_gets_the_number_of_its_parents_children() -> None:
    """Ten digits; a number is not used again when its node is deleted."""
    tree = Tree()
    tree.do(1, "create", "/q", None, False, False)
    first, _ = tree.do(1, "create", "/q/n_", "a", True, True).value
    tree.do(1, "delete", first, -1)
    second, _ = tree.do(2, "create", "/q/n_", "b", True, True).value

    assert first == "/q/n_0000000000"
    assert second == "/q/n_0000000001"


def test_an_invalid_create_returns_its_error_code() -> None:
    """Below nothing, twice, below an ephemeral node, or without a session."""
    tree = Tree()
    tree.do(1, "create", "/e", None, True, False)

    assert tree.do(1, "create", "/a/b", None, False, False).error == "no_node"
    assert tree.do(2, "create", "/e", None, False, False).error == "node_exists"
    assert tree.do(1, "create", "/e/x", None, False, False).error == "no_children_for_ephemerals"
    assert tree.do(9, "create", "/z", None, False, False).error == "session_expired"


def test_versions_guard_changes() -> None:
    """setData and delete compare the version, -1 means any."""
    tree = Tree()
    tree.do(1, "create", "/a", 0, False, False)

    assert tree.do(1, "set_data", "/a", 1, 0).value == 1
    assert tree.do(1, "set_data", "/a", 2, 0).error == "bad_version"
    assert tree.do(1, "delete", "/a", 0).error == "bad_version"
    assert tree.do(1, "delete", "/a", 1).error == ""
    assert tree.do(1, "delete", "/a", -1).error == "no_node"


def test_a_node_with_children_stays() -> None:
    """NotEmptyException."""
    tree = Tree()
    tree.do(1, "create", "/a", None, False, False)
    tree.do(1, "create", "/a/b", None, False, False)

    assert tree.do(1, "delete", "/a", -1).error == "not_empty"


def test_closing_a_session_removes_its_ephemeral_nodes_and_no_others() -> None:
    """One transaction removes them, and reports the events that watches wait for."""
    tree = Tree()
    tree.do(1, "create", "/p", None, False, False)
    tree.do(1, "create", "/p/one", None, True, False)
    tree.do(2, "create", "/p/two", None, True, False)
    outcome = tree.do(1, "close_session")

    assert tuple(tree.tree.children["/p"]) == ("/p/two",)
    assert outcome.events == (("deleted", "/p/one"), ("children", "/p"))
    assert 1 not in tree.tree.sessions


def test_a_snapshot_is_the_whole_state() -> None:
    """A tree that was restored goes on as the one it was taken of."""
    one, other = Tree(), Tree()
    one.do(1, "create", "/p", None, False, False)
    one.do(2, "create", "/p/n_", "x", True, True)
    other.tree.restore(one.tree.snapshot())
    other.zxid = one.zxid
    for tree in (one, other):
        tree.do(2, "create", "/p/n_", "y", True, True)
        tree.do(2, "close_session")
        tree.do(1, "create", "/p/n_", "z", True, True)

    assert other.tree.snapshot() == one.tree.snapshot()
    assert tuple(other.tree.nodes) == ("", "/p", "/p/n_0000000002")


# When sessions expire (SessionTrackerImpl.java, ExpiryQueue.java) -------------------------------

TICK = 2_000


class Clock:
    """The leader's clock of sessions, and those that have expired."""

    def __init__(self, phase: int = 0) -> None:
        self.host = RecordingHost("s1")
        self.host.script.fractions.append(phase / TICK)
        self.expired: list[int] = []
        self.sessions = SessionTracker(self.host, TICK, self.expired.append)

    def look(self, now: int) -> list[int]:
        """Let the timer come up at that time; return what expires."""
        self.expired.clear()
        self.host.now_ns = now
        self.host.timers["expiry"].fire()
        return self.expired


def test_expiry_is_rounded_up_to_the_next_tick() -> None:
    """roundToNextInterval: (time / tick + 1) * tick, so within (timeout, timeout + tick] of the touch."""
    clock = Clock()
    clock.host.now_ns = 100
    clock.sessions.open(1, 4_000)

    assert clock.host.timers["expiry"].after_ns == 5_900
    assert clock.look(5_999) == []
    assert clock.look(6_000) == [1]
    assert clock.sessions.round_up(4_000) == 6_000


def test_the_grid_has_a_phase_of_its_own() -> None:
    """The phase is that of the machine's clock, and does not depend on when the process was started."""
    sessions = Clock(phase=500).sessions

    assert [sessions.round_up(time) for time in (0, 1_499, 1_500)] == [1_500, 1_500, 3_500]


def test_a_touch_begins_the_timeout_anew() -> None:
    """One check expires all sessions of a tick, in the order in which they were last moved to that tick."""
    clock = Clock()
    for session in (1, 2, 3):
        clock.sessions.open(session, 4_000)
    clock.host.now_ns = 2_500
    assert clock.sessions.touch(2)
    assert clock.look(6_000) == [1, 3]
    assert clock.look(8_000) == [2]


def test_a_session_that_is_being_closed_cannot_be_touched() -> None:
    """touchSession returns false: a client that comes back is told that its session has expired."""
    clock = Clock()
    clock.sessions.open(1, 4_000)
    clock.look(6_000)

    assert not clock.sessions.touch(1)
    assert not clock.sessions.touch(99)


def test_a_closed_session_does_not_expire() -> None:
    clock = Clock()
    clock.sessions.open(1, 4_000)
    clock.sessions.close(1)

    assert clock.look(99_000) == []
