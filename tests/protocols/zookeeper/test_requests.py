"""How servers execute reads, writes and syncs (ATC §2.3 and §4.4), and an operator's deletion of a lock."""

import pytest

from protocols.api import DeleteLock
from protocols.zookeeper.messages import Answer, Call
from tests.support.zookeeper_connections import ServerBench, Session

CREATE = ("create", "/a", None, False, False)
EXISTS = ("exists", "/a", False)
SYNC = ("sync",)


def commit_without_s1(bench: ServerBench) -> int:
    """Create /a while all messages to s1 are delayed, and return the zxid of that transaction."""
    writer = bench.open_session("s3", "n2")
    writer.post(Call(1, CREATE))
    bench.settle(among=("n2", "s2", "s3"))
    zxid: int = writer.take()[0].zxid
    return zxid


# Reads, writes and syncs ------------------------------------------------------------------------


@pytest.mark.parametrize("server", ["s3", "s1"], ids=["leader", "follower"])
def test_a_write_is_answered_once_it_is_committed(server: str) -> None:
    bench = ServerBench()
    session = bench.open_session(server)
    zxid = session.id + 1
    session.post(Call(5, CREATE))
    bench.settle(among=("n1", server))
    assert session.take() == []

    bench.settle()

    assert session.take() == [Answer(5, zxid, "", ("/a", zxid))]


@pytest.mark.parametrize(
    "operation", [("delete", "/a", -1), ("get_data", "/a", False)], ids=["write", "read"]
)
def test_a_failed_operation_is_answered_with_its_error_code(operation: tuple[object, ...]) -> None:
    session = ServerBench().open_session("s1")

    assert session.call(*operation).error == "no_node"


def test_a_follower_answers_reads_from_its_own_possibly_stale_tree() -> None:
    bench = ServerBench()
    session = bench.open_session("s1")
    zxid = commit_without_s1(bench)
    bench.deliver(bench.pending(source="s3", target="s1")[0])  # the proposal, but not the commit
    assert bench.peer("s1").log.last_zxid == zxid

    session.post(Call(1, EXISTS))
    bench.settle(among=("n1", "s1"))

    assert session.take() == [Answer(1, zxid - 1, "", None)]


def test_the_calls_of_a_client_are_executed_in_order() -> None:
    """ATC §2.3, FIFO client order: a read waits for the writes before it, and does not see later ones."""
    bench = ServerBench()
    session = bench.open_session("s1")
    czxid = session.id + 1

    for xid, operation in enumerate([CREATE, EXISTS, EXISTS, ("delete", "/a", -1), EXISTS], start=1):
        session.post(Call(xid, operation))
    bench.settle()

    results = [(answer.xid, answer.value) for answer in session.take()]
    assert results == [(1, ("/a", czxid)), (2, czxid), (3, czxid), (4, None), (5, None)]


def test_a_pending_write_does_not_block_other_clients() -> None:
    bench = ServerBench()
    writer = bench.open_session("s1")
    reader = bench.open_session("s1")

    writer.post(Call(1, CREATE))
    reader.post(Call(1, EXISTS))
    bench.settle(among=("n1", "s1"))

    assert (len(writer.take()), len(reader.take())) == (0, 1)


def test_a_write_from_an_earlier_connection_is_executed_but_not_answered() -> None:
    """The client has given the call up with a connection loss, and no longer knows its xid."""
    bench = ServerBench()
    old = bench.open_session("s3")
    old.post(Call(1, CREATE))
    old.close()
    socket = bench.dial("s3")
    socket.post(old.resume_request())
    bench.settle(among=("n1", "s3"))
    new = Session(socket)

    new.send(Call(2, ("delete", "/a", -1)))

    assert [(answer.xid, answer.error) for answer in new.take()] == [(2, "")]


def test_a_read_after_a_sync_sees_all_committed_writes() -> None:
    """ATC §4.4. The sync itself is not a transaction."""
    bench = ServerBench()
    session = bench.open_session("s1")
    zxid = commit_without_s1(bench)

    session.post(Call(1, SYNC))
    session.post(Call(2, EXISTS))
    bench.settle(among=("n1", "s1"))
    bench.settle()

    assert session.take() == [Answer(1, zxid, "", None), Answer(2, zxid, "", zxid)]


def test_a_sync_waits_for_the_proposals_that_are_not_yet_committed() -> None:
    """Leader.processSync."""
    bench = ServerBench()
    session = bench.open_session("s3")
    bench.open_session("s3").post(Call(1, CREATE))
    session.post(Call(1, SYNC))
    bench.settle(among=("n1", "s3"))
    assert session.take() == []

    bench.settle()

    assert [answer.xid for answer in session.take()] == [1]


# What servers report for the invariant ephemeral_lifetime ---------------------------------------


def test_a_server_reports_the_creation_of_ephemeral_znodes_only() -> None:
    bench = ServerBench()
    session = bench.open_session("s1")

    session.create("/persistent")
    session.create("/ephemeral", ephemeral=True)
    session.call("set_data", "/ephemeral", "new", -1)

    assert bench.notes("s2", "znode_created") == [("/ephemeral", session.id)]


@pytest.mark.parametrize(
    ("operation", "on_request"), [(("delete", "/a", -1), True), (("close_session",), False)]
)
def test_a_server_reports_whether_a_znode_was_deleted_on_request_or_with_its_session(
    operation: tuple[object, ...], on_request: bool
) -> None:
    bench = ServerBench()
    session = bench.open_session("s1")
    session.create("/a", ephemeral=True)

    session.send(Call(9, operation))

    assert bench.notes("s2", "znode_removed") == [("/a", session.id, on_request)]


# The fault delete_lock --------------------------------------------------------------------------


def two_lock_owners() -> tuple[ServerBench, dict[int, str]]:
    """Return servers on which n1 owns /n1 and n2 owns /n2, and the client of each session."""
    bench = ServerBench()
    clients = {}
    for client in ("n1", "n2"):
        session = bench.open_session("s1", client)
        session.create(f"/{client}", ephemeral=True)
        clients[session.id] = client
    return bench, clients


def test_delete_lock_removes_the_znodes_of_the_named_owners_and_keeps_their_sessions() -> None:
    bench, clients = two_lock_owners()

    bench.tell("operator", "s3", DeleteLock(4, owners=("n2",), sessions=clients))
    bench.settle()

    assert list(bench.tree().children[""]) == ["/n1"]
    assert list(bench.tree().sessions) == list(clients)
    assert bench.notes("s3", "lock_deleted") == [(4, "n2")]


def test_delete_lock_removes_the_znodes_of_several_owners_in_one_transaction() -> None:
    bench, clients = two_lock_owners()
    zxid = bench.peer("s3").log.last_zxid

    bench.tell("operator", "s3", DeleteLock(4, owners=("n1", "n2"), sessions=clients))
    bench.settle()

    assert bench.peer("s3").log.last_zxid == zxid + 1
    assert bench.notes("s3", "lock_deleted") == [(4, "n1"), (4, "n2")]


@pytest.mark.parametrize(("server", "owner"), [("s1", "n2"), ("s3", "n9")], ids=["follower", "no znode"])
def test_delete_lock_proposes_nothing_on_a_follower_or_without_a_znode(server: str, owner: str) -> None:
    bench, clients = two_lock_owners()

    bench.tell("operator", server, DeleteLock(4, owners=(owner,), sessions=clients))

    assert bench.pending() == []
