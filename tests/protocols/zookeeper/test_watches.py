"""How servers set, fire and restore watches (ATC §2.2 and §2.3; WatchManager.java, DataTree.setWatches)."""

import pytest

from protocols.zookeeper.messages import Call, SetWatches, WatchedEvent
from tests.support.zookeeper_connections import ServerBench, Session

Operation = tuple[object, ...]

CREATE_B = ("create", "/b", None, False, False)
CREATE_CHILD = ("create", "/a/child", None, False, False)
SET_DATA = ("set_data", "/a", "new", -1)
DELETE = ("delete", "/a", -1)


def watcher_and_writer() -> tuple[ServerBench, Session, Session]:
    """Return servers on which /a exists and /b does not, a client of s1, and a client of s3."""
    bench = ServerBench()
    watcher = bench.open_session("s1")
    writer = bench.open_session("s3", "n2")
    writer.create("/a")
    return bench, watcher, writer


def set_watches(kind: str, path: str, since_zxid: int) -> SetWatches:
    """Return a request to restore one watch of the kind "data", "exist" or "child"."""
    paths: dict[str, tuple[str, ...]] = {"data": (), "exist": (), "child": (), kind: (path,)}
    return SetWatches(since_zxid, **paths)


# Setting and firing -----------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("read", "path", "write", "event"),
    [
        ("exists", "/b", CREATE_B, "created"),
        ("exists", "/a", SET_DATA, "changed"),
        ("exists", "/a", DELETE, "deleted"),
        ("get_data", "/a", SET_DATA, "changed"),
        ("get_data", "/a", DELETE, "deleted"),
        ("get_children", "/a", CREATE_CHILD, "children"),
        ("get_children", "", DELETE, "children"),
        ("get_children", "/a", DELETE, "deleted"),
    ],
)
def test_a_write_fires_the_watch_that_a_read_has_set(
    read: str, path: str, write: Operation, event: str
) -> None:
    """ZooKeeper Programmer's Guide, "Semantics of Watches"."""
    _, watcher, writer = watcher_and_writer()
    watcher.call(read, path, True)

    zxid = writer.call(*write).zxid

    assert watcher.take() == [WatchedEvent(event, path, zxid)]


@pytest.mark.parametrize(
    ("read", "write"),
    [
        pytest.param(("exists", "/a", False), DELETE, id="no watch requested"),
        pytest.param(("get_data", "/b", True), CREATE_B, id="failed read"),
        pytest.param(("get_data", "/a", True), CREATE_CHILD, id="data watch and new child"),
        pytest.param(("get_children", "/a", True), SET_DATA, id="child watch and new data"),
        pytest.param(("exists", "/b", True), DELETE, id="other path"),
        pytest.param(("exists", "/a", True), ("delete", "/a", 99), id="failed write"),
    ],
)
def test_a_client_is_not_notified_of_what_it_does_not_watch(read: Operation, write: Operation) -> None:
    _, watcher, writer = watcher_and_writer()
    watcher.call(*read)

    writer.call(*write)

    assert watcher.take() == []


def test_a_watch_fires_only_once() -> None:
    _, watcher, writer = watcher_and_writer()
    watcher.call("get_data", "/a", True)

    writer.call(*SET_DATA)
    writer.call(*SET_DATA)

    assert [event.kind for event in watcher.take()] == ["changed"]


def test_each_client_gets_one_event_however_many_watches_it_has_on_the_znode() -> None:
    bench, first, writer = watcher_and_writer()
    second = bench.open_session("s1")
    first.call("exists", "/a", True)
    for read in ("exists", "get_data", "get_children"):
        second.call(read, "/a", True)

    event = WatchedEvent("deleted", "/a", writer.call(*DELETE).zxid)

    assert (first.take(), second.take()) == ([event], [event])


def test_a_watch_event_carries_the_zxid_of_its_write_even_if_later_writes_are_logged() -> None:
    bench, watcher, writer = watcher_and_writer()
    other_writer = bench.open_session("s3")
    zxid = watcher.call("exists", "/a", True).zxid + 1

    writer.post(Call(9, DELETE))
    other_writer.send(Call(1, CREATE_B))

    assert watcher.take() == [WatchedEvent("deleted", "/a", zxid)]


def test_closing_a_session_fires_the_watches_on_its_ephemeral_znodes() -> None:
    _, watcher, owner = watcher_and_writer()
    owner.create("/a/lock", ephemeral=True)
    watcher.call("exists", "/a/lock", True)
    watcher.call("get_children", "/a", True)

    owner.send(Call(9, ("close_session",)))

    events = [(event.kind, event.path) for event in watcher.take()]
    assert events == [("deleted", "/a/lock"), ("children", "/a")]


def test_a_client_sees_a_watch_event_before_the_new_state() -> None:
    """ATC §2.3. This includes the answer to the client's own write."""
    _, watcher, _ = watcher_and_writer()
    watcher.call("exists", "/a", True)

    watcher.send(Call(9, DELETE))

    assert [type(packet).__name__ for packet in watcher.take()] == ["WatchedEvent", "Answer"]


@pytest.mark.parametrize("closed_by", ["client", "server"])
def test_a_server_forgets_the_watches_of_a_closed_connection_and_no_others(
    closed_by: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    bench, leaving, writer = watcher_and_writer()
    staying = bench.open_session("s1", "n2")
    for watcher in (leaving, staying):
        watcher.call("get_children", "", True)
        watcher.call("exists", "/a", True)
    # A closed connection would discard the event silently, so intercept what the server tries to send.
    sent_to_closed: list[object] = []
    server_end = bench.hosts["s1"].tcp.connections["n1", leaving.connection.id, False]
    monkeypatch.setattr(server_end, "send", sent_to_closed.append)

    if closed_by == "client":
        leaving.close()
    else:
        leaving.send(Call(9, ("close_session",)))
    writer.call(*DELETE)

    assert sent_to_closed == []
    assert [event.kind for event in staying.take()] == ["deleted", "children"]


# Restoring watches after a reconnect ------------------------------------------------------------

each_watch_and_its_event = pytest.mark.parametrize(
    ("kind", "path", "write", "event"),
    [
        ("data", "/a", DELETE, "deleted"),
        ("data", "/a", SET_DATA, "changed"),
        ("exist", "/b", CREATE_B, "created"),
        ("child", "/a", DELETE, "deleted"),
        ("child", "/a", CREATE_CHILD, "children"),
        ("child", "", DELETE, "children"),
    ],
)


@each_watch_and_its_event
def test_a_change_while_the_client_was_disconnected_fires_its_watch_on_reconnecting(
    kind: str, path: str, write: Operation, event: str
) -> None:
    bench, watcher, writer = watcher_and_writer()
    last_seen = watcher.call("sync").zxid
    watcher.close()
    zxid = writer.call(*write).zxid
    watcher = bench.resume_session(watcher, "s2")

    watcher.send(set_watches(kind, path, last_seen))

    assert watcher.take() == [WatchedEvent(event, path, zxid)]


@each_watch_and_its_event
def test_a_restored_watch_that_missed_nothing_fires_at_the_next_change(
    kind: str, path: str, write: Operation, event: str
) -> None:
    """The last zxid that the client saw is that of the creation of /a, which must not count as missed."""
    bench, watcher, writer = watcher_and_writer()
    watcher.send(set_watches(kind, path, bench.tree().nodes["/a"].czxid))
    assert watcher.take() == []

    zxid = writer.call(*write).zxid

    assert watcher.take() == [WatchedEvent(event, path, zxid)]


@pytest.mark.parametrize(("kind", "write"), [("data", CREATE_CHILD), ("child", SET_DATA)])
def test_a_restored_watch_does_not_fire_for_a_missed_change_of_another_kind(
    kind: str, write: Operation
) -> None:
    _, watcher, writer = watcher_and_writer()
    zxid = writer.call(*write).zxid

    watcher.send(set_watches(kind, "/a", zxid - 1))

    assert watcher.take() == []


def test_a_watch_that_fires_on_reconnecting_is_used_up_and_the_others_are_restored() -> None:
    _, watcher, writer = watcher_and_writer()
    watcher.send(SetWatches(since_zxid=0, data=(), exist=("/a", "/b"), child=()))
    assert [(event.kind, event.path) for event in watcher.take()] == [("created", "/a")]

    writer.call(*DELETE)
    writer.call(*CREATE_B)

    assert [(event.kind, event.path) for event in watcher.take()] == [("created", "/b")]
