"""How the lease protocols use TCP connections. `tests/protocols/common/test_tcp.py` tests TCP itself."""

import pytest

from protocols.api import SECOND, Stop
from protocols.common import tcp
from protocols.lease.connections import TcpServer
from protocols.lease.lease import SPEC, Claim, Row, RowReply, Surrender
from protocols.testing import RecordingHost, Sent
from tests.support.lease_solo import Solo

POLL_INTERVAL = 2 * SECOND
REQUEST_TIMEOUT = 3 * SECOND


def contender(is_connection_accepted: bool = True) -> Solo:
    """Return a contender that has begun its first claim."""
    solo = Solo(SPEC, poll_interval=POLL_INTERVAL, request_timeout=REQUEST_TIMEOUT)
    solo.host.accepts_connections = is_connection_accepted
    solo.fire()
    return solo


def refuse_claim(solo: Solo) -> None:
    solo.receive(RowReply(solo.only_sent().request, False, Row("n2", 1, 0)))


def reset_connection(solo: Solo, number: int = 0) -> None:
    """Let the server's machine answer that it has no such connection."""
    solo.receive_packet(tcp.Reset(solo.host.opened[-1], from_opener=False, number=number))


def test_a_contender_uses_one_connection_for_all_its_requests() -> None:
    solo = contender()
    refuse_claim(solo)

    solo.fire()

    assert isinstance(solo.only_sent(), Claim)
    assert len(solo.host.opened) == 1
    assert solo.host.closed == []


def test_a_request_waits_for_the_handshake_and_then_gets_its_full_timeout() -> None:
    solo = contender(is_connection_accepted=False)
    assert solo.sent() == []
    assert solo.process.connection("s1") is None
    solo.pass_time(SECOND)

    solo.receive_packet(tcp.Opened(solo.host.opened[0]))

    assert isinstance(solo.only_sent(), Claim)
    assert solo.process.connection("s1").id == solo.host.opened[0]
    assert solo.fire() == REQUEST_TIMEOUT


def test_a_request_that_times_out_closes_its_connection() -> None:
    solo = contender()

    solo.fire()

    assert solo.host.closed == solo.host.opened
    assert solo.process.connection("s1") is None
    solo.fire()
    assert len(set(solo.host.opened)) == 2


def test_a_handshake_that_times_out_fails_the_request_and_is_not_reused() -> None:
    solo = contender(is_connection_accepted=False)

    assert solo.fire() == REQUEST_TIMEOUT

    assert not any(isinstance(message, Claim) for message in solo.sent())
    assert solo.fire() == POLL_INTERVAL
    assert len(set(solo.host.opened)) == 2


@pytest.mark.parametrize("is_connected", [False, True], ids=["during the handshake", "after the request"])
def test_a_reset_fails_the_request_without_waiting_for_the_timeout(is_connected: bool) -> None:
    solo = contender(is_connected)

    reset_connection(solo)

    assert solo.fire() == POLL_INTERVAL
    assert len(set(solo.host.opened)) == 2


def test_a_reset_between_two_requests_does_not_bring_the_next_request_forward() -> None:
    solo = contender()
    refuse_claim(solo)
    solo.fire()  # the first wait is random
    refuse_claim(solo)

    reset_connection(solo, number=2)

    assert solo.sent() == []
    assert solo.fire() == POLL_INTERVAL
    assert len(set(solo.host.opened)) == 2


def test_a_message_without_a_connection_is_dropped() -> None:
    solo = Solo(SPEC)

    solo.process.send("s1", "hello")

    assert solo.sent() == []


def test_a_holder_that_is_stopped_while_it_reconnects_still_releases_its_lease() -> None:
    solo = contender()
    solo.receive(RowReply(solo.only_sent().request, True, Row("n1", 1, 0)))
    reset_connection(solo, number=1)
    solo.host.accepts_connections = False
    solo.fire()  # the renewal needs a new connection
    solo.receive(Stop(lambda: None))

    solo.receive_packet(tcp.Opened(solo.host.opened[-1]))

    assert isinstance(solo.only_sent(), Surrender)


def test_a_reset_during_a_renewal_does_not_end_the_lease() -> None:
    solo = contender()
    solo.receive(RowReply(solo.only_sent().request, True, Row("n1", 1, 0)))
    solo.fire()

    reset_connection(solo, number=1)

    assert solo.process.leads() == 1
    assert solo.fire() == POLL_INTERVAL


def test_a_contender_reconnects_after_the_server_has_closed_the_connection() -> None:
    solo = contender()

    solo.receive(tcp.Close())

    assert solo.fire() == POLL_INTERVAL
    assert len(set(solo.host.opened)) == 2


def test_a_late_handshake_of_an_abandoned_connection_does_not_disturb_the_next() -> None:
    solo = contender(is_connection_accepted=False)
    solo.fire()
    solo.fire()
    abandoned, current = solo.host.opened

    solo.receive_packet(tcp.Opened(abandoned))
    solo.sent()
    solo.receive_packet(tcp.Opened(current))

    assert isinstance(solo.only_sent(), Claim)


def test_the_time_to_connect_counts_against_the_lease() -> None:
    """The contender reads its clock before it connects, as code that wraps a database call would."""
    solo = contender(is_connection_accepted=False)
    solo.pass_time(SECOND)
    solo.receive_packet(tcp.Opened(solo.host.opened[0]))

    solo.receive(RowReply(solo.only_sent().request, True, Row("n1", 1, 0)))

    assert solo.process.valid_until == solo.process.parameters.validity


# The server ---------------------------------------------------------------------------------------


class Server(TcpServer):
    """A server that keeps its requests, and replies only when the test tells it to."""

    def __init__(self) -> None:
        self.recorder = RecordingHost("s1")
        self.requests: list[tuple[str, str]] = []
        super().__init__(
            self.recorder, {str: lambda client, request: self.requests.append((client, request))}
        )

    def receive(self, client: str, connection: int, payload: object, number: int = 0) -> None:
        """Deliver a connection's segment with this number, after its handshake."""
        handlers = self.recorder.tcp.handlers
        if number == 0:
            handlers[tcp.Open](client, tcp.Open(connection))
        handlers[tcp.Segment](client, tcp.Segment(connection, True, number, payload))

    def find_reply_connections(self, client: str) -> list[tuple[str, int]]:
        """Reply to a client, and return the receiver and the connection of each segment that is sent."""
        self.recorder.take()
        self.reply(client, "reply")
        sent = [effect for effect in self.recorder.take() if isinstance(effect, Sent)]
        return [(each.to, each.message.connection) for each in sent]


@pytest.mark.parametrize("connections", [(1, 2), (2, 1)], ids=["in order", "old request delayed"])
def test_a_server_replies_on_the_newest_connection_of_each_client(connections: tuple[int, int]) -> None:
    server = Server()
    for connection in connections:
        server.receive("n1", connection, "request")
    server.receive("n2", 3, "request")

    assert server.find_reply_connections("n1") == [("n1", 2)]


def test_a_server_executes_a_delayed_request_from_an_abandoned_connection() -> None:
    """A real database cannot know that the client has given up on the request."""
    server = Server()
    server.receive("n1", 2, "new")

    server.receive("n1", 1, "old")

    assert server.requests == [("n1", "new"), ("n1", "old")]


@pytest.mark.parametrize(("closed", "replies"), [(1, [("n1", 2)]), (2, [])], ids=["older", "newest"])
def test_a_reply_is_dropped_only_if_the_newest_connection_has_closed(closed: int, replies: object) -> None:
    server = Server()
    server.receive("n1", 1, "request")
    server.receive("n1", 2, "request")

    server.receive("n1", closed, tcp.Close(), number=1)

    assert server.find_reply_connections("n1") == replies
