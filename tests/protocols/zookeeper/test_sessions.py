"""How servers open, renew, move and expire sessions (ZooKeeperServer.java, SessionTrackerImpl.java)."""

from dataclasses import replace

import pytest

from protocols.zookeeper.messages import Call, ClientPing, ClientPong, Connect, Connected, Forward, Revalidate
from protocols.zookeeper.service import ClientService
from tests.support.zookeeper_connections import TICK, TIMEOUT, ServerBench, Session

NEW_SESSION = Connect(session=0, password=0, timeout=TIMEOUT, last_zxid=0)
SESSION_EXPIRED = Connected(session=0, password=0, timeout=0)
EXPIRY = TIMEOUT + TICK
"""How long a session lasts that was last renewed exactly at a tick: its expiry is rounded up to the next."""
on_leader_and_follower = pytest.mark.parametrize("server", ["s3", "s1"], ids=["leader", "follower"])


def check_expiry_at(bench: ServerBench, time_ns: int, leader: str = "s3") -> None:
    """Advance the clocks to `time_ns`, and let the leader propose closing the sessions that are due."""
    bench.pass_time(time_ns - bench.now_ns)
    if bench.delay(leader, "expiry") is not None:
        bench.fire(leader, "expiry")


def assert_expires_at(bench: ServerBench, session: int, time_ns: int, leader: str = "s3") -> None:
    """Check that a session is open until just before `time_ns`, and is closed then."""
    check_expiry_at(bench, time_ns - 1, leader)
    bench.settle()
    assert session in bench.tree(leader).sessions

    check_expiry_at(bench, time_ns, leader)
    bench.settle()
    assert session not in bench.tree(leader).sessions


def ping_followers(bench: ServerBench, leader: str = "s3") -> None:
    """Let the leader ping its followers, and deliver their replies."""
    bench.fire(leader, "beat")
    bench.settle()


def restart_election(bench: ServerBench) -> None:
    """Let both followers give up on the leader, which then steps down at the end of its tick."""
    for follower in ("s1", "s2"):
        bench.fire(follower, "limit")
    bench.settle()
    while bench.peer("s3").leading:
        bench.fire("s3", "beat")


# Opening a session ------------------------------------------------------------------------------


@on_leader_and_follower
def test_a_session_is_granted_only_after_its_transaction_is_committed(server: str) -> None:
    bench = ServerBench()
    socket = bench.dial(server)
    socket.post(NEW_SESSION)
    bench.settle(among=("n1", server))
    assert socket.take() == []

    bench.settle()

    session = Session(socket)
    assert session.id == bench.peer("s3").log.last_zxid
    assert bench.tree("s2").sessions == {session.id: TIMEOUT}


def test_all_servers_report_a_new_session_but_only_one_reports_granting_it() -> None:
    bench = ServerBench()
    session = bench.open_session("s1")

    assert [bench.notes(server, "session_opened") for server in ("s1", "s2")] == [[(session.id,)]] * 2
    assert [bench.notes(server, "session_granted") for server in ("s1", "s2")] == [[(session.id, "n1")], []]


@pytest.mark.parametrize(("requested", "granted"), [(1, 2), (5, 5), (99, 20)])
def test_the_session_timeout_is_clamped_to_between_2_and_20_ticks(requested: int, granted: int) -> None:
    """ZooKeeperServer.processConnectRequest: minSessionTimeout and maxSessionTimeout."""
    bench = ServerBench()
    socket = bench.dial("s1")

    socket.send(replace(NEW_SESSION, timeout=requested * TICK))

    (reply,) = socket.take()
    assert reply.timeout == granted * TICK
    assert_expires_at(bench, reply.session, (granted + 1) * TICK)


def test_clients_that_connect_at_the_same_time_get_their_own_sessions() -> None:
    bench = ServerBench()
    bench.hosts["s1"].script.fractions.extend((0.25, 0.75))  # the server draws a number for each request
    first = bench.dial("s1")
    second = bench.dial("s1")

    first.post(NEW_SESSION)
    second.send(NEW_SESSION)

    assert [Session(first).id, Session(second).id] == list(bench.tree().sessions)


def test_a_session_whose_client_left_before_the_commit_is_not_granted_and_expires() -> None:
    bench = ServerBench()
    socket = bench.dial("s1")
    socket.post(NEW_SESSION)
    socket.close()
    bench.settle()

    (session,) = bench.tree().sessions
    assert bench.notes("s1", "session_granted") == []
    assert_expires_at(bench, session, EXPIRY)


def test_a_server_refuses_a_client_that_has_seen_a_newer_zxid() -> None:
    """processConnectRequest: the client would read older data. Logging the transaction is not enough."""
    bench = ServerBench()
    bench.dial("s3", "n2").post(NEW_SESSION)
    bench.settle(among=("n2", "s3"))
    bench.deliver(*bench.pending(source="s3"))
    bench.settle(among=("s2", "s3"))  # s1 has logged the transaction, but has not received the commit
    request = replace(NEW_SESSION, last_zxid=bench.peer("s1").log.last_zxid)

    lagging = bench.dial("s1")
    lagging.post(request)
    bench.settle(among=("n1", "s1"))
    current = bench.dial("s2")
    current.send(request)

    assert (lagging.is_open, lagging.take()) == (False, [])
    assert bench.notes("s1", "session_refused") == [("n1",)]
    assert list(bench.tree().sessions) == [request.last_zxid, Session(current).id]


# Renewal and expiry -----------------------------------------------------------------------------


@on_leader_and_follower
def test_a_server_answers_a_ping_without_asking_the_leader(server: str) -> None:
    bench = ServerBench()
    session = bench.open_session(server)

    session.post(ClientPing())
    bench.settle(among=("n1", server))

    assert session.take() == [ClientPong()]
    assert bench.notes(server, "session_heard") == [(session.id, "n1")]


@pytest.mark.parametrize("packet", [ClientPing(), Call(1, ("exists", "/a", False))], ids=["ping", "read"])
def test_any_packet_to_the_leader_renews_the_session_at_once(packet: object) -> None:
    bench = ServerBench()
    session = bench.open_session("s3")
    bench.pass_time(2 * TICK)

    session.send(packet)

    assert_expires_at(bench, session.id, 2 * TICK + EXPIRY)


def test_a_follower_reports_active_sessions_once_in_its_next_ping_reply() -> None:
    """LearnerZooKeeperServer.getTouchSnapshot: the timeout runs from that reply, not from the activity."""
    bench = ServerBench()
    idle = bench.open_session("s1")
    active = [bench.open_session("s1"), bench.open_session("s1")]
    for session in active:
        session.send(ClientPing())

    for _ in range(2):
        bench.pass_time(TICK)
        ping_followers(bench)

    assert_expires_at(bench, idle.id, EXPIRY)
    assert list(bench.tree().sessions) == [session.id for session in active]
    assert_expires_at(bench, active[0].id, TICK + EXPIRY)


def test_a_follower_reports_the_last_activity_of_a_client_that_has_disconnected() -> None:
    """The client counts on a full timeout from its last ping, wherever it connects next."""
    bench = ServerBench()
    session = bench.open_session("s1")
    bench.pass_time(TICK)
    session.send(ClientPing())
    session.close()

    ping_followers(bench)

    assert_expires_at(bench, session.id, TICK + EXPIRY)


def test_expiry_deletes_the_ephemeral_znodes_and_disconnects_the_client() -> None:
    bench = ServerBench()
    session = bench.open_session("s1")
    session.create("/lock", ephemeral=True)

    check_expiry_at(bench, EXPIRY)
    bench.settle()

    assert "/lock" not in bench.tree("s1").nodes
    assert not session.is_open
    assert bench.notes("s3", "session_expired") == [(session.id,)]
    assert bench.notes("s1", "session_closed") == [(session.id,)]


def test_a_session_that_its_client_closed_does_not_expire_later() -> None:
    bench = ServerBench()
    session = bench.open_session("s1")

    session.send(Call(1, ("close_session",)))
    check_expiry_at(bench, EXPIRY)

    assert bench.tree().sessions == {}
    assert bench.notes("s3", "session_expired") == []


def test_a_session_outlives_its_connection_until_the_timeout() -> None:
    bench = ServerBench()
    session = bench.open_session("s3")

    session.close()

    assert_expires_at(bench, session.id, EXPIRY)


# Resuming a session -----------------------------------------------------------------------------


@on_leader_and_follower
def test_revalidating_a_session_restarts_its_timeout(server: str) -> None:
    """Leader.revalidateSession touches the session, which may have been just about to expire."""
    bench = ServerBench()
    session = bench.open_session("s2")
    session.close()
    bench.pass_time(5 * TICK)

    socket = bench.dial(server)
    socket.send(session.resume_request())

    assert socket.take() == [Connected(session.id, session.password, TIMEOUT)]
    assert_expires_at(bench, session.id, 5 * TICK + EXPIRY)


def test_an_expired_session_cannot_be_revalidated_while_its_close_is_uncommitted() -> None:
    """SessionTrackerImpl.touchSession, isClosing: the session is still in the tree, but is about to end."""
    bench = ServerBench()
    session = bench.open_session("s1")
    check_expiry_at(bench, EXPIRY)

    socket = bench.dial("s3")
    socket.post(session.resume_request())
    bench.settle(among=("n1", "s3"))

    assert session.id in bench.tree().sessions
    assert socket.take() == [SESSION_EXPIRED]


def test_a_follower_asks_the_leader_before_it_resumes_a_session() -> None:
    """Learner.validateSession: the follower's own tree may still hold a session that has expired."""
    bench = ServerBench()
    session = bench.open_session("s2")
    check_expiry_at(bench, EXPIRY)
    bench.settle(among=("s2", "s3"))

    socket = bench.dial("s1")
    socket.post(session.resume_request())
    bench.settle(among=("n1", "s1"))

    assert socket.take() == []


@on_leader_and_follower
def test_a_client_that_resumes_a_closed_session_is_told_that_it_has_expired(server: str) -> None:
    bench = ServerBench()
    session = bench.open_session("s2")
    session.send(Call(1, ("close_session",)))

    socket = bench.dial(server)
    socket.send(session.resume_request())
    assert socket.take() == [SESSION_EXPIRED]

    socket.send(ClientPing())
    assert bench.notes(server, "session_heard") == []


def test_a_wrong_password_neither_resumes_nor_disturbs_a_session() -> None:
    """ZooKeeperServer.reopenSession."""
    bench = ServerBench()
    session = bench.open_session("s1")
    other = bench.open_session("s1", "n2")

    intruder = bench.dial("s1", "n2")
    intruder.send(replace(session.resume_request(), password=other.password))

    assert intruder.take() == [SESSION_EXPIRED]
    assert session.create("/a").error == ""


def test_resuming_a_session_on_the_same_server_closes_the_old_connection() -> None:
    bench = ServerBench()
    old = bench.open_session("s1")

    new = bench.resume_session(old, "s1")

    assert not old.is_open
    assert new.create("/a").error == ""


@pytest.mark.parametrize("stage", ["before its request", "during revalidation", "resumed", "expired"])
def test_a_server_keeps_no_state_for_a_client_that_has_left(stage: str) -> None:
    bench = ServerBench()
    session = bench.open_session("s2")
    if stage == "expired":
        session.send(Call(1, ("close_session",)))
    socket = bench.dial("s1")
    if stage != "before its request":
        socket.post(session.resume_request())
    if stage != "during revalidation":
        bench.settle()

    socket.close()
    bench.settle()

    service = bench.peer("s1").service
    assert isinstance(service, ClientService)
    assert (service.clients, service.sessions) == ({}, {})


def test_a_write_through_the_previous_server_of_a_moved_session_is_not_executed() -> None:
    """SessionMovedException: the write could overtake those that the client sent to its new server."""
    bench = ServerBench()
    old = bench.open_session("s1")
    bench.resume_session(old, "s2")

    old.send(Call(99, ("create", "/a", None, False, False)))

    assert (old.is_open, old.take()) == (False, [])
    assert "/a" not in bench.tree().nodes


def test_a_new_session_belongs_to_the_server_that_opened_it() -> None:
    bench = ServerBench()
    session = bench.open_session("s1")
    write = Forward(session.id, 1, ("create", "/a", None, False, False))

    bench.peer("s3").service.on_request(2, write, lambda answer: None)
    bench.flush("s3")
    bench.settle()

    assert "/a" not in bench.tree().nodes


def test_a_server_disconnects_a_client_whose_session_has_moved() -> None:
    """ZOOKEEPER-710: a delayed revalidation assigns the session to a server that the client has left.

    All writes of the client would fail from then on. Reconnecting assigns the session correctly again.
    """
    bench = ServerBench()
    session = bench.open_session("s1")
    bench.peer("s3").service.on_request(2, Revalidate(session.id, TIMEOUT), lambda answer: None)

    session.send(Call(1, ("create", "/a", None, False, False)))

    assert not session.is_open
    assert bench.resume_session(session, "s1").create("/a").error == ""


# A change of leader -----------------------------------------------------------------------------


@on_leader_and_follower
def test_a_server_disconnects_all_its_clients_when_it_starts_an_election(server: str) -> None:
    bench = ServerBench()
    sessions = [bench.open_session(server), bench.open_session(server)]

    restart_election(bench)
    bench.settle()

    assert [session.is_open for session in sessions] == [False, False]


def test_a_server_in_an_election_closes_a_connection_that_it_accepted_earlier() -> None:
    bench = ServerBench()
    socket = bench.dial("s1")
    bench.fire("s1", "limit")

    socket.post(NEW_SESSION)
    bench.settle(among=("n1", "s1"))

    assert (socket.is_open, socket.take()) == (False, [])


def test_a_deposed_leader_stops_expiring_sessions() -> None:
    bench = ServerBench()
    bench.open_session("s1")

    restart_election(bench)

    assert bench.delay("s3", "expiry") is None


def test_a_new_leader_gives_every_session_its_full_timeout() -> None:
    """The SessionTrackerImpl constructor. Activity that a follower saw before the election is discarded."""
    bench = ServerBench()
    session = bench.open_session("s1")
    session.send(ClientPing())
    bench.open_session("s2")
    bench.pass_time(5 * TICK)

    bench.crash("s3")
    for follower in ("s1", "s2"):
        bench.fire(follower, "limit")
    bench.elect("s1", "s2")
    bench.pass_time(TICK)
    ping_followers(bench, leader="s2")

    assert_expires_at(bench, session.id, 5 * TICK + EXPIRY, leader="s2")
    assert bench.tree("s2").sessions == {}
