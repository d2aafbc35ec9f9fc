"""The database of the lease, rule by rule.

Source: PostgreSQL documentation, "Transaction Isolation" (13.2.1 Read Committed) and "Date/Time Functions"
(9.9.5 Current Date/Time).
"""

from typing import Any
from unittest.mock import patch

import pytest

from protocols.api import SECOND, DeleteLock
from protocols.common.image import Image
from protocols.lease.lease import (
    SPEC,
    Claim,
    Committed,
    Extend,
    Overwrite,
    Row,
    RowReply,
    Select,
    Statement,
    Surrender,
)
from protocols.testing import Saved, Sent
from tests.support.lease_solo import Solo

TTL = 30 * SECOND
REQUEST = 1, 1


def database(image: Image | None = None, **settings: Any) -> Solo:
    return Solo(SPEC, "s1", image, **settings)


def held_by_n1(**settings: Any) -> Solo:
    """Return a database whose row n1 has claimed at time 0, in term 1."""
    solo = database(**settings)
    execute(solo, claim("n1"))
    return solo


def claim(owner: str, now: int | None = None) -> Claim:
    return Claim(REQUEST, owner, TTL, now)


def extend(owner: str, term: int) -> Extend:
    return Extend(REQUEST, owner, term, TTL, None)


def execute(solo: Solo, statement: Statement) -> RowReply:
    """Run a statement, let its commit become durable, and return the reply."""
    solo.receive(statement, "n1")
    (reply,) = finish_commit(solo)
    return reply


def finish_commit(solo: Solo) -> list[RowReply]:
    """Let the current commit become durable, if there is one, and return the replies sent before that."""
    replies = []
    for message in solo.sent():
        if isinstance(message, Committed):
            solo.receive(message, "s1")
        else:
            replies.append(message)
    return replies


def lease_in(row: Row) -> tuple[str | None, int, int]:
    return row.owner, row.term, row.expires_at


# Acquiring ----------------------------------------------------------------------------------------


def test_the_first_claim_gets_term_1_and_a_full_ttl() -> None:
    solo = database()
    solo.pass_time(5 * SECOND)

    reply = execute(solo, Claim((7, 9), "n2", TTL, None))

    assert reply.request == (7, 9)
    assert reply.changed
    assert lease_in(reply.row) == ("n2", 1, 35 * SECOND)


def test_a_claim_on_a_held_row_changes_nothing_and_names_the_holder() -> None:
    solo = held_by_n1()

    reply = execute(solo, claim("n2"))

    assert not reply.changed
    assert lease_in(reply.row) == ("n1", 1, TTL)


@pytest.mark.parametrize(("after_ns", "is_free"), [(TTL, False), (TTL + 1, True)])
def test_a_row_is_free_only_after_its_expiry_time(after_ns: int, is_free: bool) -> None:
    """WHERE expires_at < now."""
    solo = held_by_n1()
    solo.pass_time(after_ns)

    assert execute(solo, Select(REQUEST, None)).changed == is_free
    assert execute(solo, claim("n2")).changed == is_free


@pytest.mark.parametrize("owner", ["n2", "n1"])
def test_a_takeover_increments_the_term(owner: str) -> None:
    solo = held_by_n1()
    solo.pass_time(40 * SECOND)

    assert lease_in(execute(solo, claim(owner)).row) == (owner, 2, 70 * SECOND)


def test_the_owner_can_claim_again_and_gets_a_new_term_and_a_full_ttl() -> None:
    """A restarted owner need not wait, and its new fencing token shuts out its earlier process."""
    solo = held_by_n1()
    solo.pass_time(10 * SECOND)

    assert lease_in(execute(solo, claim("n1")).row) == ("n1", 2, 40 * SECOND)


def test_select_then_update_lets_two_clients_acquire_the_same_term() -> None:
    """Under Read Committed, the second UPDATE does not notice that the row has changed since its SELECT."""
    solo = database(method="select-then-update", unsafe=True)
    assert execute(solo, Select(REQUEST, None)).changed
    assert execute(solo, Select(REQUEST, None)).changed
    solo.pass_time(SECOND)

    for owner in ("n1", "n2"):
        reply = execute(solo, Overwrite(REQUEST, owner, 1, TTL, None))
        assert reply.changed
        assert lease_in(reply.row) == (owner, 1, 31 * SECOND)


# Renewing -----------------------------------------------------------------------------------------


def test_a_renewal_restarts_the_ttl_and_keeps_the_term() -> None:
    solo = held_by_n1()
    solo.pass_time(TTL - 1)

    reply = execute(solo, extend("n1", 1))

    assert reply.changed
    assert lease_in(reply.row) == ("n1", 1, 2 * TTL - 1)


@pytest.mark.parametrize(
    ("owner", "term", "after_ns"),
    [("n2", 2, SECOND), ("n1", 1, SECOND), ("n1", 3, SECOND), ("n1", 2, TTL)],
    ids=["another node", "an earlier term", "a later term", "expired"],
)
def test_only_the_owner_renews_in_its_term_and_before_expiry(owner: str, term: int, after_ns: int) -> None:
    solo = held_by_n1()
    execute(solo, claim("n1"))
    solo.pass_time(after_ns)

    reply = execute(solo, extend(owner, term))

    assert not reply.changed
    assert lease_in(reply.row) == ("n1", 2, TTL)


# Releasing ----------------------------------------------------------------------------------------


def test_a_released_row_is_free_at_once_and_keeps_its_term() -> None:
    solo = held_by_n1()
    assert execute(solo, Surrender(REQUEST, "n1", 1)).changed

    assert execute(solo, Select(REQUEST, None)).changed
    assert lease_in(execute(solo, claim("n2")).row) == ("n2", 2, TTL)


def test_a_released_lease_cannot_be_renewed() -> None:
    solo = held_by_n1()
    execute(solo, Surrender(REQUEST, "n1", 1))

    assert not execute(solo, extend("n1", 1)).changed


@pytest.mark.parametrize(
    ("owner", "term"),
    [("n2", 2), ("n1", 1), ("n1", 3)],
    ids=["another node", "an earlier term", "a later term"],
)
def test_only_the_owner_releases_and_only_in_its_term(owner: str, term: int) -> None:
    """A delayed release from term 1 must not free the lease that the same node holds in term 2."""
    solo = held_by_n1()
    execute(solo, claim("n1"))

    reply = execute(solo, Surrender(REQUEST, owner, term))

    assert not reply.changed
    assert lease_in(reply.row) == ("n1", 2, TTL)


# Durability ---------------------------------------------------------------------------------------

WRITES = [claim("n1"), extend("n1", 1), Overwrite(REQUEST, "n2", 2, TTL, None), Surrender(REQUEST, "n1", 1)]


@pytest.mark.parametrize("write", WRITES, ids=lambda write: write.label)
def test_every_write_is_durable_before_its_reply(write: Statement) -> None:
    """A message that is sent after a save waits for the disk, as with `fsync = on`."""
    solo = held_by_n1()

    solo.receive(write, "n1")

    assert solo.saves_and_sends() == [Row, Committed, RowReply]


@pytest.mark.parametrize("statement", [Select(REQUEST, None), claim("n2")], ids=["read", "refused claim"])
def test_a_statement_that_changes_nothing_saves_nothing(statement: Statement) -> None:
    solo = held_by_n1()

    solo.receive(statement, "n2")

    assert solo.saves_and_sends() == [RowReply]


def test_a_restarted_database_has_the_last_saved_lease() -> None:
    solo = held_by_n1()
    solo.pass_time(10 * SECOND)
    solo.receive(extend("n1", 1), "n1")
    (saved,) = (effect.record for effect in solo.host.take() if isinstance(effect, Saved))

    reply = execute(database(Image(saved)), claim("n2"))

    assert not reply.changed
    assert lease_in(reply.row) == ("n1", 1, 40 * SECOND)


@pytest.mark.parametrize(
    ("ending", "next_term"),
    [(Surrender(REQUEST, "n1", 1), 2), (DeleteLock(5, owners=("n1",)), 1)],
    ids=["released", "deleted"],
)
def test_a_freed_row_stays_free_after_a_restart(ending: object, next_term: int) -> None:
    solo = held_by_n1()
    solo.receive(ending, "n1")
    (saved,) = (effect.record for effect in solo.host.take() if isinstance(effect, Saved))

    assert lease_in(execute(database(Image(saved)), claim("n2")).row) == ("n2", next_term, TTL)


def test_the_term_of_an_expired_lease_survives_a_restart() -> None:
    solo = database(Image(Row("n1", 4, expires_at=-1)))

    assert lease_in(execute(solo, claim("n2")).row) == ("n2", 5, TTL)


# The row lock -------------------------------------------------------------------------------------


def test_writes_wait_for_the_row_lock_and_commit_one_at_a_time_in_order() -> None:
    solo = database()
    solo.receive(claim("n1"), "n1")
    solo.receive(Surrender((1, 2), "n1", 1), "n1")
    solo.receive(claim("n2"), "n2")

    for owner in ("n1", None, "n2"):
        (reply,) = finish_commit(solo)
        assert reply.row.owner == owner


@pytest.mark.parametrize("write", WRITES, ids=lambda write: write.label)
def test_every_write_waits_for_the_row_lock_and_then_takes_it(write: Statement) -> None:
    solo = database()
    solo.receive(claim("n1"), "n1")
    solo.receive(write, "n1")
    solo.receive(claim("n3"), "n3")

    assert len(finish_commit(solo)) == 1
    assert len(finish_commit(solo)) == 1


def test_the_reply_to_a_waiting_write_goes_to_its_own_sender() -> None:
    solo = database()
    for owner in ("n1", "n2", "n3"):
        solo.receive(claim(owner), owner)

    finish_commit(solo)

    assert [effect.to for effect in solo.host.take() if isinstance(effect, Sent)] == ["n2", "n3"]


def test_a_waiting_write_that_changes_nothing_does_not_hold_up_the_next() -> None:
    solo = database()
    for owner in ("n1", "n2", "n3"):
        solo.receive(claim(owner), owner)
    finish_commit(solo)

    assert [reply.changed for reply in solo.sent()] == [False, False]


def test_a_select_does_not_wait_for_the_row_lock() -> None:
    solo = database()
    solo.receive(claim("n1"), "n1")
    solo.sent()

    solo.receive(Select((2, 1), None), "n2")

    assert solo.only_sent().request == (2, 1)


# Clocks -------------------------------------------------------------------------------------------


@pytest.mark.parametrize(("time", "starts_at_s"), [("statement", 1071), ("transaction", 1031)])
def test_now_is_the_start_of_the_transaction_and_clock_timestamp_is_not(time: str, starts_at_s: int) -> None:
    """After waiting 40 s for the row lock, a lease that counts from now() has expired when it is granted."""
    solo = database(time=time)
    solo.host.wall_ns = 1000 * SECOND
    solo.receive(claim("n1"), "n1")
    solo.pass_time(31 * SECOND)
    solo.receive(claim("n2"), "n2")
    solo.pass_time(40 * SECOND)
    finish_commit(solo)

    (reply,) = finish_commit(solo)

    assert lease_in(reply.row) == ("n2", 2, starts_at_s * SECOND + TTL)


@pytest.mark.parametrize(("time", "is_renewed"), [("statement", False), ("transaction", True)])
def test_a_renewal_that_waits_beyond_the_expiry_succeeds_only_with_now(time: str, is_renewed: bool) -> None:
    solo = database(time=time)
    solo.receive(claim("n1"), "n1")
    solo.receive(extend("n1", 1), "n1")
    solo.pass_time(TTL)
    finish_commit(solo)

    (reply,) = finish_commit(solo)

    assert reply.changed == is_renewed


def test_a_lease_expires_early_if_the_wall_clock_of_the_database_jumps_ahead() -> None:
    solo = held_by_n1()
    solo.host.wall_ns += TTL + 1

    assert execute(solo, claim("n2")).changed


def test_with_client_time_the_database_ignores_its_own_clock() -> None:
    solo = database(time="client", unsafe=True)
    solo.pass_time(1000 * SECOND)
    assert lease_in(execute(solo, claim("n1", now=0)).row) == ("n1", 1, TTL)

    assert execute(solo, Extend(REQUEST, "n1", 1, TTL, now=1)).changed
    assert not execute(solo, Select(REQUEST, now=TTL + 1)).changed
    assert not execute(solo, claim("n2", now=TTL + 1)).changed
    assert execute(solo, claim("n2", now=TTL + 2)).changed
    assert execute(solo, Overwrite(REQUEST, "n3", 3, TTL, now=0)).row.expires_at == TTL


@pytest.mark.parametrize(("time", "now", "clock"), [("statement", None, "s1"), ("client", 40 * SECOND, "n2")])
def test_explain_is_told_whose_clock_ended_a_lease(time: str, now: int | None, clock: str) -> None:
    solo = held_by_n1(time=time)
    solo.pass_time(40 * SECOND)

    with patch.object(solo.host, "narrate") as narrate:
        solo.receive(claim("n2", now), "n2")

    assert narrate.call_args.kwargs == {"clock": clock, "holder": "n1", "ago_ns": 10 * SECOND}


# An operator deletes the row ----------------------------------------------------------------------


def test_deleting_the_row_frees_the_lease_and_restarts_the_terms() -> None:
    solo = held_by_n1()
    solo.receive(DeleteLock(5, owners=("n1",)))
    finish_commit(solo)

    assert lease_in(execute(solo, claim("n2")).row) == ("n2", 1, TTL)


@pytest.mark.parametrize(("owners", "reported"), [(("n1", "n2"), [(5, "n1")]), (("n2",), [])])
def test_the_row_is_deleted_only_if_a_named_node_owns_it(owners: tuple[str, ...], reported: object) -> None:
    solo = held_by_n1()

    solo.receive(DeleteLock(5, owners))

    assert solo.notes("lock_deleted") == reported
    assert (solo.process.row.owner is None) == bool(reported)


def test_a_deletion_waits_for_the_row_lock() -> None:
    solo = database()
    solo.receive(claim("n1"), "n1")
    solo.receive(DeleteLock(5, owners=("n1",)))
    assert solo.process.row.owner == "n1"

    finish_commit(solo)

    assert solo.process.row.owner is None


@pytest.mark.parametrize(("named", "owner"), [("n1", "n2"), ("n2", None)])
def test_a_waiting_deletion_checks_the_owner_when_its_turn_comes(named: str, owner: str | None) -> None:
    solo = database()
    solo.receive(claim("n1"), "n1")
    solo.receive(Overwrite(REQUEST, "n2", 2, TTL, None), "n2")
    solo.receive(DeleteLock(5, owners=(named,)))

    finish_commit(solo)
    finish_commit(solo)

    assert solo.process.row.owner == owner


# What the timeline draws --------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("after_s", "write", "leases"),
    [
        (10, extend("n1", 1), [("n1", TTL)]),
        (10, Surrender(REQUEST, "n1", 1), [("n1", 0)]),
        (40, claim("n2"), [("n1", 0), ("n2", TTL)]),
        (40, Extend(REQUEST, "n1", 1, TTL, now=0), [("n1", 0)]),
    ],
    ids=["renewal", "release", "takeover", "client clock far behind"],
)
def test_a_commit_tells_the_timeline_how_long_each_lease_has_left(
    after_s: int, write: Statement, leases: object
) -> None:
    solo = held_by_n1()
    solo.pass_time(after_s * SECOND)

    solo.receive(write, "n1")

    assert solo.notes("lease_observed") == leases


def test_claiming_an_empty_row_adds_only_the_new_lease_to_the_timeline() -> None:
    solo = database()

    solo.receive(claim("n1"), "n1")

    assert solo.notes("lease_observed") == [("n1", TTL)]
