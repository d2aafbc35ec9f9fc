"""The row lease, sentence by sentence.

Source: PostgreSQL documentation, "Transaction Isolation" (13.2.1 Read Committed), "Date/Time Functions"
(9.9.5 Current Date/Time) and "High Availability" (27.2 Log-Shipping, 27.2.8 Synchronous Replication).
"""

from __future__ import annotations

from typing import Any

import pytest

from protocols.api import SECOND
from protocols.lease.base import Image
from protocols.lease.database_row import (
    SPEC,
    Claim,
    Committed,
    Extend,
    KeepAlive,
    Overwrite,
    Promoted,
    Row,
    RowReply,
    Select,
    Surrender,
    Wal,
    WalAck,
)
from tests.support.lease_solo import Solo

TTL = 30 * SECOND


def database(node: str = "s1", image: Image | None = None, **settings: Any) -> Solo:
    return Solo(SPEC, node, image, **settings)


def run(solo: Solo, statement: Any, committed: bool = True) -> RowReply:
    """Run a statement; return the reply."""
    solo.sent()
    solo.hear(statement, "n1")
    sent = solo.sent()
    if committed:
        for message in sent:
            if isinstance(message, Committed):
                solo.hear(message, "s1")
    return next(message for message in sent if isinstance(message, RowReply))


def claim(owner: str, now: int | None = None) -> Claim:
    return Claim((1, 1), owner, TTL, now)


def test_one_update_tests_and_sets() -> None:
    """WHERE expires_at < now: the first takes the row, the second changes none."""
    solo = database()

    assert run(solo, claim("n1")).changed
    assert not run(solo, claim("n2")).changed


def test_the_term_rises_whenever_the_row_is_taken() -> None:
    """SET term = term + 1, also if its owner takes it again."""
    solo = database()
    terms = []
    for owner in ("n1", "n1", "n2"):
        solo.pass_time(31 * SECOND)
        reply = run(solo, claim(owner))
        assert reply.row is not None
        terms.append(reply.row.term)

    assert terms == [1, 2, 3]


@pytest.mark.parametrize(("term", "after_s", "changed"), [(1, 10, True), (2, 10, False), (1, 30, False)])
def test_only_the_owner_of_that_term_renews_and_in_time(term: int, after_s: int, changed: bool) -> None:
    """WHERE owner = :owner AND term = :term AND expires_at > now."""
    solo = database()
    run(solo, claim("n1"))
    solo.pass_time(after_s * SECOND)

    assert run(solo, Extend((1, 2), "n1", term, TTL, None)).changed == changed


def test_a_row_that_was_given_up_is_free() -> None:
    """SET owner = NULL: the next contender need not wait for the end of the lease."""
    solo = database()
    run(solo, claim("n1"))
    run(solo, Surrender((1, 2), "n1", 1))

    assert run(solo, claim("n2")).changed


def test_a_commit_is_durable_before_it_is_told() -> None:
    """fsync = on: the reply leaves after the commit is on the disk."""
    solo = database()
    solo.hear(claim("n1"), "n1")

    assert solo.order() == [Row, Committed, RowReply]


def test_two_clients_that_select_a_free_row_both_get_it() -> None:
    """L20, 13.2.1: the second UPDATE does not see that the row is not the one that was read."""
    solo = database(method="select-then-update", unsafe=True)
    assert run(solo, Select((1, 1), None)).changed
    assert run(solo, Select((2, 1), None)).changed
    replies = [run(solo, Overwrite((number, 2), f"n{number}", 1, TTL, None)) for number in (1, 2)]

    assert [reply.changed for reply in replies] == [True, True]


@pytest.mark.parametrize(("time", "left_s"), [("statement", 30), ("transaction", -10)])
def test_now_is_frozen_at_the_start_of_the_transaction(time: str, left_s: int) -> None:
    """L21, 9.9.5: after a wait for the lock of 40 s, a lease of 30 s by now() is over when it is granted."""
    solo = database(time=time)
    solo.hear(claim("n1"), "n1")  # its commit takes long
    solo.pass_time(31 * SECOND)
    solo.sent()
    solo.hear(claim("n2"), "n2")
    assert solo.sent() == []
    solo.pass_time(40 * SECOND)
    solo.hear(Committed(1), "s1")
    reply = next(message for message in solo.sent() if isinstance(message, RowReply))

    assert reply.row is not None
    assert reply.row.expires_at - solo.host.wall_ns == left_s * SECOND


def test_the_time_of_the_client_is_believed() -> None:
    """L19: a client whose clock is ahead takes what is not over."""
    solo = database(time="client", unsafe=True)
    run(solo, claim("n1", now=0))

    assert run(solo, claim("n2", now=31 * SECOND)).changed


# The standby ---------------------------------------------------------------------------------------


def test_a_synchronous_commit_waits_for_the_standby() -> None:
    """27.2.8: the reply leaves when the standby has it on its disk."""
    solo = database(replicas=1, synchronous=True)
    solo.sent()
    solo.hear(claim("n1"), "n1")
    assert [type(message) for message in solo.sent()] == [Committed]
    solo.hear(Committed(1), "s1")
    (wal,) = solo.sent()
    assert isinstance(wal, Wal)
    solo.hear(WalAck(1, wal.row.serial), "s2")

    assert isinstance(solo.asked(), RowReply)


def test_an_asynchronous_commit_does_not() -> None:
    """27.2: the reply leaves at once, and a crash may lose the commit."""
    solo = database(replicas=1)

    assert run(solo, claim("n1")).changed


def test_a_standby_acknowledges_what_is_durable() -> None:
    """The row is on its disk before it answers."""
    solo = database("s2", replicas=1)
    solo.sent()
    solo.hear(Wal(1, Row("n1", 1, TTL, 1)), "s1")

    assert solo.order() == [Row, WalAck]


def test_a_standby_that_hears_nothing_becomes_the_primary_with_what_it_has() -> None:
    """It lacks the commits that had not arrived."""
    solo = database("s2", replicas=1)
    solo.hear(Wal(1, Row("n1", 4, TTL, 1)), "s1")
    solo.rest("silence")
    reply = run(solo, claim("n1"))

    assert reply.row is not None
    assert reply.row.term == 5


def test_a_standby_that_nobody_waits_for_does_not() -> None:
    """It may lack a commit whose client has its reply."""
    image = Image()
    image.apply(Promoted(2, primary=False, synced=False))
    solo = database("s2", image, replicas=1, synchronous=True)
    solo.rest("silence")
    assert run(solo, claim("n1")).row is None
    solo.hear(KeepAlive(2, 0, complete=True), "s1")
    solo.rest("silence")

    assert run(solo, claim("n1")).row is not None


def test_a_primary_that_restarted_does_not_take_its_standby_for_complete() -> None:
    """It waits for it, but the standby may lack what was committed before, until it has acknowledged it."""
    image = Image()
    image.apply(Promoted(2, primary=True, synced=False))
    image.apply(Row("n1", 4, TTL, 7))
    solo = database(image=image, replicas=1, synchronous=True)
    assert solo.sent() == [KeepAlive(2, 7, complete=False)]
    solo.hear(WalAck(2, 7), "s2")
    solo.rest("keep alive")

    assert solo.sent() == [KeepAlive(2, 7, complete=True)]


def test_an_old_primary_gives_way_to_a_newer_timeline() -> None:
    """It forgets the commits that only it had (pg_rewind)."""
    solo = database(replicas=1)
    run(solo, claim("n1"))
    solo.hear(KeepAlive(2, 0, complete=False), "s2")

    assert run(solo, claim("n2")).row is None
    assert solo.process.row.term == 0


# The client ---------------------------------------------------------------------------------------


def test_a_client_asks_another_server_when_it_gets_no_answer() -> None:
    """It does the same when that server is no primary."""
    solo = Solo(SPEC, replicas=1)
    solo.rest()
    first = solo.asked()
    solo.hear(RowReply(first.request, False, None))
    assert solo.process._server == 1
    solo.rest()
    solo.rest()

    assert solo.process._server == 0


def test_the_row_counts_from_the_send_less_the_margins() -> None:
    """The margins are for clock rates, a pause, and twice the error of the database's clock."""
    solo = Solo(SPEC, rate_bound=0.0, pause_bound=SECOND, clock_error=SECOND // 2)
    solo.rest()
    asked, sent = solo.asked(), solo.host.now_ns
    solo.pass_time(SECOND // 2)
    solo.hear(RowReply(asked.request, True, Row("n1", 3, 0, 1)))

    assert solo.beliefs() == [3]
    assert solo.process.valid_until == sent + 28 * SECOND
