"""Znodes and sessions in the replicated state (DataTree.java; ATC §2.2), and the timing of session expiry."""

import pytest

from protocols.api import Request
from protocols.testing import Noted, RecordingHost
from protocols.zookeeper.messages import Txn
from protocols.zookeeper.tree import ANY_VERSION, DataTree, SessionTracker, TransactionResult, Znode


class Tree(DataTree):
    """A tree with the sessions 1 and 2, which numbers its own transactions."""

    def __init__(self) -> None:
        super().__init__()
        self.zxid = 0
        self.do(0, "create_session", 4_000)
        self.do(0, "create_session", 4_000)

    def do(self, session: int, *operation: object) -> TransactionResult:
        """Apply the next transaction."""
        self.zxid += 1
        return self.apply(Txn(self.zxid, session, 0, operation))

    def create(
        self, path: str, session: int = 1, ephemeral: bool = False, sequential: bool = False
    ) -> TransactionResult:
        """Create a znode with the data "data"."""
        return self.do(session, "create", path, "data", ephemeral, sequential)


# Znodes -----------------------------------------------------------------------------------------


def test_a_create_returns_the_path_and_czxid_and_changes_the_parents_children() -> None:
    tree = Tree()

    outcome = tree.create("/a")

    assert outcome == TransactionResult(value=("/a", 3), events=(("created", "/a"), ("children", "")))
    assert tree.nodes["/a"] == Znode("data", owner=0, czxid=3, mzxid=3, pzxid=3, version=0)
    assert tree.nodes[""] == Znode(None, owner=0, czxid=0, mzxid=0, pzxid=3, created_children=1)


def test_a_sequence_number_counts_all_children_that_the_parent_ever_had() -> None:
    """The number has ten digits, and is not reused after a deletion."""
    tree = Tree()
    tree.create("/q")
    first, _ = tree.create("/q/n_", sequential=True).value
    tree.do(1, "delete", first, ANY_VERSION)
    tree.create("/q/plain")
    tree.create("/elsewhere")
    second, _ = tree.create("/q/n_", session=2, sequential=True).value

    assert (first, second) == ("/q/n_0000000000", "/q/n_0000000002")


def test_set_data_changes_only_the_data_the_version_and_the_mzxid() -> None:
    tree = Tree()
    tree.create("/a", ephemeral=True)
    tree.do(2, "set_data", "/a", "old", 0)

    outcome = tree.do(2, "set_data", "/a", "new", 1)

    assert outcome == TransactionResult(value=2, events=(("changed", "/a"),))
    assert tree.nodes["/a"] == Znode("new", owner=1, czxid=3, mzxid=5, pzxid=3, version=2)


@pytest.mark.parametrize("version", [1, -1])
def test_any_session_may_delete_a_znode_with_its_current_version_or_any_version(version: int) -> None:
    tree = Tree()
    tree.create("/a", ephemeral=True)
    tree.do(1, "set_data", "/a", "new", ANY_VERSION)

    outcome = tree.do(2, "delete", "/a", version)

    assert outcome == TransactionResult(events=(("deleted", "/a"), ("children", "")))
    assert (list(tree.nodes), tree.children) == ([""], {"": {}})
    assert tree.nodes[""].pzxid == tree.zxid


@pytest.mark.parametrize(
    ("session", "operation", "error"),
    [
        (1, ("create", "/absent/x", None, False, False), "no_node"),
        (2, ("create", "/p/ephemeral", None, False, False), "node_exists"),
        (1, ("create", "/p/ephemeral/x", None, False, False), "no_children_for_ephemerals"),
        (1, ("delete", "/absent", ANY_VERSION), "no_node"),
        (1, ("delete", "/p/ephemeral", 0), "bad_version"),
        (1, ("delete", "/p/ephemeral", 2), "bad_version"),
        (1, ("delete", "/p", ANY_VERSION), "not_empty"),
        (1, ("delete", "/p", 5), "bad_version"),
        (1, ("set_data", "/absent", None, ANY_VERSION), "no_node"),
        (1, ("set_data", "/p/ephemeral", None, 0), "bad_version"),
        (1, ("error", "session_moved"), "session_moved"),
        (99, ("create", "/x", None, True, False), "session_expired"),
        (99, ("delete", "/p/ephemeral", ANY_VERSION), "session_expired"),
        (99, ("close_session",), "session_expired"),
    ],
)
def test_an_invalid_write_returns_its_error_code_and_changes_nothing(
    session: int, operation: tuple[object, ...], error: str
) -> None:
    """PrepRequestProcessor.pRequest2Txn."""
    tree = Tree()
    tree.create("/p")
    tree.create("/p/ephemeral", ephemeral=True)
    tree.do(1, "set_data", "/p/ephemeral", "version 1", 0)
    before = tree.snapshot()

    assert tree.do(session, *operation) == TransactionResult(error)
    assert tree.snapshot() == before


@pytest.mark.parametrize(
    ("read", "path", "result"),
    [
        ("exists", "/p/b", ("", 4)),
        ("exists", "/absent", ("", None)),
        ("get_data", "/p/b", ("", ("new", 2, 4))),
        ("get_data", "/absent", ("no_node", None)),
        ("get_children", "/p", ("", ("/p/b", "/p/a"))),
        ("get_children", "", ("", ("/p",))),
        ("get_children", "/absent", ("no_node", None)),
    ],
)
def test_reads_return_the_czxid_the_data_with_its_owner_or_the_direct_children(
    read: str, path: str, result: tuple[str, object]
) -> None:
    tree = Tree()
    tree.create("/p")
    tree.create("/p/b", session=2, ephemeral=True)
    tree.create("/p/a")
    tree.do(1, "set_data", "/p/b", "new", ANY_VERSION)

    assert tree.read(read, path) == result


def test_delete_lock_skips_the_znodes_that_are_already_gone() -> None:
    tree = Tree()
    tree.create("/a", ephemeral=True)

    outcome = tree.do(0, "delete_lock", (("/gone", "n2"), ("/a", "n1")))

    assert outcome == TransactionResult(value=("n1",), events=(("deleted", "/a"), ("children", "")))
    assert tree.nodes[""].pzxid == tree.zxid


# Sessions and snapshots -------------------------------------------------------------------------


def test_closing_a_session_removes_its_ephemeral_nodes_and_no_others() -> None:
    """DataTree.killSession: a single transaction removes them all."""
    tree = Tree()
    tree.create("/p")
    tree.create("/p/mine", ephemeral=True)
    tree.create("/p/theirs", session=2, ephemeral=True)
    tree.create("/mine", ephemeral=True)

    outcome = tree.do(1, "close_session")

    assert list(tree.nodes) == ["", "/p", "/p/theirs"]
    assert outcome.events == (
        ("deleted", "/p/mine"),
        ("children", "/p"),
        ("deleted", "/mine"),
        ("children", ""),
    )
    assert tree.nodes["/p"].pzxid == tree.zxid
    assert tree.sessions == {2: 4_000}


def test_restoring_a_snapshot_replaces_the_znodes_the_sessions_and_the_key_value_store() -> None:
    original = Tree()
    original.create("/p")
    original.create("/p/n_", ephemeral=True, sequential=True)
    original.do(2, "close_session")
    original.apply(Txn(9, 0, 1, Request("c1", 1, 1, ("put", "x", "stored"))))
    restored = Tree()
    restored.create("/stale")

    restored.restore(original.snapshot())

    assert (restored.nodes, restored.children) == (original.nodes, original.children)
    assert restored.sessions == {1: 4_000}
    assert restored.apply(Txn(10, 0, 2, Request("c1", 2, 2, ("get", "x")))).value == "stored"


# When sessions expire (SessionTrackerImpl.java, ExpiryQueue.java) -------------------------------

TICK = 2_000


class Tracker(SessionTracker):
    """A leader's session tracker, whose clock is `phase` past a tick at time 0."""

    def __init__(self, phase: int = 0) -> None:
        self.host = RecordingHost("s1")
        self.host.script.fractions.append(phase / TICK)
        self.expired: list[int] = []
        super().__init__(self.host, TICK, self.expired.append)

    @property
    def next_check_in(self) -> int | None:
        """The delay with which the expiry timer was set, or None if it is not running."""
        return self.host.timers["expiry"].after_ns

    def check_at(self, now_ns: int) -> list[int]:
        """Fire the expiry timer at that time, and return the sessions that expire."""
        self.expired.clear()
        self.host.now_ns = now_ns
        self.host.timers["expiry"].fire()
        return self.expired.copy()


def test_expiry_is_rounded_up_to_the_next_tick() -> None:
    """ExpiryQueue.roundToNextInterval."""
    tracker = Tracker()
    tracker.host.now_ns = 100
    tracker.open(1, 4_000)

    assert tracker.next_check_in == 5_900
    assert tracker.check_at(5_999) == []
    assert tracker.check_at(6_000) == [1]
    assert tracker.next_check_in is None


def test_ticks_have_a_random_phase_and_a_time_on_a_tick_is_rounded_to_the_next() -> None:
    """System.nanoTime has an arbitrary origin."""
    tracker = Tracker(phase=500)

    assert [tracker.round_up(time) for time in (0, 1_499, 1_500)] == [1_500, 1_500, 3_500]


def test_touching_a_session_restarts_only_its_own_timeout() -> None:
    tracker = Tracker()
    for session in (1, 2, 3):
        tracker.open(session, 4_000)
    tracker.host.now_ns = 2_500

    assert tracker.touch(2)

    assert tracker.check_at(6_000) == [1, 3]
    assert tracker.next_check_in == 2_000
    assert tracker.check_at(8_000) == [2]


def test_every_touch_is_reported_even_if_the_expiry_stays_at_the_same_tick() -> None:
    """The invariant session_lifetime measures a session's timeout from this note."""
    tracker = Tracker()
    tracker.open(1, 4_000)
    tracker.host.take()

    assert tracker.touch(1)
    assert tracker.host.take() == [Noted("session_renewed", (1, 4_000))]


def test_the_timer_is_set_for_the_session_that_expires_first() -> None:
    tracker = Tracker()
    delays = []
    for session, timeout in [(1, 8_000), (2, 4_000), (3, 6_000)]:
        tracker.open(session, timeout)
        delays.append(tracker.next_check_in)

    assert delays == [10_000, 6_000, 6_000]


def test_a_late_check_expires_all_overdue_sessions_oldest_first() -> None:
    """The timer fires late if the leader was paused."""
    tracker = Tracker()
    tracker.open(1, 8_000)
    tracker.open(2, 4_000)

    assert tracker.check_at(99_000) == [2, 1]


def test_an_expired_or_unknown_session_cannot_be_touched() -> None:
    """SessionTrackerImpl.touchSession: a client that reconnects is then told that its session expired."""
    tracker = Tracker()
    tracker.open(1, 4_000)
    tracker.check_at(6_000)

    assert not tracker.touch(1)
    assert not tracker.touch(99)


def test_a_closed_session_is_forgotten_and_does_not_expire() -> None:
    tracker = Tracker()
    tracker.open(1, 4_000)
    tracker.open(2, 4_000)
    tracker.servers[1] = 3

    tracker.close(1)
    tracker.close(1)  # a client may retry its close

    assert not tracker.touch(1)
    assert tracker.servers == {}
    assert tracker.check_at(6_000) == [2]


@pytest.mark.parametrize(("restart_ns", "expiry_ns"), [(1_000, 6_000), (5_000, 10_000)])
def test_a_reelected_leader_keeps_nothing_from_its_previous_epoch(restart_ns: int, expiry_ns: int) -> None:
    """Session 1 was closed under another leader in between, and session 2 may have moved."""
    tracker = Tracker()
    tracker.start([(1, 4_000), (2, 4_000)])
    tracker.servers[2] = 3
    tracker.stop()
    tracker.host.now_ns = restart_ns

    tracker.start([(2, 4_000)])

    assert not tracker.touch(1)
    assert tracker.servers == {}
    assert tracker.next_check_in == expiry_ns - restart_ns
    assert tracker.check_at(expiry_ns) == [2]
