"""The invariants about Zab and sessions fire on invalid histories, and not on valid ones."""

from typing import Any

import pytest

from protocols.api import Entry
from protocols.zookeeper.messages import Txn, zxid_of
from sim.invariants.base import Invariant
from sim.invariants.leadership import ElectionSafety
from sim.invariants.log import StateMachineSafety
from sim.invariants.sessions import EphemeralLifetime, PrimaryOrder, SessionLifetime
from tests.support.invariant_replay import Event, replay


def txn(epoch: int, counter: int, operation: Any = ("noop",)) -> Entry:
    return Entry(epoch, Txn(zxid_of(epoch, counter), 0, 0, operation))


def names(cls: type[Invariant], *events: Event) -> list[str]:
    """Return the properties that the events violate."""
    return [name for name, _, _ in replay((cls,), events, ("s1", "s2", "s3"))]


def test_primary_order_is_quiet_on_epochs_in_order() -> None:
    """An epoch may end early or have no transactions, and a process may begin with a snapshot."""
    good: list[Event] = [
        ("applied", "s1", 1, (txn(1, 1), txn(1, 2))),
        ("applied", "s1", 3, (txn(3, 1),)),
        ("restored", "s2", 2, 1),
        ("applied", "s2", 3, (txn(3, 1), txn(3, 2))),
        ("crashed", "s1"),
        ("applied", "s1", 1, (txn(1, 1),)),
    ]

    assert names(PrimaryOrder, *good) == []


@pytest.mark.parametrize(
    "entries",
    [
        (txn(1, 1), txn(1, 3)),  # a gap: local primary order
        (txn(1, 1), txn(1, 1)),  # twice
        (txn(2, 1), txn(1, 1)),  # a later primary first: global primary order
        (txn(1, 1), txn(2, 2)),  # the beginning of an epoch is missing: primary integrity
        (Entry(2, txn(1, 1).command),),  # another primary's transaction
    ],
)
def test_primary_order_fires(entries: tuple[Entry, ...]) -> None:
    """Zab §III: each of its parts."""
    assert names(PrimaryOrder, ("applied", "s1", 1, entries)) == ["primary_order"]


def test_agreement_is_state_machine_safety() -> None:
    """Zab §III, agreement: of two processes the history that one has applied is a prefix of the other's."""
    bad: list[Event] = [
        ("applied", "s1", 1, (txn(1, 1, ("put", 1)),)),
        ("applied", "s2", 1, (txn(1, 1, ("put", 2)),)),
    ]

    assert names(StateMachineSafety, *bad) == ["state_machine_safety"]


def test_one_leader_per_established_epoch() -> None:
    """Zab §IV-C: two leaders of one epoch, also among servers that are no contenders."""
    bad: list[Event] = [("service_led", "s1", 3), ("service_followed", "s1", "x"), ("service_led", "s2", 3)]

    assert names(ElectionSafety, *bad) == ["election_safety"]


OPENED: list[Event] = [("session_opened", "s1", 7), ("znode_created", "s1", "/e/a", 7)]


def test_ephemeral_nodes_that_end_with_their_session_violate_nothing() -> None:
    """Any session may delete an ephemeral node. Persistent nodes belong to no session."""
    good: list[Event] = [
        *OPENED,
        ("znode_removed", "s1", "/e/a", 7, False),
        ("session_closed", "s1", 7),
        ("session_opened", "s1", 8),
        ("znode_created", "s1", "/e/b", 8),
        ("znode_removed", "s1", "/e/b", 9, True),
        ("session_closed", "s1", 8),
        ("restored", "s2", 5, 1),
        ("znode_created", "s2", "/e/a", 7),
    ]

    assert names(EphemeralLifetime, *good) == []


@pytest.mark.parametrize(
    "events",
    [
        [("session_closed", "s1", 7)],  # it outlives its session
        [("znode_removed", "s1", "/e/a", 8, False)],  # it dies with another's
        [("znode_created", "s1", "/e/b", 9)],  # there was no such session
    ],
)
def test_ephemeral_lifetime_fires(events: list[Event]) -> None:
    """Each way to break it."""
    assert names(EphemeralLifetime, *OPENED, *events) == ["ephemeral_lifetime"]


RENEWED, EXPIRED = ("session_renewed", "s1", 7, 50), ("session_expired", "s1", 7)
TAKEOVER = [("clock", "s1", 120), ("clock", "s2", 1000), ("service_led", "s2", 2)]
"""s2 takes over when 30 ns remain, so the session lasts until 1030 on its clock."""
EXPIRED_AT_S2 = [*TAKEOVER, ("clock", "s2", 1030), ("session_expired", "s2", 7)]
IN_STALL = ("session_renewed_in_stall", "s1", 7)


@pytest.mark.parametrize(
    ("events", "evidence"),
    [
        ([("clock", "s1", 149), EXPIRED], ["s1 expired session 7 1e-09 s early"]),
        ([("clock", "s1", 150), EXPIRED, RENEWED], ["s1 renewed session 7, which had expired"]),
        ([("clock", "s1", 150), EXPIRED, EXPIRED], []),  # it tries again to close it
        ([("clock", "s1", 150), EXPIRED, ("service_led", "s1", 2), RENEWED], []),
        ([*TAKEOVER, ("session_inherited", "s2", 7, 30)], []),
        (
            [*TAKEOVER, ("session_inherited", "s2", 7, 29)],
            ["the new leader s2 shortened session 7 by 1e-09 s"],
        ),
        (EXPIRED_AT_S2, []),
        (
            [*TAKEOVER, ("clock", "s2", 1028), ("session_expired", "s2", 7)],
            ["s2 expired session 7 2e-09 s early"],
        ),
        ([*TAKEOVER, ("service_led", "s3", 1), ("session_expired", "s3", 7)], []),  # of an older term
        ([("session_expired", "s2", 7), RENEWED], []),  # a deposed leader can close nothing
        ([*TAKEOVER, IN_STALL], []),
        ([*EXPIRED_AT_S2, RENEWED], []),  # after a pause it cannot know better
        (
            [*EXPIRED_AT_S2, IN_STALL],
            [
                "the deposed leader s1 still renewed the session of a client, which had expired at the new "
                "leader s2"
            ],
        ),
        ([*EXPIRED_AT_S2, ("service_led", "s3", 3), ("session_inherited", "s3", 7, 50), IN_STALL], []),
    ],
)
def test_a_session_lasts_as_long_as_its_leader_said(events: list[Event], evidence: list[str]) -> None:
    """The session was renewed at time 100 for a duration of 50."""
    found = replay((SessionLifetime,), [("service_led", "s1", 1), ("clock", "s1", 100), RENEWED, *events])

    assert [said for _, _, said in found] == evidence
